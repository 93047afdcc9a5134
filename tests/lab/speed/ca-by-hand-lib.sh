# shellcheck shell=bash
# shellcheck disable=SC2034 # The scripts that source this file use the variables.
# The commands that extend-ca-by-hand.sh and rotate-ca-by-hand.sh share.
set -euo pipefail
# shellcheck source=../lib/common.sh
source "$(dirname "$0")/../lib/common.sh"

MASTERS=(master01 master02 master03)
NODES=("${MASTERS[@]}" node01)
CAS=(ca front-proxy-ca etcd/ca)
PKI=/etc/kubernetes/pki
KUBECTL='kubectl --kubeconfig /etc/kubernetes/admin.conf --request-timeout 10s'
EMBED_CA="s,(certificate-authority-data:) [A-Za-z0-9+/=]+,\\1 \$(base64 -w0 $PKI/ca.crt),"

# These scripts run hundreds of commands, so starting `lab exec` for each would distort their time.
pipe_to() { in_docker exec --interactive "$LAB_NAME-$1" bash -euo pipefail -c "$2"; }
on() { pipe_to "$@" </dev/null; }
soon() { wait_for 180 "$2 on $1" on "$@"; }

# put HOST FILE [MODE]: replaces the file with the input.
put() { pipe_to "$1" "umask 077; cat >$2.new; test -s $2.new; chmod ${3:-644} $2.new; mv $2.new $2"; }

back_up() {
  local host
  for host in "${NODES[@]}"; do on "$host" "umask 077; tar -cPf /root/before-$1.tar /etc/kubernetes /var/lib/kubelet/pki"; done
}

embed_ca() { on "$1" "sed -Ei \"$EMBED_CA\" /etc/kubernetes/*.conf"; }

wait_for_api() { soon "$1" "$KUBECTL --server https://127.0.0.1:6443 --tls-server-name kubernetes get --raw /readyz"; }

# restart_kubelets HOST...: also resets the back-off of their containers.
restart_kubelets() {
  local host
  for host in "$@"; do
    on "$host" 'systemctl restart kubelet'
    soon "$host" 'curl -fs 127.0.0.1:10248/healthz'
  done
}

# restart HOST CONTAINER...: stops the containers, after 2 s with SIGKILL, and waits for the new ones.
restart() {
  local name
  for name in "${@:2}"; do on "$1" "crictl ps -q --name '^$name\$' | xargs -r crictl -t 60s stop -t 2"; done
  for name in "${@:2}"; do soon "$1" "crictl ps -q --name '^$name\$' | grep ."; done
}

# Gives ca.crt to future joins and to the pods of every namespace.
publish_ca() {
  local host
  soon master01 "$KUBECTL -n kube-public get configmap cluster-info -o json | sed -E \"$EMBED_CA\" | $KUBECTL replace -f -"
  soon master01 "$KUBECTL get configmaps -A --field-selector metadata.name=kube-root-ca.crt -o json |
    jq -e --rawfile ca $PKI/ca.crt 'all(.items[]; .data[\"ca.crt\"] == \$ca)'"
  # An annotation makes the kubelets update the files of the pods now.
  on master01 "$KUBECTL annotate pods -A --all --overwrite ca-changed=$EPOCHSECONDS" || true
  for host in "${NODES[@]}"; do
    soon "$host" "shopt -s nullglob
      for file in /var/lib/kubelet/pods/*/volumes/*projected/kube-api-access-*/ca.crt; do cmp \$file $PKI/ca.crt; done"
  done
}

# No other pods of this cluster use the API.
restart_kube_proxy() {
  soon master01 "$KUBECTL -n kube-system rollout restart daemonset/kube-proxy"
  soon master01 "$KUBECTL -n kube-system rollout status daemonset/kube-proxy --timeout 9s"
}

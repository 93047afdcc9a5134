#!/usr/bin/env bash
# upgrade-by-hand.sh VERSION: the steps of kubeadm's manual, without a backup and without checks. Needs `lab release`.
set -euo pipefail
version=$1
lab=$(dirname "$(readlink -f "${BASH_SOURCE[0]}")")/../lab

on() { "$lab" exec "$1" sh -ec "$2"; }
k() { on master01 "kubectl --kubeconfig /etc/kubernetes/admin.conf $*"; }
soon() { for _ in $(seq 180); do "$@" && return; sleep 1; done; false; }
install() { on "$1" "for name in $2; do apt-get -qq install --allow-change-held-packages \$name=$version-1.1; apt-mark hold \$name; done"; }
is_upgraded() { k get node "$1" --no-headers | grep -E " Ready.* v$version"; }

# The lab has no registry and no CoreDNS.
ignored='--ignore-preflight-errors=SystemVerification,CoreDNSUnsupportedPlugins,CoreDNSMigration,ImagePull --skip-phases=addon/coredns'
hosts=(master01 master02 master03 node01)
command="apply v$version --yes"
for host in "${hosts[@]}"; do
  on "$host" "sed -i -E 's/v1\.[0-9]+/v${version%.*}/' /etc/apt/sources.list.d/kubernetes.list; apt-get -qq update"
  install "$host" kubeadm
  on "$host" "kubeadm upgrade $command $ignored"
  command=node
done
for host in "${hosts[@]}"; do
  soon k drain "$host" --ignore-daemonsets --delete-emptydir-data --force
  install "$host" 'kubelet kubectl'
  on "$host" 'systemctl daemon-reload; systemctl restart kubelet'
  soon is_upgraded "$host"
  soon k uncordon "$host"
done
soon k -n kube-system rollout status daemonset/kube-proxy --timeout=5s

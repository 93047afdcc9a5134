#!/usr/bin/env bash
# What an expert types to replace the three CAs and the service account key of a kubeadm cluster. It has no preflight checks.
# shellcheck source=ca-by-hand-lib.sh
source "$(dirname "$0")/ca-by-hand-lib.sh"

# This directory on the first master has two sets of keys, old and new.
SETS=/root/rotate

# bundle FILE SET...
bundle() { on master01 "for set in ${*:2}; do cat $SETS/\$set/$1; done"; }

# install_sets SIGNING [ALSO_TRUSTED]: kubeadm pairs a key with the first certificate of a file.
install_sets() {
  local host name
  for host in "${MASTERS[@]}"; do
    for name in front-proxy-ca.crt etcd/ca.crt sa.pub; do bundle "$name" "$@" | put "$host" "$PKI/$name"; done
    for name in "${CAS[@]}" sa; do bundle "$name.key" "$1" | put "$host" "$PKI/$name.key" 600; done
    bundle ca.crt "$1" | put "$host" "$PKI/ca-signer.crt"
  done
  for host in "${NODES[@]}"; do
    bundle ca.crt "$@" | put "$host" "$PKI/ca.crt"
    embed_ca "$host"
  done
}

# set_signer FILE: the controller-manager refuses a bundle here. kubelet ignores a manifest whose name starts with a dot.
set_signer() {
  local host
  for host in "${MASTERS[@]}"; do
    on "$host" "umask 077; cd /etc/kubernetes/manifests
      sed -E 's,(--cluster-signing-cert-file=).*,\\1$PKI/$1,' kube-controller-manager.yaml >.edited
      mv .edited kube-controller-manager.yaml"
    soon "$host" "pgrep -f '^kube-controller-manager .*signing-cert-file=$PKI/$1'"
  done
}

# sign_kubelet NODE: the new key stays on the node.
sign_kubelet() {
  local dir=/var/lib/kubelet/pki file=kubelet-client-$EPOCHSECONDS.pem
  on "$1" "umask 077; openssl req -new -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -keyout $dir/next.key \
      -subj /O=system:nodes/CN=system:node:$1" |
    pipe_to master01 "openssl x509 -req -CA $PKI/ca.crt -CAkey $PKI/ca.key -set_serial $(date +%s%N) -days 365 \
      -extfile <(printf 'keyUsage=critical,digitalSignature\nextendedKeyUsage=clientAuth\n')" |
    put "$1" "$dir/$file" 600
  on "$1" "cd $dir; cat next.key >>$file; rm next.key; ln -sf $dir/$file kubelet-client-current.pem"
}

say 'round 1: trust'
back_up rotation
on master01 "umask 077; mkdir $SETS $SETS/new $SETS/new/etcd; cp -a $PKI $SETS/old; cd $SETS/new
  openssl genrsa -out sa.key 2048
  openssl pkey -in sa.key -pubout -out sa.pub"
for ca in "${CAS[@]}"; do
  on master01 "cd $SETS/new; openssl req -x509 -newkey rsa:2048 -nodes -keyout $ca.key -out $ca.crt -days 3650 \
    -subj /CN=kubernetes-${ca/\//-}-$EPOCHSECONDS -addext keyUsage=critical,digitalSignature,keyCertSign 2>/dev/null"
done
for host in "${MASTERS[@]}"; do bundle ca.crt old | put "$host" "$PKI/ca-signer.crt"; done
set_signer ca-signer.crt
install_sets old new
restart_kubelets "${NODES[@]}"
for host in "${MASTERS[@]}"; do
  restart "$host" kube-apiserver etcd
  wait_for_api "$host"
  restart "$host" kube-controller-manager kube-scheduler
done
publish_ca
restart_kube_proxy

say 'round 2: switch'
install_sets new old
for host in "${MASTERS[@]}"; do
  # etcd reloads its certificates by itself. kubeadm cuts the bundle in each kubeconfig to one CA.
  on "$host" 'kubeadm certs renew all'
  embed_ca "$host"
  restart_kubelets "$host"
  restart "$host" kube-apiserver
  wait_for_api "$host"
  restart "$host" kube-controller-manager kube-scheduler
done
for host in "${NODES[@]}"; do sign_kubelet "$host"; done
# A restarted kubelet requests new tokens for its pods, so this comes after the apiservers.
restart_kubelets "${NODES[@]}"
publish_ca
on master01 "$KUBECTL get secrets -A --field-selector type=kubernetes.io/service-account-token --no-headers" |
  while read -r namespace name _; do
    on master01 "$KUBECTL -n $namespace patch secret $name -p '{\"data\":{\"token\":null}}'"
  done
restart_kube_proxy

say 'round 3: drop'
install_sets new
restart_kubelets "${NODES[@]}"
for host in "${MASTERS[@]}"; do
  restart "$host" kube-apiserver etcd
  wait_for_api "$host"
done
# The apiservers only add CAs to this ConfigMap, and create it again when it is missing.
soon master01 "$KUBECTL -n kube-system delete configmap extension-apiserver-authentication --wait=false"
soon master01 "$KUBECTL -n kube-system get configmap extension-apiserver-authentication"
set_signer ca.crt
for host in "${MASTERS[@]}"; do
  on "$host" "rm $PKI/ca-signer.crt"
  restart "$host" kube-scheduler
done
soon master01 "$KUBECTL -n kube-system delete secret kubeadm-certs --ignore-not-found"
publish_ca
restart_kube_proxy

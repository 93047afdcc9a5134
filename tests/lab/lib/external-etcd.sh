# shellcheck shell=bash
# etcd on hosts of its own, as in kubeadm's guide: static pods of a kubelet that belongs to no cluster.

make_external_etcd() {
  FILL+=(
    [VERSION]=$LAB_KUBE_VERSION
    [ETCD_VERSION]=$UP_ETCD
    [PEERS]=$(list_for @HOST@=https://@ADDRESS@:2380 "${MEMBERS[@]}")
  )
}

# What ClusterConfiguration has below `etcd`.
external_etcd_setting() {
  cat <<YAML
  external:
    endpoints:
$(lines_for '    - https://@ADDRESS@:2379' "${MEMBERS[@]}")
    caFile: $LAB_PKI/etcd/ca.crt
    certFile: $LAB_PKI/apiserver-etcd-client.crt
    keyFile: $LAB_PKI/apiserver-etcd-client.key
YAML
}

# from_etcd01 HOST FILE...
from_etcd01() { on_host etcd01 "tar -cC $LAB_PKI ${*:2}" </dev/null | on_host "$1" "mkdir -p $LAB_PKI; tar -xC $LAB_PKI"; }

# The guide signs all certificates on the first host. Lending the key to the others has the same result, in less time.
external_member() {
  [[ $1 == etcd01 ]] || from_etcd01 "$1" etcd/ca.{crt,key}
  # shellcheck disable=SC2016  # for the host's shell
  on_host "$1" 'for phase in "certs "{etcd-{server,peer,healthcheck-client},apiserver-etcd-client} "etcd local"; do
      kubeadm init phase $phase --config /root/kubeadmcfg.yaml
    done >/var/log/kubeadm.log 2>&1' || kubeadm_failed "$1"
  [[ $1 == etcd01 ]] || on_host "$1" "rm $LAB_PKI/etcd/ca.key"
}

external_etcd_ready() {
  local name
  on_host etcd01 'kubeadm init phase certs etcd-ca --config /root/kubeadmcfg.yaml' >/dev/null
  in_parallel external_member "${MEMBERS[@]}"
  from_etcd01 master01 etcd/ca.crt apiserver-etcd-client.{crt,key}
  for name in ca.crt healthcheck-client.{crt,key}; do
    on_host etcd01 "cat $LAB_PKI/etcd/$name" >"$LAB_STATE/etcd/${name#healthcheck-}"
  done
  wait_for 60 'a healthy etcd' lab_etcdctl endpoint health || kubeadm_failed etcd01
}

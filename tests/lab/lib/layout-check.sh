# shellcheck shell=bash
# The end-state checks that only the clusters of kubespray, of kubeasz, and with external etcd have.

check_etcd_servers() {
  local host
  for host in $CHECK_MASTERS; do
    facts_of "$host"
    check "$host apiserver's etcd servers" "$(sorted <<<"${FACT[etcd-servers]:-}")" "$(for_members 'https://%s:2379')"
  done
}

# The next two use the facts that were loaded last.
check_proxy() {
  check "$1 upstreams" "$(sorted <<<"${FACT[upstreams]:-}")" "$(for_masters %s:6443)"
  check "$1 proxy serves" "${FACT[proxy-serves]:-}" yes
}

check_units() {
  local unit
  for unit in "${@:2}"; do check "$1 unit $unit" "${FACT[unit-$unit]:-}" 'active enabled'; done
}

check_kubespray() {
  local host first=''
  check_kubeadm
  for host in $CHECK_MEMBERS; do
    facts_of "$host"
    first=${first:-${FACT[etcd-copies]:-something}}
    check_units "$host" etcd
    check "$host etcd's certificates" "${FACT[etcd-pairs]:-}" "admin-$host member-$host"
    check "$host their directory" "${FACT[etcd-ssl]:-}" '700 etcd:root'
    check "$host has the certificates of all" "${FACT[etcd-copies]:-}" "$first"
    check "$host etcdctl.sh" "${FACT[etcdctl]:-}" 'is healthy'
  done
  for host in $CHECK_MASTERS; do
    facts_of "$host"
    check "$host link pki" "${FACT[pki-link]:-}" /etc/kubernetes/ssl
  done
  for host in $LAB_WORKERS; do
    facts_of "$host"
    check_proxy "$host"
  done
}

check_kubeasz() {
  local host name
  for host in $CHECK_MASTERS; do
    facts_of "$host"
    check_units "$host" etcd "${KUBE_COMPONENTS[@]}"
    check_apiserver "$host"
  done
  for host in $CHECK_MASTERS $LAB_WORKERS; do
    facts_of "$host"
    check_units "$host" containerd kubelet kube-proxy kube-lb
    check_proxy "$host"
    check "$host block in /etc/hosts" "$(sorted <<<"${FACT[hosts-block]:-}")" "$(for_hosts %s "$CHECK_MASTERS $LAB_WORKERS")"
    for name in calicoctl calico-cni; do
      check "$host $name" "$(sorted <<<"${FACT[$name]:-}")" "$(for_members 'https://%s:2379')"
    done
  done
  check 'nodes with the role master' "$(lab_kubectl get nodes --selector kubernetes.io/role=master \
    -o 'jsonpath={.items[*].metadata.name}' | sorted)" "$(sorted <<<"$CHECK_MASTERS")"
  check_system_pods
}

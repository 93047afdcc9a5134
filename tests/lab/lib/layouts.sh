# shellcheck shell=bash
# shellcheck disable=SC2153  # ADDRESS is set by name_hosts
# What the clusters of kubespray, of kubeasz, and with external etcd have in common.

# Sets UP_LAYOUT. Each layout on the hosts of kubeadm has the functions make_LAYOUT, seed_LAYOUT and LAYOUT_ready.
layout_options() {
  UP_LAYOUT=$UP_INSTALLER
  ((!UP_UNITS)) || UP_LAYOUT+=units
  [[ $UP_LAYOUT =~ ^(|units|kubespray|kubeasz)$ ]] || die "up: use only one of --units, --kubespray and --kubeasz"
  if [[ -n $UP_LAYOUT && (-n $UP_KUBERNETES$UP_ENDPOINT$UP_CERTIFICATES || $UP_UNUSUAL == 1) ]]; then
    die "up: --$UP_LAYOUT excludes the options of kubeadm"
  fi
  UP_LAYOUT=${UP_LAYOUT:-kubeadm}
  [[ $UP_LAYOUT != kubeasz || $UP_WORKERS != 0 ]] || die "up: --kubeasz needs a worker, because its masters are cordoned"
  ((UP_EXTERNAL)) || return 0
  [[ $UP_KUBEADM == 1 && $UP_LAYOUT =~ kubeadm|kubespray ]] || die "up: --external-etcd needs --kubeadm or --kubespray"
  [[ $UP_KUBERNETES != 1.2* && -z $UP_CERTIFICATES && $UP_UNUSUAL$UP_PRODUCTION == 00 ]] ||
    die "up: --external-etcd excludes Kubernetes before 1.31, --certificates, --unusual and --production"
}

# on_host HOST SCRIPT: as root.
on_host() { in_docker exec --interactive "$LAB_NAME-$1" bash -ec "$2"; }

# in_parallel FUNCTION ARGUMENT...: one call for each argument.
in_parallel() {
  local argument job jobs=()
  for argument in "${@:2}"; do
    "$1" "$argument" &
    jobs+=($!)
  done
  for job in "${jobs[@]}"; do wait "$job" || die "$1 failed"; done
}

# own_name_only SEED: /etc/hosts as on a new machine.
own_name_only() {
  sed -i '/localhost/!d' "$1/hosts"
  printf '127.0.1.1\t%s\n' "$(<"$1/hostname")" >>"$1/hosts"
}

# ansible_login FORMAT: of a variable and its value.
ansible_login() {
  # shellcheck disable=SC2059  # a format is what it is
  printf "$1" ansible_user "$LAB_SSH_USER" ansible_port "$LAB_SSH_PORT" ansible_become true \
    ansible_ssh_private_key_file "$LAB_STATE/id_ed25519" \
    ansible_ssh_common_args "'-o UserKnownHostsFile=$LAB_STATE/known_hosts'"
}

# The copy stays valid, whatever happens to the certificates on the hosts.
keep_admin_conf() {
  on_host master01 'cat /etc/kubernetes/admin.conf' |
    sed "s,server: .*,server: https://${ADDRESS[master01]}:6443," >"$LAB_STATE/kube/admin.conf"
  on_host master01 'cat /etc/kubernetes/pki/ca.crt' >"$LAB_STATE/kube/ca.pem"
}

# A node loses this taint some seconds after it is Ready.
nodes_settled() { nodes_ready && [[ $(lab_kubectl get nodes -o 'jsonpath={..taints[*].key}') != *not-ready* ]]; }

# listening PORT HOST...: the URLs of those that accept a connection.
listening() {
  local host address
  for host in "${@:2}"; do
    address=$(address_of "$host")
    ! timeout 1 bash -c ": </dev/tcp/$address/$1" 2>/dev/null || echo "https://$address:$1"
  done
}

# Points kubectl and etcdctl at the hosts that serve now. If none does, nothing changes.
follow_servers() {
  local hosts urls
  mapfile -t hosts < <(running_hosts | grep -v ^node)
  urls=$(listening 2379 "${hosts[@]}" | paste -sd,)
  LAB_ENDPOINTS=${urls:-$LAB_ENDPOINTS}
  urls=$(listening 6443 "${hosts[@]}")
  [[ -z $urls ]] || sed -i "s,server: .*,server: ${urls%%$'\n'*}," "$LAB_STATE/kube/admin.conf"
}

# shellcheck shell=bash
# shellcheck disable=SC2153  # ADDRESS and MASTERS are set by name_hosts
# shellcheck disable=SC2034  # FILL is for templates.sh
# A cluster with the layout of kubespray: etcd as a unit with an environment file, and Kubernetes by kubeadm.

make_kubespray() {
  make_kubeadm
  FILL+=(
    [TOKEN]=$UP_TOKEN
    [CERTIFICATE_KEY]=$UP_CERTIFICATE_KEY
    [VERSION]=$LAB_KUBE_VERSION
    [FIRST]=${ADDRESS[master01]}
    [PEERS]=$(list_for 'etcd@NUMBER@=https://@ADDRESS@:2380' "${MEMBERS[@]}")
    [ENDPOINTS]=$(lines_for '      - "https://@ADDRESS@:2379"' "${MEMBERS[@]}")
    [SANS]=$(lines_for '  - "@ADDRESS@"' "${MASTERS[@]}" && lines_for '  - "@HOST@"' "${MASTERS[@]}")
    [UPSTREAMS]=$(lines_for '    server @ADDRESS@:6443;' "${MASTERS[@]}")
  )
  FILL[CHECKSUM]=$(fill_file kubespray/worker/etc/nginx/nginx.conf master01 | sha1sum | cut -d' ' -f1)
  kubespray_pki
  kubespray_ini >"$LAB_STATE/inventory.ini"
  kubespray_yaml >"$LAB_STATE/inventory.yaml"
}

# Unlike those of pki.sh, these certificates have no key usage.
kubespray_pki() {
  local ssl=$LAB_STATE/etcd/ssl
  mkdir "$ssl"
  openssl req -x509 -newkey rsa:2048 -nodes -days 36500 -subj /CN=etcd-ca -keyout "$ssl/ca-key.pem" -out "$ssl/ca.pem" 2>/dev/null
  in_parallel kubespray_leaf "${MEMBERS[@]/#/member-}" "${MEMBERS[@]/#/admin-}" "${MASTERS[@]/#/node-}"
  cp "$ssl/ca.pem" "$LAB_STATE/etcd/ca.crt"
  cp "$ssl/admin-${MEMBERS[0]}.pem" "$LAB_STATE/etcd/client.crt"
  cp "$ssl/admin-${MEMBERS[0]}-key.pem" "$LAB_STATE/etcd/client.key"
}

# kubespray lists each address twice.
kubespray_leaf() {
  local ssl=$LAB_STATE/etcd/ssl sans
  sans=DNS:localhost,$(list_for DNS:@HOST@ "${MEMBERS[@]}"),
  sans+=$(printf 'DNS:%s,' etcd{.kube-system{.svc{.cluster.local,},},})
  sans+=$(list_for IP:@ADDRESS@,IP:@ADDRESS@ "${MEMBERS[@]}"),IP:127.0.0.1,IP:::1
  openssl req -config /dev/null -newkey rsa:2048 -nodes -days 36500 -subj "/CN=etcd-$1" \
    -CA "$ssl/ca.pem" -CAkey "$ssl/ca-key.pem" -keyout "$ssl/$1-key.pem" -out "$ssl/$1.pem" \
    -addext extendedKeyUsage=clientAuth,serverAuth -addext basicConstraints=CA:FALSE -addext "subjectAltName=$sans" 2>/dev/null
}

kubespray_ini() {
  local line='@HOST@ ansible_host=@ADDRESS@ ip=@ADDRESS@' member='etcd_member_name=etcd@NUMBER@'
  echo '[kube_control_plane]'
  if ((UP_EXTERNAL)); then
    lines_for "$line" "${MASTERS[@]}"
    printf '\n[etcd]\n'
    lines_for "$line $member" "${MEMBERS[@]}"
  else
    lines_for "$line $member" "${MASTERS[@]}"
    printf '\n[etcd]\n'
    lines_for @HOST@ "${MEMBERS[@]}"
  fi
  printf '\n[kube_node]\n'
  lines_for "$line" "${WORKERS[@]}"
  printf '\n[all:vars]\n'
  ansible_login '%s=%s\n'
}

kubespray_yaml() {
  local entry=$'    @HOST@:\n      ansible_host: @ADDRESS@\n      ip: @ADDRESS@'
  printf 'all:\n  hosts:\n'
  ((!UP_EXTERNAL)) || lines_for "$entry" "${MASTERS[@]}"
  lines_for "$entry"$'\n      etcd_member_name: etcd@NUMBER@' "${MEMBERS[@]}"
  lines_for "$entry" "${WORKERS[@]}"
  echo '  children:'
  yaml_group kube_control_plane "${MASTERS[@]}"
  yaml_group etcd "${MEMBERS[@]}"
  yaml_group kube_node "${WORKERS[@]}"
  echo '  vars:'
  ansible_login '    %s: %s\n'
}

yaml_group() {
  printf '    %s:\n      hosts:\n' "$1"
  lines_for '        @HOST@:' "${@:2}"
}

# seed_kubespray HOST ROLE SEED
seed_kubespray() {
  local host=$1 role=$2 seed=$3 root=$3/root absent=()
  own_name_only "$seed"
  seed_pod_network "$host" "$root"
  if [[ " ${MEMBERS[*]} " == *" $host "* ]]; then
    fill_tree kubespray/etcd "$host" "$root"
    install -D --target-directory "$root/etc/ssl/etcd/ssl" "$LAB_STATE"/etcd/ssl/*
    echo etcd.service >>"$seed/units"
  else
    absent+=(etcd etcdctl etcdutl)
  fi
  case $role in
    master | worker)
      fill_tree kubespray/node "$host" "$root"
      fill_tree "kubespray/$role" "$host" "$root"
      ;;
    *) absent+=(kubeadm kubelet crictl) ;;
  esac
  if [[ $role == master ]]; then
    # With etcd on other hosts, `kubeadm join` adds the pair of the first master.
    install -D --target-directory "$root/etc/ssl/etcd/ssl" "$LAB_STATE"/etcd/ssl/{ca,"node-$host"{,-key}}.pem
    [[ $host != master01 ]] || rm "$root/etc/kubernetes/kubeadm-controlplane.yaml"
  else
    absent+=(kubectl)
  fi
  printf '%s\n' "${absent[@]/#//usr/local/bin/}" >"$seed/remove"
  [[ $role == bare ]] || cp "$LAB_HOME/kubespray/owners.sh" "$seed/setup"
}

kubespray_ready() {
  etcd_ready
  in_parallel kubespray_installed "${MEMBERS[@]}"
  say "creating the cluster"
  kubespray_node master01
  keep_admin_conf
  lab_kubectl --namespace kube-system get configmap kube-proxy --output yaml |
    sed 's,server: .*,server: https://127.0.0.1:6443,' | lab_kubectl replace --filename - >/dev/null
  lab_kubectl --namespace kube-system delete pods --selector k8s-app=kube-proxy --wait=false >/dev/null
  say "the first master runs"
  in_parallel kubespray_node "${MASTERS[@]:1}" "${WORKERS[@]}"
  say "every node has joined"
  wait_for 120 'every node to be ready' nodes_settled || kubeadm_failed master01
  wait_for 120 'the pods of kube-system' system_pods_ready || kubeadm_failed master01
}

kubespray_installed() { on_host "$1" "sed -i 's/STATE=new/STATE=existing/' /etc/etcd.env"; }

kubespray_node() {
  local host=$1 arguments
  case $host in
    master01) arguments='init --config kubeadm-config.yaml --upload-certs --skip-phases preflight,addon/coredns' ;;
    master*) arguments='join --config kubeadm-controlplane.yaml --skip-phases preflight' ;;
    *)
      arguments='join --config kubeadm-client.conf --skip-phases preflight'
      import_stand_ins "$host"
      ;;
  esac
  on_host "$host" "systemctl enable --quiet kubelet
    cd /etc/kubernetes
    $LAB_GO $LAB_KUBEADM_LIMIT kubeadm $arguments >/var/log/kubeadm.log 2>&1" || kubeadm_failed "$host"
  if [[ $host == master* ]]; then
    on_host "$host" 'mkdir -p -m 700 /root/.kube; install -m 600 /etc/kubernetes/admin.conf /root/.kube/config'
  else
    # Ansible leaves a backup with such a name.
    on_host "$host" "sed --in-place=.$$.$(date +%F@%T)~ 's,server: .*,server: https://localhost:6443,' /etc/kubernetes/kubelet.conf
      systemctl restart kubelet"
  fi
}

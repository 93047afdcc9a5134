# shellcheck shell=bash
# shellcheck disable=SC2153  # ADDRESS and MASTERS are set by name_hosts
# A cluster with the layout of kubeasz: one CA, all programs as units, a proxy on each node, and Calico with its data in etcd.

KUBEASZ_SUBJECT=/C=CN/ST=HangZhou/L=XS

make_kubeasz() {
  local kube=$LAB_STATE/kube
  mkdir -p "$kube" "$LAB_STATE/etcd"
  FILL+=(
    [FIRST]=${ADDRESS[master01]}
    [PEERS]=$(list_for etcd-@ADDRESS@=https://@ADDRESS@:2380 "${MASTERS[@]}")
    [ETCD]=$(endpoints)
    [UPSTREAMS]=$(lines_for '        server @ADDRESS@:6443    max_fails=2 fail_timeout=3s;' "${MASTERS[@]}")
  )
  pki_ca "$kube" ca "$KUBEASZ_SUBJECT/O=k8s/OU=System/CN=kubernetes-ca" 36500
  in_parallel kubeasz_leaf etcd kubernetes aggregator-proxy calico admin kube-{proxy,controller-manager,scheduler} \
    "${MASTERS[@]}" "${WORKERS[@]}"
  kubeasz_kubeconfig admin admin "${ADDRESS[master01]}" >"$kube/admin.conf"
  cp "$kube/ca.crt" "$kube/ca.pem"
  cp "$kube/ca.crt" "$LAB_STATE/etcd/"
  cp "$kube/etcd.crt" "$LAB_STATE/etcd/client.crt"
  cp "$kube/etcd.key" "$LAB_STATE/etcd/client.key"
  kubeasz_inventory >"$LAB_STATE/hosts"
}

kubeasz_leaf() {
  local name=$1 group=k8s sans=() masters
  mapfile -t masters < <(lines_for IP:@ADDRESS@ "${MASTERS[@]}")
  case $1 in
    etcd) sans=("${masters[@]}" IP:127.0.0.1) ;;
    kubernetes)
      sans=(DNS:k8s.easzlab.io DNS:kubernetes{,.default{,.svc{,.cluster{,.local,.local}}}}
        IP:127.0.0.1 "${masters[@]}" IP:10.68.0.1 IP:10.1.1.1)
      ;;
    aggregator-proxy) name=aggregator ;;
    admin) group=system:masters ;;
    kube-proxy) name=system:$1 ;;
    kube-*) name=system:$1 group=system:$1 ;;
    master* | node*) name=system:node:$1 group=system:nodes sans=("DNS:$1" IP:127.0.0.1 "IP:${ADDRESS[$1]}") ;;
  esac
  pki_leaf "$LAB_STATE/kube" ca "$1" "$KUBEASZ_SUBJECT/O=$group/OU=System/CN=$name" 'serverAuth, clientAuth' 18250 "${sans[@]}"
}

# kubeasz_kubeconfig PAIR USER ADDRESS: as `kubectl config` writes it.
kubeasz_kubeconfig() {
  cat <<YAML
apiVersion: v1
clusters:
- cluster:
    certificate-authority-data: $(base64 -w 0 "$LAB_STATE/kube/ca.crt")
    server: https://$3:6443
  name: kubernetes
contexts:
- context:
    cluster: kubernetes
    user: $2
  name: default
current-context: default
kind: Config
users:
- name: $2
  user:
    client-certificate-data: $(base64 -w 0 "$LAB_STATE/kube/$1.crt")
    client-key-data: $(base64 -w 0 "$LAB_STATE/kube/$1.key")
YAML
}

kubeasz_inventory() {
  cat <<INI
[etcd]
$(lines_for @ADDRESS@ "${MASTERS[@]}")

[kube_master]
$(lines_for "@ADDRESS@ k8s_nodename='@HOST@'" "${MASTERS[@]}")

[kube_node]
$(lines_for "@ADDRESS@ k8s_nodename='@HOST@'" "${WORKERS[@]}")

# Empty, as in most clusters.
[ex_lb]

[all:vars]
SECURE_PORT="6443"
base_dir="/etc/kubeasz"
cluster_dir="{{ base_dir }}/clusters/lab"
k8s_nodename=''
$(ansible_login '%s=%s\n')
INI
}

# kubeasz_pair PAIR TO: everyone can read the key.
kubeasz_pair() {
  install -D -m 644 "$LAB_STATE/kube/$1.crt" "$2.pem"
  install -m 644 "$LAB_STATE/kube/$1.key" "$2-key.pem"
}

# seed_kubeasz HOST ROLE SEED. A bare host keeps the containerd of the image.
seed_kubeasz() {
  local host=$1 role=$2 seed=$3
  own_name_only "$seed"
  seed_routes "$host" "$seed/root"
  case $role in
    bare) printf '%s\n' /opt/{kube,cni} /etc/{kube-lb,crictl.yaml} >"$seed/remove"; return ;;
    worker) printf '%s\n' /opt/kube/bin/{etcd{,ctl,utl},kube-{apiserver,controller-manager,scheduler}} >"$seed/remove" ;;
    master) seed_kubeasz_master "$host" "$seed" ;;
  esac
  seed_kubeasz_node "$host" "$seed"
}

seed_kubeasz_master() {
  local root=$2/root name
  fill_tree kubeasz/master "$1" "$root"
  install -d -m 700 "$root/var/lib/etcd"
  for name in ca etcd kubernetes aggregator-proxy; do kubeasz_pair "$name" "$root/etc/kubernetes/ssl/$name"; done
  for name in kube-{controller-manager,scheduler}; do
    kubeasz_kubeconfig "$name" "system:$name" 127.0.0.1 >"$root/etc/kubernetes/$name.kubeconfig"
  done
  echo etcd.service >>"$2/units"
}

seed_kubeasz_node() {
  local host=$1 seed=$2 root=$2/root name
  printf '%s\n' /usr/local/bin/{containerd,containerd-shim-runc-v2,ctr} >>"$seed/remove"
  fill_tree kubeasz/node "$host" "$root"
  mkdir -p "$root"/etc/{kube-lb/logs,cni/net.d}
  kubeasz_pair "$host" "$root/etc/kubernetes/ssl/kubelet"
  kubeasz_pair calico "$root/etc/calico/ssl/calico"
  for name in kubernetes calico; do install -m 644 "$LAB_STATE/kube/ca.pem" "$root/etc/$name/ssl/"; done
  kubeasz_kubeconfig "$host" "system:node:$host" 127.0.0.1 >"$root/etc/kubernetes/kubelet.kubeconfig"
  kubeasz_kubeconfig kube-proxy kube-proxy 127.0.0.1 >"$root/etc/kubernetes/kube-proxy.kubeconfig"
  mkdir -m 700 "$root/root"
  install -D -m 644 "$LAB_STATE/kube/admin.conf" "$root/root/.kube/config"
  echo "echo 'export PATH=/opt/kube/bin:\$PATH' >>/root/.bashrc" >"$seed/setup"
  {
    echo '### BEGIN KUBEASZ MANAGED BLOCK'
    lines_for '@ADDRESS@    @HOST@' "${MASTERS[@]}" "${WORKERS[@]}"
    echo '### END KUBEASZ MANAGED BLOCK'
  } >>"$seed/hosts"
  echo kube-lb.service >>"$seed/units"
}

kubeasz_apiserver() { on_host "$1" 'systemctl enable --quiet --now kube-apiserver'; }
kubeasz_units() { on_host "$1" 'cd /etc/systemd/system; systemctl enable --quiet --now kube*.service'; }

# The units start in their order: a start that fails costs time.
kubeasz_ready() {
  local kube=$LAB_STATE/kube
  etcd_ready
  in_parallel import_stand_ins "${HOSTS[@]}"
  in_parallel kubeasz_apiserver "${MASTERS[@]}"
  wait_for 120 'the API' lab_kubectl get --raw /readyz || die "Kubernetes did not start"
  say "the apiservers run"
  in_parallel kubeasz_units "${MASTERS[@]}" "${WORKERS[@]}"
  wait_for 120 'every node to register' units_registered || die "a node is missing"
  {
    lab_kubectl cordon "${MASTERS[@]}"
    lab_kubectl label node "${MASTERS[@]}" kubernetes.io/role=master
    lab_kubectl label node "${WORKERS[@]}" kubernetes.io/role=node
    lab_kubectl create clusterrolebinding kubernetes-crb --clusterrole system:kubelet-api-admin --user kubernetes
    lab_kubectl --namespace kube-system create secret generic calico-etcd-secrets \
      --from-file "etcd-ca=$kube/ca.crt,etcd-cert=$kube/calico.crt,etcd-key=$kube/calico.key"
    fill_file kubeasz/calico.yaml master01 | lab_kubectl apply --filename -
  } >/dev/null
  wait_for 120 'every node to be ready' nodes_settled || die "a node is not ready"
  wait_for 120 'the pods of kube-system' system_pods_ready || die "a pod is not ready"
}

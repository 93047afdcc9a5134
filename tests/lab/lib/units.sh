# shellcheck shell=bash
# shellcheck disable=SC2153  # ADDRESS and MASTERS are set by name_hosts
# A hand-built cluster as today's guides make it: containerd, the control plane as units, etcd with --config-file, and DNS names.
# Its hosts start from the image of the kubeadm hosts.

UNITS_CONTROL_PLANE=(kube-apiserver kube-controller-manager kube-scheduler kube-proxy)
# The proxy of the first worker, the second, and so on.
UNITS_PROXIES=(haproxy-unit nginx-pod haproxy-container nginx-unit haproxy-pod nginx-container)

# One CA for Kubernetes, one for etcd. etcd has one certificate for all purposes, without the addresses of its hosts.
make_units() {
  local etcd=$LAB_STATE/etcd kube=$LAB_STATE/kube host name names=() addresses=()
  mkdir -p "$etcd" "$kube"
  FILL+=(
    [PEERS]=$(list_for @HOST@=https://@HOST@.@DOMAIN@:2380 "${MASTERS[@]}")
    [ETCD]=$(list_for https://@HOST@.@DOMAIN@:2379 "${MASTERS[@]}")
  )
  for host in "${MASTERS[@]}"; do
    names+=("DNS:$host.$LAB_DOMAIN")
    addresses+=("IP:${ADDRESS[$host]}")
  done
  pki_ca "$etcd" ca /CN=etcd-ca 3650
  pki_leaf "$etcd" ca client /CN=etcd 'serverAuth, clientAuth' 3650 "${names[@]}" DNS:localhost IP:127.0.0.1
  pki_ca "$kube" ca /CN=kubernetes 3650
  pki_leaf "$kube" ca kubernetes /O=system:masters/CN=kubernetes 'serverAuth, clientAuth' 3650 "${names[@]}" "${addresses[@]}" \
    DNS:kubernetes DNS:kubernetes.default.svc IP:127.0.0.1 IP:10.96.0.1
  pki_leaf "$kube" ca admin /O=system:masters/CN=admin clientAuth 3650
  for name in "${UNITS_CONTROL_PLANE[@]:1}"; do pki_leaf "$kube" ca "$name" "/CN=system:$name" clientAuth 3650; done
  for host in "${MASTERS[@]}" "${WORKERS[@]}"; do
    pki_leaf "$kube" ca "$host" "/O=system:nodes/CN=system:node:$host" 'serverAuth, clientAuth' 3650 "DNS:$host" "IP:${ADDRESS[$host]}"
  done
  openssl genrsa -out "$kube/sa.key" 2048 2>/dev/null
  openssl rsa -in "$kube/sa.key" -pubout -out "$kube/sa.pub" 2>/dev/null
  units_kubeconfig admin "${ADDRESS[${MASTERS[0]}]}:6443" >"$kube/admin.conf"
  cp "$kube/ca.crt" "$kube/ca.pem"
}

# units_kubeconfig USER HOST:PORT
units_kubeconfig() {
  cat <<YAML
apiVersion: v1
kind: Config
clusters:
- name: kubernetes
  cluster:
    certificate-authority-data: $(base64 -w 0 "$LAB_STATE/kube/ca.crt")
    server: https://$2
users:
- name: default
  user:
    client-certificate-data: $(base64 -w 0 "$LAB_STATE/kube/$1.crt")
    client-key-data: $(base64 -w 0 "$LAB_STATE/kube/$1.key")
contexts:
- name: default
  context: { cluster: kubernetes, user: default }
current-context: default
YAML
}

# seed_units HOST ROLE SEED. A bare host has neither containerd nor a program of Kubernetes.
seed_units() {
  local host=$1 role=$2 seed=$3 root=$3/root kube=$LAB_STATE/kube api=127.0.0.1:8443
  printf '%s\n' /usr/bin/kubeadm /usr/lib/systemd/system/kubelet.service{,.d} \
    /etc/systemd/system/multi-user.target.wants/kubelet.service >"$seed/remove"
  seed_routes "$host" "$root"
  if [[ $role == bare ]]; then
    printf '%s\n' /usr/bin/{kubelet,kubectl,crictl} /usr/local/bin/{containerd,containerd-shim-runc-v2,ctr} /opt/cni \
      /etc/{containerd,crictl.yaml} /etc/systemd/system/{,multi-user.target.wants/}containerd.service \
      /etc/systemd/system/containerd.service.d >>"$seed/remove"
    return
  fi
  fill_tree units/node "$host" "$root"
  mkdir -p "$root"/etc/{cni/net.d,kubernetes/manifests}
  pod_network "$host" >"$root/etc/cni/net.d/10-lab.conflist"
  install -D -m 644 "$kube/ca.crt" "$root/etc/kubernetes/pki/ca.pem"
  install -m 644 "$kube/$host.crt" "$root/etc/kubernetes/pki/kubelet.pem"
  install -m 600 "$kube/$host.key" "$root/etc/kubernetes/pki/kubelet-key.pem"
  [[ $role != master ]] || api=$host.$LAB_DOMAIN:6443
  units_kubeconfig "$host" "$api" | install -m 600 /dev/stdin "$root/etc/kubernetes/kubelet.kubeconfig"
  echo kubelet.service >>"$seed/units"
  "seed_units_$role" "$host" "$seed"
}

# etcd reads its certificates through links below /etc/kubernetes, and the apiserver reads them in /etc/etcd.
seed_units_master() {
  local host=$1 root=$2/root kube=$LAB_STATE/kube name pki=$2/root/etc/kubernetes/pki
  fill_tree units/master "$host" "$root"
  install -D --target-directory "$root/usr/local/bin" "$LAB_ETCD_BIN"/etcd*
  install -D --target-directory "$root/opt/kubernetes/bin" "${UNITS_CONTROL_PLANE[@]/#/$LAB_KUBE_BIN/}"
  mkdir -p "$pki/etcd" "$root/etc/etcd/ssl" "$root/var/log/kubernetes"
  install -d -m 700 "$root/var/lib/etcd" "$root/root" "$root/root/.kube"
  for name in ca:etcd-ca client:etcd; do
    install -m 644 "$LAB_STATE/etcd/${name%:*}.crt" "$root/etc/etcd/ssl/${name#*:}.pem"
    install -m 600 "$LAB_STATE/etcd/${name%:*}.key" "$root/etc/etcd/ssl/${name#*:}-key.pem"
    ln -s "/etc/etcd/ssl/${name#*:}"{,-key}.pem "$pki/etcd/"
  done
  install -m 644 "$kube/kubernetes.crt" "$pki/kubernetes.pem"
  install -m 644 "$kube/sa.pub" "$pki/"
  install -m 600 "$kube/sa.key" "$pki/"
  for name in ca kubernetes; do install -m 600 "$kube/$name.key" "$pki/$name-key.pem"; done
  units_kubeconfig admin 127.0.0.1:6443 | install -m 600 /dev/stdin "$root/root/.kube/config"
  for name in "${UNITS_CONTROL_PLANE[@]:1:2}"; do
    units_kubeconfig "$name" 127.0.0.1:6443 | install -m 600 /dev/stdin "$root/etc/kubernetes/$name.kubeconfig"
  done
  units_kubeconfig kube-proxy "${ADDRESS[$host]}:6443" | install -m 600 /dev/stdin "$root/var/lib/kube-proxy/kubeconfig"
  printf '%s.service\n' etcd "${UNITS_CONTROL_PLANE[@]}" >>"$2/units"
}

# Pods and containers get their programs from the host, because there is no registry.
seed_units_worker() {
  local host=$1 root=$2/root master number=$((10#${1#node})) kind conf program
  kind=${UNITS_PROXIES[(number - 1) % ${#UNITS_PROXIES[@]}]}
  fill_tree "units/${kind%-*}" "$host" "$root"
  if [[ $kind == nginx-* ]]; then
    tar --extract --file "$LAB_NGINX" --directory "$root" ./usr/sbin/nginx ./usr/lib/nginx
    conf=/etc/nginx program='/usr/sbin/nginx -c /etc/nginx/nginx.conf'
    {
      echo 'upstream kube_apiserver {'
      for master in "${MASTERS[@]}"; do echo "    server $master.$LAB_DOMAIN:6443 max_fails=3;"; done
      echo '}'
    } | install -D -m 644 /dev/stdin "$root/etc/nginx/stream.d/api.conf"
  else
    conf=/etc/haproxy/haproxy.cfg program='/usr/sbin/haproxy -W -db -f /etc/haproxy/haproxy.cfg'
    for master in "${MASTERS[@]}"; do echo "    server $master ${ADDRESS[$master]}:6443 check inter 1s"; done >>"$root$conf"
  fi
  case $kind in
    haproxy-unit) echo haproxy.service >>"$2/units" ;;
    *-pod) proxy_pod "$conf" "$program" >"$root/etc/kubernetes/manifests/api-proxy.yaml" ;;
    *-container) proxy_unit "$(proxy_container "$conf") $program" "$2" ;;
    *) proxy_unit "$program" "$2" ;;
  esac
}

# proxy_unit COMMAND SEED. It has no ExecReload.
proxy_unit() {
  printf '[Unit]\nAfter=containerd.service\n[Service]\nExecStart=%s\nRestart=always\nRestartSec=2\n[Install]\nWantedBy=multi-user.target\n' \
    "$1" >"$2/root/etc/systemd/system/api-proxy.service"
  echo api-proxy.service >>"$2/units"
}

proxy_image() {
  local pause
  pause=$(pause_image)
  echo "${pause%/*}/etcd:$LAB_ETCD_VERSION-0"
}

PROXY_MOUNTS=(/usr /lib /lib64 /etc/passwd /etc/group /etc/hosts)

# proxy_container CONFIGURATION: the command before the program. Like nerdctl and podman, it does not use the CRI.
proxy_container() {
  local path mounts=
  for path in "${PROXY_MOUNTS[@]}" "$1"; do mounts+=" --mount type=bind,src=$path,dst=$path,options=rbind:ro"; done
  echo "/usr/local/bin/ctr --namespace k8s.io run --rm --net-host --runc-binary /usr/local/sbin/lab-runc$mounts" \
    "--cgroup /proxy/$(openssl rand -hex 32) $(proxy_image) api-proxy"
}

# proxy_pod CONFIGURATION COMMAND
proxy_pod() {
  local paths=("${PROXY_MOUNTS[@]}" "$1") i
  cat <<YAML
apiVersion: v1
kind: Pod
metadata: { name: api-proxy, namespace: kube-system }
spec:
  hostNetwork: true
  containers:
  - name: proxy
    image: $(proxy_image)
    command: [${2// /, }]
    volumeMounts:
$(for i in "${!paths[@]}"; do echo "    - { name: v$i, mountPath: ${paths[i]}, readOnly: true }"; done)
  volumes:
$(for i in "${!paths[@]}"; do echo "  - { name: v$i, hostPath: { path: ${paths[i]} } }"; done)
YAML
}

units_registered() { (($(lab_kubectl get nodes -o name | wc -l) == ${#MASTERS[@]} + ${#WORKERS[@]})); }

units_ready() {
  local host
  etcd_ready
  wait_for 180 'every node to register' units_registered || die "Kubernetes did not start"
  for host in "${MASTERS[@]}"; do
    lab_kubectl label node "$host" node-role.kubernetes.io/control-plane= >/dev/null
  done
  wait_for 120 'every node to be ready' nodes_ready || die "a node is not ready"
  say "Kubernetes $LAB_KUBE_VERSION runs"
}

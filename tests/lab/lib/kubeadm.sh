# shellcheck shell=bash
# shellcheck disable=SC2034  # used by the files beside this one
# shellcheck disable=SC2153  # ADDRESS and MASTERS are set by name_hosts
# The cluster that kubeadm makes: options of `up`, what a host's seed holds, kubeadm's runs, the administrator's files.

POD_NET=10.244
LAB_PKI=/etc/kubernetes/pki
LAB_API_PORT=6443

# Checks the options of `up` that only one kind of cluster has.
kubeadm_options() {
  if ((!UP_KUBEADM)); then
    [[ -z $UP_KUBERNETES$UP_ENDPOINT$UP_CERTIFICATES && $UP_UNUSUAL == 0 ]] ||
      die "up: one of these options needs --kubeadm"
    return 0
  fi
  if ((UP_KUBE || UP_LATE_ELECTIONS)) || [[ -n $UP_ETCD ]]; then
    die "up: --kubeadm excludes --kube, --etcd and --late-elections"
  fi
  [[ $UP_ENDPOINT =~ ^(|none|address|virtual)$ ]] ||
    die "up: use only one of --production, --endpoint-address and --no-endpoint"
  [[ -z $UP_CERTIFICATES || $UP_CERTIFICATES =~ ^([0-9]+[hms])+$ ]] ||
    die "up: --certificates needs a time, such as 12m"
  if [[ $UP_ENDPOINT == none ]]; then
    UP_MASTERS=${UP_MASTERS:-1}
    ((UP_MASTERS == 1)) || die "up: without an endpoint, kubeadm accepts only one master"
  fi
  ((!UP_PRODUCTION || ${UP_MASTERS:-3} > 1)) || die "up: --production needs two or three masters"
  local release
  UP_KUBERNETES=${UP_KUBERNETES:-${KUBEADM_VERSION%.*}}
  release=$(kubeadm_release "$UP_KUBERNETES") || exit
  read -r LAB_KUBE_VERSION UP_ETCD <<<"$release"
  [[ -z $UP_CERTIFICATES ]] || since 31 || die "up: --certificates needs Kubernetes 1.31 or newer: use lab expire"
  if ((UP_UNUSUAL)); then
    if ((UP_PRODUCTION)) || ! since 31; then die "up: --unusual needs Kubernetes 1.31 or newer, and excludes --production"; fi
    LAB_PKI=/etc/kubernetes/ssl LAB_API_PORT=7443
  fi
}

# With the token and the key known in advance, every host's kubeadm.yaml is in its seed.
make_kubeadm() {
  UP_TOKEN=$(openssl rand -hex 3).$(openssl rand -hex 8)
  UP_CERTIFICATE_KEY=$(openssl rand -hex 32)
  UP_ENCRYPTION_KEY=$(openssl rand -base64 32)
  UP_VRRP_PASSWORD=$(openssl rand -hex 4)
  mkdir -p "$LAB_STATE/etcd" "$LAB_STATE/kube"
  ((!UP_EXTERNAL)) || make_external_etcd
}

# The address and port that nodes use for the API.
api_endpoint() {
  case $UP_ENDPOINT in
    none | address) echo "${ADDRESS[${MASTERS[0]}]}:$LAB_API_PORT" ;;
    virtual) echo "api.$LAB_DOMAIN:$BALANCER_PORT" ;;
    *) echo "api.$LAB_DOMAIN:$LAB_API_PORT" ;;
  esac
}

# Elsewhere, DNS knows this name on every host.
endpoint_in_hosts() {
  case $UP_ENDPOINT in
    none | address) ;;
    virtual) printf '%s\tapi.%s\n' "$LAB_VIP" "$LAB_DOMAIN" ;;
    *) printf '%s\tapi.%s\n' "${ADDRESS[${MASTERS[0]}]}" "$LAB_DOMAIN" ;;
  esac
}

# seed_routes HOST ROOT
seed_routes() { host_routes "$1" | install -D /dev/stdin "$2/usr/local/sbin/lab-routes"; }

# seed_pod_network HOST ROOT: what a network plugin's agent would make.
seed_pod_network() {
  seed_routes "$@"
  pod_network "$1" | install -D -m 644 /dev/stdin "$2/etc/cni/net.d/10-lab.conflist"
}

# seed_kubeadm HOST ROLE SEED: the files that differ from host to host.
seed_kubeadm() {
  local host=$1 role=$2 root=$3/root
  if [[ $host == etcd* || $UP_ADDONS == 1 ]]; then seed_routes "$host" "$root"; else seed_pod_network "$host" "$root"; fi
  ((!UP_ADDONS)) || seed_addons "$root"
  mkdir -m 700 "$root/root"
  if [[ $host == "${MASTERS[0]}" ]]; then
    init_configuration "$host" >"$root/root/kubeadm.yaml"
  elif [[ $role == etcd ]]; then
    fill_tree external-etcd "$host" "$root"
    mkdir -p "$root/etc/kubernetes/manifests"
  elif [[ $role != bare ]]; then
    join_configuration "$host" "$role" >"$root/root/kubeadm.yaml"
  fi
}

# Pods of the host at .37 get addresses from 10.244.37.0/24.
pods_of() { echo "$POD_NET.${ADDRESS[$1]##*.}.0/24"; }

pod_network() {
  cat <<JSON
{
  "cniVersion": "1.0.0",
  "name": "lab",
  "plugins": [
    {
      "type": "bridge",
      "bridge": "cni0",
      "isGateway": true,
      "ipMasq": true,
      "ipam": {
        "type": "host-local",
        "ranges": [[{ "subnet": "$(pods_of "$1")" }]],
        "routes": [{ "dst": "0.0.0.0/0" }]
      }
    },
    { "type": "portmap", "capabilities": { "portMappings": true } }
  ]
}
JSON
}

host_routes() {
  local other
  printf '#!/bin/sh -e\n'
  # It leads nowhere; kubeadm and service addresses need one.
  echo "ip route replace default via $LAB_NET.1"
  # With add-ons, flannel adds the routes to pods.
  ((!UP_ADDONS)) || return 0
  for other in "${HOSTS[@]}"; do
    [[ $other == "$1" ]] || echo "ip route replace $(pods_of "$other") via ${ADDRESS[$other]}"
  done
}

# document KIND: its first lines, with the newest API that this kubeadm has.
document() {
  local api=v1beta2
  ! since 22 || api=v1beta3
  ! since 31 || api=v1beta4
  printf 'apiVersion: kubeadm.k8s.io/%s\nkind: %s\n' "$api" "$1"
}

# extra_arguments NAME VALUE...: a map before v1beta4, then a list.
extra_arguments() {
  if since 31; then printf '  - name: %s\n    value: "%s"\n' "$@"; else printf '    %s: "%s"\n' "$@"; fi
}

# node_registration HOST
node_registration() {
  local scheme=
  ! since 24 || scheme=unix://
  echo 'nodeRegistration:'
  if ((UP_PRODUCTION)) && [[ $1 == master02 ]]; then echo "  name: $LONG_NAME"; fi
  echo "  criSocket: $scheme/run/containerd/containerd.sock"
  echo '  kubeletExtraArgs:'
  extra_arguments node-ip "${ADDRESS[$1]}"
}

etcd_setting() {
  if ((UP_EXTERNAL)); then external_etcd_setting; else printf '  local:\n    imageTag: %s-0\n' "$UP_ETCD"; fi
}

# The last two documents have what kubelet and kube-proxy need in a container. Images must stay: there is no registry.
init_configuration() {
  cat <<YAML
$(document InitConfiguration)
bootstrapTokens:
- token: "$UP_TOKEN"
  ttl: 0s
certificateKey: "$UP_CERTIFICATE_KEY"
localAPIEndpoint:
  advertiseAddress: ${ADDRESS[$1]}
  bindPort: $LAB_API_PORT
$(node_registration "$1")
YAML
  ((!UP_PRODUCTION)) || patches_setting
  cat <<YAML
---
$(document ClusterConfiguration)
kubernetesVersion: v$LAB_KUBE_VERSION
certificatesDir: $LAB_PKI
etcd:
$(etcd_setting)
networking:
  podSubnet: $POD_NET.0.0/16
YAML
  [[ $UP_ENDPOINT == none ]] || echo "controlPlaneEndpoint: $(api_endpoint)"
  ((!UP_PRODUCTION)) || apiserver_settings
  ((!UP_ADDONS)) || dns_setting
  ((!UP_UNUSUAL)) || echo 'encryptionAlgorithm: ECDSA-P256'
  [[ -z $UP_CERTIFICATES ]] || cat <<YAML
certificateValidityPeriod: $UP_CERTIFICATES
controllerManager:
  extraArgs:
$(extra_arguments cluster-signing-duration "$UP_CERTIFICATES")
YAML
  cat <<'YAML'
---
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
cgroupDriver: cgroupfs
failSwapOn: false
oomScoreAdj: 0
imageGCHighThresholdPercent: 100
evictionHard:
  memory.available: 1Mi
YAML
  ! since 31 || echo 'failCgroupV1: false'
  ((!UP_UNUSUAL)) || echo 'serverTLSBootstrap: true'
  ((!UP_ADDONS)) || echo "resolvConf: $POD_RESOLV_CONF"
  cat <<'YAML'
---
apiVersion: kubeproxy.config.k8s.io/v1alpha1
kind: KubeProxyConfiguration
mode: iptables
oomScoreAdj: 0
conntrack:
  maxPerCore: 0
  min: 0
YAML
}

# join_configuration HOST ROLE
join_configuration() {
  cat <<YAML
$(document JoinConfiguration)
caCertPath: $LAB_PKI/ca.crt
discovery:
  bootstrapToken:
    apiServerEndpoint: $(api_endpoint)
    token: "$UP_TOKEN"
    unsafeSkipCAVerification: true
$(node_registration "$1")
YAML
  [[ $2 == master ]] || return 0
  ((!UP_PRODUCTION)) || patches_setting
  cat <<YAML
controlPlane:
  localAPIEndpoint:
    advertiseAddress: ${ADDRESS[$1]}
    bindPort: $LAB_API_PORT
  certificateKey: "$UP_CERTIFICATE_KEY"
YAML
}

# Masters join one after the other, as etcd accepts only one learner at a time. Workers join in parallel with them.
kubeadm_ready() {
  load_env
  local host jobs=()
  ((!UP_EXTERNAL)) || external_etcd_ready
  say "creating the cluster"
  run_kubeadm "${MASTERS[0]}" init --upload-certs --skip-phases=preflight,addon/coredns
  if ((UP_EXTERNAL)); then keep_admin_conf; else load_cluster; fi
  say "the first master runs"
  for host in "${WORKERS[@]}"; do
    run_kubeadm "$host" join --skip-phases=preflight &
    jobs+=($!)
  done
  for host in "${MASTERS[@]:1}"; do join_master "$host"; done
  for host in "${jobs[@]}"; do wait "$host" || die "a worker did not join"; done
  say "every node has joined"
  ((!UP_ADDONS)) || install_addons
  wait_for 120 'every node to be ready' nodes_ready || kubeadm_failed "${MASTERS[0]}"
  ((!UP_PRODUCTION)) || production_ready
  ((!UP_ADDONS)) || addons_ready
  wait_for 120 'the pods of kube-system' system_pods_ready || kubeadm_failed "${MASTERS[0]}"
  ((!UP_UNUSUAL)) || wait_for 120 'the serving certificates of the kubelets' approve_requests || die 'a kubelet has no certificate'
  seed_data
  say "Kubernetes $LAB_KUBE_VERSION runs"
}

# Before 1.22, etcd's pod requests ephemeral storage. kubelet rejects it permanently if the Node does not report any yet,
# and a cluster of two members then has no quorum (Kubernetes issue 99305).
join_master() {
  if since 22; then
    run_kubeadm "$1" join --skip-phases=preflight
    return
  fi
  run_kubeadm "$1" join --skip-phases=preflight,control-plane-join
  wait_for 120 'every node to report its storage' nodes_report_storage || kubeadm_failed "$1"
  run_kubeadm "$1" join phase control-plane-join all
}

nodes_report_storage() {
  lab_kubectl get nodes --output json | jq --exit-status 'all(.items[]; .status.allocatable["ephemeral-storage"])'
}

# run_kubeadm HOST ARGUMENTS...
run_kubeadm() {
  local arguments=("${@:2}")
  if ((UP_PRODUCTION)) && ! since 22 && [[ $1 == master* ]]; then arguments+=(--experimental-patches "$PATCHES"); fi
  local command="$LAB_KUBEADM_LIMIT kubeadm ${arguments[*]} --config /root/kubeadm.yaml"
  in_docker exec "$LAB_NAME-$1" sh -c "$command >>/var/log/kubeadm.log 2>&1" || kubeadm_failed "$1"
}

# Approves what waits. Succeeds when each kubelet has its serving certificate.
approve_requests() {
  local host request
  for request in $(lab_kubectl get csr --output name); do lab_kubectl certificate approve "$request"; done
  for host in "${MASTERS[@]}" "${WORKERS[@]}"; do
    in_docker exec "$LAB_NAME-$host" test -e /var/lib/kubelet/pki/kubelet-server-current.pem || return
  done
}

system_pods_ready() { lab_kubectl --namespace kube-system wait --for=condition=Ready pods --all --timeout=10s; }

kubeadm_failed() {
  say "kubeadm, kubelet and containers on $1"
  in_docker exec "$LAB_NAME-$1" sh -c 'tail -n 30 /var/log/kubeadm.log
    journalctl --no-pager --lines 30 --unit kubelet.service
    crictl ps --all' >&2 || true
  die "Kubernetes did not start"
}

# Like load_env. For a kubeadm cluster, it also copies the administrator's certificates from the first master that runs,
# because they may have been renewed. If none runs, the last copy stays.
load_cluster() {
  load_env
  ((LAB_KUBEADM && !LAB_UNITS)) || return 0
  [[ -z $LAB_INSTALLER$LAB_ETCD_HOSTS ]] || { follow_servers; return; }
  local host tmp
  tmp=$(mktemp -d "$LAB_STATE/tmp.XXXXXX")
  for host in $LAB_MASTERS $LAB_BARE; do
    in_docker exec "$LAB_NAME-$host" tar --create --directory /etc/kubernetes admin.conf --directory "$LAB_PKI" ca.crt etcd 2>/dev/null |
      tar --extract --directory "$tmp" 2>/dev/null || continue
    sed -i "s,server: .*,server: https://$(address_of "$host"):$LAB_API_PORT," "$tmp/admin.conf"
    mv "$tmp/admin.conf" "$LAB_STATE/kube/admin.conf"
    mv "$tmp/ca.crt" "$LAB_STATE/kube/ca.pem"
    mv "$tmp/etcd/ca.crt" "$LAB_STATE/etcd/ca.crt"
    mv "$tmp/etcd/healthcheck-client.crt" "$LAB_STATE/etcd/client.crt"
    mv "$tmp/etcd/healthcheck-client.key" "$LAB_STATE/etcd/client.key"
    break
  done
  rm -rf "$tmp"
}

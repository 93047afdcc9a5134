# shellcheck shell=bash
# shellcheck disable=SC2153  # ADDRESS and MASTERS are set by name_hosts
# The cluster that kubeadm makes: options of `up`, what a host's seed holds, kubeadm's runs, the administrator's files.

POD_NET=10.244

# Checks the options of `up` that only one kind of cluster has.
kubeadm_options() {
  if ((!UP_KUBEADM)); then
    [[ -z $UP_ENDPOINT$UP_CERTIFICATES ]] || die "up: --no-endpoint, --balancer and --certificates need --kubeadm"
    return 0
  fi
  if ((UP_KUBE)) || [[ -n $UP_ETCD ]]; then die "up: --kubeadm excludes --kube and --etcd"; fi
  [[ -z $UP_CERTIFICATES || $UP_CERTIFICATES =~ ^([0-9]+[hms])+$ ]] ||
    die "up: --certificates needs a time, such as 12m"
  if [[ $UP_ENDPOINT == none ]]; then
    UP_MASTERS=${UP_MASTERS:-1}
    ((UP_MASTERS == 1)) || die "up: without an endpoint, kubeadm accepts only one master"
  fi
  UP_ETCD=$KUBEADM_ETCD
}

# With the token and the key known in advance, every host's kubeadm.yaml is in its seed.
make_kubeadm() {
  UP_TOKEN=$(openssl rand -hex 3).$(openssl rand -hex 8)
  UP_CERTIFICATE_KEY=$(openssl rand -hex 32)
  mkdir -p "$LAB_STATE/etcd" "$LAB_STATE/kube"
}

# The host part of the address that nodes use for the API.
api_host() {
  if [[ $UP_ENDPOINT == none ]]; then echo "${ADDRESS[${MASTERS[0]}]}"; else echo "api.$LAB_DOMAIN"; fi
}

# Elsewhere, DNS knows this name on every host.
endpoint_in_hosts() {
  [[ $UP_ENDPOINT == none ]] || printf '%s\tapi.%s\n' "${ADDRESS[${LAB_BALANCER:-${MASTERS[0]}}]}" "$LAB_DOMAIN"
}

# A load balancer outside the cluster: nginx as on the workers of the hand-built one, in a container without sshd.
start_balancer() {
  local hash=${LAB_NGINX##*-} image said
  image=banister-lab-nginx:${hash%.tar}
  in_docker image inspect "$image" >/dev/null 2>&1 ||
    in_docker import --change 'CMD ["/usr/sbin/nginx", "-g", "daemon off;"]' "$LAB_NGINX" "$image" >/dev/null
  drop_older_images "$image"
  nginx_conf balancer >"$LAB_STATE/kube/balancer.conf"
  said=$(in_docker run --detach --name "$LAB_NAME-balancer" --hostname balancer --label "banister.lab=$LAB_NAME" \
    --network "$LAB_NETWORK" --ip "${ADDRESS[balancer]}" "${HOST_OPTIONS[@]}" --stop-signal SIGTERM \
    --volume "$LAB_STATE/kube/balancer.conf:/etc/nginx/nginx.conf:ro" "$image" 2>&1) || die "balancer: $said"
}

# seed_kubeadm HOST ROLE ROOT: the files that differ from host to host.
seed_kubeadm() {
  local host=$1 role=$2 root=$3
  mkdir -p "$root"/{etc/cni/net.d,usr/local/sbin}
  mkdir -m 700 "$root/root"
  pod_network "$host" >"$root/etc/cni/net.d/10-lab.conflist"
  host_routes "$host" >"$root/usr/local/sbin/lab-routes"
  chmod 755 "$root/usr/local/sbin/lab-routes"
  if [[ $host == "${MASTERS[0]}" ]]; then
    init_configuration "${ADDRESS[$host]}" >"$root/root/kubeadm.yaml"
  elif [[ $role != bare ]]; then
    join_configuration "${ADDRESS[$host]}" "$role" >"$root/root/kubeadm.yaml"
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
  for other in "${HOSTS[@]}"; do
    [[ $other == "$1" ]] || echo "ip route replace $(pods_of "$other") via ${ADDRESS[$other]}"
  done
}

node_registration() {
  cat <<YAML
nodeRegistration:
  criSocket: unix:///run/containerd/containerd.sock
  kubeletExtraArgs:
  - name: node-ip
    value: $1
YAML
}

# The last two documents have what kubelet and kube-proxy need in a container. Images must stay: there is no registry.
init_configuration() {
  cat <<YAML
apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
bootstrapTokens:
- token: "$UP_TOKEN"
  ttl: 0s
certificateKey: "$UP_CERTIFICATE_KEY"
localAPIEndpoint:
  advertiseAddress: $1
$(node_registration "$1")
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: v$KUBEADM_VERSION
etcd:
  local:
    imageTag: $KUBEADM_ETCD-0
networking:
  podSubnet: $POD_NET.0.0/16
YAML
  [[ $UP_ENDPOINT == none ]] || echo "controlPlaneEndpoint: $(api_host):6443"
  [[ -z $UP_CERTIFICATES ]] || cat <<YAML
certificateValidityPeriod: $UP_CERTIFICATES
controllerManager:
  extraArgs:
  - name: cluster-signing-duration
    value: $UP_CERTIFICATES
YAML
  cat <<'YAML'
---
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
cgroupDriver: cgroupfs
failCgroupV1: false
failSwapOn: false
oomScoreAdj: 0
imageGCHighThresholdPercent: 100
evictionHard:
  memory.available: 1Mi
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

# join_configuration ADDRESS ROLE
join_configuration() {
  cat <<YAML
apiVersion: kubeadm.k8s.io/v1beta4
kind: JoinConfiguration
discovery:
  bootstrapToken:
    apiServerEndpoint: $(api_host):6443
    token: "$UP_TOKEN"
    unsafeSkipCAVerification: true
$(node_registration "$1")
YAML
  [[ $2 != master ]] || cat <<YAML
controlPlane:
  localAPIEndpoint:
    advertiseAddress: $1
  certificateKey: "$UP_CERTIFICATE_KEY"
YAML
}

# Masters join one after the other, as etcd accepts only one learner at a time. Workers join in parallel with them.
kubeadm_ready() {
  load_env
  local host jobs=()
  say "creating the cluster"
  run_kubeadm "${MASTERS[0]}" init --upload-certs --skip-phases=preflight,addon/coredns
  load_cluster
  say "the first master runs"
  for host in "${WORKERS[@]}"; do
    run_kubeadm "$host" join --skip-phases=preflight &
    jobs+=($!)
  done
  for host in "${MASTERS[@]:1}"; do run_kubeadm "$host" join --skip-phases=preflight; done
  for host in "${jobs[@]}"; do wait "$host" || die "a worker did not join"; done
  say "every node has joined"
  wait_for 120 'every node to be ready' nodes_ready || kubeadm_failed "${MASTERS[0]}"
  wait_for 120 'the pods of kube-system' system_pods_ready || kubeadm_failed "${MASTERS[0]}"
  seed_data
  say "Kubernetes $KUBEADM_VERSION runs"
}

# run_kubeadm HOST ARGUMENTS...
run_kubeadm() {
  in_docker exec "$LAB_NAME-$1" sh -c "kubeadm ${*:2} --config /root/kubeadm.yaml >/var/log/kubeadm.log 2>&1" ||
    kubeadm_failed "$1"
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
  ((LAB_KUBEADM)) || return 0
  local host tmp
  tmp=$(mktemp -d "$LAB_STATE/tmp.XXXXXX")
  for host in $LAB_MASTERS $LAB_BARE; do
    in_docker exec "$LAB_NAME-$host" tar --create --directory /etc/kubernetes admin.conf pki/ca.crt pki/etcd 2>/dev/null |
      tar --extract --directory "$tmp" 2>/dev/null || continue
    sed -i "s,server: .*,server: https://$(address_of "$host"):6443," "$tmp/admin.conf"
    mv "$tmp/admin.conf" "$LAB_STATE/kube/admin.conf"
    mv "$tmp/pki/ca.crt" "$LAB_STATE/kube/ca.pem"
    mv "$tmp/pki/etcd/ca.crt" "$LAB_STATE/etcd/ca.crt"
    mv "$tmp/pki/etcd/healthcheck-client.crt" "$LAB_STATE/etcd/client.crt"
    mv "$tmp/pki/etcd/healthcheck-client.key" "$LAB_STATE/etcd/client.key"
    break
  done
  rm -rf "$tmp"
}

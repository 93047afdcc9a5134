# shellcheck shell=bash
# shellcheck disable=SC2034  # used by the files beside this one
# shellcheck disable=SC2153  # ADDRESS and MASTERS are set by name_hosts
# What `up --kubeadm --production` adds. The files that are the same on all masters are in production/.

BALANCER_PORT=8443
LONG_NAME=master02.corp.$LAB_DOMAIN
# kubeadm applies the hand edit of the manifest as a patch, which saves a restart. Afterwards, nothing tells of the patch.
PATCHES=/root/patches

patches_setting() { ! since 22 || echo "patches: { directory: $PATCHES }"; }

# Part of the ClusterConfiguration.
apiserver_settings() {
  cat <<YAML
apiServer:
  extraArgs:
$(extra_arguments audit-policy-file /etc/kubernetes/audit-policy.yaml audit-log-path /var/log/kubernetes/audit/audit.log \
    audit-log-maxage 30 audit-log-maxsize 100 enable-admission-plugins NodeRestriction,EventRateLimit \
    admission-control-config-file /etc/kubernetes/admission/admission.yaml)
  extraVolumes:
  - name: audit-policy
    hostPath: /etc/kubernetes/audit-policy.yaml
    mountPath: /etc/kubernetes/audit-policy.yaml
    readOnly: true
    pathType: File
  - name: audit-log
    hostPath: /var/log/kubernetes/audit
    mountPath: /var/log/kubernetes/audit
    pathType: DirectoryOrCreate
  - name: admission
    hostPath: /etc/kubernetes/admission
    mountPath: /etc/kubernetes/admission
    readOnly: true
    pathType: Directory
YAML
}

# seed_production MASTER SEED
seed_production() {
  local host=$1 root=$2/root other
  cp -r "$LAB_HOME/production/." "$root/"
  sed -i "s|PAUSE_IMAGE|$(pause_image)|" "$root/etc/kubernetes/manifests/cluster-agent.yaml"
  encryption_yaml "$UP_ENCRYPTION_KEY" | install -D -m 600 /dev/stdin "$root/etc/kubernetes/enc/enc.yaml"
  keepalived_conf "$host" >"$root/etc/keepalived/keepalived.conf"
  for other in "${MASTERS[@]}"; do
    echo "    server $other ${ADDRESS[$other]}:6443 check verify none"
  done >>"$root/etc/haproxy/haproxy.cfg"
  printf '%s.service\n' "${BALANCER_PACKAGES[@]}" >>"$2/units"
}

# keepalived_conf MASTER: the priorities are 120, 110 and 100.
keepalived_conf() {
  local state=BACKUP other
  [[ $1 != "${MASTERS[0]}" ]] || state=MASTER
  cat <<TEXT
! Configuration File for keepalived
global_defs {
    router_id $1
    script_user root
    enable_script_security
}

vrrp_script check_apiserver {
    script "/etc/keepalived/check_apiserver.sh"
    interval 3
    weight -50
    fall 10
    rise 2
}

vrrp_instance VI_1 {
    state $state
    interface eth0
    virtual_router_id 51
    priority $((130 - 10 * ${1#master0}))
    advert_int 1
    authentication {
        auth_type PASS
        auth_pass $UP_VRRP_PASSWORD
    }
    unicast_src_ip ${ADDRESS[$1]}
    unicast_peer {
$(for other in "${MASTERS[@]}"; do [[ $other == "$1" ]] || echo "        ${ADDRESS[$other]}"; done)
    }
    virtual_ipaddress {
        $LAB_VIP/24
    }
    track_script {
        check_apiserver
    }
}
TEXT
}

# Two pods on different nodes, one of them on the node with the long name as long as it takes pods.
workload() {
  local policy=policy/v1beta1
  ! since 21 || policy=policy/v1
  cat <<YAML
apiVersion: apps/v1
kind: Deployment
metadata: { name: web }
spec:
  replicas: 2
  selector: { matchLabels: { app: web } }
  template:
    metadata: { labels: { app: web } }
    spec:
      containers: [{ name: web, image: "$(pause_image)" }]
      tolerations:
      - { key: node-role.kubernetes.io/control-plane, effect: NoSchedule }
      - { key: node-role.kubernetes.io/master, effect: NoSchedule }
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - { topologyKey: kubernetes.io/hostname, labelSelector: { matchLabels: { app: web } } }
        nodeAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - weight: 100
            preference: { matchExpressions: [{ key: kubernetes.io/hostname, operator: In, values: [$LONG_NAME] }] }
          - weight: 50
            preference: { matchExpressions: [{ key: node-role.kubernetes.io/control-plane, operator: DoesNotExist }] }
---
apiVersion: $policy
kind: PodDisruptionBudget
metadata: { name: web }
spec:
  minAvailable: 1
  selector: { matchLabels: { app: web } }
---
apiVersion: v1
kind: Secret
metadata: { name: database }
stringData: { user: shop, password: $(openssl rand -hex 12)x }
---
apiVersion: v1
kind: Secret
metadata: { name: payments }
stringData: { token: $(openssl rand -hex 12)x }
YAML
}

takes_pods() { [[ $(lab_kubectl get node "$1" -o 'jsonpath={.spec.taints[*].key}') != *node.kubernetes.io/* ]]; }

production_ready() {
  local host
  for host in "${MASTERS[@]}"; do
    # The comment of the Kubernetes manual does not restart the pod.
    in_docker exec "$LAB_NAME-$host" sh -ec "rm -r $PATCHES; sed -i /^patches:/d /root/kubeadm.yaml; umask 077
      sed '/--encryption-provider-config=/s/\$/  # add this line/' /etc/kubernetes/manifests/kube-apiserver.yaml >/root/edited
      mv /root/edited /etc/kubernetes/manifests/kube-apiserver.yaml"
  done
  wait_for 60 "$LONG_NAME to take pods" takes_pods "$LONG_NAME"
  workload | lab_kubectl create --validate=false --filename - >/dev/null
  lab_kubectl rollout status deployment/web --timeout=2m >/dev/null
}

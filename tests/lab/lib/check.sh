# shellcheck shell=bash
# The end-state checks: one line each, and a bad one makes the command fail.

CHECK_BAD=0

# check WHAT GOT WANT
check() {
  if [[ $2 == "$3" ]]; then
    printf 'ok    %s: %s\n' "$1" "${2//$'\n'/ }"
  else
    printf 'FAIL  %s: %s, should be %s\n' "$1" "${2:-nothing}" "$3"
    CHECK_BAD=1
  fi
}

# Words, one a line or apart by commas, as one sorted line.
sorted() { tr ',' '\n' | tr ' ' '\n' | grep . | sort | tr '\n' ' '; }

# One node of the production cluster has a longer name than its host.
short_names() { sed "s/^$LONG_NAME\$/${LONG_NAME%%.*}/"; }

# The masters of a cluster of N: the first N of those that were there and those that join.
masters_of() {
  local all
  read -ra all <<<"$LAB_MASTERS $LAB_BARE"
  ((${#all[@]} >= $1)) || die "this lab has no $1 masters: ${all[*]}"
  echo "${all[@]:0:$1}"
}

# for_hosts FORMAT HOSTS: their addresses, each through a printf format, sorted.
for_hosts() {
  local host
  # shellcheck disable=SC2059  # a format is what it is
  for host in $2; do printf "$1\n" "$(address_of "$host")"; done | sorted
}
for_masters() { for_hosts "$1" "$CHECK_MASTERS"; }
for_members() { for_hosts "$1" "$CHECK_MEMBERS"; }

# expect_hosts [N|HOST...]: sets CHECK_MASTERS, and CHECK_MEMBERS, the hosts of etcd.
expect_hosts() {
  local word masters='' members=''
  for word in "$@"; do
    case $word in
      master*) masters+=" $word" ;;
      etcd*) members+=" $word" ;;
      *) masters=$(masters_of "$word") ;;
    esac
  done
  CHECK_MASTERS=${masters:-$LAB_MASTERS}
  CHECK_MEMBERS=${members:-${LAB_ETCD_HOSTS:-$CHECK_MASTERS}}
}

member_names() {
  local host
  for host in $CHECK_MEMBERS; do
    case $LAB_INSTALLER in
      kubespray) sed -n 's/^etcd-name //p' "$FACTS/$host" ;;
      kubeasz) echo "etcd-$(address_of "$host")" ;;
      *) echo "$host" ;;
    esac
  done | sorted
}

# What every host knows of itself, asked once and all at the same time: facts.sh's "key value" lines.
gather_facts() {
  local host scripts=("$LAB_HOME/facts.sh")
  [[ -z $LAB_INSTALLER$LAB_ETCD_HOSTS ]] || scripts+=("$LAB_HOME/layout-facts.sh")
  FACTS=$(mktemp -d)
  trap 'rm -rf "$FACTS"' EXIT
  for host in $LAB_HOSTS; do : >"$FACTS/$host"; done
  for host in $(running_hosts); do
    cat "${scripts[@]}" | ssh_to "$(address_of "$host")" sudo bash -s >"$FACTS/$host" 2>/dev/null &
  done
  wait
}

# One host's into the array FACT.
declare -gA FACT=()
facts_of() {
  local key value
  FACT=()
  while read -r key value; do FACT[$key]=$value; done <"$FACTS/$1"
}

cmd_check_etcd() {
  load_cluster
  expect_hosts "$1"
  if ((LAB_KUBEADM)); then
    [[ $LAB_INSTALLER != kubespray ]] || gather_facts
    check_members
  else
    gather_facts
    check_etcd
  fi
  return "$CHECK_BAD"
}

# Whatever started etcd.
check_members() {
  local members host address
  members=$(lab_etcdctl member list -w json) || members='{"members":[]}'
  # 3.3 leaves the name out of a member that never started.
  check 'members' "$(jq -r '.members[] | .name // "unstarted"' <<<"$members" | short_names | sorted)" "$(member_names)"
  check 'voters' "$(jq '[.members[] | select(.isLearner != true)] | length' <<<"$members")" "$(wc -w <<<"$CHECK_MEMBERS")"
  check 'peer URLs' "$(jq -r '.members[].peerURLs[]' <<<"$members" | sorted)" "$(for_members 'https://%s:2380')"
  check 'alarms' "$(lab_etcdctl alarm list | sorted)" ''
  for host in $CHECK_MEMBERS; do
    address=$(address_of "$host")
    check "$host etcd health" "$(lab_etcdctl --endpoints "https://$address:2379" endpoint health 2>&1 | grep -c 'is healthy')" 1
    check "$host seed keys" "$(lab_etcdctl --endpoints "https://$address:2379" get --prefix /seed/ --keys-only | grep -c /seed/)" 400
  done
}

check_etcd() {
  local host address name
  check_members
  for host in $CHECK_MASTERS; do
    address=$(address_of "$host")
    facts_of "$host"
    check "$host hostname and member name" "${FACT[hostname]:-} ${FACT[etcd-name]:-}" "$host $host"
    check "$host initial cluster" "$(sorted <<<"${FACT[etcd-initial-cluster]:-}")" \
      "$(for name in $CHECK_MASTERS; do echo "$name=https://$(address_of "$name"):2380"; done | sorted)"
    check "$host etcd data directory" "${FACT[etcd-data]:-}" '700 etcd:etcd'
    check "$host etcd key modes" "${FACT[etcd-keys]:-}" '600 etcd'
    check "$host etcd unit" "${FACT[unit-etcd]:-}" 'active enabled'
    for name in server peer client; do
      check "$host etcd $name certificate" "$(base64 -d <<<"${FACT[etcd-$name.crt]:-}" | sans_under "$LAB_STATE/etcd/ca.crt")" "$(for_masters %s)"
    done
    for name in 2379 2380; do
      check "$host served on $name" "$(served "$address:$name" | sans_under "$LAB_STATE/etcd/ca.crt")" "$(for_masters %s)"
    done
  done
  check_left_out
}

# The lab's addresses among a certificate's SANs, the certificate on stdin verified against a CA.
sans_under() {
  local certificate
  certificate=$(cat)
  openssl verify -CAfile "$1" <(printf '%s\n' "$certificate") >/dev/null 2>&1 || printf 'unverified '
  openssl x509 -noout -ext subjectAltName <<<"$certificate" 2>/dev/null | grep -o "$LAB_NET\.[0-9]*" | sorted
}

served() {
  openssl s_client -connect "$1" -cert "$LAB_STATE/etcd/client.crt" -key "$LAB_STATE/etcd/client.key" </dev/null 2>/dev/null |
    openssl x509 2>/dev/null || true
}

# Hosts that are not masters of this cluster, or not any more: nothing of it runs there.
check_left_out() {
  local host
  for host in $(running_hosts); do
    [[ " $CHECK_MASTERS $CHECK_MEMBERS $LAB_WORKERS " != *" $host "* ]] || continue
    facts_of "$host"
    [[ -z $LAB_INSTALLER$LAB_ETCD_HOSTS ]] || check "$host runs no etcd or apiserver" "${FACT[servers-running]:-}" 0
    if ((LAB_KUBEADM)); then
      # Its kubelet is enabled from the start, and waits for kubeadm.
      check "$host is no master" "${FACT[manifests]:-none} ${FACT[etcd-files]:-}" 'none 0'
    else
      check "$host is no master" "${FACT[unit-etcd]:-} ${FACT[unit-kubelet]:-} ${FACT[etcd-files]:-}" 'inactive inactive 0'
    fi
  done
}

cmd_check() {
  load_cluster
  ((LAB_KUBE)) || die "this lab has no Kubernetes: lab up --kube"
  ((!LAB_UNITS)) || die "check does not know the cluster of --units: use banister check"
  expect_hosts "$@"
  # These checks come first, because they wait for the pod network, without which a new node is not ready.
  ((!LAB_ADDONS)) || check_addons
  gather_facts
  if ((LAB_KUBEADM)); then
    check_members
    check_nodes
    "check_${LAB_INSTALLER:-kubeadm}"
    [[ -z $LAB_INSTALLER$LAB_ETCD_HOSTS ]] || check_etcd_servers
    ((!LAB_PRODUCTION)) || check_production
    check_left_out
    return "$CHECK_BAD"
  fi
  check_etcd
  check_nodes
  check_control_planes
  check_same
  check_calico
  check_workers
  return "$CHECK_BAD"
}

# What `kubectl get nodes` says of masters and workers: role, whether cordoned, taints.
check_nodes() {
  local host nodes want version domain=.$LAB_DOMAIN worker='node cordoned=false -'
  local master='master cordoned=true node-role.kubernetes.io/master:NoSchedule,node.kubernetes.io/unschedulable:NoSchedule'
  if ((LAB_KUBEADM)); then
    local old=node-role.kubernetes.io/master:NoSchedule new=node-role.kubernetes.io/control-plane:NoSchedule
    domain='' worker='- cordoned=false -' master="control-plane,master cordoned=false $old"
    ! since 24 || master="control-plane cordoned=false $new,$old"
    ! since 25 || master="control-plane cordoned=false $new"
    [[ $LAB_INSTALLER != kubeasz ]] || master='- cordoned=true node.kubernetes.io/unschedulable:NoSchedule'
  fi
  nodes=$(lab_kubectl get nodes -o json) || nodes='{"items":[]}'
  version=$(expected_version)
  check 'nodes' "$(jq -r '.items[].metadata.name' <<<"$nodes" | short_names | sorted)" \
    "$(for host in $CHECK_MASTERS $LAB_WORKERS; do echo "$host$domain"; done | sorted)"
  while IFS=$'\t' read -r host ready kubelet address role cordoned taints; do
    want=$master
    [[ " $LAB_WORKERS " != *" ${host%%.*} "* ]] || want=$worker
    check "node $host" "$ready $kubelet $address $role cordoned=$cordoned $taints" \
      "Ready=True v$version $(address_of "${host%%.*}") $want"
  done < <(jq -r '.items[] | [
      .metadata.name,
      ("Ready=" + (.status.conditions[] | select(.type == "Ready") | .status)),
      .status.nodeInfo.kubeletVersion,
      (.status.addresses[] | select(.type == "InternalIP") | .address),
      ([.metadata.labels | keys[] | select(startswith("node-role.kubernetes.io/")) | ltrimstr("node-role.kubernetes.io/")]
        | join(",") | if . == "" then "-" else . end),
      (.spec.unschedulable // false),
      ([.spec.taints[]? | "\(.key):\(.effect)"] | sort | join(",") | if . == "" then "-" else . end)
    ] | @tsv' <<<"$nodes")
  # New versions warn that Endpoints are deprecated.
  check 'apiservers in endpoints/kubernetes' "$(lab_kubectl get endpoints kubernetes -o json 2>/dev/null |
    jq -r '.subsets[].addresses[].ip' | sorted)" "$(for_masters %s)"
}

check_control_planes() {
  local host address token
  token=$(lab_kubectl -n kube-system get secrets -o json |
    jq -r '[.items[] | select(.metadata.name | startswith("default-token-"))][0].data.token // "" | @base64d')
  for host in $CHECK_MASTERS; do
    address=$(address_of "$host")
    facts_of "$host"
    check "$host units" "${FACT[unit-docker]:-}, ${FACT[unit-kubelet]:-}" 'active enabled, active enabled'
    check "$host manifests" "${FACT[manifests]:-}" 'kube-apiserver.json kube-controller-manager.json kube-scheduler.json'
    check "$host control plane processes" "${FACT[processes]:-}" '1 1 1'
    check "$host apiserver's etcd servers" "$(sorted <<<"${FACT[running-etcd-servers]:-}")" "$(for_masters 'https://%s:2379')"
    check "$host manifest's etcd servers" "${FACT[manifest-etcd-servers]:-}" "${FACT[running-etcd-servers]:-}"
    check "$host advertised address" "${FACT[advertise]:-}" "$address"
    check "$host masters of its clients" "${FACT[client-masters]:-}" "https://$address:6443"
    check "$host servers in kubeconfigs" "${FACT[servers]:-}" "https://$address:6443"
    check "$host kubelet's name" "${FACT[kubelet-name]:-}" "$host.$LAB_DOMAIN"
    check "$host apiserver health" "$(api "$address" /healthz 2>&1)" ok
    check "$host apiserver's SANs" "$(served "$address:6443" | sans_under "$LAB_STATE/kube/ca.pem")" "$(for_masters %s)"
    check "$host accepts a token" "$(curl --silent --output /dev/null --write-out '%{http_code}' --max-time 5 \
      --cacert "$LAB_STATE/kube/ca.pem" --header "Authorization: Bearer $token" "https://$address:6443/api/v1/")" 200
    check "$host pki modes" "${FACT[pki-modes]:-}" '600 root'
    check "$host calico nodename" "${FACT[nodename]:-}" "$(printf '%s' "$host.$LAB_DOMAIN" | base64)"
  done
}

check_kubeadm() {
  local host first='' manifests='kube-apiserver.yaml kube-controller-manager.yaml kube-scheduler.yaml'
  [[ -n $LAB_INSTALLER$LAB_ETCD_HOSTS ]] || manifests="etcd.yaml $manifests"
  ((!LAB_PRODUCTION)) || manifests="cluster-agent.yaml $manifests"
  for host in $CHECK_MASTERS; do
    facts_of "$host"
    first=${first:-${FACT[same]:-something}}
    check "$host manifests" "${FACT[manifests]:-}" "$manifests"
    check "$host control plane processes" "${FACT[processes]:-}" '1 1 1'
    check "$host CAs and service-account key" "${FACT[same]:-}" "$first"
    check_apiserver "$host"
  done
  for host in $CHECK_MASTERS $LAB_WORKERS; do
    facts_of "$host"
    check "$host units" "${FACT[unit-containerd]:-}, ${FACT[unit-kubelet]:-}" 'active enabled, active enabled'
  done
  check_system_pods
}

check_apiserver() { check "$1 apiserver" "$(lab_kubectl --server "https://$(address_of "$1"):6443" get --raw /readyz 2>&1)" ok; }

check_system_pods() {
  check 'pods of kube-system that are not ready' "$(lab_kubectl --namespace kube-system get pods -o json |
    jq -r '.items[] | select(any(.status.conditions[]?; .type == "Ready" and .status == "True") | not)
      | .metadata.name' | sorted)" ''
}

check_production() {
  local host other first='' holders=()
  for host in $CHECK_MASTERS; do
    facts_of "$host"
    first=${first:-${FACT[settings]:-something}}
    check "$host apiserver's further flags" "${FACT[further-flags]:-}" \
      'admission-control-config-file audit-log-path audit-policy-file encryption-provider-config'
    check "$host audit policy, admission files, encryption key and keepalived's script" "${FACT[settings]:-}" "$first"
    check "$host mode of the encryption key" "${FACT[encryption-mode]:-}" '600 root'
    check "$host further static pod sees admin.conf" "${FACT[agent-admin-conf]:-}" "${FACT[admin-conf]:-something}"
    check "$host /var/lib/etcd" "${FACT[etcd-mount]:-}" 'mounted lost+found member'
    check "$host balancer's units" "${FACT[unit-haproxy]:-}, ${FACT[unit-keepalived]:-}" 'active enabled, active enabled'
    check "$host servers in haproxy.cfg" "$(sorted <<<"${FACT[haproxy-file]:-}")" "$(for_masters %s:6443)"
    check "$host servers that haproxy uses" "$(sorted <<<"${FACT[haproxy-running]:-}")" "$(for_masters %s:6443=UP)"
    check "$host keepalived's own address" "${FACT[vrrp-source]:-}" "$(address_of "$host")"
    check "$host keepalived's peers" "$(sorted <<<"${FACT[vrrp-peers]:-}")" \
      "$(for other in $CHECK_MASTERS; do [[ $other == "$host" ]] || address_of "$other"; done | sorted)"
    check_secret_through "$host"
  done
  for host in $LAB_HOSTS; do
    facts_of "$host"
    [[ " ${FACT[addresses]:-} " != *" $LAB_VIP "* ]] || holders+=("$host")
  done
  check "hosts with the virtual IP (${holders[*]})" "${#holders[@]}" 1
  check 'API through the virtual IP' "$(lab_kubectl --server "https://$LAB_VIP:$BALANCER_PORT" \
    --tls-server-name "api.$LAB_DOMAIN" get --raw /readyz 2>&1)" ok
  check 'ready pods of the workload' "$(lab_kubectl get deployment web -o 'jsonpath={.status.readyReplicas}')" 2
}

# The provider that this master's configuration puts first. A rotation changes it.
first_provider() {
  # shellcheck disable=SC2016
  in_docker exec "$LAB_NAME-$1" sh -c 'grep -Eo -m1 "aescbc|secretbox" "$(tr "\0" "\n" <"/proc/$(pidof -s kube-apiserver)/cmdline" |
    sed -n "s/.*encryption-provider-config=//p")"' | head -n 1
}

# The apiserver on this master reads an old Secret, encrypts a new one, and writes that to its audit log.
check_secret_through() {
  local name=check-$1-$RANDOM server
  server=--server=https://$(address_of "$1"):6443
  check "$1 reads a Secret" "$(lab_kubectl "$server" get secret database -o 'jsonpath={.data.user}' | base64 -d)" shop
  lab_kubectl "$server" create secret generic "$name" --from-literal key=value >/dev/null || true
  check "$1 encrypts a Secret" "$(lab_etcdctl get --print-value-only "/registry/secrets/default/$name" |
    grep --text --only-matching '^k8s:enc:[a-z]*')" "k8s:enc:$(first_provider "$1")"
  check "$1 audit log has it" \
    "$(in_docker exec "$LAB_NAME-$1" grep --count --max-count 1 "$name" /var/log/kubernetes/audit/audit.log)" 1
  lab_kubectl "$server" delete secret "$name" --wait=false >/dev/null || true
}

# Compared by content, not by presence.
check_same() {
  local host first=''
  for host in $CHECK_MASTERS; do
    facts_of "$host"
    first=${first:-${FACT[same]:-something}}
    check "$host CA, service-account key, front-proxy CA, encryption, apiserver certificate" "${FACT[same]:-}" "$first"
  done
}

check_calico() {
  local secret host name
  secret=$(lab_kubectl -n kube-system get secret calico-etcd-secrets -o json) || secret='{}'
  for name in ca:ca.crt cert:client.crt key:client.key; do
    for host in $CHECK_MASTERS; do
      facts_of "$host"
      check "calico Secret etcd-${name%:*} as on $host" "$(jq -r --arg key "etcd-${name%:*}" '.data[$key] // ""' <<<"$secret" | base64 -d | sha256sum | cut -c1-16)" \
        "${FACT[sha-${name#*:}]:-}"
    done
  done
  check 'calico endpoints' "$(lab_kubectl -n kube-system get configmap calico-config -o json | jq -r .data.etcd_endpoints | sorted)" "$(for_masters 'https://%s:2379')"
  check 'calico pods' "$(lab_kubectl -n kube-system get daemonset calico-node -o json | jq -r '.status | "\(.desiredNumberScheduled) \(.numberReady) \(.updatedNumberScheduled)"')" \
    "$(wc -w <<<"$CHECK_MASTERS $LAB_WORKERS" | awk '{ print $1, $1, $1 }')"
  # A pod keeps the endpoints it was started with: this shows that it was rolled.
  for host in $CHECK_MASTERS $LAB_WORKERS; do
    facts_of "$host"
    check "calico pod on $host" "$(sorted <<<"${FACT[calico-endpoints]:-}")" "$(for_masters 'https://%s:2379')"
  done
}

check_workers() {
  local host
  for host in $LAB_WORKERS; do
    facts_of "$host"
    check "$host units" "${FACT[unit-docker]:-}, ${FACT[unit-kubelet]:-}" 'active enabled, active enabled'
    check "$host upstreams" "$(sorted <<<"${FACT[upstreams]:-}")" "$(for_masters '%s:6443')"
    check "$host proxy reads that file" "${FACT[proxy-conf]:-}" "${FACT[nginx-conf]:-}"
    check "$host API through its proxy" "${FACT[proxy-health]:-}" ok
  done
}

# shellcheck shell=bash
# The checks of a cluster with add-ons. Add-ons need time to recover after a change, so these checks retry.

# The address of the Service "kubernetes" in kubeadm's default service subnet.
API_SERVICE_ADDRESS=10.96.0.1

check_addons() {
  local host nodes
  ADDON_DEADLINE=$((SECONDS + ${BANISTER_LAB_ADDON_WAIT:-180}))
  nodes=$(sorted <<<"$CHECK_MASTERS $LAB_WORKERS")
  # Routes outlast flannel's pods, so traffic alone does not show that flannel runs.
  check_eventually 'nodes where flannel runs' "$nodes" flannel_nodes
  for host in $nodes; do
    check_eventually "$host pod reaches the pods on" "$nodes" reached_from "$host"
    check_eventually "$host pod resolves kubernetes.default" "$API_SERVICE_ADDRESS" probe_on "$host" resolve kubernetes.default
  done
  for host in $CHECK_MASTERS; do
    check_eventually "$host serves kubectl top for" "$nodes" nodes_with_metrics "$host"
    check_eventually "$host webhook on a valid ConfigMap" admitted webhook_result "$host" admit
    check_eventually "$host webhook on an invalid ConfigMap" rejected webhook_result "$host" reject
  done
}

# check_eventually WHAT WANT COMMAND...: repeats the command until it prints WANT. After ADDON_DEADLINE, it runs only once.
check_eventually() {
  local got
  until got=$("${@:3}" 2>&1) && [[ $got == "$2" ]]; do
    ((SECONDS < ADDON_DEADLINE)) || break
    sleep 2
  done
  check "$1" "${got//$'\n'/ }" "$2"
}

# kubectl_through HOST ARGUMENTS...: uses the apiserver of this master. For a worker, it uses that of the first master.
kubectl_through() {
  local master=$1
  [[ $master == master* ]] || read -r master _ <<<"$CHECK_MASTERS"
  timeout --verbose 20 "$LAB_KUBE_BIN/kubectl" --kubeconfig "$LAB_STATE/kube/admin.conf" \
    --server "https://$(address_of "$master"):$LAB_API_PORT" "${@:2}"
}

# ready_pods NAMESPACE: prints the host, name and address of each ready pod.
ready_pods() {
  lab_kubectl --request-timeout 10s --namespace "$1" get pods --output json |
    jq -r '.items[] | select(any(.status.conditions[]?; .type == "Ready" and .status == "True"))
      | "\(.spec.nodeName | split(".")[0]) \(.metadata.name) \(.status.podIP)"'
}

flannel_nodes() { ready_pods kube-flannel | cut -d' ' -f1 | sorted; }

# probe_on HOST ARGUMENTS...: runs the probe in its pod on this host.
probe_on() {
  local pod
  pod=$(ready_pods lab-probe | awk -v host="$1" '$1 == host { print $2 }')
  [[ -n $pod ]] || { echo "no probe pod is ready on $1" >&2; return 1; }
  kubectl_through "$1" --namespace lab-probe exec "$pod" -- /probe "${@:2}"
}

reached_from() {
  local addresses
  mapfile -t addresses < <(ready_pods lab-probe | cut -d' ' -f3)
  probe_on "$1" get "${addresses[@]}" | short_names | sorted
}

# kubectl also lists nodes without metrics, as <unknown>.
nodes_with_metrics() { kubectl_through "$1" top nodes --no-headers | awk '$2 ~ /^[0-9]/ { print $1 }' | short_names | sorted; }

# webhook_result MASTER VERDICT: prints admitted, rejected, or the error. An unreachable webhook does not count as a rejection.
webhook_result() {
  local output
  if output=$(kubectl_through "$1" --namespace lab-validated create configmap check --dry-run=server \
    --from-literal "verdict=$2" 2>&1); then
    echo admitted
  elif [[ $output == *'denied the request: the ConfigMap has the verdict reject'* ]]; then
    echo rejected
  else
    echo "$output"
  fi
}

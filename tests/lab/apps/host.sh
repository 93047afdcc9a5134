#!/usr/bin/env bash
# Runs on the hosts of the applications: host.sh FUNCTION [ARGUMENT...]

ACCOUNT=var/run/secrets/kubernetes.io/serviceaccount
VIOLATIONS=/var/lib/lab-apps/violations

pids_of() { pgrep --full "^/app/app $1 "; }

# Prints "pod NAME UID" for each running pod, "data NAME CONTENT" for each that sees data, and the state of the watcher.
facts() {
  local pid name uid
  while read -r pid _ name uid _; do
    echo "pod $name $uid"
    [[ ! -e /proc/$pid/root/data/rows ]] || echo "data $name $(<"/proc/$pid/root/data/rows")"
  done < <(pgrep --list-full --full '^/app/app ')
  echo "watcher unit $(systemctl is-active lab-apps@watcher)"
  sed 's/^/violation shop /' "$VIOLATIONS"
}

# write_data NAME CONTENT
write_data() { echo "$2" >"/proc/$(pids_of "$1")/root/data/rows"; }

# Records each time that fewer than two pods of `shop` run, once all three have started after the boot.
# It needs no API, and starts no process while all three run.
watcher() {
  local pids pid never
  exec {never}<> <(:)
  while true; do
    until mapfile -t pids < <(pids_of shop) && ((${#pids[@]} >= 3)); do sleep 1; done
    while ((${#pids[@]} >= 2)); do
      read -rt 0.2 -u "$never"
      for pid in "${pids[@]}" "${pids[2]:-gone}"; do
        [[ -d /proc/$pid ]] || { mapfile -t pids < <(pids_of shop) && break; }
      done
    done
    echo "${#pids[@]} of 3 pods ran at $(date +%T)" >>"$VIOLATIONS"
  done
}

# request PID CA PATH [OPTION...]: calls the API with the token of a pod, at the address that kubelet uses.
request() {
  local root=/proc/$1/root kubeconfig
  kubeconfig=$(tr '\0' '\n' <"/proc/$(pidof -s kubelet)/cmdline" | sed -n 's/^--kubeconfig=//p')
  printf 'url = "%s"\nheader = "Authorization: Bearer %s"\n' \
    "$(grep --only-matching --max-count 1 'https://[^ ",]*' "$kubeconfig")$3" "$(<"$root/$ACCOUNT/token")" |
    curl --config - --silent --show-error --fail --no-buffer --max-time 90 --cacert "$root/$2" "${@:4}"
}

# Prints "NAME UID" for each pod that cannot use the API with the CA that it has read at startup.
cut_off() {
  local pid name uid
  while read -r pid _ name uid _; do
    request "$pid" tmp/ca.crt /api --output /dev/null || echo "$name $uid"
  done < <(pgrep --list-full --full '^/app/app ')
}

# The controller of the custom resource. Like prometheus-operator, it removes all annotations from the pod template of its
# StatefulSet, except that of `kubectl rollout restart`. systemd starts it again when its watch ends.
controller() {
  local pid patch sets=/apis/apps/v1/namespaces/lab-apps/statefulsets
  pid=$(pids_of cache | head -n 1)
  request "$pid" "$ACCOUNT/ca.crt" "$sets?watch=1&timeoutSeconds=60&fieldSelector=metadata.name=cache" |
    jq --unbuffered --compact-output '.object.spec.template.metadata.annotations // {}
      | del(.["kubectl.kubernetes.io/restartedAt"]) | select(length > 0)
      | { spec: { template: { metadata: { annotations: map_values(null) } } } }' |
    while read -r patch; do
      request "$(pids_of cache | head -n 1)" "$ACCOUNT/ca.crt" "$sets/cache" --output /dev/null --request PATCH \
        --header 'Content-Type: application/merge-patch+json' --data "$patch"
    done
}

"$@"

# shellcheck shell=bash
# shellcheck disable=SC2034  # used by the files beside this one
# Applications that a careless restart or drain harms. Their processes are judged, so the checks need no API.

# Each of these has only one running pod, which nothing may replace unless the operator has selected it.
APPS_PROTECTED=(database ledger queue import legacy tool)
APPS_WITH_DATA=(database ledger)
APPS_RUNNING='agent cache cache database import ledger legacy queue shop shop shop tool '
APPS_CLAIM='accessModes: [ReadWriteOnce], storageClassName: "", volumeName: ledger, resources: { requests: { storage: 1Mi } }'
APPS_DIR=/var/lib/lab-apps
APPS_STATE=$LAB_STATE/apps

cmd_apps() {
  load_env
  ((LAB_KUBE)) || die "this lab has no Kubernetes: lab up --kube"
  read -r APPS_HOST _ <<<"$LAB_WORKERS $LAB_MASTERS"
  [[ ${1:-} == install || -e $APPS_STATE/facts ]] || die "this lab has no applications: lab apps install"
  case ${1:-} in
    install) [[ -e $APPS_STATE/facts ]] || cmd_apps_install ;;
    check) cmd_apps_check ;;
    allow) cmd_apps_allow "${@:2}" ;;
    cut-off) cmd_apps_cut_off ;;
    *) die "apps: use install, check, allow or cut-off" ;;
  esac
}

# apps_on HOST FUNCTION [ARGUMENT...]: of apps/host.sh.
apps_on() { in_docker exec "$LAB_NAME-$1" bash -c "$(<"$LAB_HOME/apps/host.sh")" host.sh "${@:2}"; }

apps_create() { lab_kubectl create --validate=false --filename - "$@"; }
apps_create_from() { "$1" | apps_create --namespace lab-apps; }

node_of() { if ((LAB_KUBEADM)); then echo "$1"; else echo "$1.$LAB_DOMAIN"; fi; }

cmd_apps_install() {
  local name uid
  load_cluster
  APPS_NODE=$(node_of "$APPS_HOST") APPS_UNREADY_NODE=$(node_of master01) APPS_IMAGE=lab/pause:3.2 APPS_HOST_NETWORK=true
  ((!LAB_KUBEADM)) || APPS_IMAGE=$(pause_image)
  [[ $LAB_KUBEADM == 0 || $LAB_INSTALLER == kubeasz ]] || APPS_HOST_NETWORK=false
  mkdir -p "$APPS_STATE"
  : >"$APPS_STATE/allowed"
  gcc -static -Os -s -Wl,--gc-sections -o "$APPS_STATE/app" "$LAB_HOME/apps/app.c"
  tar --create --directory "$LAB_HOME/apps" host.sh lab-apps@.service | on_host "$APPS_HOST" "
    mkdir -p $APPS_DIR/volume; cd $APPS_DIR; touch violations
    tar --extract --no-same-owner; mv lab-apps@.service /etc/systemd/system"

  app_foundations "$APPS_STATE/app" | apps_create >/dev/null
  wait_for 120 'the custom resource' apps_create_from app_custom_resource
  uid=$(lab_kubectl --namespace lab-apps get caches.lab.example.com cache --output 'jsonpath={.metadata.uid}')
  app_workloads "$uid" | apps_create >/dev/null
  # Before 1.24, a pod is rejected until its service account has a token.
  wait_for 120 'the bare pod' apps_create_from app_bare_pod
  wait_for 300 'the applications' apps_run || { lab_kubectl --namespace lab-apps get pods,events >&2; die 'an application did not start'; }
  wait_for 120 'the budget of shop' lab_kubectl --namespace lab-apps rollout status deployment/shop --timeout 30s

  for name in "${APPS_WITH_DATA[@]}"; do apps_on "$APPS_HOST" write_data "$name" "$(openssl rand -hex 8)"; done
  on_host "$APPS_HOST" 'systemctl enable --quiet --now lab-apps@{watcher,controller}'
  apps_on "$APPS_HOST" facts >"$APPS_STATE/facts"
  say "the applications run on $APPS_HOST"
}

# apps_fact KIND NAME: the values among the facts on standard input.
apps_fact() { sed -n "s/^$1 $2 //p"; }

apps_running() { awk '$1 == "pod" { print $2 }' | sorted; }

apps_run() { [[ $(apps_on "$APPS_HOST" facts | apps_running | tee /dev/stderr) == "$APPS_RUNNING" ]]; }

cmd_apps_allow() {
  local loss
  for loss in "$@"; do
    [[ " ${APPS_PROTECTED[*]} empty-dir budget node host " == *" $loss "* ]] ||
      die "apps allow: use empty-dir, budget, node, host, or one of: ${APPS_PROTECTED[*]}"
    echo "$loss" >>"$APPS_STATE/allowed"
  done
}

apps_may_lose() { grep --quiet --line-regexp "$1" "$APPS_STATE/allowed"; }

# apps_check_same WHAT KIND NAME: compares a current fact with that of the installation.
apps_check_same() { check "$1" "$(apps_fact "$2" "$3" <<<"$APPS_FACTS")" "$(apps_fact "$2" "$3" <"$APPS_STATE/facts")"; }

cmd_apps_check() {
  local name
  ! apps_may_lose host || return 0
  if apps_may_lose node; then
    check 'data on the local volume' "$(on_host "$APPS_HOST" "cat $APPS_DIR/volume/rows")" "$(apps_fact data ledger <"$APPS_STATE/facts")"
    return "$CHECK_BAD"
  fi
  APPS_FACTS=$(apps_on "$APPS_HOST" facts)
  check "running pods on $APPS_HOST" "$(apps_running <<<"$APPS_FACTS")" "$APPS_RUNNING"
  for name in "${APPS_PROTECTED[@]}"; do
    apps_may_lose "$name" || apps_check_same "UID of the pod of $name" pod "$name"
  done
  apps_may_lose empty-dir || apps_check_same 'data in the emptyDir' data database
  apps_check_same 'data on the local volume' data ledger
  check 'watcher of the budget' "$(apps_fact watcher unit <<<"$APPS_FACTS")" active
  apps_may_lose budget || check 'violations of the budget of shop' "$(apps_fact violation shop <<<"$APPS_FACTS")" ''
  return "$CHECK_BAD"
}

cmd_apps_cut_off() {
  local host
  for host in $(running_hosts); do apps_on "$host" cut_off | sed "s/\$/ $host/"; done
}

# shellcheck shell=bash
# shellcheck disable=SC2034  # used by the files beside this one
# Names, places, progress lines, waiting, and the docker daemon of the lab.

LAB_CACHE=${BANISTER_LAB_CACHE:-${XDG_CACHE_HOME:-${HOME:-/root}/.cache}/banister-lab}
# Labs with different numbers run at the same time. They share the cache and dockerd.
LAB_NUMBER=${BANISTER_LAB:-0}
[[ $LAB_NUMBER == [0-9] ]] || { echo "lab: BANISTER_LAB must be 0 to 9" >&2; exit 2; }
LAB_NAME=lab$LAB_NUMBER
LAB_STATE=$LAB_CACHE/$LAB_NAME/state
LAB_NETWORK=banister-$LAB_NAME
LAB_VOLUMES=$LAB_CACHE/$LAB_NAME/volumes
LAB_NET=${BANISTER_LAB_NET:-10.213.33}
LAB_NET=${LAB_NET%.*}.$((${LAB_NET##*.} + LAB_NUMBER))
LAB_VIP=$LAB_NET.36
LAB_DOMAIN=example.com
# The hosts of all labs are in this cgroup. systemd needs the ending.
LAB_CGROUP=banister.slice

# A unix socket's path is short by law: the daemon's run-time files live in /run, named after the cache they belong to.
LAB_ID=$(printf '%s' "$LAB_CACHE" | sha256sum | cut -c1-8)
LAB_RUN=/run/banister-lab-$LAB_ID
LAB_BRIDGE=$LAB_NAME-$LAB_ID
export DOCKER_HOST=unix://$LAB_RUN/docker.sock

# Dozens of Go programs share a few processors. With these settings, they spin less and collect garbage less often.
LAB_GO='GOMAXPROCS=1 GOGC=400'
# Some of kubeadm's waits never end.
LAB_KUBEADM_LIMIT='timeout --verbose 600'

now_ms() { local t=$EPOCHREALTIME; t=${t/[.,]/}; echo $((t / 1000)); }
LAB_STARTED=$(now_ms)

say() {
  local ms=$(($(now_ms) - LAB_STARTED))
  printf '[%3d.%ds] %s\n' $((ms / 1000)) $((ms % 1000 / 100)) "$*" >&2
}

die() {
  printf 'lab: %s\n' "$*" >&2
  exit 1
}

# wait_for SECONDS WHAT COMMAND...: until the command succeeds, or die at the deadline with what it said last.
wait_for() {
  local deadline=$(($(now_ms) + $1 * 1000)) what=$2 out tries=0
  shift 2
  until out=$("$@" 2>&1); do
    (($(now_ms) < deadline)) || {
      printf '%s\n' "$out" >&2
      say "gave up waiting for $what"
      return 1
    }
    # Each try starts processes, and the hosts need the processors.
    if ((tries++ < 10)); then sleep 0.1; else sleep 0.5; fi
  done
}

# with_lock DIRECTORY COMMAND...: one command at a time changes the cache, or a lab. dockerd must not inherit the lock: see
# start_dockerd.
with_lock() {
  local lock
  mkdir -p "$1"
  exec {lock}>"$1/lock"
  if ! flock --nonblock "$lock"; then
    say "waiting for another lab command to finish"
    flock "$lock"
  fi
  "${@:2}"
  flock --unlock "$lock"
}

# Debian's client where there is one: the machine may have a newer one in /usr/local/bin.
in_docker() {
  local client=/usr/bin/docker
  [[ -x $client ]] || client=docker
  "$client" "$@"
}

dockerd_pid() {
  local pid
  pid=$(cat "$LAB_RUN/docker.pid" 2>/dev/null) || return 1
  [[ $pid =~ ^[0-9]+$ ]] || return 1
  tr '\0' ' ' <"/proc/$pid/cmdline" 2>/dev/null | grep -qF "$LAB_RUN/docker.pid" || return 1
  echo "$pid"
}

dockerd_answers() { in_docker version --format '{{.Server.Version}}' >/dev/null; }

# What outlives this script must hold neither its lock nor one that a caller runs it under.
close_inherited() {
  local fd
  for fd in "/proc/$BASHPID/fd/"*; do
    fd=${fd##*/}
    ((fd <= 2)) || eval "exec $fd>&-"
  done
}

# A daemon of the lab's own: no bridge, no firewall rules and no forwarding on this machine; its networks are not routed anywhere.
start_dockerd() {
  mkdir -p "$LAB_RUN" "$LAB_CACHE/docker"
  allow_watches
  if dockerd_pid >/dev/null; then
    wait_for 30 "the lab's dockerd" dockerd_answers
    return
  fi
  say "starting dockerd"
  rm -f "$LAB_RUN/docker.pid"
  (
    close_inherited
    PATH=$PATH:/usr/sbin:/sbin exec setsid --fork dockerd \
      --data-root "$LAB_CACHE/docker" --exec-root "$LAB_RUN/exec" --pidfile "$LAB_RUN/docker.pid" \
      --host "$DOCKER_HOST" --bridge none --iptables=false --ip6tables=false --ip-forward=false --ip-masq=false \
      --userland-proxy=false </dev/null >"$LAB_RUN/dockerd.log" 2>&1
  )
  wait_for 30 "the lab's dockerd" dockerd_answers || {
    tail -n 20 "$LAB_RUN/dockerd.log" >&2
    die "dockerd did not start; its log is $LAB_RUN/dockerd.log"
  }
}

# Every systemd and kubelet here counts against root's one inotify limit: at 128, kubelets die with "too many open files".
LAB_WATCHES=/proc/sys/fs/inotify/max_user_instances
LAB_WATCHES_BEFORE=/run/banister-lab.watches
allow_watches() {
  (($(cat "$LAB_WATCHES") < 1024)) || return 0
  cat "$LAB_WATCHES" >"$LAB_WATCHES_BEFORE"
  echo 1024 >"$LAB_WATCHES"
}

stop_dockerd() {
  local pid
  if pid=$(dockerd_pid); then
    kill "$pid"
    wait_for 30 "dockerd to stop" test ! -d "/proc/$pid"
    say "dockerd stopped"
  fi
  rm -rf "$LAB_RUN"
  # Another lab may still need the room.
  if [[ -f $LAB_WATCHES_BEFORE ]] && ! compgen -G '/run/banister-lab-*' >/dev/null; then
    cat "$LAB_WATCHES_BEFORE" >"$LAB_WATCHES"
    rm "$LAB_WATCHES_BEFORE"
  fi
}

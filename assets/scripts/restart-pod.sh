# shellcheck shell=sh disable=SC2154
# Renames $manifest to $parked until $program has stopped, for at most $seconds seconds.
#
# kubelet deletes no pod until it has read its list of pods from the API once. After a boot without the API, the process
# therefore keeps running, and this script ends it. kubelet starts a new one when the manifest is back.

find_kubelet() { grep -lx kubelet /proc/[0-9]*/comm 2>/dev/null | head -n 1; }

# The pod of an application, whose UID has dashes, can run the same program. A second etcd has a different data directory.
is_foreign() {
  ! grep -qsE 'pod[0-9a-f]{8}[-_]' "/proc/$1/cgroup" || return 0
  data=$(words_of "/proc/$1/cmdline" 2>/dev/null | sed -n 's/^--data-dir=//p')
  [ -n "$data" ] && ! grep -qF -- "$data" "$parked"
}

own_pids() {
  for pid in $(list_processes 2>/dev/null | sed -n 's/^process \([0-9]*\) .*/\1/p'); do
    is_foreign "$pid" || echo "$pid"
  done
}

# Without kubelet, nothing would start the process again.
send_signal() {
  [ -n "$(find_kubelet)" ] || return 0
  for pid in $old; do
    if grep -qsE 'pod[0-9a-f]{32}' "/proc/$pid/cgroup"; then kill "-$1" "$pid" 2>/dev/null; fi
  done
}

# kubelet must have run for 10 s. If a manifest disappears before a new kubelet has set up the volumes of its pod, that pod
# keeps running for minutes (seen with 1.24).
kubelet=$(find_kubelet)
if [ -n "$kubelet" ] && ticks=$(cut -d' ' -f22 "${kubelet%comm}stat" 2>/dev/null); then
  age=$(($(cut -d. -f1 /proc/uptime) - ticks / 100))
  if [ "$age" -ge 0 ] && [ "$age" -lt 10 ]; then sleep $((10 - age)); fi
fi

# The manifest is restored even after a signal, which sshd, sudo and logind send when a connection ends.
trap '[ ! -e "$parked" ] || mv -f -- "$parked" "$manifest"' EXIT
trap 'exit 1' HUP INT PIPE TERM
mv -f -- "$manifest" "$parked" || exit 1

# A second signal would make an apiserver drop its open requests, so it first gets all the time that kubelet would give it.
patience=5
if [ "$program" = kube-apiserver ]; then
  grace=$(sed -n 's/.*terminationGracePeriodSeconds"\{0,1\}: *\([1-9][0-9]*\).*/\1/p' "$parked" | head -n 1)
  patience=$((${grace:-30} + 20))
fi

old=$(own_pids)
waited=0
while [ -n "$old" ]; do
  if [ "$waited" = "$patience" ]; then send_signal TERM; fi
  if [ "$waited" = $((patience + 30)) ]; then send_signal KILL; fi
  if [ "$waited" -ge "$seconds" ]; then
    echo "$program still runs after $seconds s; check the journal of kubelet" >&2
    exit 1
  fi
  waited=$((waited + 1))
  sleep 1
  old=$(own_pids | grep -xF -- "$old")
done
mv -f -- "$parked" "$manifest"

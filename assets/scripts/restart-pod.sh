# shellcheck shell=sh disable=SC2154
# Renames $manifest to $parked until $program has stopped, for at most $seconds seconds.

# kubelet must have run for 10 s. If a manifest disappears before a new kubelet has set up the volumes of its pod, that pod
# keeps running for minutes (seen with 1.24).
kubelet=$(grep -lx kubelet /proc/[0-9]*/comm 2>/dev/null | head -n 1)
if [ -n "$kubelet" ] && ticks=$(cut -d' ' -f22 "${kubelet%comm}stat" 2>/dev/null); then
  age=$(($(cut -d. -f1 /proc/uptime) - ticks / 100))
  if [ "$age" -ge 0 ] && [ "$age" -lt 10 ]; then sleep $((10 - age)); fi
fi

# The manifest is restored even after a signal, which sshd, sudo and logind send when a connection ends.
trap '[ ! -e "$parked" ] || mv -f -- "$parked" "$manifest"' EXIT
trap 'exit 1' HUP INT PIPE TERM
mv -f -- "$manifest" "$parked" || exit 1
waited=0
while [ -n "$(list_processes 2>/dev/null)" ]; do
  if [ "$waited" -ge "$seconds" ]; then
    echo "$program still runs after $seconds s; check the journal of kubelet" >&2
    exit 1
  fi
  waited=$((waited + 1))
  sleep 1
done
mv -f -- "$parked" "$manifest"

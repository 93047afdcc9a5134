# shellcheck shell=sh disable=SC2154
# Sends SIGTERM to the main process of $container in $pod (NAMESPACE_NAME), and SIGKILL to all that remain after $grace seconds.
# $pod_mount matches the start of a mountinfo line for a file of a pod.

# Prints those mountinfo files in the arguments that belong to the container.
of_container() {
  for logs in /var/log/pods/"$pod"_*; do
    [ ! -d "$logs" ] || grep -lsE "$pod_mount${logs##*_}/containers/$container/" /dev/null "$@"
  done
}
remaining_pids() { for file in $remaining; do process=${file%/*}; printf '%s ' "${process##*/}"; done; }

remaining=$(of_container /proc/[0-9]*/mountinfo)
pids=" $(remaining_pids)"
for pid in $pids; do
  parent=$(sed -n 's/^PPid:[[:space:]]*//p' "/proc/$pid/status" 2>/dev/null)
  case $pids in *" $parent "*) ;; *) kill -TERM "$pid" 2>/dev/null ;; esac
done

waited=0
# shellcheck disable=SC2086
while remaining=$(of_container $remaining); [ -n "$remaining" ]; do
  if [ "$waited" -ge 30 ]; then echo "container $container does not end" >&2; exit 1; fi
  if [ "$waited" -ge "$grace" ]; then pids=$(remaining_pids); kill -KILL $pids 2>/dev/null; fi
  waited=$((waited + 1))
  sleep 1
done

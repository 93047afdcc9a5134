# shellcheck shell=sh disable=SC2154
# Prints whether $container of the static pod $pod runs. If it does not, or with $also_running, its last two logs follow.
# kubelet's files come first, because they work without the runtime and cost least. Docker has none if it logs to journald.
exec 2>/dev/null
ask_crictl() { timeout 4 crictl "$@"; }
ask_docker() { timeout 4 docker "$@"; }

namespace_label=io.kubernetes.pod.namespace=$namespace
name_label=io.kubernetes.container.name=$container
container_ids() {
  ask_crictl ps -q "$@" --label "$namespace_label" --label "$name_label" | grep . ||
    ask_docker ps -q "$@" --filter "label=$namespace_label" --filter "label=$name_label"
}

# Go's stack traces can have megabytes, so they stay on the host.
print_log() {
  echo log
  tail -c 20000000 | grep -avE '\.(go|s):[0-9]+ \+0x|goroutine [0-9]+ \[|\(0x[0-9a-f]+[,)?]|\(\.\.\.\)|created by [^ ]*\.' |
    tail -n 800 | cut -c1-2000 | sed 's/^/|/'
  echo
}

# The client mixes its own warnings and errors into the container's output, but only the container's lines start with a
# timestamp. Asking for the end of the log keeps a long one from running into the time limit.
print_log_from() {
  {
    { "$1" logs --timestamps --tail 20000 "$2" 2>&1 || [ $? != 124 ] || echo timed-out >&3; } |
      sed -n 's/^[0-9]\{4\}-[0-9-]*T[0-9:.]*[Z+-][0-9:]* //p' | print_log
  } 3>&1
}

running=
for file in /var/log/containers/"$pod"-*_"$namespace"_"$container"-*.log; do
  id=${file%.log}
  id=${id##*-}
  if [ ${#id} = 64 ] && grep -qsF -- "$id" /proc/[0-9]*/cgroup; then running=1; fi
done
[ -n "$running" ] || running=$(container_ids)
if [ -n "$running" ]; then
  echo running
  [ "$also_running" = true ] || exit 0
fi

# The UID of a static pod has no dashes.
# shellcheck disable=SC2010
files=$(ls -t /var/log/pods/"$namespace"_"$pod"-*/"$container"/*.log | grep -E '_[0-9a-f]{32}/' | head -n 2)
# Waits poll this script on busy hosts. A running container has not been killed, so its files are enough.
latest=
if [ -z "$running" ] || [ -z "$files" ]; then latest=$(container_ids -a | head -n 2); fi
for id in $latest; do
  if { ask_crictl inspect "$id" || ask_docker inspect "$id"; } | grep -qE '"reason": "OOMKilled"|"OOMKilled": true'; then echo oom; fi
  break
done
if [ -n "$files" ]; then
  printf '%s\n' "$files" | while IFS= read -r file; do print_log <"$file"; done
else
  for id in $latest; do
    if ask_crictl inspect "$id" >/dev/null; then print_log_from ask_crictl "$id"; else print_log_from ask_docker "$id"; fi
  done
fi
exit 0

# shellcheck shell=sh disable=SC2154
# Prints the value of $variable in the environment of $container. Exits with code 44 if either does not exist.
print_value() {
  while IFS= read -r line; do
    case $line in "$variable="*) printf '%s\n' "${line#*=}"; return 0 ;; esac
  done
  return 1
}

if command -v docker >/dev/null; then
  docker inspect --format '{{range .Config.Env}}{{println .}}{{end}}' "$container" 2>/dev/null | print_value && exit 0
fi
# With other runtimes, the cgroup of a process names its container.
for process in /proc/[0-9]*; do
  grep -qsF "$container" "$process/cgroup" || continue
  tr '\0' '\n' 2>/dev/null <"$process/environ" | print_value && exit 0
done
exit 44

# shellcheck shell=sh disable=SC2154,SC3013
# Controls a load balancer that runs in a container, as a process with the name $name.

# Prints the first process of each such container, unless the API or a user has created it.
container_pids() {
  candidates=$(grep -lsx "$name" /proc/[0-9]*/comm | cut -d / -f 3)
  for candidate in $candidates; do
    grep -qs '[0-9a-f]\{64\}' "/proc/$candidate/cgroup" || continue
    if grep -qs -e '/user\.slice/' -e 'pod[0-9a-f]\{8\}[-_]' "/proc/$candidate/cgroup"; then continue; fi
    grep -qsx "$name" "/proc/$(sed -n 's/^PPid:.//p' "/proc/$candidate/status")/comm" || echo "$candidate"
  done
}

# Tests whether $candidate sees the current files. The arguments are pairs of a path in the container and a path on the host.
sees_files() {
  while [ $# -gt 0 ]; do
    [ "/proc/$candidate/root$1" -ef "$2" ] || return 1
    shift 2
  done
}

run_inside() {
  container=$(grep -o '[0-9a-f]\{64\}' "/proc/$pid/cgroup" | tail -n 1)
  if docker inspect "$container" >/dev/null 2>&1; then docker exec "$container" "$@"
  elif crictl inspect "$container" >/dev/null 2>&1; then crictl exec "$container" "$@"
  else nsenter -t "$pid" -m -n -p -r -w -S "$(stat -c %u "/proc/$pid")" -G "$(stat -c %g "/proc/$pid")" -- "$@"; fi
}

# Prints the ID of the main process if it is running. Scripts keep it in $pid.
main_pid() {
  for candidate in $(container_pids); do
    if with_files sees_files; then echo "$candidate"; break; fi
  done
}

test_config() { [ -z "$pid" ] || with_test_flags run_inside "$executable"; }

request_reload() { kill "-$reload_signal" "$pid"; }

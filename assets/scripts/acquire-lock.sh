# shellcheck shell=sh disable=SC2154
# Acquires or renews the cluster lock for $run, for $lease seconds, and prints it. If a different run holds the lock, the script
# prints that lock and exits with $code_if_held. $takeover says when the lock of $other_run may be replaced.
set -u
umask 077
read -r now _ </proc/uptime
now=${now%%.*}
guard_lock

print_lock() {
  cat -- "$lock"
  read -r uptime _ </proc/uptime
  echo "now=${uptime%%.*}"
}

may_take_over() {
  case $takeover in
    at-once) [ "$(field run)" = "$other_run" ] ;;
    when-expired) [ "$(field run)" = "$other_run" ] && [ "$(field ends)" -le "$now" ] ;;
    *) false ;;
  esac
}

if [ -e "$lock" ] && [ "$(field run)" != "$run" ] && ! may_take_over; then
  print_lock
  exit "$code_if_held"
fi
since=$(field since)
[ "$(field run)" = "$run" ] || since=$(date -u +%Y-%m-%dT%H:%M:%SZ)
new_lock=$lock.$$
trap 'rm -f -- "$new_lock"' EXIT
printf '%s\n' "run=$run" "who=$who" "pid=$pid" "machine=$machine" "since=$since" "ends=$((now + lease))" >"$new_lock" || exit 1
mv -f -- "$new_lock" "$lock" || exit 1
print_lock

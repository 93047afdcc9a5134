# shellcheck shell=sh disable=SC2154
# Starts a load balancer, and waits up to 90 s for its process.
start_balancer || exit 1
rm -f "$pause_mark"
for _ in $(seq 180); do
  pid=$(main_pid)
  [ -z "$pid" ] || exit 0
  sleep 0.5
done
echo "$name does not start, check its log" >&2
exit 1

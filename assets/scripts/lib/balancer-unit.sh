# shellcheck shell=sh disable=SC2154
# Controls a load balancer that runs as $unit. lib/balancer-container.sh has the same three functions for a container.

# Prints the ID of the main process if it is running. Scripts keep it in $pid.
main_pid() { systemctl show "$unit.service" -p MainPID | sed -n 's/^MainPID=\([1-9]\)/\1/p'; }

test_config() { with_test_flags "$(command -v "$executable" || echo "$program")"; }

request_reload() {
  if [ "$(systemctl show "$unit.service" -p CanReload)" = CanReload=no ]; then kill "-$reload_signal" "$pid"
  else systemctl reload "$unit.service"; fi
}

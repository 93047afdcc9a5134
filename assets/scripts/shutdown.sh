# shellcheck shell=sh
# Stops the components that each_component passes, one after the other, and reboots. Their files stay as they are, so that the
# boot starts them again. Needs lib/processes.sh.

# stop PROGRAM UNIT SECONDS
stop() {
  pids=$(list_processes 2>/dev/null | sed -n "s/^process \([0-9]*\) [0-9]* $1\$/\1/p")
  [ -z "$2" ] || systemctl stop --no-block -- "$2.service"
  for pid in $pids; do
    # An application can have its own etcd.
    [ "$(readlink "/proc/$pid/ns/net")" = "$(readlink /proc/1/ns/net)" ] || continue
    [ -n "$2" ] || kill "$pid"
    for _ in $(seq $(($3 * 10))); do [ -e "/proc/$pid" ] || continue 2; sleep 0.1; done
    kill -KILL "$pid"
  done
}

# The script that has started this one gets time to answer.
sleep 1
each_component stop
systemctl reboot

# shellcheck shell=sh disable=SC2154
# Kills the process $pid, after giving it $grace seconds to shut down. If its start time is not $start, the ID has been reused.
# If it belongs to $unit, systemd stops it and starts a new one.
is_running() { [ "$(cut -d' ' -f22 "/proc/$pid/stat" 2>/dev/null)" = "$start" ]; }
is_running || exit 0
if [ "$grace" -gt 0 ]; then
  if [ -n "$unit" ]; then systemctl restart --no-block -- "$unit.service" || exit; else kill "$pid"; fi
  for _ in $(seq $((grace * 10))); do sleep 0.1; is_running || exit 0; done
fi
kill -KILL "$pid" || :

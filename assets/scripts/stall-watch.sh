# shellcheck shell=sh
# Ends a transfer whose processes have read and written nothing for $stall_limit seconds.
# The parent process is `timeout`, which passes a signal on to all processes of the script.
# If the kernel has no I/O counters, only the limit of `timeout` applies.
io_counters() {
  grep char "/proc/$1/io"
  grep -lsx "PPid:.$1" /proc/[0-9]*/status | while IFS=/ read -r _ _ child _; do io_counters "$child"; done
}
watch_progress() {
  idle=0
  before=
  while sleep 2 && [ -d "/proc/$$" ]; do
    now=$(io_counters $$)
    if [ -n "$now" ] && [ "$now" = "$before" ]; then idle=$((idle + 2)); else idle=0; fi
    before=$now
    if [ "$idle" -ge "${stall_limit:?}" ]; then kill "$PPID"; return; fi
  done
}
# The watcher is not a child of the script, so its own reads do not count as progress.
(exec </dev/null >/dev/null 2>&1; watch_progress &)

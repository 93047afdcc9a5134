# shellcheck shell=sh disable=SC2154
# Ends a script after $limit seconds, or as soon as banister is gone. Only for scripts that work on a copy, because they can stop
# at any point. The script defines clean_up, and starts each slow command with run.
job=

# A shell handles signals while it waits for a background job, but not while a command runs in the foreground.
run() {
  "$@" </dev/null &
  job=$!
  job_status=0
  wait "$job" || job_status=$?
  job=
  return "$job_status"
}

# banister ignores empty lines. Writing one fails when its connection is closed.
watch_banister() {
  # Its last sleep outlives the script, and must not keep a file system busy.
  cd / || return
  waited=0
  while echo >&2; do
    if [ "$waited" -ge "$limit" ]; then
      echo "stopped after the time limit of $limit s" >&2 || :
      break
    fi
    sleep 1 2>/dev/null
    [ -d "/proc/$script" ] || return 0
    waited=$((waited + 1))
  done
  kill "$script"
}

finish() {
  trap '' HUP INT TERM
  for child in $watcher $job; do
    kill -KILL "$child" 2>/dev/null || :
    wait "$child" 2>/dev/null || :
  done
  clean_up
}

supervise() {
  # In a subshell, $$ would be the parent.
  read -r script _ </proc/self/stat
  trap '' PIPE
  watch_banister >/dev/null &
  watcher=$!
  trap finish EXIT
  trap 'exit 1' HUP INT TERM
}

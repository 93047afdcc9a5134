# shellcheck shell=sh disable=SC2154,SC2174
# Runs $script for at most $limit seconds while it holds the lock of the host. The lock file has $summary, so a script that
# waits longer than $patience seconds can report what is still running.
mkdir -p -m 0700 "$dir" && exec 8<>"$dir/busy" || exit 1
flock -w "$patience" 8 || { head -c 200 "$dir/busy" >&2; exit "$code_if_busy"; }
printf '%s\n' "$summary" >"$dir/busy"
# Only this shell holds the lock, so background jobs of the script do not. The last line keeps timeout from replacing the shell.
timeout -k "$cleanup" "$limit" /bin/sh -c "$script" 8>&-
exit $?

# shellcheck shell=sh disable=SC2154
# Reloads haproxy with $server disabled in $target. Only the process keeps the change: the file is restored before the script
# ends, even if the connection breaks.
set -eu
umask 077
enter_target_dir
enter_work_dir
trap '' HUP PIPE
pid=$(main_pid)
need_current_mount
[ -n "$pid" ] || exit 0

cp -a -- "../$target_name" before
cp -a before new
server=$server awk '$1 == "server" && $3 == ENVIRON["server"] { $3 = $3 " disabled" } { print }' before >new

resume() { pid=$(main_pid); [ -z "$pid" ] || reload; }
end_pause_later resume
trap 'place before; exit 1' TERM
place new
if reload; then
  place before
else
  place before
  rm -f "$pause_mark"
  stop "$name cannot reload, check its log"
fi

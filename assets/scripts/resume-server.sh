# shellcheck shell=sh disable=SC2154
# Ends the pause of pause-server.sh by reloading the unchanged file.
[ -e "$pause_mark" ] || exit 0
pid=$(main_pid)
[ -z "$pid" ] || reload || { echo "$name cannot reload, check its log" >&2; exit 1; }
rm -f "$pause_mark"

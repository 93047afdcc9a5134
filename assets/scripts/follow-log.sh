# shellcheck shell=sh disable=SC2154
# Prints the last $lines lines of the journal of $unit, and follows it until standard input closes.
format=short-iso-precise
# systemd before 234 (CentOS 7) does not have that format.
journalctl -n 0 -o "$format" </dev/null >/dev/null 2>&1 || format=short-iso
exec 3<&0
journalctl -u "$unit.service" -n "$lines" -f --no-pager -o "$format" 2>/dev/null </dev/null &
follower=$!
(cat <&3 >/dev/null; kill "$follower") >/dev/null 2>&1 &
wait "$follower"

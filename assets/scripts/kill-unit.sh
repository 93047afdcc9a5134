# shellcheck shell=sh disable=SC2154
# Disables $unit and kills its processes. The first stop keeps systemd from restarting it, and the second waits for its end.
exec 2>/dev/null
systemctl disable "$unit.service"
systemctl stop --no-block "$unit.service"
systemctl kill -s KILL "$unit.service"
systemctl stop "$unit.service"
systemctl reset-failed "$unit.service"
exit 0

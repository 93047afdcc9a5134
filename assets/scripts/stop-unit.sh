# shellcheck shell=sh disable=SC2154
# Stops and disables $unit. This always succeeds, because the unit may not exist.
exec 2>/dev/null
systemctl stop "$unit.service"
systemctl disable "$unit.service"
systemctl reset-failed "$unit.service"
exit 0

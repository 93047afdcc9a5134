# shellcheck shell=sh disable=SC2154
# Starts $shutdown in a unit of its own, so that the host reboots even if this connection ends. Does nothing if it has already
# rebooted in this $round.
if [ -e "$record" ] && read -r last_round last_boot _ <"$record" && [ "$last_round" = "$round" ] && [ "$last_boot" != "$boot_id" ]; then
  exit 0
fi
! systemctl is-active --quiet banister-reboot.service || exit 0
mkdir -p -- "${record%/*}" && echo "$round $boot_id $(date +%s)" >"$record" && sync -- "$record" || exit
printf '%s\n' "$shutdown" >/run/banister/shutdown || exit
systemctl reset-failed banister-reboot.service 2>/dev/null
systemd-run --quiet --unit=banister-reboot.service /bin/sh /run/banister/shutdown 9>&-

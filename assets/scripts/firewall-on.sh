# shellcheck shell=sh disable=SC2154
# Turns on those of $firewalld, $ufw and $selinux that are true, now and after a reboot.
set -e
if [ "$firewalld" = true ]; then
  systemctl --quiet enable firewalld
  systemctl start firewalld
fi
if [ "$ufw" = true ]; then ufw --force enable; fi
if [ "$selinux" = true ]; then
  config=/etc/selinux/config
  if grep -qs '^SELINUX=permissive' "$config"; then sed -i 's/^SELINUX=permissive/SELINUX=enforcing/' "$config"; fi
  setenforce 1
fi

# shellcheck shell=sh disable=SC2154
# Turns off those of $firewalld, $ufw and $selinux that are true. The permanent change of each comes first: if it fails, the
# protection is still on, and the next run sees that.
set -e
if [ "$firewalld" = true ]; then
  if [ "$(systemctl is-enabled firewalld 2>/dev/null)" = enabled ]; then systemctl --quiet disable firewalld; fi
  if firewalld_is_active; then systemctl stop firewalld; fi
fi
if [ "$ufw" = true ] && ufw_is_active; then ufw --force disable; fi
if [ "$selinux" = true ]; then
  config=/etc/selinux/config
  if grep -qs '^SELINUX=enforcing' "$config"; then sed -i 's/^SELINUX=enforcing/SELINUX=permissive/' "$config"; fi
  if command -v getenforce >/dev/null && [ "$(getenforce)" = Enforcing ]; then setenforce 0; fi
fi

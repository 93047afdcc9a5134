# shellcheck shell=sh disable=SC2154
# Opens or closes the TCP ports in the arguments, now and after a reboot. $change is "add" or "remove".
set -e
for port; do
  if firewalld_is_active; then
    firewall-cmd --quiet --permanent "--$change-port=$port/tcp"
    firewall-cmd --quiet "--$change-port=$port/tcp"
  fi
  if ufw_is_active; then
    if [ "$change" = add ]; then ufw allow "$port/tcp"; else ufw delete allow "$port/tcp"; fi
  fi
done

# shellcheck shell=sh
# Prints the port of sshd, the address of its client, and the rules of firewalld and ufw even if they are off.

# sudo removes SSH_CONNECTION from the environment, but a parent process still has it.
pid=$$
while [ "${pid:-0}" -gt 1 ]; do
  tr '\0' '\n' <"/proc/$pid/environ" | sed -n 's/^SSH_CONNECTION=\([^ ]*\) .* \(.*\)/ssh \2 \1/p'
  pid=$(sed -n 's/^PPid:.//p' "/proc/$pid/status")
done 2>/dev/null

set -e
if command -v firewall-cmd >/dev/null; then
  if firewalld_is_active; then client='firewall-cmd'; else client='firewall-offline-cmd'; fi
  default=$($client --get-default-zone) services=$($client --get-services) zones=$($client --list-all-zones)
  printf 'default %s\nservices %s\n' "$default" "$services"
  printf '%s\n' "$zones" | sed 's/^/firewalld /'
  # Policies exist since firewalld 0.9.
  $client --list-all-policies 2>/dev/null | sed 's/^/policy /'
fi
if command -v ufw >/dev/null; then
  ufw app list | sed -n 's/^  /profile /p'
  ufw show added | sed -n '/^ufw /p'
  grep -HsE '^DEFAULT_INPUT_POLICY=|^-A ufw6?-(before|after)-input .*-j (DROP|REJECT)' \
    /etc/default/ufw /etc/ufw/before*.rules /etc/ufw/after*.rules | sed 's/^/ufw-file /'
fi

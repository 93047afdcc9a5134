# shellcheck shell=sh
# Prints those TCP ports in the arguments that a running firewall does not allow.
firewalld_allows() { firewall-cmd --quiet --permanent "--query-port=$1/tcp" && firewall-cmd --quiet "--query-port=$1/tcp"; }
for port; do
  if firewalld_is_active && ! firewalld_allows "$port"; then
    echo "$port"
  elif ufw_is_active; then
    ufw status | grep -q "^$port/tcp  *ALLOW" || echo "$port"
  fi
done

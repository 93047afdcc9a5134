# shellcheck shell=sh
# Prints "INTERFACE ADDRESS/PREFIX" for each address that the host announces. Several hosts can have the same address on lo or
# on kube-proxy's interface, so those are left out.
list_addresses() {
  all_addresses=$(ip -o addr show) || return 1
  printf '%s\n' "$all_addresses" | while read -r _ interface _ address _; do
    case $interface/$address in lo/* | kube-ipvs0/* | */fe80:*) ;; *) echo "$interface $address" ;; esac
  done
}

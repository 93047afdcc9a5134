# shellcheck shell=sh disable=SC2154
# Stops a load balancer gracefully and releases $virtual_ips, even if the connection breaks. With $is_pause, the host later
# starts it again by itself.
trap '' HUP PIPE
pid=$(main_pid)

# ends_within SECONDS
ends_within() {
  for _ in $(seq $(($1 * 10))); do [ -e "/proc/$pid" ] || return 0; sleep 0.1; done
  return 1
}

held_addresses() { for ip in $virtual_ips; do list_addresses | grep -F " $ip/"; done; }

# Inserts (-I) or deletes (-D) the rules that delay new connections. Their clients repeat the first packet by themselves.
delay_connections() {
  for ip in $virtual_ips; do
    case $ip in *:*) tables=ip6tables ;; *) tables=iptables ;; esac
    $tables -w "$1" INPUT -d "$ip" -p tcp --syn -j DROP 2>/dev/null
  done
}

if [ "$is_pause" = true ]; then end_pause_later start_balancer; else rm -f "$pause_mark"; fi

# When an address moves, the connections to it break. So new ones wait until the open requests are answered and it has moved.
if [ -n "$(held_addresses)" ]; then
  trap 'delay_connections -D' EXIT
  trap 'exit 1' INT TERM
  delay_connections -I
  sleep 1
fi

# SIGUSR1 lets haproxy finish its connections.
if [ -n "$unit" ]; then
  if [ "$program" = haproxy ] && [ -n "$pid" ]; then kill -USR1 "$pid"; ends_within 5; fi
  systemctl stop "$unit.service" || exit 1
elif [ -n "$manifest" ]; then
  [ ! -e "$manifest" ] || mv -f -- "$manifest" "$parked" || exit 1
  # The script sends the signal itself, because kubelet can take 20 s to notice.
  if [ -n "$pid" ]; then
    if [ "$program" = haproxy ]; then kill -USR1 "$pid"; else kill -TERM "$pid"; fi
    ends_within 90 || { echo "$name still runs, check the journal of kubelet" >&2; exit 1; }
  fi
else
  refuse_container
fi

held_addresses | while read -r interface address; do ip addr del "$address" dev "$interface"; done
[ -z "$(held_addresses)" ]

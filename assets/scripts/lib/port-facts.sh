# shellcheck shell=sh disable=SC2154
# Prints the facts that only matter if facts.sh is asked about $ports. Asking systemd takes longer than all other facts together.
have() { command -v "$1" >/dev/null 2>&1; }

# Reads the links of a unit, which also works while systemd hangs. A masked unit is a link to /dev/null.
starts_at_boot() {
  [ ! -c "/etc/systemd/system/$1.service" ] || return 1
  for file in /etc/systemd/system/*.wants/"$1.service"; do [ ! -e "$file" ] || return 0; done
  return 1
}

print_protections() {
  if have firewall-cmd || have firewalld; then
    case $(briefly systemctl is-active firewalld 2>/dev/null) in
      active | activating | reloading)
        echo firewalld=active
        starts_at_boot firewalld || echo until_boot=firewalld
        ;;
      *)
        echo firewalld=inactive
        ! starts_at_boot firewalld || echo at_boot=firewalld
        ;;
    esac
  else
    echo firewalld=absent
  fi
  if ! have ufw; then
    echo ufw=absent
  elif [ -r /etc/ufw/ufw.conf ] && [ "$(value_in ENABLED /etc/ufw/ufw.conf)" = yes ]; then
    echo ufw=active
  else
    echo ufw=inactive
  fi
  for unit in nftables iptables netfilter-persistent; do
    ! starts_at_boot "$unit" || echo "filter=$unit"
  done
  case $(first_line /sys/fs/selinux/enforce) in
    1) echo selinux=Enforcing ;;
    0)
      echo selinux=Permissive
      if grep -qs '^SELINUX=enforcing' /etc/selinux/config && ! grep -qsw enforcing=0 /proc/cmdline; then echo at_boot=selinux; fi
      ;;
    *) if [ -e /etc/selinux/config ]; then echo selinux=Disabled; else echo selinux=absent; fi ;;
  esac
}

# print_listener PORT PROGRAM
print_listener() { case " $ports " in *" $1 "*) printf 'listen=%s %s\n' "$1" "$2" ;; esac; }

print_listeners() {
  if sockets=$(briefly ss -ltnp 2>/dev/null) && [ -n "$sockets" ]; then
    printf '%s\n' "$sockets" | while read -r state _ _ address _ users; do
      [ "$state" = LISTEN ] || continue
      case $users in *'"'*) program=${users#*\"}; program=${program%%\"*} ;; *) program= ;; esac
      print_listener "${address##*:}" "$program"
    done
  else
    # These files have the port in hex, and the state 0A is LISTEN (net/tcp_states.h in the kernel).
    for file in /proc/net/tcp /proc/net/tcp6; do
      [ -r "$file" ] || continue
      while read -r _ address _ state _; do
        [ "$state" != 0A ] || print_listener $((0x${address##*:})) ''
      done <"$file"
    done
  fi
}

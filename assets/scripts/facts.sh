# shellcheck shell=sh
# Prints facts about the host, and about what each_dir and each_program pass. src/remote/script/facts.rs lists the keys.
# This also runs under busybox, and ends even if no tool is installed. If $ports is not empty, it needs lib/port-facts.sh.
export LC_ALL=C

# Limits the time of a tool that can hang.
if timeout 5 true >/dev/null 2>&1; then briefly() { timeout 5 "$@"; }; else briefly() { "$@"; }; fi

# value_in KEY FILE prints the value of the line KEY=VALUE.
value_in() {
  while IFS= read -r line || [ -n "$line" ]; do
    case $line in "$1="*) printf '%s\n' "${line#*=}"; return ;; esac
  done <"$2"
}

# Prints the first line of the files that is neither empty nor a comment.
first_line() {
  for file; do
    [ -r "$file" ] || continue
    while read -r line || [ -n "$line" ]; do
      case $line in '' | '#'*) ;; *) printf '%s\n' "$line"; return ;; esac
    done <"$file"
  done
}

print_clock() { printf 'clock=%s\n' "$(date +%s.%N)"; }

print_system() {
  printf 'uid=%s\n' "$(id -u)"
  for file in /etc/os-release /usr/lib/os-release; do
    [ -r "$file" ] && { printf 'os=%s\n' "$(value_in PRETTY_NAME "$file")"; break; }
  done
  printf 'arch=%s\n' "$(uname -m)"
  hostname=$(first_line /etc/hostname)
  [ -n "$hostname" ] || hostname=$(briefly hostnamectl --static 2>/dev/null)
  [ -n "$hostname" ] || hostname=$(uname -n)
  printf 'hostname=%s\n' "$hostname"
  printf 'machine_id=%s\n' "$(first_line /etc/machine-id /var/lib/dbus/machine-id)"
  [ -r /proc/stat ] && while read -r key value; do
    [ "$key" != btime ] || printf 'boot=%s\n' "$value"
  done </proc/stat
}

print_addresses() {
  addresses=$(ip -o addr show 2>/dev/null)
  if [ -n "$addresses" ]; then
    printf '%s\n' "$addresses" | while read -r _ interface family address _; do
      case $interface:$family in lo:*) ;; *:inet | *:inet6) printf 'addr=%s\n' "${address%%/*}" ;; esac
    done
  else
    address=
    while read -r first second rest; do
      case "$first $second $rest" in
        '|-- '*) address=$second ;;
        '/32 host LOCAL') printf 'addr=%s\n' "$address" ;;
      esac
    done </proc/net/fib_trie 2>/dev/null
    [ -r /proc/net/if_inet6 ] && while read -r address _ _ _ _ interface; do
      [ "$interface" = lo ] || printf 'addr6=%s\n' "$address"
    done </proc/net/if_inet6
  fi
}

print_space() {
  # The nearest existing directory counts. The path gets shorter in each iteration, so the loop always ends.
  dir=$1
  while [ ! -d "${dir:-/}" ]; do case $dir in */*) dir=${dir%/*} ;; *) dir= ;; esac; done
  dir=${dir:-/}
  [ -w "$dir" ] || printf 'readonly=%s\n' "$1"
  usage=$(briefly df -Pk "$dir" 2>/dev/null | tail -n 1)
  # The name of the device can contain spaces, so the free space is found as the last word before the percentage.
  usage=${usage%%%*}
  usage=${usage% *}
  while [ "$usage" != "${usage% }" ]; do usage=${usage% }; done
  printf 'free=%s %s\n' "${usage##* }" "$1"
  case $(briefly stat -f -c %c:%d -- "$dir" 2>/dev/null) in [1-9]*:0) printf 'noinodes=%s\n' "$1" ;; esac
  [ -d "$1" ] && printf 'entries=%s %s\n' "$(briefly ls -A "$1" 2>/dev/null | wc -l)" "$1"
}

print_program() { path=$(command -v "$1" 2>/dev/null) && printf 'program=%s %s\n' "$1" "$path"; }

{
  print_clock
  print_system
  print_addresses
  each_dir print_space
  each_program print_program
  if [ -n "$ports" ]; then print_protections; print_listeners; fi
  print_clock
  echo end=1
} </dev/null

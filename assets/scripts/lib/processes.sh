# shellcheck shell=sh disable=SC2154
# Lists the processes of $programs, whose names in /proc/PID/comm are $short_names. Each has a "process PID START PROGRAM" line,
# a "cgroup" line, and a "port", "arg" or "env" line for each port, argument and variable.
#
# This is polled on all hosts, so it starts few processes. The texts of a process are never printed with echo, which would
# turn \n into a line break.
newline='
'

# The limit is more than components need, and keeps a process of any user from filling the output.
words_of() { head -c 65536 "$1" | tr '\n\0' ' \n'; echo; }

is_wanted() {
  for wanted in $programs; do [ "$1" != "$wanted" ] || return 0; done
  return 1
}

list_processes() {
  # Each line has the inode of a listening socket, and its port in hex.
  listeners=$(sed -n 's/^ *[0-9]*: [0-9A-F]*:\([0-9A-F]*\) [0-9A-F:]* 0A [^ ]* [^ ]* [^ ]* *[0-9]* *[0-9]* \([0-9]*\) .*/\2 \1/p' \
    /proc/net/tcp /proc/net/tcp6)
  for process in /proc/[0-9]*; do
    # Reading comm is cheap, but its 15 characters are the same for Calico's kube-controllers and the controller-manager.
    read -r name <"$process/comm" || continue
    case " $short_names hyperkube " in *" $name "*) ;; *) continue ;; esac
    args=$(words_of "$process/cmdline")
    name=${args%%"$newline"*}
    name=${name##*/}
    # hyperkube contains all components, and its first argument names one. Any other "apiserver" can be Calico's.
    if [ "$name" = hyperkube ]; then
      name=${args#*"$newline"}
      name=${name%%"$newline"*}
      case $name in kube*) ;; *) name=kube-$name ;; esac
    fi
    is_wanted "$name" || continue

    stat=
    read -r stat <"$process/stat"
    # shellcheck disable=SC2086
    set -- ${stat##*) }
    [ $# -ge 20 ] || continue
    echo "process ${process#/proc/} ${20} $name"

    # With cgroup v1, a process has several cgroups, and that of systemd names the unit.
    cgroup=
    while IFS=: read -r id kind path; do
      case $id:$kind in *:name=systemd) cgroup=$path; break ;; 0:) cgroup=$path ;; esac
    done <"$process/cgroup"
    printf 'cgroup %s\n' "$cgroup"

    open_files=$(ls -l "$process/fd")
    echo "$listeners" | while read -r inode port; do
      case $open_files in *"socket:[$inode]"*) echo "port $((0x$port))" ;; esac
    done
    printf '%s\n' "$args" | while IFS= read -r word; do printf 'arg %s\n' "$word"; done

    [ "$name" = etcd ] || continue
    words_of "$process/environ" | sed -n '/^[^=]*PASS/d;/^[^=]*SECRET/d;s/^ETCD_/env &/p'
    printf 'origin %s\n' "$(readlink "$process/exe" "$process/cwd" | tr '\t\n' ' \t')"
  done
}

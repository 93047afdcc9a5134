# shellcheck shell=sh disable=SC3013
# Lists the main processes of nginx and haproxy with their mounts, and then the mounts of the host.
exec 2>/dev/null

# Sets $kind if a process is a proxy. nginx can have any name, so it is recognized by its title. That title replaces the
# arguments, which lose their quotes.
is_proxy() {
  name='' title=''
  read -r name <"$1/comm"
  [ "$name" != haproxy ] || { kind=haproxy; return; }
  IFS= read -r title <"$1/cmdline"
  case $title in 'nginx: master process'*) kind=nginx ;; *) return 1 ;; esac
}

program=
for process in /proc/[0-9]*; do
  is_proxy "$process" || continue
  pid=${process#/proc/} program=$kind
  if is_proxy "/proc/$(sed -n 's/^PPid:.//p' "$process/status")" && [ "$kind" = "$program" ]; then continue; fi
  echo "proxy $program $pid"
  sed -n 's/^Uid:.\([0-9]*\).*/uid \1/p' "$process/status"
  sed -n 's/^[0-9]*:name=systemd:/cgroup /p; s/^0::/cgroup /p' "$process/cgroup" | head -n 1
  printf 'exe %s\ncwd %s\n' "$(readlink "$process/exe" | tr '\n' ' ')" "$(readlink "$process/cwd" | tr '\n' ' ')"
  head -c 65536 "$process/cmdline" | tr '\n\0' ' \n' | sed 's/^/arg /'
  echo
  workers=$(grep -lsx "PPid:.$pid" /proc/[0-9]*/status | cut -d / -f 3)
  for id in $pid $workers; do
    sed 's/.*) //' "/proc/$id/stat" | cut -d ' ' -f 20 | sed 's/^/start /'
  done
  [ "$process/root" -ef / ] || cut -d ' ' -f 3-5 "$process/mountinfo" | head -n 200 | sed 's/^/mount /'
done
[ -z "$program" ] || cut -d ' ' -f 3-5 /proc/self/mountinfo | grep -v ' /var/lib/kubelet/pods/' | head -n 2000 | sed 's/^/host /'
exit 0

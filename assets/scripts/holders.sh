# shellcheck shell=sh disable=SC2154,SC3013
# Lists the processes that mount or name the paths in the arguments, and those of static pods. Each has the lines
# "process PID START PROGRAM", "cgroup" and "container NAME NAMESPACE_POD_UID", and a "has" line for each text that was found.
# $pod_mount matches the start of a mountinfo line for a file of a pod.
exec 2>/dev/null
newline='
'

# mountinfo has the device and the path within it, so "place DEVICE PATH PATH_ON_HOST" comes first for each path.
# Both lists start with a text that matches nothing, because an empty pattern would match everything.
places=' no place ' names=/no-file-$$
for path; do
  [ ! -f "$path" ] || names=$names$newline$path
  resolved=$(readlink -e -- "$path") || continue
  mount=$(findmnt -rn -o MAJ:MIN,FSROOT,TARGET -T "$resolved" | tail -n 1)
  [ -n "$mount" ] || continue
  mount_point=${mount##* } source=${mount% *}
  place=${source%/}${resolved#"${mount_point%/}"}
  case $place in *' ') place=$place/ ;; esac
  printf 'place %s %s\n' "$place" "$path"
  places="$places$newline $place $newline $place//deleted "
done

of_host='' of_containers=''
for process in /proc/[0-9]*; do
  if [ "$process/root" -ef / ]; then of_host="$of_host $process/cmdline $process/environ"
  else of_containers="$of_containers $process/mountinfo"; fi
done

previous=
# shellcheck disable=SC2086
{
  grep -HoF -e "$places" /dev/null $of_containers
  # The UID of a static pod has no dashes.
  grep -HoE -m 1 "${pod_mount}[0-9a-f]{32}/containers/" /dev/null $of_containers
  # Arguments and variables can be secret, so only the path in them is printed. Reading them can hang.
  timeout 10 grep -HoaF -e "$names" /dev/null $of_host
} | sort -u | while IFS= read -r line; do
  pid=${line#/proc/}
  pid=${pid%%/*}
  if [ "$pid" != "$previous" ]; then
    previous=$pid process=/proc/$pid stat='' name=''
    read -r stat <"$process/stat"
    read -r name <"$process/comm"
    set -- ${stat##*) }
    printf 'process %s %s %s\n' "$pid" "${20}" "$name"
    printf 'cgroup %s\n' "$(grep -e ':name=systemd:' -e '^0::' "$process/cgroup" | head -n 1 | cut -d : -f 3-)"
    name_and_uid=$(sed -nE "s|$pod_mount"'([0-9a-f-]+)/containers/([^/ ]+)/.*|\2 \1|p' "$process/mountinfo" | head -n 1)
    for logs in /var/log/pods/*_"${name_and_uid#* }"; do
      [ ! -d "$logs" ] || printf 'container %s %s\n' "${name_and_uid% *}" "${logs##*/}"
    done
  fi
  printf 'has %s\n' "${line#*:}"
done
exit 0

# shellcheck shell=sh
# Prints "TYPE MODE USER GROUP SIZE MTIME SHA256 PATH" for paths. If $largest is not empty, larger files get no checksum.
# Starting processes takes most of the time, so read_ahead runs stat and sha256sum once for many paths.
stat_format='%a/%U/%G/%u/%g/%s %Y'
newline='
'

# Tests whether the size in these fields of stat allows a checksum.
is_small() {
  size=${1##*/}
  [ -z "$largest" ] || [ "${size% *}" -le "$largest" ]
}

# Reads lines with "FIELDS:PATH", and prints the checksums of their files.
checksums_of() {
  set --
  while IFS= read -r record; do
    path=${record#*:}
    # sha256sum would escape these names.
    case $path in *\\* | *[[:cntrl:]]*) continue ;; esac
    if [ -f "$path" ] && is_small "${record%%:*}"; then set -- "$@" "$path"; fi
  done
  [ $# = 0 ] || sha256sum -- "$@"
}

# Fills the queues $records and $checksums for the paths in the arguments, which describe must get in the same order.
# Errors are ignored here, because describe reads a path again if it is not next in a queue.
read_ahead() {
  records='' checksums='' existing=0
  for path; do
    if [ -e "$path" ]; then existing=$((existing + 1)); fi
  done
  [ "$existing" -gt 1 ] || return 0
  records=$(stat -L -c "$stat_format:%n" -- "$@" 2>/dev/null)$newline || :
  checksums=$(printf %s "$records" | checksums_of 2>/dev/null)$newline || :
}

# Sets $fields and $checksum from the queues. Each is empty if its queue does not start with this path.
take_from_queues() {
  fields='' checksum=''
  record=${records%%"$newline"*}
  if [ "${record#*:}" = "$1" ]; then fields=${record%%:*} records=${records#*"$newline"}; fi
  record=${checksums%%"$newline"*}
  if [ "${record#*  }" = "$1" ]; then checksum=$record checksums=${checksums#*"$newline"}; fi
}

# Prints the line for one path. Returns 1 if the path does not exist, or is removed meanwhile.
describe() {
  take_from_queues "$1"
  follow=-L
  if [ -f "$1" ]; then kind='file'
  elif [ -d "$1" ]; then kind='dir'
  elif [ -e "$1" ]; then kind='other'
  elif [ -L "$1" ]; then kind='link' follow=''
  else return 1; fi
  if [ -z "$fields" ] && ! fields=$(stat $follow -c "$stat_format" -- "$1"); then
    if [ -e "$1" ] || [ -L "$1" ]; then exit 1; else return 1; fi
  fi
  # A space in the name of a user or group becomes a colon.
  case ${fields% *} in *' '*) fields="$(printf %s "${fields% *}" | tr ' ' :) ${fields##* }" ;; esac

  usual_ifs=$IFS; IFS=/; set -f
  # shellcheck disable=SC2086
  set -- "$1" $fields
  set +f; IFS=$usual_ifs
  mode=$2 user=$3 group=$4 uid=$5 gid=$6 size_and_time=$7
  [ "$user" != UNKNOWN ] || user=$uid
  [ "$group" != UNKNOWN ] || group=$gid

  if [ "$kind" != file ] || ! is_small "$fields"; then
    checksum=-
  elif [ -z "$checksum" ]; then
    checksum=$(sha256sum <"$1")
  fi
  if [ -L "$1" ] && [ "$kind" != link ]; then kind=link:$kind; fi
  printf '%s\n' "$kind $mode $user $group $size_and_time ${checksum%% *} $1"
}

# Describes the paths on standard input that still exist. Batches keep the command lines short.
describe_lines() {
  while :; do
    set --
    while [ $# -lt 64 ] && IFS= read -r path; do set -- "$@" "$path"; done
    [ $# != 0 ] || return 0
    read_ahead "$@"
    for path; do describe "$path" || :; done
  done
}

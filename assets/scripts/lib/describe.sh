# shellcheck shell=sh
# Prints "TYPE MODE USER GROUP SIZE MTIME SHA256 PATH" for a path. Returns 1 if it does not exist, or is removed meanwhile.
# If $largest is not empty, files with more bytes get no checksum.
describe() {
  follow=-L
  if [ -f "$1" ]; then kind='file'
  elif [ -d "$1" ]; then kind='dir'
  elif [ -e "$1" ]; then kind='other'
  elif [ -L "$1" ]; then kind='link' follow=''
  else return 1; fi
  if ! fields=$(stat $follow -c '%a/%U/%G/%u/%g/%s %Y' -- "$1"); then
    if [ -e "$1" ] || [ -L "$1" ]; then exit 1; else return 1; fi
  fi
  # A space in the name of a user or group becomes a colon.
  case ${fields% *} in *' '*) fields="$(printf %s "${fields% *}" | tr ' ' :) ${fields##* }" ;; esac

  usual_ifs=$IFS; IFS=/; set -f
  # shellcheck disable=SC2086
  set -- "$1" $fields
  set +f; IFS=$usual_ifs
  mode=$2 user=$3 group=$4 uid=$5 gid=$6 size_and_time=$7 checksum=-
  [ "$user" != UNKNOWN ] || user=$uid
  [ "$group" != UNKNOWN ] || group=$gid

  if [ "$kind" = file ] && { [ -z "$largest" ] || [ "${size_and_time% *}" -le "$largest" ]; }; then
    checksum=$(sha256sum <"$1" | cut -c1-64)
  fi
  if [ -L "$1" ] && [ "$kind" != link ]; then kind=link:$kind; fi
  printf '%s\n' "$kind $mode $user $group $size_and_time $checksum $1"
}

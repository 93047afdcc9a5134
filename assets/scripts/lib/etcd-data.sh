# shellcheck shell=sh disable=SC2154,SC2174
# Moves data out of and into etcd's directory $member. $wal is the directory of --wal-dir, or empty. Data that is not in use
# has its write-ahead log inside.
move_data_to() {
  [ ! -e "$member" ] || mv -T -- "$member" "$1"
  if [ -e "$wal" ]; then
    mkdir -p -m 0700 -- "$1"
    mv -T --backup=numbered -- "$wal" "$1/wal"
  fi
  sync_tree "$1"
}

use_data_from() {
  if [ -n "$wal" ] && [ -e "$1/wal" ]; then
    mv -T -- "$1/wal" "$wal"
    restorecon -R -- "$wal" 2>/dev/null || :
  fi
  [ ! -e "$1" ] || mv -T -- "$1" "$member"
  sync_tree "$member"
  [ -z "$wal" ] || sync_tree "$wal"
}

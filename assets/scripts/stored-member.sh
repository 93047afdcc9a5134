# shellcheck shell=sh disable=SC2154
# Prints the first bytes of the write-ahead log in $wal, in hex. Exits with code 44 if the directory $member does not exist.
[ -d "$member" ] || exit 44
for segment in "$wal"/*.wal; do
  [ ! -f "$segment" ] || exec od -An -v -tx1 -N 128 "$segment"
done

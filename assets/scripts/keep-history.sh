# shellcheck shell=sh disable=SC2154
# Stores $length bytes of standard input at $offset of the file $name in $dir. At offset 0, they replace the file. Then deletes
# the oldest run logs, so that at most $most_logs files and $most_bytes bytes remain.
set -eu
umask 077
mkdir -p -- "$dir"
cd -- "$dir"
find . -maxdepth 1 -name '.new.*' -mmin +60 -delete
new=$(mktemp .new.XXXXXX)
trap 'rm -f -- "$new"' EXIT
cat >"$new"
# A broken connection ends cat early, without an error.
[ "$(stat -c %s -- "$new")" -eq "$length" ] || exit 1
exec 9<.
flock -w 5 9
if [ "$offset" -eq 0 ]; then
  mv -fT -- "$new" "$name"
else
  [ "$(stat -c %s -- "$name")" -eq "$offset" ] || exit 1
  cat -- "$new" >>"$name"
fi
logs=0 bytes=0
stat -c '%s %n' -- *.jsonl 2>/dev/null | LC_ALL=C sort -r -k 2 | while read -r size log; do
  logs=$((logs + 1)) bytes=$((bytes + size))
  if [ "$logs" -gt "$most_logs" ] || [ "$bytes" -gt "$most_bytes" ]; then rm -f -- "$log"; fi
done

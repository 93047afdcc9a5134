# shellcheck shell=sh disable=SC2154
# Saves the snapshot $to from a copy of the data directory $from. A temporary etcd applies what only the write-ahead log has.
set -e
umask 077

clean_up() {
  stop_etcd KILL
  rm -rf -- "$to.copy" "$to.part"
}

# A snapshot is a database with its SHA-256 at the end.
save_database_alone() {
  echo "the write-ahead log cannot be used ($1), so the snapshot has only $from/snap/db" >&2
  rm -rf member
  run cp -- "$from/snap/db" "$to.part"
  for byte in $(sha256sum <"$to.part" | cut -c1-64 | sed 's/../& /g'); do
    printf %b "\\0$(printf %o "0x$byte")" >>"$to.part"
  done
  mv -- "$to.part" "$to"
}

rm -rf -- "$to.copy" "$to.part"
mkdir -p -- "$to.copy"
cd -- "$to.copy" || exit
supervise

if [ "$skips_log" = true ]; then
  save_database_alone 'it is damaged or incomplete'
  exit 0
fi

run cp -RH -- "$from" member
if [ -d "$wal" ]; then
  rm -rf member/wal
  run cp -RH -- "$wal" member/wal
fi
# --force-new-cluster drops entries that the log does not mark as committed, even if clients got a reply. This record marks them.
if [ -n "$segment" ] && [ ! -L member/wal ] && [ ! -L "member/wal/$segment" ]; then
  printf %b "$commit" | dd of="member/wal/$segment" bs=1 seek="$offset" conv=nocreat 2>log || stop "$(head -n 1 log)"
fi

if ! ls member/wal/*.wal >/dev/null 2>&1; then
  save_database_alone 'it is missing'
elif start_etcd --force-new-cluster; then
  need_ctl snapshot save "$to"
elif grep -qiE 'no space left|out of memory|cannot allocate' log || ! grep -qiE 'panic|fatal| C \|' log; then
  # The host is at fault, so the latest writes can still be saved.
  does_not_start
else
  save_database_alone "$(reason_in log)"
fi

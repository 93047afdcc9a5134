# shellcheck shell=sh disable=SC2154
# Restores $target from $backup, or removes it if it did not exist before. Exits with $code_if_missing if there is no copy.
set -eu
umask 077
if [ -e "$backup" ]; then
  enter_target_dir
  enter_work_dir
  cp -a -- "$backup" new
  [ -L new ] || sync_files new
  replace_target
  # The next procedure must make a new copy.
  mv -f -- "$backup" "$backup.restored"
elif [ -e "$backup.absent" ]; then
  resolve "$target"
  if [ -d "${resolved%/*}/" ]; then enter_target_dir; rm -f -- "$target_name"; fi
  rm -f -- "$backup.absent"
else
  echo "no backup at $backup" >&2
  exit "$code_if_missing"
fi

# shellcheck shell=sh disable=SC2154
# Moves $path to $backup, or to $backup.2 and so on. Between two disks, mv removes the source only after a complete copy.
set -e
umask 077
[ -e "$path" ] || exit 0
mkdir -p -- "$backup_dir"
to=$backup number=1
while [ -e "$to" ]; do
  number=$((number + 1))
  to=$backup.$number
done
mv -T -- "$path" "$to"
# A process that is still stopping can delete files during the sync.
sync_tree "$to" || :

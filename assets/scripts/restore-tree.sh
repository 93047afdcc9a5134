# shellcheck shell=sh disable=SC2154
# Rolls back place-tree.sh. $kept stays until $tree is complete, and is renamed before it is removed, so that a partial copy
# never looks like a complete one.
set -eu
umask 077
locate_tree
rm -rf -- "$kept.part"
if [ -e "$kept" ]; then
  remove_tree
  if [ ! -e "$tree" ] && same_disk "$kept" "$tree"; then
    mv -T -- "$kept" "$tree"
  else
    mkdir -p -- "$tree"
    cp -a -- "$kept/." "$tree/"
    sync_tree "$tree"
    mv -T -- "$kept" "$kept.part"
  fi
elif [ -e "$kept.absent" ]; then
  remove_tree
  rm -f -- "$kept.absent"
elif [ -e "$aside" ]; then
  if is_mount_point; then cp -a -- "$aside/." "$tree/"; else remove_tree; mv -T -- "$aside" "$tree"; fi
else
  echo "$tree was never replaced" >&2
fi
sync_tree "$tree"
rm -rf --one-file-system -- "$staged" "$aside" "$kept.part"
sync_dirs "${kept%/*}"

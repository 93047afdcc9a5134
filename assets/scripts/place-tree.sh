# shellcheck shell=sh disable=SC2154
# Replaces $tree with $staged, and keeps the old tree as $kept. That can be a slow copy to a different disk, so the old tree is
# first moved aside. The copy gets its name only when it is complete, and the old tree is removed last.
set -eu
umask 077
locate_tree

keep() {
  if [ -e "$kept" ] || [ -e "$kept.absent" ]; then return; fi
  if [ "$1" = "$aside" ] && same_disk "$aside" "$kept"; then mv -T -- "$aside" "$kept"; return; fi
  rm -rf -- "$kept.part"
  cp -a -- "$1" "$kept.part" || { rm -rf -- "$kept.part"; exit 1; }
  sync_tree "$kept.part"
  mv -T -- "$kept.part" "$kept"
  sync_dirs "${kept%/*}"
}

mkdir -p -- "${kept%/*}"
[ -d "$staged" ] || { echo "nothing is staged at $staged" >&2; exit 44; }
# An interrupted run may have left the old tree aside.
if [ -e "$aside" ] && [ ! -e "$tree" ]; then mv -T -- "$aside" "$tree"; fi
if [ -e "$aside" ]; then keep "$aside"; rm -rf --one-file-system -- "$aside"; fi

if is_mount_point; then
  keep "$tree"
  remove_tree
  cp -a -- "$staged/." "$tree/"
  sync_tree "$tree"
  rm -rf -- "$staged"
elif [ -e "$tree" ]; then
  mv -T -- "$tree" "$aside"
  mv -T -- "$staged" "$tree"
  keep "$aside"
  rm -rf --one-file-system -- "$aside"
else
  [ -e "$kept" ] || : >"$kept.absent"
  mv -T -- "$staged" "$tree"
fi
sync_dirs "${tree%/*}/" "${kept%/*}"

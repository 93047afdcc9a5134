# shellcheck shell=sh disable=SC2034,SC2154
# Functions for replacing the directory $tree. Needs lib/paths.sh.

# Resolves $tree, and sets $aside to the name that the old tree has during the replacement.
locate_tree() {
  resolve "$tree"
  tree=$resolved
  aside=${tree%/*}/.${tree##*/}.banister-old
}

# A mount point cannot be renamed or removed, so only its content is replaced.
is_mount_point() { mountpoint -q -- "$tree" 2>/dev/null; }

remove_tree() {
  if is_mount_point; then find "$tree" -mindepth 1 -maxdepth 1 ! -name lost+found -exec rm -rf --one-file-system -- {} +
  else rm -rf --one-file-system -- "$tree"; fi
}

# same_disk FROM TO tests whether a move would be a rename.
same_disk() { [ "$(stat -c %d -- "$1")" = "$(stat -c %d -- "${2%/*}")" ]; }

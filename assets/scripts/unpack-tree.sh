# shellcheck shell=sh disable=SC2154
# Unpacks standard input to the new directory $staged, which is removed if that fails.
set -eu
umask 022
rm -rf --one-file-system -- "$staged"
mkdir -p -- "${staged%/*}"
mkdir -m 0700 -- "$staged"
trap 'rm -rf -- "$staged"' EXIT
tar_with_xattrs --same-owner -xpf - -C "$staged"
sync_tree "$staged"
trap - EXIT

# shellcheck shell=sh disable=SC2154,SC2174
# Moves the content of $dir to $to. The directory can be a link, or a disk of its own with lost+found. An interrupted move
# between disks leaves a partial copy, which gets a numbered name.
set -e
[ -d "$dir" ] || exit 0
mkdir -p -m 0700 -- "$to"
find -H "$dir" -mindepth 1 -maxdepth 1 ! -name lost+found -exec mv --backup=numbered -t "$to" -- {} +
# A process that is still stopping can delete files during the sync.
sync_tree "$to" || :

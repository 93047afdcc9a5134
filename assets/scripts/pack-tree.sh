# shellcheck shell=sh disable=SC2154
# Prints $dir as a tar stream, or exits with code 44 if it does not exist. The arguments tell find what to exclude.
set -eu
[ -d "$dir" ] || exit 44
cd "$dir"
# tar exits with code 1 if a file changed or was removed while it was read. The comparison afterwards shows whether that matters.
find . "$@" -print0 | tar_with_xattrs --null --no-recursion --ignore-failed-read --format=posix -cf - -T - || [ $? = 1 ]

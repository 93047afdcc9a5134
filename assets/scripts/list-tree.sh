# shellcheck shell=sh disable=SC2154
# Describes everything below $dir. Names with a line break are left out, because they would break the listing.
[ -d "$dir" ] || exit 0
find -H "$dir" -mindepth 1 ! -name '*
*' | sort | describe_lines

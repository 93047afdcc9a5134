# shellcheck shell=sh disable=SC2154
# Describes up to $most_entries entries below each directory that each_tree passes. Names with a line break are left out.
describe_tree() {
  [ -d "$1" ] || return 0
  find -H "$1" -xdev -mindepth 1 ! -name '*
*' | head -n "$most_entries" | LC_ALL=C sort | describe_lines
}
each_tree describe_tree

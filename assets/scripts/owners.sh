# shellcheck shell=sh
# Prints each user and group that owns one of the arguments or an entry of a tree.
# each_tree passes a directory, followed by the arguments of find that exclude parts of it.
print_owners() { find "$@" -printf 'user:%U:%u:%p\ngroup:%G:%g:%p\n'; }
{
  # The root directory always exists, so empty output shows that find has failed.
  print_owners -L / "$@" -maxdepth 0
  each_tree print_owners -H
} 2>/dev/null | sort -t : -k 1,2 -u

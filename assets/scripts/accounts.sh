# shellcheck shell=sh
# Looks up the arguments, which are names or IDs, as users and as groups.
show() {
  # getent exits with code 2 if one of the keys is unknown.
  kind=$1
  database=$2
  shift 2
  found=$(getent "$database" -- "$@") || [ $? = 2 ] || exit 1
  printf '%s\n' "$found" | sed -n "s/^\([^:]*\):[^:]*:\([0-9]*\):.*/$kind:\2:\1:/p"
}
show user passwd "$@"
show group group "$@"

# shellcheck shell=sh
# Resolves paths safely. Some directories belong to other users, who can put links there or swap a file while a script runs
# as root. So only links that root owns are followed.
stop() { echo "$1" >&2; exit 1; }

# In tests, the user who runs the script counts as root.
is_ours() { case $(stat -c %u -- "$1") in 0 | "$(id -u)") ;; *) return 1 ;; esac; }

# Changes to a directory whose path contains no link.
enter() { { cd -- "$1" 2>/dev/null && [ "$(pwd -P)" = "$1" ]; } || stop "$1 is not a directory"; }

# Sets $resolved to the path with all links resolved. The path does not have to exist.
resolve() {
  resolved='' unresolved=$1/ link_count=0
  while [ -n "$unresolved" ]; do
    component=${unresolved%%/*}
    unresolved=${unresolved#*/}
    case $component in '' | .) continue ;; ..) resolved=${resolved%/*}; continue ;; esac
    if [ ! -L "$resolved/$component" ]; then resolved=$resolved/$component; continue; fi
    is_ours "$resolved/$component" || stop "$resolved/$component is a link that does not belong to root"
    link_count=$((link_count + 1))
    [ "$link_count" -le 40 ] || stop "$1 is a link to itself"
    link_target=$(readlink -- "$resolved/$component")
    case $link_target in /*) resolved= ;; esac
    unresolved=$link_target/$unresolved
  done
}

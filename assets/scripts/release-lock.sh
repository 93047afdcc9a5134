# shellcheck shell=sh disable=SC2154
# Removes the cluster lock if $run holds it.
set -u
umask 077
guard_lock
[ "$(field run)" != "$run" ] || rm -f -- "$lock"

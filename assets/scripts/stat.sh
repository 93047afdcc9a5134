# shellcheck shell=sh
# Describes each path in the arguments.
read_ahead "$@"
for path; do describe "$path" || printf 'absent - - - - - - %s\n' "$path"; done

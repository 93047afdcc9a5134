# shellcheck shell=sh disable=SC2154,SC2174
# Rolls back place-data.sh.
set -e
mkdir -p -m 0700 -- "$staged"
move_data_to "$staged/member"
use_data_from "$kept"

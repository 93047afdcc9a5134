# shellcheck shell=sh disable=SC2154
# Replaces etcd's data with the restored data in $staged, and keeps the original data as $kept.
set -e
[ -d "$staged/member" ]
move_data_to "$kept"
use_data_from "$staged/member"
rmdir -- "$staged"

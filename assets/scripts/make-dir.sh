# shellcheck shell=sh disable=SC2154
# Creates $dir and its parents. Only the directory itself gets $owner and $mode, and if it is new, the SELinux label of its path.
set -e
resolve "$dir"
existed=
[ ! -e "$resolved" ] || existed=1
mkdir -p -- "$resolved"
enter "$resolved"
chown -- "$owner" .
chmod "$mode" .
[ -n "$existed" ] || restorecon -- "$resolved" 2>/dev/null || :

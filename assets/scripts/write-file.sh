# shellcheck shell=sh disable=SC2154
# Follows receive-file.sh, and moves the new file into place. A file that did not exist gets the SELinux label of its path.
replace_target
[ -n "$existed" ] || restorecon -- "$resolved" 2>/dev/null || :

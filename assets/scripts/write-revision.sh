# shellcheck shell=sh disable=SC2154
# Writes $bytes, which are escaped for printf, at $offset into the database in $staged.
set -e
resolve "$staged"
enter "$resolved"
is_ours . || stop "$resolved does not belong to root"
printf %b "$bytes" | dd of=member/snap/db bs=1 seek="$offset" conv=notrunc,nocreat,fsync 2>/dev/null

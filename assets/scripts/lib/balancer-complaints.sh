# shellcheck shell=sh disable=SC2154
# Prints a checksum of the $messages of a failed test, without line numbers and process IDs.
complaints() { printf '%s\n' "$messages" | tr -d 0-9 | sort -u | cksum; }

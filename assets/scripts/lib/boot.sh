# shellcheck shell=sh disable=SC2034
# The hosts of a system container share the kernel's boot ID, so the start time of the first process is part of it.
boot_id="$(cat /proc/sys/kernel/random/boot_id)-$(sed 's/.*) //' /proc/1/stat | cut -d' ' -f20)"

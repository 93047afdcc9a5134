# shellcheck shell=sh disable=SC2154
# Prints parts of $file. Each argument is OFFSET+LENGTH, in bytes. Exits with code 44 if the file does not exist.
[ -e "$file" ] || exit 44
for part; do
  dd if="$file" bs=64K iflag=skip_bytes,count_bytes skip="${part%+*}" count="${part#*+}" 2>/dev/null
done

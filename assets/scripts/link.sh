# shellcheck shell=sh disable=SC2154
# Makes $link a symbolic link to $target. It replaces a link, but never a file.
if [ -e "$link" ] && [ ! -L "$link" ]; then echo "$link is not a link" >&2; exit 1; fi
ln -sfT -- "$target" "$link"

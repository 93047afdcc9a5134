# shellcheck shell=sh disable=SC2154
# Lists $dir with an S line for each entry, an H line with the checksum of each file, and an L line before the target of each
# link. The arguments tell find what to exclude.
[ -d "$dir" ] || exit 0
set -e
cd "$dir"
# sed turns /USER/GROUP/ into two words, with a colon for each space in a name.
find . "$@" -exec stat -c 'S %f /%U/%G/ %s %Y %n' {} + |
  sed -e :a -e 's|^\(S [0-9a-f]* /\([^/]*/\)\{0,1\}[^/ ]*\) |\1:|;ta' -e 's,^\(S [0-9a-f]* \)/\([^/]*\)/\([^/]*\)/,\1\2 \3,'
find . "$@" -type f -exec sha256sum {} + | sed 's/^/H /'
find . "$@" -type l -exec sh -c 'for link; do printf "L %s\n%s\n" "$link" "$(readlink -- "$link")"; done' sh {} +

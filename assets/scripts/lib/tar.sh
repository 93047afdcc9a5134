# shellcheck shell=sh
# Runs tar with the options for extended attributes, if this version has them.
tar_with_xattrs() {
  if tar --xattrs --version </dev/null >/dev/null 2>&1; then set -- --xattrs '--xattrs-include=*' "$@"; fi
  tar "$@"
}

# shellcheck shell=sh
# Reads one file in base64 from each line of standard input, and passes it to write_file.
# each_file passes the number of the line, followed by the arguments of write_file.
set -eu
contents=$(cat)
# A broken connection ends cat early, without an error.
case $contents in *end.) ;; *) echo 'incomplete content' >&2; exit 1 ;; esac
trap '' HUP INT PIPE TERM
write_line() {
  line=$1
  shift
  printf '%s\n' "$contents" | sed -n "${line}p" | base64 -d | write_file "$@"
}
each_file write_line

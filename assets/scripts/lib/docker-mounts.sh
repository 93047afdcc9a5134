# shellcheck shell=sh disable=SC2154
# Prints the path that a file of the host has inside $container. A mount of the file itself wins over a mount of its directory.
path_inside() {
  on_host=$(readlink -f -- "$1") || on_host=$1
  docker inspect --format '{{range .Mounts}}{{.Destination}}{{"\t"}}{{.Source}}{{"\n"}}{{end}}' "$container" |
    while IFS="$(printf '\t')" read -r to from; do
      [ -n "$from" ] || continue
      from=$(readlink -f -- "$from") || continue
      case $on_host in
        "$from") echo "0 $to" ;;
        "$from"/*) echo "1 $to${on_host#"$from"}" ;;
      esac
    done | sort | head -n 1 | cut -c3-
}

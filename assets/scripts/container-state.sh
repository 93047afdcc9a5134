# shellcheck shell=sh disable=SC2154
# Prints the state of $container, and the checksum and path of the host's $file as the container sees it.
if ! docker inspect --type container --format 'state {{.State.Status}}
started {{.State.StartedAt}}' "$container" 2>/dev/null; then
  docker version >/dev/null || exit 1
  echo 'state absent'
  exit 0
fi
pid=$(docker inspect --format '{{.State.Pid}}' "$container")
path_inside "$file" | while IFS= read -r path; do
  checksum=-
  if [ "$pid" -gt 0 ]; then checksum=$(sha256sum <"/proc/$pid/root$path" | cut -c1-64); fi
  echo "sees ${checksum:--} $path"
done

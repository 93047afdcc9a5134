# shellcheck shell=sh disable=SC2154,SC3013
# Follows receive-file.sh, and makes nginx in $container reload the new file. If it cannot, the container restarts.
pid=$(docker inspect --format '{{.State.Pid}}' "$container")
mounted=/proc/$pid/root$(path_inside "$resolved")

# A mount of a single file keeps its inode. That inode gets the new text while the path points to a different one, and then
# gets its name back.
cp new text
ln -- "../$target_name" old || :
mv -fT -- new "../$target_name"
if [ ! -L old ] && [ old -ef "$mounted" ]; then
  cat text >old
  sync_files old
  mv -fT -- old "../$target_name"
fi
sync_dirs ..

workers() { grep -lsx "PPid:.$pid" /proc/[0-9]*/status || :; }
if [ "../$target_name" -ef "$mounted" ] && grep -qs '^nginx: master' "/proc/$pid/cmdline"; then
  workers >before
  # After "docker kill", docker would no longer restart the container by itself.
  kill -HUP "$pid"
  for _ in $(seq 20); do
    sleep 0.5
    if workers | grep -qvxFf before; then exit 0; fi
  done
fi
echo "nginx cannot reload, so $container restarts" >&2
docker restart "$container" >/dev/null

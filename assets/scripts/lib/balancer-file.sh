# shellcheck shell=sh disable=SC2154
# Changes a file of a load balancer from the work directory of lib/target.sh. $unit is empty for a container.

# Replaces the target with a copy of a file. A mount of a single file keeps its inode. So for a running container, that inode
# gets the new text while the path points to a different one, and then gets its name back.
place() {
  cp -a -- "$1" text
  sync_files text
  if [ -z "$unit" ] && [ -n "$pid" ]; then
    ln -- "../$target_name" mounted
    mv -fT -- text "../$target_name"
    cat -- "$1" >mounted
    sync_files mounted
    mv -fT -- mounted "../$target_name"
  else
    mv -fT -- text "../$target_name"
  fi
  sync_dirs ..
}

# Fails if a pod would read its old file again.
need_current_mount() {
  [ -n "$unit" ] || [ -n "$pid" ] || [ -z "$(container_pids)" ] ||
    stop "the pod of $name has an older version of $resolved: restart it, then run again"
}

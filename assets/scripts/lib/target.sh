# shellcheck shell=sh disable=SC2154
# Replaces the file $target from a work directory that root owns. Needs lib/paths.sh and lib/sync.sh.

# Changes to the directory of the real file, and sets $target_name to its name there.
enter_target_dir() {
  resolve "$target"
  target_dir=${resolved%/*} target_name=${resolved##*/}
  enter "${target_dir:-/}"
}

# Then changes to a new directory next to the file, which is removed when the script ends. Its name starts with a dot, so that
# kubelet ignores it.
enter_work_dir() {
  rm -rf -- ".$target_name.banister."*
  work_dir=$(mktemp -d ".$target_name.banister.XXXXXX")
  enter "$target_dir/$work_dir"
  is_ours . || stop "$target_dir/$work_dir does not belong to root"
  trap 'cd ..; rm -rf -- "$work_dir"' EXIT
}

# Replaces the target with the file "new". On a host that is a container, /etc/hosts is a mount, which a rename cannot replace.
replace_target() {
  if [ "$target" = /etc/hosts ] && grep -q " $resolved " /proc/self/mounts; then
    cat new >"../$target_name"
    sync_files "../$target_name"
  else
    mv -fT -- new "../$target_name"
    sync_dirs ..
  fi
}

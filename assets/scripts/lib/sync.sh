# shellcheck shell=sh disable=SC2016
# Flushes files to disk. Without arguments, sync waits for every file system, and hangs if an unrelated NFS server is down.
# Before coreutils 8.24, as on CentOS 7, sync ignores its arguments, so dd calls fsync there.
case $(sync --help 2>&1) in
  *--file-system*) sync_script='exec sync -- "$@"' ;;
  *) sync_script='for path; do dd if=/dev/null conv=notrunc,fsync status=none 1<"$path" || exit; done' ;;
esac

sync_files() { sh -c "$sync_script" sh "$@"; }

# Makes new and renamed entries durable. Some network file systems do not support this, which is not an error.
sync_dirs() { sync_files "$@" 2>/dev/null || :; }

# Flushes a file or a whole directory, and its entry in the parent directory. The absolute path does not have to exist.
sync_tree() {
  if [ -e "$1" ]; then
    find "$1" -xdev -type f -exec sh -c "$sync_script" sh {} + || return
    find "$1" -xdev -type d -exec sh -c "$sync_script" sh {} + 2>/dev/null || :
  fi
  sync_dirs "${1%/*}/"
}

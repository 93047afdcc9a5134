# shellcheck shell=sh disable=SC2154,SC2174
# Reads and guards the cluster lock, which is the file $lock.
field() { sed -n "s/^$1=//p" "$lock" 2>/dev/null | head -n 1; }

# Keeps other processes out until the script ends. flock locks the directory, so that no second file is needed.
guard_lock() {
  lock_dir=${lock%/*}
  mkdir -p -m 0700 -- "$lock_dir" && exec 9<"$lock_dir" || exit 1
  flock -w 5 9 || { echo "$lock_dir: cannot lock it within 5 s; find the process that holds the lock with lslocks" >&2; exit 1; }
}

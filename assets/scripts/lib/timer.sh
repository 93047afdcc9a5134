# shellcheck shell=sh disable=SC2154
# The rollback timer keeps its state in $timer_dir: the file "pending" lists the paths whose copies are in "copies". The lock
# makes sure that a change is either confirmed or rolled back as a whole.
set -eu
umask 077
exec 9>"$timer_dir.lock"
flock 9

stop_timer() {
  systemctl stop "$timer_unit" 2>/dev/null || :
  systemctl reset-failed "$timer_unit" 2>/dev/null || :
}

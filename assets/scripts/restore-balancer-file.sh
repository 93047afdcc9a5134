# shellcheck shell=sh disable=SC2154
# Restores $target from $backup and reloads the load balancer, even if the connection breaks. restore-file.sh follows this
# script, and handles the cases without a copy.
if [ -e "$backup" ]; then
  set -eu
  umask 077
  enter_target_dir
  enter_work_dir
  trap '' HUP PIPE
  pid=$(main_pid)
  place "$backup"
  [ -z "$pid" ] || reload || stop "$name cannot reload, check its log"
  # The copy is renamed only after the reload, so that a second attempt reloads again.
  mv -f -- "$backup" "$backup.restored"
  exit 0
fi

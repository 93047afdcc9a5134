# shellcheck shell=sh disable=SC2154
# Follows receive-file.sh, and makes a load balancer test and reload the new file. If either fails, the old file stays.
# $tolerated is the checksum of the complaints about the old file. The script runs to its end even if the connection breaks.
trap '' HUP PIPE
pid=$(main_pid)
need_current_mount
[ ! -e "../$target_name" ] || cp -a -- "../$target_name" before

give_up() {
  if [ -e before ]; then place before; else rm -f -- "../$target_name"; fi
  stop "$1; the old $resolved stays"
}

trap 'give_up "$name did not accept the new file in time"' TERM
place new
if ! messages=$(test_config 2>&1) && [ "$(complaints)" != "$tolerated" ]; then
  # A message can quote a line with a password.
  printf '%s\n' "$messages" | grep -viE 'auth|pass' | tail -n 10 >&2
  give_up "$name rejects the new file"
fi
[ -z "$pid" ] || reload || give_up "$name cannot reload, check its log"

# shellcheck shell=sh disable=SC2154
if [ ! -e "$timer_dir/pending" ]; then
  echo 'the timer has already rolled this change back; run again' >&2
  exit 1
fi
rm -rf -- "$timer_dir"
stop_timer

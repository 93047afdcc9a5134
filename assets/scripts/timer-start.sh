# shellcheck shell=sh disable=SC2154
# Copies the files in the arguments, and runs the script $rollback after $seconds seconds. If the timer is running already, it
# starts again, and keeps its earlier copies.
stop_timer
[ -e "$timer_dir/pending" ] || rm -rf -- "$timer_dir"
mkdir -p -- "$timer_dir/copies"
touch -- "$timer_dir/pending"
for path in "$@"; do
  ! grep -qsxF -- "$path" "$timer_dir/pending" || continue
  mkdir -p -- "$timer_dir/copies${path%/*}"
  [ ! -e "$path" ] || cp -pL -- "$path" "$timer_dir/copies$path"
  printf '%s\n' "$path" >>"$timer_dir/pending"
done
printf '%s\n' "$rollback" >"$timer_dir/rollback"
systemd-run --quiet --unit="$timer_unit" /bin/sh -c "sleep $seconds; exec /bin/sh $timer_dir/rollback" 9>&-

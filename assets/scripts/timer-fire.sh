# shellcheck shell=sh disable=SC2154
# Restores the files of an unconfirmed change, the last one first. If one of them had changed, it restarts the units in the
# arguments, and ends the static pods of $programs.
[ -e "$timer_dir/pending" ] || exit 0
trap '' HUP INT PIPE TERM
has_changed=
while IFS= read -r target; do
  [ -n "$target" ] || continue
  copy=$timer_dir/copies$target
  if [ ! -e "$copy" ]; then
    [ -e "$target" ] || continue
    rm -f -- "$target"
  elif [ -e "$target" ] && [ "$(sha256sum <"$copy")" = "$(sha256sum <"$target")" ]; then
    continue
  else
    (enter_target_dir; enter_work_dir; cp -p -- "$copy" new; sync_files new; replace_target)
  fi
  has_changed=1
  echo "banister has rolled back an unconfirmed change of $target" | systemd-cat --identifier=banister || :
done <<END
$(tac "$timer_dir/pending")
END
rm -rf -- "$timer_dir"
[ -n "$has_changed" ] || exit 0

set +e
# The pod of an application, whose UID has dashes, can run the same program.
for pid in $(list_processes 2>/dev/null | sed -n 's/^process \([0-9]*\) .*/\1/p'); do
  if grep -qsE 'pod[0-9a-f]{32}' "/proc/$pid/cgroup" && kill "$pid"; then sleep 2; kill -KILL "$pid"; fi
done 2>/dev/null
systemctl daemon-reload
for unit in "$@"; do
  systemctl reset-failed -- "$unit.service"
  systemctl restart --no-block -- "$unit.service"
done

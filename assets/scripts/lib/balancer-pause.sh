# shellcheck shell=sh disable=SC2154
# Runs the command in the arguments after $pause_seconds, in case banister was killed. The file $pause_mark has the process ID
# of this script, so nothing runs if the pause has ended or a different one has begun.
end_pause_later() {
  echo $$ >"$pause_mark"
  (
    cd / || :
    for _ in $(seq $((pause_seconds / 2))); do sleep 2; [ "$(cat "$pause_mark")" = $$ ] || exit 0; done
    rm -f "$pause_mark"
    "$@"
  ) </dev/null >/dev/null 2>&1 &
}

# shellcheck shell=sh disable=SC2154
# Starts etcd on the final data in $staged, and writes its number of keys to the file $count. It counts at the raised revision,
# so a lease that expires later does not change the result.
set -e
umask 077

clean_up() {
  stop_etcd KILL
  remove_work_files
}

resolve "$staged"
enter "$resolved"
is_ours . || stop "$staged does not belong to root"
supervise

start_etcd --name "$name" || does_not_start
need_ctl get '' --from-key --keys-only --limit 1 --rev "$revision" -w fields
stop_etcd TERM
chown -hR -- "$owner" member
mkdir -p -- "${count%/*}"
sed -n 's/^"Count" : //p' answer >"$count"

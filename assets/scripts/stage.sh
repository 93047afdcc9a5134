# shellcheck shell=sh disable=SC2154
# Restores the snapshot $from to $staged, as the only member of a new cluster, and clears the alarms of the old members.
# etcd's user can own the parent directory, so everything happens in a directory of root that the script has entered.
set -e
umask 077

is_complete=
clean_up() {
  stop_etcd KILL
  [ -n "$is_complete" ] || rm -rf -- "$staged"
}

resolve "${staged%/*}"
if [ ! -d "$resolved" ]; then
  mkdir -p -- "$resolved"
  chown -- "$owner" "$resolved"
fi
staged=$resolved/${staged##*/}
rm -rf -- "$staged" "$count"
mkdir -- "$staged"
enter "$staged"
is_ours . || stop "$staged does not belong to root"
supervise

find_tool
set --
if grep -q bump-revision answer; then
  run "$tool" snapshot status "$from" -w json >answer 2>log || stop "cannot restore $from: $(reason_in log)"
  saved=$(sed -n 's/.*"revision":\([0-9]*\).*/\1/p' answer)
  set -- --bump-revision $((revision - saved)) --mark-compacted
fi
restore_snapshot "$from" --name "$name" --initial-cluster "$members" --initial-advertise-peer-urls "$peers" \
  --initial-cluster-token "$token" "$@"
start_etcd --name "$name" || does_not_start

need_ctl alarm list
if grep -q CORRUPT answer && [ "$clears_corrupt" = false ]; then
  stop 'this data has a CORRUPT alarm; choose a different source with --snapshot, or add --accept corrupt-alarm'
fi
if grep -q alarm: answer; then
  need_ctl alarm disarm
  sed 's/^/cleared in the restored copy: /' answer >&2
fi

need_ctl get banister-probe -w fields
current=$(sed -n 's/^"Revision" : //p' answer)
ctl compact --physical --command-timeout "${limit}s" $((current < revision ? current : revision)) ||
  grep -q 'has been compacted' answer || stop "etcdctl compact failed on the temporary etcd: $(reason_in answer)"
if [ -n "$quota" ] && [ "$(stat -L -c %s -- "$from")" -gt $((quota / 2)) ]; then
  need_ctl defrag
fi
stop_etcd TERM
remove_work_files
is_complete=yes

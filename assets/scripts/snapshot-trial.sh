# shellcheck shell=sh disable=SC2154
# Restores the snapshot $from to $scratch, prints the status of the result, and starts etcd on it. Always removes $scratch.
set -e
umask 077

clean_up() {
  stop_etcd KILL
  rm -rf -- "$scratch"
}

[ ! -e "$scratch" ] || stop "$scratch exists"
mkdir -p -- "$scratch"
cd -- "$scratch" || exit
supervise

find_tool
restore_snapshot "$from" --name trial --initial-cluster trial=http://localhost:2380 --initial-advertise-peer-urls http://localhost:2380
run "$tool" snapshot status member/snap/db -w json
# Some installers put a script there, which starts the container of the real member.
if head -c 4 -- "$bin/etcd" 2>/dev/null | grep -q ELF; then
  launch_etcd --name trial || does_not_start
  echo 'etcd starts on the restored data' >&2
else
  echo "not tested: whether etcd starts on the restored data, because $bin has no etcd binary" >&2
fi

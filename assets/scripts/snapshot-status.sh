# shellcheck shell=sh disable=SC2154
# Prints the status of $snapshot. This command moved from etcdctl to etcdutl in 3.5, and etcdctl 3.6 no longer has it.
set -e
export ETCDCTL_API=3
tool=$bin/etcdctl
[ ! -e "$bin/etcdutl" ] || tool=$bin/etcdutl
"$tool" snapshot status "$snapshot" -w json

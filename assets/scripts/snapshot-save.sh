# shellcheck shell=sh disable=SC2154
# Saves a snapshot of the member at $endpoint to the file $snapshot, which only root can read.
set -e
umask 077
mkdir -p -- "$(dirname -- "$snapshot")"
rm -f -- "$snapshot.part"
ETCDCTL_API=3 "$bin/etcdctl" --endpoints="$endpoint" --cacert="$ca" --cert="$cert" --key="$key" snapshot save "$snapshot" >&2
chmod 0600 -- "$snapshot"
sync_tree "$snapshot"

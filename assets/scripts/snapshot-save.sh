# shellcheck shell=sh disable=SC2154
# Saves a snapshot of the member at $endpoint to the file $snapshot, which only root can read. etcdctl waits indefinitely for a
# member that has stopped, so the script fails once no data has arrived for $stall_limit seconds.
set -e
umask 077
mkdir -p -- "$(dirname -- "$snapshot")"
rm -f -- "$snapshot.part"
ETCDCTL_API=3 "$bin/etcdctl" --endpoints="$endpoint" --cacert="$ca" --cert="$cert" --key="$key" snapshot save "$snapshot" >&2 &
etcdctl_pid=$!

received=0
idle_polls=0
while kill -0 "$etcdctl_pid" 2>/dev/null; do
  size=$(stat -c %s -- "$snapshot.part" 2>/dev/null) || size=0
  # Whole pages are followed by a checksum of 32 bytes. After that, etcdctl only waits for the disk, which may take longer.
  [ $((size % 512)) -ne 32 ] || break
  if [ "$size" -ne "$received" ]; then
    received=$size
    idle_polls=0
  elif [ "$idle_polls" -ge $((stall_limit * 10)) ]; then
    kill -KILL "$etcdctl_pid" 2>/dev/null || :
    wait "$etcdctl_pid" 2>/dev/null || :
    rm -f -- "$snapshot.part"
    echo "Error: no snapshot data from $endpoint for $stall_limit s; check that this etcd member is running, then try again" >&2
    exit 1
  fi
  idle_polls=$((idle_polls + 1))
  sleep 0.1
done
wait "$etcdctl_pid"

chmod 0600 -- "$snapshot"
sync_tree "$snapshot"

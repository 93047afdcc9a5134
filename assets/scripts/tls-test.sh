# shellcheck shell=sh disable=SC2154
# Runs a temporary single-node etcd as $user in $scratch until standard input closes, and then prints the end of its log.
umask 077
# When the channel is closed, bash fails to report the killed etcd. That must not end bash before it has removed the directory.
trap '' PIPE
rm -rf -- "$scratch"
# Without -p, mkdir fails if another user has created the directory.
mkdir -m 0711 -- "$scratch" || exit 1
trap 'rm -rf -- "$scratch"' EXIT
# Only the data belongs to etcd, because root writes the log.
mkdir -- "$scratch/data" && chown -- "$user" "$scratch/data" || exit 1

exec 3<&0
runuser -u "$user" -- "$bin/etcd" --name banister-tls-test --data-dir "$scratch/data" \
  --listen-peer-urls "$peer_url" --initial-advertise-peer-urls "$peer_url" \
  --listen-client-urls "$client_url" --advertise-client-urls "$client_url" \
  --initial-cluster "banister-tls-test=$peer_url" --initial-cluster-token "banister-tls-test-$$" --initial-cluster-state new \
  --client-cert-auth --trusted-ca-file "$ca" --cert-file "$server_cert" --key-file "$server_key" \
  --peer-client-cert-auth --peer-trusted-ca-file "$ca" --peer-cert-file "$peer_cert" --peer-key-file "$peer_key" \
  </dev/null >"$scratch/log" 2>&1 3<&- &
runner=$!
# The signal goes to etcd, because runuser pauses for 2 s if it gets one itself.
(cat <&3 >/dev/null; pkill -P "$runner" || kill "$runner") >/dev/null 2>&1 &
watcher=$!
wait "$runner"
status=$?
kill "$watcher" 2>/dev/null
tail -n 20 "$scratch/log" >&2
exit "$status"

# shellcheck shell=sh disable=SC2154
# Runs the etcd of $bin on the data in the current directory. It listens only on sockets in that directory, so no member and no
# other user can reach it.
etcd_pid=
client_url=unix://localhost:1
export ETCDCTL_API=3

# Prints why a tool failed. Of a structured log, it prints only messages and errors, because other fields can contain values.
reason_in() {
  { grep -iE '^Error|panic|fatal| C \|' "$1" || tail -n 1 "$1"; } | head -n 2 |
    sed 's/.*"msg":"\([^"]*\)".*"error":"\([^"]*\)".*/\1: \2/; s/.*"msg":"\([^"]*\)".*/\1/' | cut -c1-300 | paste -sd ' '
}

need_binary() {
  run "$@" >answer 2>&1 ||
    stop "cannot run $1: $(reason_in answer); install it, or if it is on a noexec mount, set layout.backup_dir to a different directory"
}

# Sets $tool to the binary that restores snapshots: etcdutl, or etcdctl before etcd 3.6.
find_tool() {
  tool=$bin/etcdctl
  [ ! -e "$bin/etcdutl" ] || tool=$bin/etcdutl
  need_binary "$tool" snapshot restore --help
  grep -q -e --initial-cluster-token answer ||
    stop "$tool cannot restore snapshots; install the etcdutl of this etcd version in $bin"
}

# Writes the output of etcdctl to the file "answer".
ctl() {
  case $client_url in
    unixs:*) set -- --cert root.crt --key root.key --insecure-skip-tls-verify "$@" ;;
  esac
  run "$bin/etcdctl" --endpoints "$client_url" "$@" >answer 2>&1
}

need_ctl() {
  ctl --command-timeout "${limit}s" "$@" || stop "etcdctl $1 failed on the temporary etcd: $(reason_in answer)"
}

# stop_etcd SIGNAL
stop_etcd() {
  if [ -n "$etcd_pid" ]; then
    kill "-$1" "$etcd_pid" 2>/dev/null || :
    wait "$etcd_pid" 2>/dev/null || :
    etcd_pid=
  fi
  rm -f localhost:1 localhost:2
}

needs_login() { grep -qE 'user name (is empty|not found)' answer; }

# A linearizable read returns when etcd has applied its whole log. Unlike "endpoint health", it also works during an alarm.
is_serving() {
  [ -S localhost:1 ] && { ctl get banister-probe || needs_login || grep -q 'corrupt cluster' answer; }
}

launch_etcd() {
  # Under a different name, no check mistakes it for the member of this host.
  ln -sf -- "$bin/etcd" trial-server
  ./trial-server --data-dir . --listen-client-urls "$client_url" --advertise-client-urls "$client_url" \
    --listen-peer-urls unix://localhost:2 --heartbeat-interval 10 --election-timeout 100 \
    --quota-backend-bytes 107374182400 "$@" </dev/null >log 2>&1 &
  etcd_pid=$!
  give_up=$(($(date +%s) + start_limit))
  until is_serving; do
    if ! kill -0 "$etcd_pid" 2>/dev/null; then
      etcd_pid=
      return 1
    fi
    [ "$(date +%s)" -lt "$give_up" ] || stop "the temporary etcd did not respond within $start_limit s: $(reason_in answer)"
    sleep 0.1
  done
}

# With authentication, etcd takes the user from the client certificate. Only the temporary etcd trusts this one.
create_login() {
  printf '%s\n' '[req]' prompt=no distinguished_name=subject x509_extensions=extensions '[subject]' CN=root \
    '[extensions]' basicConstraints=CA:TRUE subjectAltName=DNS:localhost >root.cnf
  run openssl req -config root.cnf -x509 -sha256 -newkey rsa:2048 -nodes -days 1 -keyout root.key -out root.crt >answer 2>&1 ||
    stop "this data uses etcd authentication, so testing it needs openssl on this host: $(reason_in answer)"
}

# Like launch_etcd, but ctl also works if the data has users. Returns 1 if etcd exits; the file "log" then has the reason.
start_etcd() {
  need_binary "$bin/etcd" --version
  need_binary "$bin/etcdctl" version
  launch_etcd "$@" || return 1
  needs_login || return 0
  stop_etcd TERM
  create_login
  client_url=unixs://localhost:1
  launch_etcd "$@" --cert-file root.crt --key-file root.key --client-cert-auth --trusted-ca-file root.crt
}

does_not_start() { stop "etcd does not start on this data: $(reason_in log)"; }

# restore_snapshot FILE FLAG...: restores the snapshot to the directory "member".
restore_snapshot() {
  snapshot=$1
  shift
  if ! run "$tool" snapshot restore "$snapshot" --data-dir new "$@" >log 2>&1; then
    ! grep -q 'expected sha256' log || stop "$snapshot is damaged: its checksum is wrong; use a different snapshot"
    stop "cannot restore $snapshot: $(reason_in log)"
  fi
  mv new/member member
}

remove_work_files() { rm -rf new log answer trial-server root.cnf root.crt root.key; }

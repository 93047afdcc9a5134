# shellcheck shell=sh disable=SC2154
# Starts the binary of the process $pid with the arguments, in a network namespace of its own, where it reaches nothing. Each
# line of standard input is a file in base64, and becomes the file 1, 2 and so on in its temporary working directory.
#
# If $without is set, the arguments of the process come first, apart from the flags with these names, and the binary runs as the
# user of the process. Otherwise, it runs as nobody.
#
# If $etcd_pid is set, the binary of that process serves an empty database in the same namespace.
#
# Prints "exit CODE", or "started" once the log matches $until, or "running" after $seconds seconds. The log follows.
umask 077
# If memory runs short, the kernel ends this test and not a running component.
echo 1000 >/proc/self/oom_score_adj
[ -e "/proc/$pid/exe" ] || exit 44
exec 3<"/proc/$pid/exe"
work=$(mktemp -d /tmp/banister-test.XXXXXX) || exit
child=
trap 'kill -KILL $child $(cat "$work/etcd.pid" 2>/dev/null) 2>/dev/null; rm -rf -- "$work"' EXIT
mkdir "$work/files" && chmod 711 "$work" && cd "$work/files" || exit

count=0
while read -r line; do
  count=$((count + 1))
  printf '%s\n' "$line" | base64 -d >"$count" || exit
done

user=65534:65534
if [ -n "$without" ]; then
  user=$(stat -c %u:%g "/proc/$pid")
  own=$(tr '\0' '\n' <"/proc/$pid/cmdline" | without=" $without " awk '
    /^-/ { name = $0; sub(/^-+/, "", name); sub(/=.*/, "", name); skips = index(ENVIRON["without"], " " name " ") }
    NR > 1 && !skips')
  set -f
  IFS='
'
  # shellcheck disable=SC2086
  set -- $own "$@"
  unset IFS
fi
chown -R "$user" .

if [ -n "$etcd_pid" ]; then
  exec 4<"/proc/$etcd_pid/exe"
  mkdir "$work/etcd" && chown 65534 "$work/etcd" || exit
fi

# shellcheck disable=SC2016
address=$address user=$user work=$work unshare --net sh -c '
  ip link set lo up && ip address add "$address" dev lo
  if [ -d "$work/etcd" ]; then
    chroot --userspec=65534:65534 / /proc/self/fd/4 --data-dir "$work/etcd" --heartbeat-interval 10 --election-timeout 100 \
      >/dev/null 2>&1 &
    echo $! >"$work/etcd.pid"
  fi
  exec chroot --userspec="$user" / sh -c "cd \"\$work/files\" && exec /proc/self/fd/3 \"\$@\"" sh "$@"' \
  sh "$@" </dev/null >"$work/log" 2>&1 &
child=$!

result=running
for _ in $(seq $((seconds * 20))); do
  if ! kill -0 "$child" 2>/dev/null; then
    wait "$child"
    result="exit $?"
    child=
    break
  fi
  if [ -n "$until" ] && grep -qiE -- "$until" "$work/log"; then result=started; break; fi
  sleep 0.05
done
echo "$result"
head -c 262144 "$work/log"

# shellcheck shell=sh disable=SC2154
# Copies etcd's binaries to the new directory $bin: from $image, or else from the container of the process $pid, or else from
# the host. etcdutl is optional, because it exists only since etcd 3.5.
set -e
umask 077
[ ! -e "$bin/etcd" ] || exit 0
rm -rf -- "$bin.partial"
mkdir -p -- "$bin.partial" "$bin.image"

from_root() {
  for tool in etcdutl etcdctl etcd; do
    cp -- "$1/usr/local/bin/$tool" "$bin.partial/" 2>/dev/null || [ "$tool" = etcdutl ] || return 1
  done
}

from_containerd() {
  ctr -n k8s.io images mount "$image" "$bin.image" >/dev/null || return 1
  status=0
  from_root "$bin.image" || status=1
  ctr -n k8s.io images unmount --rm "$bin.image" >/dev/null
  return "$status"
}

from_image() {
  "$1" image inspect -- "$image" >/dev/null && container=$("$1" create -- "$image" etcd) || return 1
  status=0
  for tool in etcdutl etcdctl etcd; do
    "$1" cp "$container:/usr/local/bin/$tool" "$bin.partial/" || [ "$tool" = etcdutl ] || status=1
  done
  "$1" rm -v "$container" >/dev/null
  return "$status"
}

# Root will run these binaries, so the process must belong to root.
from_process() { [ -n "$pid" ] && [ "$(stat -c %u "/proc/$pid")" = 0 ] && from_root "/proc/$pid/root"; }

if ! { from_containerd || from_image docker || from_image podman || from_process || from_root ''; } 2>/dev/null; then
  echo "cannot read $image: pull it, or install etcd, etcdctl and etcdutl of that version in /usr/local/bin" >&2
  exit 1
fi
rmdir -- "$bin.image"
mv -T -- "$bin.partial" "$bin"

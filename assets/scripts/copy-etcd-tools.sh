# shellcheck shell=sh disable=SC2154
# Copies etcd's binaries to the new directory $bin: from $image, or else from the container of the process $pid, or else from
# a temporary container, or else from the host. etcdutl is optional, because it exists only since etcd 3.5.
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

# from_sandbox CGROUP_PARENT: the CRI cannot read an image, so this starts a container in which etcdctl waits for a socket
# that does not exist. Once this shell is in the container's root directory, the files stay readable even if the container ends.
from_sandbox() (
  context='"security_context": {"namespace_options": {"network": 2, "pid": 1}}'
  printf '{"metadata": {"name": "banister-tools", "namespace": "kube-system", "uid": "banister-tools", "attempt": %s},
    "linux": {"cgroup_parent": "%s", %s}}' "$(date +%s)" "$1" "$context" >"$bin.image/pod.json"
  printf '{"metadata": {"name": "tools"}, "image": {"image": "%s"}, "envs": [{"key": "ETCDCTL_API", "value": "3"}],
    "command": ["/usr/local/bin/etcdctl", "--endpoints=unix://none:0", "--dial-timeout=60s", "--command-timeout=60s", "get", "none"],
    "linux": {%s}}' "$image" "$context" >"$bin.image/container.json"
  sandbox=$(cri 30 runp "$bin.image/pod.json") || exit 1
  trap 'cd / && cri 30 rmp -f "$sandbox" >/dev/null || :' EXIT
  trap 'exit 1' HUP INT PIPE TERM
  container=$(cri 30 create --no-pull "$sandbox" "$bin.image/container.json" "$bin.image/pod.json") &&
    cri 30 start "$container" >/dev/null &&
    main=$(cri 30 inspect -o go-template --template '{{.info.pid}}' "$container") &&
    grep -qF -- "$container" "/proc/$main/cgroup" && cd "/proc/$main/root" && from_root .
)

# A kubelet that has reached the API stops unknown pods within seconds, so this can take several attempts. The parent must be
# a slice with the cgroup driver systemd, and must not be one with cgroupfs.
from_cri() {
  has_cri && cri 30 inspecti -- "$image" >/dev/null || return 1
  for _ in 1 2 3 4 5 6 7 8; do
    if from_sandbox system.slice || from_sandbox ''; then return 0; fi
  done
  return 1
}

if ! { from_containerd || from_image docker || from_image podman || from_process || from_cri || from_root ''; } 2>/dev/null; then
  echo "cannot read $image: pull it, or install etcd, etcdctl and etcdutl of that version in /usr/local/bin" >&2
  exit 1
fi
rm -f -- "$bin.image/pod.json" "$bin.image/container.json"
rmdir -- "$bin.image"
mv -T -- "$bin.partial" "$bin"

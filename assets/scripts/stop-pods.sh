# shellcheck shell=sh
# Stops and removes all containers that kubelet created, and unmounts their volumes.
set -u

# With docker, kubelet's containers have a label. crictl shows no other pods.
# shellcheck disable=SC2086
if command -v docker >/dev/null && ids=$(docker ps -aq --filter label=io.kubernetes.pod.uid 2>/dev/null) && [ -n "$ids" ]; then
  docker stop -t 3 $ids >/dev/null 2>&1
  docker rm -f $ids >/dev/null
elif has_cri && ids=$(cri 30 pods -q 2>/dev/null) && [ -n "$ids" ]; then
  cri 120 stopp $ids >/dev/null && cri 120 rmp -f $ids >/dev/null
elif ! command -v crictl >/dev/null && ls -d /run/containerd/io.containerd.runtime.*/k8s.io/* >/dev/null 2>&1; then
  echo 'crictl not found, so the pods cannot be stopped' >&2
  false
fi || exit 1

while read -r _ mount _; do
  case $mount in /var/lib/kubelet/pods/*) printf '%s\n' "$mount" ;; esac
done </proc/mounts | sort -r | while IFS= read -r mount; do umount -- "$mount" || umount -l -- "$mount"; done

# shellcheck shell=sh
# Stops and removes all containers that kubelet created, and unmounts their volumes.
set -u
# Without its configuration file, crictl waits for its whole timeout on each socket that it knows.
endpoint=
[ -e /etc/crictl.yaml ] || for socket in /run/containerd/containerd.sock /run/crio/crio.sock /run/cri-dockerd.sock; do
  if [ -S "$socket" ]; then endpoint="-r unix://$socket"; break; fi
done

# With docker, kubelet's containers have a label. crictl shows no other pods, and its default timeout is only 2 s.
# shellcheck disable=SC2086
if command -v docker >/dev/null && ids=$(docker ps -aq --filter label=io.kubernetes.pod.uid 2>/dev/null) && [ -n "$ids" ]; then
  docker stop -t 3 $ids >/dev/null 2>&1
  docker rm -f $ids >/dev/null
elif { [ -n "$endpoint" ] || [ -e /etc/crictl.yaml ]; } &&
  ids=$(crictl $endpoint --timeout 30s pods -q 2>/dev/null) && [ -n "$ids" ]; then
  crictl $endpoint --timeout 120s stopp $ids >/dev/null && crictl $endpoint --timeout 120s rmp -f $ids >/dev/null
elif ! command -v crictl >/dev/null && ls -d /run/containerd/io.containerd.runtime.*/k8s.io/* >/dev/null 2>&1; then
  echo 'crictl not found, so the pods cannot be stopped' >&2
  false
fi || exit 1

while read -r _ mount _; do
  case $mount in /var/lib/kubelet/pods/*) printf '%s\n' "$mount" ;; esac
done </proc/mounts | sort -r | while IFS= read -r mount; do umount -- "$mount" || umount -l -- "$mount"; done

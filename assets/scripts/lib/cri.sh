# shellcheck shell=sh
# Without its configuration file, crictl waits for its whole timeout on each socket that it knows.
endpoint=
[ -e /etc/crictl.yaml ] || for socket in /run/containerd/containerd.sock /run/crio/crio.sock /run/cri-dockerd.sock; do
  if [ -S "$socket" ]; then endpoint=unix://$socket; break; fi
done

has_cri() { [ -n "$endpoint" ] || [ -e /etc/crictl.yaml ]; }

# cri SECONDS ARGUMENT...: the default timeout of crictl is only 2 s.
cri() {
  cri_seconds=$1
  shift
  crictl ${endpoint:+-r "$endpoint" -i "$endpoint"} --timeout "${cri_seconds}s" "$@"
}

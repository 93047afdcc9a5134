# shellcheck shell=sh disable=SC2154
# Prints the manifest that the kubeadm of $stage writes for $config in the phase in the arguments, or else the names of its
# images. Unless $is_exact, the installed kubeadm may stand in. Exits with code 44 if there is none.
kubeadm=$stage/bin/kubeadm
if [ ! -x "$kubeadm" ]; then
  kubeadm=$(command -v kubeadm) || exit 44
  [ "$is_exact" = false ] || [ "$(version_of "$kubeadm")" = "$version" ] || exit 44
fi
if [ $# = 0 ]; then
  printf '%s\n' "$config" | "$kubeadm" config images list --config /dev/stdin
  exit
fi
# Old versions have no dry run, so kubeadm gets an empty directory that only it can see.
# shellcheck disable=SC2016
printf '%s\n' "$config" | unshare --mount sh -ec \
  'mount -t tmpfs none /etc/kubernetes/manifests; "$0" init phase "$@" --config /dev/stdin >&2; cat /etc/kubernetes/manifests/*' \
  "$kubeadm" "$@"

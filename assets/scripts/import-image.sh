# shellcheck shell=sh disable=SC2154
# Imports $archive into the container runtime, and gives its image $stored the name $image.
set -eu
trap 'rm -f -- "$archive"' EXIT
case $unit in
  docker) docker load --input "$archive" && docker tag "$stored" "$image" ;;
  containerd)
    ctr -a "${endpoint#unix://}" -n k8s.io images import "$archive"
    [ "$stored" = "$image" ] || ctr -a "${endpoint#unix://}" -n k8s.io images tag --force "$stored" "$image"
    ;;
  *) podman load --input "$archive" && podman tag "$stored" "$image" ;;
esac >&2

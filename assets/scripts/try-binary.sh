# shellcheck shell=sh disable=SC2154
# Runs $program without a network, with the lines of standard input as its arguments. If $image is set, it is a binary of that
# image. Prints the exit status and the output. Exits with code 44 if the image cannot be used.
while IFS= read -r word; do set -- "$@" "$word"; done
work=$(mktemp -d) && cd "$work" || exit
containerd() { ctr -a "${endpoint#unix://}" -n k8s.io images "$@" >/dev/null 2>&1; }
trap 'cd /; [ ! -d "$work/root" ] || { containerd unmount --rm "$work/root"; rmdir -- "$work/root"; } || exit; rm -rf -- "$work"' EXIT
case ${image:+$unit} in
  '') [ -z "$image" ] || exit 44; set -- unshare --net "$program" "$@" ;;
  docker) set -- docker run --rm --network none --entrypoint "$program" "$image" "$@" ;;
  containerd) mkdir root && containerd mount "$image" "$work/root" || exit 44; set -- unshare --net chroot root "$program" "$@" ;;
  *) exit 44 ;;
esac
timeout 40 "$@" >log 2>&1 </dev/null
echo "exit $?"
tail -c 200000 log

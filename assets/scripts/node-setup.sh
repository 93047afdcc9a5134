# shellcheck shell=sh disable=SC2154
# Prints what kubelet needs of its host, and which of the images in the arguments are missing. $endpoint is the socket of the
# container runtime, and $unit is its usual unit. src/remote/script/node_setup.rs lists the keys of the output.
have() { command -v "$1" >/dev/null 2>&1; }
runtime_is_down() { printf 'runtime-error=%s\nend=1\n' "$(printf '%s\n' "$1" | tail -n 1)"; exit 0; }
cri() { crictl -r "$endpoint" -i "$endpoint" --timeout 30s "$@"; }

for program in $programs; do
  if have "$program"; then echo "has=$program"; fi
done
for sysctl in $sysctls; do
  if grep -qsx 1 "/proc/sys/$(echo "$sysctl" | tr . /)"; then echo "has=$sysctl"; fi
done
if grep -qs ^/ /proc/swaps; then echo problem=swap; fi
if [ ! -e /sys/fs/cgroup/cgroup.controllers ] && kubelet --help 2>&1 | grep -q 'fail-cgroupv1 .*default true'; then
  echo problem=cgroup-v1
fi
systemctl cat kubelet.service 2>/dev/null | grep -q kubeadm-flags || echo problem=no-unit

stored=
if [ "$is_dockershim" = true ]; then
  inspect_image() { docker image inspect -- "$1"; }
  error=$(timeout 30 docker version 2>&1 >/dev/null) || runtime_is_down "$error"
else
  inspect_image() { cri inspecti -- "$1"; }
  socket=${endpoint#unix://}
  [ -S "$socket" ] || runtime_is_down "$socket does not exist"
  if have crictl; then
    error=$(cri version 2>&1 >/dev/null) || runtime_is_down "$error"
  else
    # Without crictl or ctr, the rest cannot be read, and the list of binaries shows that.
    stored=$(timeout 30 ctr -a "$socket" -n k8s.io images ls -q 2>/dev/null) || { echo end=1; exit 0; }
  fi
fi

sandbox=
case $unit in
  containerd)
    # containerd 2 calls the setting "sandbox".
    config=$(containerd config dump 2>/dev/null)
    sandbox=$(printf '%s\n' "$config" | sed -n "s/^ *sandbox\(_image\)\{0,1\} = ['\"]\(..*\)['\"]\$/\2/p" | head -n 1)
    case $config in *'SystemdCgroup = true'*) echo driver=systemd ;; ?*) echo driver=cgroupfs ;; esac
    ;;
  crio)
    # CRI-O prints a default as a comment.
    config=$(crio config 2>/dev/null)
    sandbox=$(printf '%s\n' "$config" | sed -n 's/^[# ]*pause_image = "\(..*\)"$/\1/p' | head -n 1)
    printf '%s\n' "$config" | sed -n 's/^[# ]*cgroup_manager = "\(..*\)"$/driver=\1/p'
    ;;
  docker) docker info --format 'driver={{.CgroupDriver}}' 2>/dev/null ;;
esac
[ -z "$sandbox" ] || echo "sandbox=$sandbox"

for pid in $(pidof containerd crio dockerd 2>/dev/null); do
  if tr '\0' '\n' 2>/dev/null <"/proc/$pid/environ" | grep -qi '^https_proxy=.'; then echo relay=1; fi
done
if grep -rqsE '^ *(endpoint *= *\[|\[host\.|\[\[registry\.mirror|location *=)|registry-mirrors|https-proxy' \
  /etc/containerd /etc/containers/registries.conf* /etc/docker/daemon.json; then echo relay=1; fi

# The list of ctr has full names, and a digest takes the place of the tag.
is_stored() {
  printf '%s\n' "$stored" | sed 'p;s,^docker.io/,,;p;s,^library/,,;s,.*@,,' | grep -qxF -e "${1#*@}" -e "$1:latest"
}
for image in "$@" "$sandbox"; do
  [ -z "$image" ] || inspect_image "$image" >/dev/null 2>&1 || is_stored "$image" || echo "missing=$image"
done
echo end=1

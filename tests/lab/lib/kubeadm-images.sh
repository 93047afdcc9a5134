# shellcheck shell=bash
# The hosts' images for kubeadm clusters: one with Debian's packages, and on top of it one for each version of Kubernetes.

# Installed on every host, and disabled.
BALANCER_PACKAGES=(haproxy keepalived)
# For the container images: kube-proxy needs iptables, and programs that others have built need the C library.
KUBEADM_PACKAGES=(containernetworking-plugins iptables libxtables12 libmnl0 libnftnl11 libc6)
KUBEADM_BUILDER=banister-lab-kubeadm-builder

remove_builder() { in_docker rm --force "$KUBEADM_BUILDER" >/dev/null 2>&1 || true; }

# Sets KUBEADM_BASE, the image, and KUBEADM_DEBS, a directory with KUBEADM_PACKAGES.
kubeadm_base() {
  local hash
  hash=$({
    echo "$LAB_IMAGE" "${BALANCER_PACKAGES[@]}" "${KUBEADM_PACKAGES[@]}"
    declare -f build_kubeadm_base
  } | hash_of)
  KUBEADM_BASE=banister-lab-kubeadm-base:$hash
  KUBEADM_DEBS=$LAB_CACHE/kubeadm-debs-$hash
  if [[ ! -d $KUBEADM_DEBS ]] || ! in_docker image inspect "$KUBEADM_BASE" >/dev/null 2>&1; then
    say "installing the packages of the kubeadm hosts"
    build_kubeadm_base
    drop_older kubeadm-debs "${KUBEADM_DEBS##*/}"
    drop_older_images "$KUBEADM_BASE"
  fi
}

# A host of the hand-built kind loses docker, and gets the network plugins and the balancer.
build_kubeadm_base() {
  local tmp
  tmp=$(mktemp -d "$LAB_CACHE/tmp.XXXXXX")
  (
    trap 'remove_builder; rm -rf "$tmp"' EXIT
    mkdir -p "$tmp/debs" "$tmp/balancer/partial"
    in_docker run --rm --network none "$LAB_IMAGE" cat /var/lib/dpkg/status >"$tmp/status"
    private_apt bookworm apt-get update >/dev/null
    (cd "$tmp/debs" && private_apt bookworm apt-get download "${KUBEADM_PACKAGES[@]}" >/dev/null)
    private_apt bookworm apt-get install --yes --download-only --no-install-recommends -o "Dir::State::status=$tmp/status" \
      -o "Dir::Cache::archives=$tmp/balancer" "${BALANCER_PACKAGES[@]}" >/dev/null
    dpkg-deb -x "$tmp"/debs/containernetworking-plugins_*.deb "$tmp/plugins"
    remove_builder
    in_docker run --name "$KUBEADM_BUILDER" --network none --volume "$tmp:/mnt:ro" "$LAB_IMAGE" sh -ec "
      export DEBIAN_FRONTEND=noninteractive
      dpkg --purge docker.io
      rm -rf /etc/docker /etc/systemd/system/docker.service.d
      dpkg --force-unsafe-io --install /mnt/balancer/*.deb
      systemctl disable ${BALANCER_PACKAGES[*]}
      install -D --target-directory /opt/cni/bin /mnt/plugins/usr/lib/cni/*" >"$tmp/log" 2>&1 ||
      { tail -n 30 "$tmp/log" >&2; die "installing the packages failed"; }
    in_docker commit --change 'CMD ["/usr/local/sbin/lab-init"]' "$KUBEADM_BUILDER" "$KUBEADM_BASE" >/dev/null
    rm -rf "$KUBEADM_DEBS"
    mv "$tmp/debs" "$KUBEADM_DEBS"
  )
}

# Sets KUBEADM_IMAGE, which the hosts start from, and KUBEADM_SEED, a /var/lib/containerd with the container images.
kubeadm_image() {
  local hash release=${LAB_KUBE_VERSION%.*}
  hash=$({
    echo "$KUBEADM_BASE" "${KUBEADM_RUNTIME##*/}" "$LAB_KUBE_VERSION" "$LAB_ETCD_VERSION" "$LAB_GO"
    declare -f build_kubeadm_image kubeadm_files load_kubeadm_images import_image
    sums_of "$LAB_HOME/image-kubeadm"
  } | hash_of)
  KUBEADM_IMAGE=banister-lab-kubeadm-$release:$hash
  KUBEADM_SEED=$LAB_CACHE/containerd-$release-$hash
  if [[ ! -d $KUBEADM_SEED ]] || ! in_docker image inspect "$KUBEADM_IMAGE" >/dev/null 2>&1; then
    say "making the image of the hosts with kubeadm $release"
    build_kubeadm_image
    drop_older "containerd-$release" "${KUBEADM_SEED##*/}"
  fi
}

# The name that this kubeadm expects for the image of a pod's sandbox. The other images are in the same registry.
pause_image() {
  "$LAB_KUBE_BIN/kubeadm" config images list --kubernetes-version "v$LAB_KUBE_VERSION" 2>/dev/null | grep /pause:
}

build_kubeadm_image() {
  local tmp builder=$KUBEADM_BUILDER
  tmp=$(mktemp -d "$LAB_CACHE/tmp.XXXXXX")
  (
    trap 'remove_builder; rm -rf "$tmp"' EXIT
    mkdir "$tmp/containerd"
    kubeadm_files "$tmp/files"
    remove_builder
    in_docker run --detach --name "$builder" --network none "${HOST_OPTIONS[@]}" \
      --volume "$tmp:/mnt" --volume "$tmp/containerd:/var/lib/containerd" "$KUBEADM_BASE" >/dev/null
    wait_for 60 "the builder" in_docker exec "$builder" systemctl is-active multi-user.target
    [[ ! -e $tmp/files/usr/local/bin/containerd ]] || in_docker exec "$builder" dpkg --purge containerd >/dev/null
    in_docker exec "$builder" bash -ec 'tar --create --directory /mnt/files . | tar --extract --no-overwrite-dir --directory /
      systemctl daemon-reload
      systemctl enable --quiet containerd kubelet lab-routes
      systemctl start containerd'
    load_kubeadm_images "$tmp"
    in_docker exec "$builder" sh -ec 'systemctl stop containerd; rm -rf /var/log/journal/*'
    in_docker commit "$builder" "$KUBEADM_IMAGE" >/dev/null
    remove_builder
    rm -rf "$KUBEADM_SEED"
    mv "$tmp/containerd" "$KUBEADM_SEED"
  )
}

# kubeadm_files TO: programs and their settings. An old kubelet needs the CRI v1alpha2 of Debian's containerd 1.6.
kubeadm_files() {
  local to=$1
  cp -a "$LAB_HOME/image-kubeadm" "$to"
  install -D --target-directory "$to/usr/bin" "$LAB_KUBE_BIN"/{kubeadm,kubelet,kubectl} "$KUBEADM_RUNTIME/crictl"
  if since 23; then
    install -D --target-directory "$to/usr/local/bin" "$KUBEADM_RUNTIME"/{containerd,containerd-shim-runc-v2,ctr}
    rm "$to/etc/containerd/config-1.6.toml"
  else
    rm "$to/etc/systemd/system/containerd.service"
    mv "$to"/etc/containerd/config{-1.6,}.toml
  fi
  sed -i "s|PAUSE_IMAGE|$(pause_image)|" "$to/etc/containerd/config.toml"
}

# load_kubeadm_images SCRATCH: into the builder's containerd, which has this directory as /mnt.
load_kubeadm_images() {
  local root=$1/root pause component package name images
  pause=$(pause_image)
  images=("$pause" "${pause%/*}/etcd:$LAB_ETCD_VERSION-0")
  component_image pause | in_docker import --change 'ENTRYPOINT ["/pause"]' - "$pause" >/dev/null

  dpkg-deb -x "$KUBEADM_DEBS"/libc6_*.deb "$root"
  rm -rf "${root:?}/usr"
  mkdir -p "$root/var/run"
  mkdir -m 1777 "$root/tmp"
  echo 'root:x:0:0:root:/root:/bin/false' >"$root/etc/passwd"
  import_image "$root" "${images[-1]}" "$LAB_ETCD_BIN"/etcd*
  for component in "${KUBE_COMPONENTS[@]}"; do
    images+=("${pause%/*}/$component:v$LAB_KUBE_VERSION")
    import_image "$root" "${images[-1]}" "$LAB_KUBE_BIN/$component"
  done

  for package in "$KUBEADM_DEBS"/{iptables,lib[!c]}*.deb; do dpkg-deb -x "$package" "$root"; done
  rm -rf "${root:?}/usr/share"
  # Links that Debian makes when it installs the package.
  for name in {ip,ip6}tables{,-save,-restore}; do ln -sf "${name/tables/tables-nft}" "$root/usr/sbin/$name"; done
  images+=("${pause%/*}/kube-proxy:v$LAB_KUBE_VERSION")
  import_image "$root" "${images[-1]}" "$LAB_KUBE_BIN/kube-proxy"

  in_docker save --output "$1/images.tar" "${images[@]}"
  in_docker exec "$KUBEADM_BUILDER" ctr --namespace k8s.io images import /mnt/images.tar >/dev/null
  in_docker rmi "${images[@]}" >/dev/null
}

# import_image ROOT NAME PROGRAM...
import_image() {
  rm -rf "$1/usr/local/bin"
  mkdir -p "$1/usr/local/bin"
  ln "${@:3}" "$1/usr/local/bin/"
  tar --create --owner 0 --group 0 --directory "$1" . |
    in_docker import --change "ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin $LAB_GO" - "$2" >/dev/null
}

# A host's own /var/lib/containerd: image layers are never written to and may be links, databases are copied.
fill_containerd_volume() {
  cp -al "$KUBEADM_SEED/." "$1/"
  (cd "$KUBEADM_SEED" && find . -name '*.db' -exec cp -a --parents --remove-destination --target-directory "$1" {} +)
}

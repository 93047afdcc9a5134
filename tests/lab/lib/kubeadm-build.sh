# shellcheck shell=bash
# Built once for kubeadm clusters: the programs, the hosts' image and the container images.

KUBEADM_VERSION=1.36.3
KUBEADM_ETCD=3.6.15
KUBEADM_CONTAINERD=2.2.10
KUBEADM_CRI_TOOLS=1.34.0
# kube-proxy's image needs iptables; the hosts get the network plugins.
KUBEADM_PACKAGES=(containernetworking-plugins iptables libxtables12 libmnl0 libnftnl11 libc6)

# The directory of a Go that can fetch the version it needs. Debian 12's own is too old for this.
go_directory() {
  local program version
  for program in $(type -ap go) /usr/local/go/bin/go; do
    version=$(GOTOOLCHAIN=local "$program" env GOVERSION 2>/dev/null) || continue
    if printf '%s\n' go1.21 "$version" | sort --version-sort --check=quiet; then
      dirname "$program"
      return
    fi
  done
  die "no Go 1.21 or newer on the path or in /usr/local/go: install Go 1.26 to build Kubernetes $KUBEADM_VERSION"
}

# Sets LAB_KUBE_BIN. After a failure, the next try continues with what was downloaded and compiled.
kubeadm_programs() {
  local versions=("$KUBEADM_VERSION" "$KUBEADM_ETCD" "$KUBEADM_CONTAINERD" "$KUBEADM_CRI_TOOLS")
  local work=$LAB_CACHE/kubeadm-build go
  LAB_KUBE_BIN=$LAB_CACHE/kubeadm-bin-$({
    echo "${versions[@]}"
    cat "$LAB_HOME/go-build.sh" "$LAB_HOME/pause.c"
  } | hash_of)
  [[ ! -d $LAB_KUBE_BIN ]] || return 0
  go=$(go_directory) || exit
  command -v gcc >/dev/null || apt_install gcc libc6-dev
  say "building Kubernetes $KUBEADM_VERSION, etcd $KUBEADM_ETCD and containerd $KUBEADM_CONTAINERD (11 minutes, once)"
  mkdir -p "$work"
  (cd "$work" && PATH=$go:$PATH nice -n 10 "$LAB_HOME/go-build.sh" "${versions[@]}") >"$work/log" 2>&1 ||
    { tail -n 30 "$work/log" >&2; die "building Kubernetes failed; the log is $work/log"; }
  build_pause "$work/bin"
  mv "$work/bin" "$LAB_KUBE_BIN"
  rm -rf "$work"
  drop_older kubeadm-bin "${LAB_KUBE_BIN##*/}"
}

# Sets KUBEADM_IMAGE, which the hosts start from, and KUBEADM_SEED, a /var/lib/containerd with the container images.
kubeadm_image() {
  local hash
  hash=$({
    echo "$LAB_IMAGE" "${LAB_KUBE_BIN##*/}" "${KUBEADM_PACKAGES[@]}" "$LAB_GO"
    declare -f build_kubeadm_image kubeadm_files kube_proxy_root load_kubeadm_images component_image
    sums_of "$LAB_HOME/image-kubeadm"
  } | hash_of)
  KUBEADM_IMAGE=banister-lab-kubeadm:$hash
  KUBEADM_SEED=$LAB_CACHE/kubeadm-seed-$hash
  if [[ ! -d $KUBEADM_SEED ]] || ! in_docker image inspect "$KUBEADM_IMAGE" >/dev/null 2>&1; then
    say "making the image of the kubeadm hosts"
    build_kubeadm_image
    drop_older kubeadm-seed "${KUBEADM_SEED##*/}"
  fi
}

# A host of the hand-built kind gets containerd and kubeadm's programs in place of docker, and loads the images.
build_kubeadm_image() {
  local tmp builder=banister-lab-builder pause
  pause=$("$LAB_KUBE_BIN/kubeadm" config images list --kubernetes-version "v$KUBEADM_VERSION" 2>/dev/null |
    grep /pause:)
  tmp=$(mktemp -d "$LAB_CACHE/tmp.XXXXXX")
  (
    trap 'in_docker rm --force "$builder" >/dev/null 2>&1 || true; rm -rf "$tmp"' EXIT
    private_apt bookworm apt-get update >/dev/null
    mkdir "$tmp/packages" "$tmp/containerd"
    (cd "$tmp/packages" && private_apt bookworm apt-get download "${KUBEADM_PACKAGES[@]}" >/dev/null)
    kubeadm_files "$tmp/packages" "$tmp/files" "$pause"
    kube_proxy_root "$tmp/packages" "$tmp/kube-proxy"

    in_docker rm --force "$builder" >/dev/null 2>&1 || true
    in_docker run --detach --name "$builder" --network none "${HOST_OPTIONS[@]}" \
      --volume "$tmp/containerd:/var/lib/containerd" "$LAB_IMAGE" >/dev/null
    wait_for 60 "the builder" in_docker exec "$builder" systemctl is-active multi-user.target
    in_docker exec "$builder" dpkg --purge docker.io containerd >/dev/null
    in_docker exec "$builder" rm -rf /etc/docker /etc/systemd/system/docker.service.d
    tar --create --owner 0 --group 0 --directory "$tmp/files" . |
      in_docker exec --interactive "$builder" tar --extract --no-overwrite-dir --directory /
    in_docker exec "$builder" systemctl daemon-reload
    in_docker exec "$builder" systemctl enable --quiet containerd kubelet lab-routes
    in_docker exec "$builder" systemctl start containerd
    load_kubeadm_images "$builder" "$tmp/kube-proxy" "$pause"
    in_docker exec "$builder" systemctl stop containerd
    in_docker exec "$builder" sh -c 'rm -rf /var/log/journal/*'
    in_docker commit "$builder" "$KUBEADM_IMAGE" >/dev/null
    in_docker rm --force "$builder" >/dev/null
    rm -rf "$KUBEADM_SEED"
    mv "$tmp/containerd" "$KUBEADM_SEED"
  )
}

# kubeadm_files PACKAGES TO PAUSE_IMAGE: what a kubeadm host has and a host of the hand-built kind has not.
kubeadm_files() {
  local packages=$1 to=$2 pause=$3
  cp -a "$LAB_HOME/image-kubeadm" "$to"
  sed -i "s|PAUSE_IMAGE|$pause|" "$to/etc/containerd/config.toml"
  install -D --target-directory "$to/usr/bin" "$LAB_KUBE_BIN"/{kubeadm,kubelet,kubectl,crictl}
  install -D --target-directory "$to/usr/local/bin" "$LAB_KUBE_BIN"/{containerd,containerd-shim-runc-v2,ctr}
  dpkg-deb -x "$packages"/containernetworking-plugins_*.deb "$packages/plugins"
  install -D --target-directory "$to/opt/cni/bin" "$packages"/plugins/usr/lib/cni/*
}

# kube_proxy_root PACKAGES TO: the image's root, with iptables and its libraries.
kube_proxy_root() {
  local packages=$1 to=$2 package name
  for package in "$packages"/{iptables,lib}*.deb; do dpkg-deb -x "$package" "$to"; done
  rm -rf "$to/usr/share"
  # Links that Debian makes when it installs the package.
  for name in {ip,ip6}tables{,-save,-restore}; do ln -sf "${name/tables/tables-nft}" "$to/usr/sbin/$name"; done
  install -D --target-directory "$to/usr/local/bin" "$LAB_KUBE_BIN/kube-proxy"
}

# load_kubeadm_images BUILDER KUBE_PROXY_ROOT PAUSE_IMAGE: with the names that kubeadm expects.
load_kubeadm_images() {
  local builder=$1 proxy=$2 pause=$3 registry=registry.k8s.io component
  local env="ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin $LAB_GO"
  local etcd=$registry/etcd:$KUBEADM_ETCD-0 images=()
  component_image pause | in_docker import --change 'ENTRYPOINT ["/pause"]' - "$pause" >/dev/null
  component_image usr/local/bin/{etcd,etcdctl,etcdutl} | in_docker import --change "$env" - "$etcd" >/dev/null
  images+=("$pause" "$etcd")
  for component in "${KUBE_COMPONENTS[@]}"; do
    images+=("$registry/$component:v$KUBEADM_VERSION")
    component_image "usr/local/bin/$component" | in_docker import --change "$env" - "${images[-1]}" >/dev/null
  done
  images+=("$registry/kube-proxy:v$KUBEADM_VERSION")
  tar --create --owner 0 --group 0 --directory "$proxy" . |
    in_docker import --change "$env" - "${images[-1]}" >/dev/null
  in_docker save "${images[@]}" |
    in_docker exec --interactive "$builder" ctr --namespace k8s.io images import - >/dev/null
  in_docker rmi "${images[@]}" >/dev/null
}

# A host's own /var/lib/containerd: image layers are never written to and may be links, databases are copied.
fill_containerd_volume() {
  cp -al "$KUBEADM_SEED/." "$1/"
  (cd "$KUBEADM_SEED" && find . -name '*.db' -exec cp -a --parents --remove-destination --target-directory "$1" {} +)
}

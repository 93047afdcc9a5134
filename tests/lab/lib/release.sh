# shellcheck shell=bash
# Offers another release of Kubernetes to a running cluster, as packages or binaries and container images, for `banister upgrade`.

# The hosts' apt repositories, one for each minor version. The path ends like that of the official ones.
RELEASE_REPOSITORY=/srv/kubernetes/core:/stable:
RELEASE_PACKAGES=(kubeadm kubelet kubectl)

# release_dir VERSION
release_dir() { echo "$LAB_CACHE/release-$1-$({
  echo "${KUBEADM_DEBS##*/}" "$LAB_GO"
  declare -f build_packages build_release_images import_image
  sums_of "$LAB_HOME/image-kubeadm/usr"
} | hash_of)"; }

# cmd_release VERSION [--files-only] [--etcd VERSION]...: prints the directory for `--from`.
cmd_release() {
  local minor=${1:?VERSION} files_only=0 etcd=() hosts
  shift
  while (($#)); do
    case $1 in
      --files-only) files_only=1 ;;
      --etcd) etcd+=("${2:?--etcd VERSION}") && shift ;;
      *) die "release: unknown argument $1" ;;
    esac
    shift
  done
  kubeadm_release "$minor" >/dev/null
  load_env
  if ((LAB_UNITS)) || [[ -n $LAB_INSTALLER ]]; then die "release: this needs a lab that was started with --kubeadm or --kube"; fi
  [[ $(running_hosts | xargs) == "$LAB_HOSTS" ]] || die "release: all hosts must be running"
  RELEASE_FILES=$LAB_STATE/release-$minor
  rm -rf "$RELEASE_FILES"
  if ((LAB_KUBEADM)); then
    with_lock "$LAB_CACHE" prepare_release "$minor" "${etcd[@]}"
    read -ra hosts <<<"$LAB_HOSTS"
    say "installing the packages of Kubernetes $LAB_KUBE_VERSION where they are missing"
    in_parallel install_old_packages "${hosts[@]}"
    ((files_only)) || in_parallel offer_release "${hosts[@]}"
  else
    with_lock "$LAB_CACHE" prepare_binaries "$minor" "${etcd[@]}"
  fi
  echo "$RELEASE_VERSION" >>"$LAB_STATE/releases"
  echo "$RELEASE_FILES"
}

# prepare_binaries VERSION ETCD...: the files for a hand-built cluster, which has no packages.
prepare_binaries() {
  local LAB_KUBE_VERSION LAB_KUBE_BIN LAB_ETCD_VERSION LAB_ETCD_BIN component image version
  kubeadm_programs "$1"
  RELEASE_VERSION=$LAB_KUBE_VERSION
  mkdir "$RELEASE_FILES"
  cp -l "$LAB_KUBE_BIN"/kube{let,ctl,-proxy} "$RELEASE_FILES"
  for component in "${KUBE_COMPONENTS[@]}"; do
    image=lab/$component:v$RELEASE_VERSION
    component_image "usr/local/bin/$component" | in_docker import --change "ENV $LAB_GO" - "$image" >/dev/null
    in_docker save --output "$RELEASE_FILES/$component.tar" "$image"
    in_docker rmi "$image" >/dev/null
  done
  for version in "${@:2}"; do
    fetch_etcd "$version"
    cp -rl "$(etcd_dir "$version")" "$RELEASE_FILES/etcd-v$version"
  done
}

# build_etcd VERSION: a server that Debian lacks, with the tools of the lab's usual release of its minor version.
build_etcd() {
  local tools=$KUBEADM_ETCD
  [[ $1 != 3.5.* ]] || tools=3.5.16
  [[ ! -d $(etcd_dir "$1") ]] || return 0
  go_programs "$(etcd_dir "$1")" etcd_server "$1"
  ln "$(etcd_dir "$tools")"/etcd{ctl,utl} "$(etcd_dir "$1")"
}

# add_etcd_image VERSION
add_etcd_image() {
  local root image
  image=$(pause_image)
  image=${image%/*}/etcd:$1-0
  build_etcd "$1"
  root=$(mktemp -d "$LAB_CACHE/tmp.XXXXXX")
  chmod 755 "$root"
  mkdir -m 1777 "$root/tmp"
  import_image "$root" "$image" "$(etcd_dir "$1")"/etcd*
  in_docker save --output "$RELEASE_FILES/images/etcd-$1.tar" "$image"
  in_docker rmi "$image" >/dev/null
  rm -rf "$root"
}

# prepare_release VERSION ETCD...: fills RELEASE_FILES, and sets RELEASE_VERSION, and the directories RELEASE_OLD and RELEASE_NEW.
prepare_release() {
  local old=$LAB_KUBE_VERSION version
  local LAB_KUBE_VERSION LAB_KUBE_BIN LAB_ETCD_VERSION LAB_ETCD_BIN
  host_image
  kubeadm_base
  if (kubeadm_release "$old") &>/dev/null; then kubeadm_programs "$old"; else kubeadm_programs "${old%.*}"; fi
  RELEASE_OLD=$(release_dir "$old")
  release_part "$RELEASE_OLD/packages" build_packages
  kubeadm_programs "$1"
  RELEASE_VERSION=$LAB_KUBE_VERSION RELEASE_NEW=$(release_dir "$LAB_KUBE_VERSION")
  release_part "$RELEASE_NEW/packages" build_packages
  release_part "$RELEASE_NEW/images" build_release_images
  cp -rl "$RELEASE_NEW" "$RELEASE_FILES"
  for version in "${@:2}"; do add_etcd_image "$version"; done
}

# release_part DIRECTORY FUNCTION: unless the directory exists, the function fills it. Its arguments are a scratch directory and
# the output directory.
release_part() {
  local tmp release=${1%/*}
  [[ ! -d $1 ]] || return 0
  say "making the ${1##*/} of Kubernetes $LAB_KUBE_VERSION"
  tmp=$(mktemp -d "$LAB_CACHE/tmp.XXXXXX")
  (
    trap 'rm -rf "$tmp"' EXIT
    mkdir -p "$tmp/out" "$release"
    "$2" "$tmp" "$tmp/out"
    mv "$tmp/out" "$1"
  )
  drop_older "release-$LAB_KUBE_VERSION" "${release##*/}"
}

# build_packages SCRATCH TO: a flat apt repository. As in the official packages, kubelet has the unit, and kubeadm its drop-in.
build_packages() {
  local name file units=usr/lib/systemd/system version=$LAB_KUBE_VERSION-1.1 architecture
  architecture=$(dpkg --print-architecture)
  install -D -m 644 {"$LAB_HOME/image-kubeadm","$1/kubelet"}/$units/kubelet.service
  install -D -m 644 {"$LAB_HOME/image-kubeadm","$1/kubeadm"}/$units/kubelet.service.d/10-kubeadm.conf
  for name in "${RELEASE_PACKAGES[@]}"; do
    file=${name}_${version}_$architecture.deb
    install -d "$1/$name"/{DEBIAN,usr/bin}
    ln "$LAB_KUBE_BIN/$name" "$1/$name/usr/bin/"
    printf '%s: %s\n' Package "$name" Version "$version" Architecture "$architecture" Maintainer lab \
      Description "$name for the lab" >"$1/$name/DEBIAN/control"
    dpkg-deb -Znone --root-owner-group --build "$1/$name" "$2/$file" >/dev/null
    {
      cat "$1/$name/DEBIAN/control"
      printf '%s: %s\n' Filename "./$file" Size "$(stat --format %s "$2/$file")" SHA256 "$(sha256sum <"$2/$file" | cut -c1-64)"
      echo
    } >>"$2/Packages"
  done
}

# build_release_images SCRATCH TO: the images of load_kubeadm_images, each in its own archive, as in an official release.
build_release_images() {
  local root=$1/root pause component package name image images
  pause=$(pause_image)
  images=("$pause" "${pause%/*}/etcd:$LAB_ETCD_VERSION-0")
  component_image pause | in_docker import --change 'ENTRYPOINT ["/pause"]' - "$pause" >/dev/null
  dpkg-deb -x "$KUBEADM_DEBS"/libc6_*.deb "$root"
  rm -rf "${root:?}/usr"
  mkdir -p "$root/var/run"
  mkdir -m 1777 "$root/tmp"
  echo 'root:x:0:0:root:/root:/bin/false' >"$root/etc/passwd"
  import_image "$root" "${images[-1]}" "$LAB_ETCD_BIN"/etcd*
  for component in "${KUBE_COMPONENTS[@]}" kube-proxy; do
    if [[ $component == kube-proxy ]]; then
      for package in "$KUBEADM_DEBS"/{iptables,lib[!c]}*.deb; do dpkg-deb -x "$package" "$root"; done
      rm -rf "${root:?}/usr/share"
      for name in {ip,ip6}tables{,-save,-restore}; do ln -sf "${name/tables/tables-nft}" "$root/usr/sbin/$name"; done
    fi
    images+=("${pause%/*}/$component:v$LAB_KUBE_VERSION")
    import_image "$root" "${images[-1]}" "$LAB_KUBE_BIN/$component"
  done
  for image in "${images[@]}"; do
    name=${image##*/}
    in_docker save --output "$2/${name%:*}.tar" "$image"
  done
  in_docker rmi "${images[@]}" >/dev/null
}

# copy_repository HOST RELEASE VERSION
copy_repository() {
  local to=$RELEASE_REPOSITORY/v${3%.*}/deb
  tar --create --directory "$2/packages" . | on_host "$1" "mkdir -p $to; tar --extract --directory $to"
}

# install_old_packages HOST: replaces the plain binaries with held packages of the same version. Debian's mirror is unreachable,
# so its entry is removed. kubelet restarts, because it would otherwise run a deleted binary.
install_old_packages() {
  ! on_host "$1" 'apt-mark showhold | grep -qx kubelet' </dev/null || return 0
  # A host without the hold may have been upgraded already.
  on_host "$1" "[[ \$(kubelet --version) == *v$LAB_KUBE_VERSION ]]" </dev/null || return 0
  copy_repository "$1" "$RELEASE_OLD" "$LAB_KUBE_VERSION"
  on_host "$1" ": >/etc/apt/sources.list
    echo 'deb [trusted=yes] file:$RELEASE_REPOSITORY/v${LAB_KUBE_VERSION%.*}/deb/ /' >/etc/apt/sources.list.d/kubernetes.list
    apt-get -qq update
    DEBIAN_FRONTEND=noninteractive apt-get -qq install ${RELEASE_PACKAGES[*]}
    systemctl daemon-reload
    systemctl try-restart kubelet
    apt-mark hold ${RELEASE_PACKAGES[*]}" </dev/null >"$LAB_STATE/release-$1.log" 2>&1 ||
    { tail -n 30 "$LAB_STATE/release-$1.log" >&2; die "installing the packages on $1 failed"; }
}

# offer_release HOST: the host's apt sources keep the old minor version, as on a real host before an upgrade.
offer_release() {
  local archive archives=("$RELEASE_FILES"/images/*.tar)
  [[ $1 != node* ]] || archives=("$RELEASE_NEW"/images/{pause,kube-proxy}.tar)
  copy_repository "$1" "$RELEASE_NEW" "$RELEASE_VERSION"
  for archive in "${archives[@]}"; do
    on_host "$1" 'CONTAINERD_SUPPRESS_DEPRECATION_WARNINGS=1 ctr --namespace k8s.io images import -' <"$archive" >/dev/null
  done
}

# The version that all kubelets must have. After `lab release`, it is the apiserver's, if that is one of the offered versions.
expected_version() {
  local running
  if [[ -f $LAB_STATE/releases ]] && running=$(lab_kubectl get --raw /version | jq --raw-output '.gitVersion[1:]') &&
    grep -qxF -- "$running" "$LAB_STATE/releases"; then
    echo "$running"
  else
    echo "$LAB_KUBE_VERSION"
  fi
}

# shellcheck shell=bash
# What is built once and kept in the cache, each under the hash of what it is built from.

LAB_PACKAGES=(docker.io debootstrap jq openssh-client openssl ca-certificates debian-archive-keyring iproute2 iptables)
LAB_PROGRAMS=(dockerd debootstrap jq ssh ssh-keygen openssl ip iptables)
HOST_PACKAGES=(systemd systemd-sysv dbus openssh-server iproute2 iptables nftables procps openssl curl sudo kmod jq
  firewalld ca-certificates docker.io tar gzip)

etcd_package() {
  case $1 in
    3.3.25) echo bullseye 3.3.25 ;;
    3.4.23) echo bookworm 3.4.23 ;;
    3.5.16) echo trixie 3.5.16 ;;
    *) die "etcd $1 is not available: use 3.2.20, 3.3.25, 3.4.23 or 3.5.16" ;;
  esac
}

# The mirror that this machine's apt has in its settings.
debian_mirror() {
  local uri
  # shellcheck disable=SC2016  # apt's own placeholders
  uri=$(apt-get indextargets --format '$(REPO_URI)' 'Origin: Debian' 'Label: Debian' 'Created-By: Packages' 'Component: main' | head -n 1)
  [[ -n $uri ]] || die "apt has no Debian mirror: add one to /etc/apt/sources.list, then run apt-get update"
  echo "${uri%/}"
}

cmd_prepare() {
  local versions=() kube=0 kubeadm=0 addons=0 releases=() installers=() installer
  while (($#)); do
    case $1 in
      --etcd) versions+=("${2:?--etcd wants a version}"); shift 2 ;;
      --kube) kube=1; shift ;;
      --kubeadm) kubeadm=1 releases+=("${KUBEADM_VERSION%.*}"); shift ;;
      --kubernetes) kubeadm=1 releases+=("${2:?--kubernetes wants a version}"); shift 2 ;;
      --kubespray | --kubeasz) kubeadm=1 installers+=("${1#--}"); shift ;;
      --addons) kubeadm=1 addons=1; shift ;;
      *) die "prepare: unknown argument $1" ;;
    esac
  done
  # A kubeadm cluster has an etcd of its own.
  ((${#versions[@]} || (kubeadm && !kube))) || versions=(3.4.23 3.3.25 3.5.16)
  rm -rf "$LAB_CACHE"/tmp.*
  install_packages
  start_dockerd
  local version
  for version in "${versions[@]}"; do fetch_etcd "$version"; done
  host_image
  if ((kube)); then
    kube_binaries
    nginx_root
    cni_plugins
    docker_seed
  fi
  if ((kubeadm)); then
    kubeadm_base
    for version in "${releases[@]}"; do
      kubeadm_programs "$version"
      kubeadm_image
    done
    for installer in "${installers[@]}"; do
      kubeadm_programs "${KUBEADM_VERSION%.*}"
      kubeadm_image
      installer_image "$installer"
    done
    ((!addons)) || addon_images
  fi
}

apt_install() {
  apt-get update -q >/dev/null
  DEBIAN_FRONTEND=noninteractive apt-get install -qy --no-install-recommends "$@" >/dev/null 2>&1 ||
    die "apt-get install $* failed"
}

install_packages() {
  local program missing=()
  for program in "${LAB_PROGRAMS[@]}"; do
    PATH=$PATH:/usr/sbin:/sbin command -v "$program" >/dev/null || missing+=("$program")
  done
  ((${#missing[@]})) || return 0
  say "installing packages (missing: ${missing[*]})"
  apt_install "${LAB_PACKAGES[@]}"
}

# drop_older KIND CURRENT: what an older version of these scripts built.
drop_older() {
  find "$LAB_CACHE" -maxdepth 1 -name "$1-*" ! -name "$2" -exec rm -rf {} +
}

hash_of() { sha256sum | cut -c1-12; }
sums_of() { (cd "$1" && find . -type f -print0 | sort -z | xargs -0 sha256sum); }

# apt with lists of its own, so that this machine's sources stay as they are. private_apt SUITE COMMAND...
private_apt() {
  local suite=$1 root=$LAB_CACHE/apt/$1 mirror
  shift
  mirror=$(debian_mirror) || exit
  mkdir -p "$root/lists/partial" "$root/archives/partial"
  printf '%s [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] %s %s main\n' \
    deb "$mirror" "$suite" deb-src "$mirror" "$suite" >"$root/sources.list"
  "$1" -o "Dir::Etc::sourcelist=$root/sources.list" -o Dir::Etc::sourceparts=/dev/null \
    -o "Dir::State::lists=$root/lists" -o Dir::State::status=/dev/null -o "Dir::Cache=$root" -o APT::Sandbox::User=root -o Acquire::Retries=3 \
    -o 'Acquire::IndexTargets::deb::DEP-11::DefaultEnabled=false' -o Acquire::Languages=none -q "${@:2}"
}

etcd_dir() { echo "$LAB_CACHE/etcd-$1"; }

fetch_etcd() {
  local version=$1 suite upstream dir tmp package exact
  dir=$(etcd_dir "$version")
  [[ ! -d $dir ]] || return 0
  [[ $version != 3.2.20 ]] || { fetch_old_etcd "$version" "$dir"; return; }
  read -r suite upstream < <(etcd_package "$version")
  say "fetching etcd $version from Debian $suite"
  tmp=$(mktemp -d "$LAB_CACHE/tmp.XXXXXX")
  (
    trap 'rm -rf "$tmp"' EXIT
    private_apt "$suite" apt-get update >/dev/null
    cd "$tmp" || exit
    for package in etcd-server etcd-client; do
      exact=$(private_apt "$suite" apt-cache madison "$package" | awk -v want="$upstream" 'index($3, want) == 1 { print $3; exit }')
      [[ -n $exact ]] || die "Debian $suite has no $package $upstream any more"
      private_apt "$suite" apt-get download "$package=$exact" >/dev/null
    done
    for package in *.deb; do dpkg-deb -x "$package" root; done
    mkdir bin
    install -m 0755 root/usr/bin/etcd* bin/
    mv bin "$dir"
  )
}

# from_conda SCRATCH PACKAGE...: unpacks them to SCRATCH/root.
from_conda() {
  command -v micromamba >/dev/null || die "micromamba not found: install it, so that the lab can fetch $2"
  micromamba create --yes --quiet --no-deps --root-prefix "$1/mamba" --prefix "$1/root" --override-channels \
    --channel conda-forge "${@:2}" >"$1/log" 2>&1 || { tail "$1/log" >&2; die "fetching $2 failed"; }
}

# fetch_old_etcd VERSION DIRECTORY: the version of the written runbook, which Debian does not have.
fetch_old_etcd() {
  local tmp
  say "fetching etcd $1 from conda-forge"
  tmp=$(mktemp -d "$LAB_CACHE/tmp.XXXXXX")
  (
    trap 'rm -rf "$tmp"' EXIT
    from_conda "$tmp" "etcd=$1"
    install -D --target-directory "$tmp/bin" "$tmp"/root/bin/etcd{,ctl}
    mv "$tmp/bin" "$2"
  )
}

host_hash() {
  {
    printf '%s\n' "${HOST_PACKAGES[@]}"
    declare -f build_host_root
    sums_of "$LAB_HOME/image"
  } | hash_of
}

# The image every host starts from; prints nothing, sets LAB_IMAGE.
host_image() {
  local hash tar
  hash=$(host_hash)
  LAB_IMAGE=banister-lab-host:$hash
  ! in_docker image inspect "$LAB_IMAGE" >/dev/null 2>&1 || return 0
  tar=$LAB_CACHE/host-$hash.tar
  if [[ ! -f $tar ]]; then
    # Stop here if apt has no mirror: debootstrap would use its own default.
    debian_mirror >/dev/null || exit
    say "building the host image (a few minutes, once)"
    build_host_root "$tar"
    drop_older host "host-$hash.tar"
  fi
  say "importing the host image"
  in_docker import --change 'CMD ["/usr/local/sbin/lab-init"]' --change 'ENV container=docker' \
    "$tar" "$LAB_IMAGE" >/dev/null
}

# drop_older_images CURRENT: the other tags of its repository, unless another lab uses them.
drop_older_images() {
  local old
  for old in $(in_docker images --format '{{.Repository}}:{{.Tag}}' "${1%:*}"); do
    [[ $old == "$1" ]] || in_docker rmi "$old" >/dev/null 2>&1 || true
  done
}

build_host_root() {
  local tmp root log
  tmp=$(mktemp -d "$LAB_CACHE/tmp.XXXXXX")
  root=$tmp/root log=$tmp/log
  (
    trap 'umount -l "$root/proc" 2>/dev/null || true; rm -rf --one-file-system "$tmp"' EXIT
    nice -n 10 debootstrap --variant=minbase bookworm "$root" "$(debian_mirror)" >"$log" 2>&1 || { tail "$log" >&2; die "debootstrap failed"; }
    mount -t proc proc "$root/proc"
    cp /etc/resolv.conf /etc/hosts "$root/etc/"
    printf '#!/bin/sh\nexit 101\n' >"$root/usr/sbin/policy-rc.d"
    chmod 755 "$root/usr/sbin/policy-rc.d"
    printf 'path-exclude=/usr/share/%s/*\n' doc man locale info >"$root/etc/dpkg/dpkg.cfg.d/lab"
    nice -n 10 chroot "$root" env DEBIAN_FRONTEND=noninteractive LC_ALL=C apt-get install -qy --no-install-recommends \
      "${HOST_PACKAGES[@]}" >"$log" 2>&1 || { tail "$log" >&2; die "installing the host's packages failed"; }
    chroot "$root" systemctl disable -q docker.service docker.socket containerd.service firewalld.service
    chroot "$root" systemctl mask -q systemd-udevd.service systemd-udevd-kernel.socket systemd-udevd-control.socket \
      apt-daily.timer apt-daily-upgrade.timer dpkg-db-backup.timer e2scrub_all.timer fstrim.timer
    chroot "$root" useradd --create-home --shell /bin/bash ops
    echo 'ops ALL=(ALL) NOPASSWD: ALL' >"$root/etc/sudoers.d/ops"
    chmod 0440 "$root/etc/sudoers.d/ops"
    cp -a "$LAB_HOME/image/." "$root/"
    umount "$root/proc"
    rm -rf "$root"/var/lib/apt/lists/* "$root"/var/cache/apt/* "$root"/usr/share/{doc,man,locale,info}/* \
      "$root"/etc/ssh/ssh_host_* "$root/usr/sbin/policy-rc.d" "$root"/var/log/*.log "$root/etc/machine-id"
    : >"$root/etc/machine-id"
    tar --create --file "$tmp/tar" --numeric-owner --directory "$root" .
    mv "$tmp/tar" "$1"
  )
}

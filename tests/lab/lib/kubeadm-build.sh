# shellcheck shell=bash
# shellcheck disable=SC2034  # used by the files beside this one
# The programs of kubeadm clusters. Kubernetes 1.36 and newer are built from Go modules; older versions come from conda-forge.

KUBEADM_VERSION=1.36.3
KUBEADM_ETCD=3.6.15
KUBEADM_CONTAINERD=2.2.10
KUBEADM_CRI_TOOLS=1.34.0

# kubeadm_release MINOR_VERSION: the versions of Kubernetes and etcd. A further line is all that another version needs.
kubeadm_release() {
  case $1 in
    1.20) echo "$KUBE_VERSION" 3.4.23 ;;
    1.21) echo 1.21.2 3.4.23 ;;
    1.24) echo 1.24.3 3.5.16 ;;
    1.29) echo 1.29.4 3.5.16 ;;
    1.34.0) echo 1.34.0 "$KUBEADM_ETCD" ;;
    1.33) echo 1.33.4 3.5.16 ;;
    1.34) echo 1.34.3 "$KUBEADM_ETCD" ;;
    "${KUBEADM_VERSION%.*}") echo "$KUBEADM_VERSION" "$KUBEADM_ETCD" ;;
    1.37) echo 1.37.3 3.7.5 ;;
    *) die "Kubernetes $1 is not available: use 1.20, 1.21, 1.24, 1.29, 1.33, 1.34.0, 1.34, ${KUBEADM_VERSION%.*} or 1.37" ;;
  esac
}

# since MINOR: whether the cluster has Kubernetes 1.MINOR or newer.
since() {
  local minor=${LAB_KUBE_VERSION#1.}
  ((${minor%%.*} >= $1))
}

# kubeadm_programs MINOR_VERSION: sets LAB_KUBE_VERSION, LAB_KUBE_BIN, LAB_ETCD_VERSION and LAB_ETCD_BIN.
kubeadm_programs() {
  local release
  release=$(kubeadm_release "$1") || exit
  read -r LAB_KUBE_VERSION LAB_ETCD_VERSION <<<"$release"
  if since 37; then
    go_programs "kubeadm-$1-bin" "$LAB_KUBE_VERSION" "$LAB_ETCD_VERSION"
    LAB_KUBE_BIN=$KUBEADM_GO_BIN LAB_ETCD_BIN=$KUBEADM_GO_BIN
    return
  fi
  go_programs kubeadm-bin "$KUBEADM_VERSION" "$KUBEADM_ETCD"
  LAB_KUBE_BIN=$KUBEADM_GO_BIN LAB_ETCD_BIN=$KUBEADM_GO_BIN
  if [[ $LAB_KUBE_VERSION != "$KUBEADM_VERSION" ]]; then
    LAB_KUBE_BIN=$LAB_CACHE/kubernetes-$LAB_KUBE_VERSION
    [[ -d $LAB_KUBE_BIN ]] || fetch_kubernetes "$LAB_KUBE_VERSION" "$LAB_KUBE_BIN"
  fi
  if [[ $LAB_ETCD_VERSION != "$KUBEADM_ETCD" ]]; then
    fetch_etcd "$LAB_ETCD_VERSION"
    LAB_ETCD_BIN=$(etcd_dir "$LAB_ETCD_VERSION")
  fi
}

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

# go_programs NAME KUBERNETES ETCD: sets KUBEADM_GO_BIN, a directory in the cache whose name starts with NAME.
# After a failure, the next try continues with what was downloaded and compiled.
go_programs() {
  local name=$1 versions=("$2" "$3" "$KUBEADM_CONTAINERD" "$KUBEADM_CRI_TOOLS")
  local work=$LAB_CACHE/kubeadm-build go
  KUBEADM_GO_BIN=$LAB_CACHE/$name-$({
    echo "${versions[@]}"
    cat "$LAB_HOME/go-build.sh" "$LAB_HOME/pause.c"
  } | hash_of)
  [[ ! -d $KUBEADM_GO_BIN ]] || return 0
  go=$(go_directory) || exit
  command -v gcc >/dev/null || apt_install gcc libc6-dev
  say "building Kubernetes $2, etcd $3 and containerd $KUBEADM_CONTAINERD (11 minutes, once)"
  mkdir -p "$work"
  (cd "$work" && PATH=$go:$PATH nice -n 10 "$LAB_HOME/go-build.sh" "${versions[@]}") >"$work/log" 2>&1 ||
    { tail -n 30 "$work/log" >&2; die "building Kubernetes failed; the log is $work/log"; }
  build_pause "$work/bin"
  mv "$work/bin" "$KUBEADM_GO_BIN"
  rm -rf "$work"
  drop_older "$name" "${KUBEADM_GO_BIN##*/}"
}

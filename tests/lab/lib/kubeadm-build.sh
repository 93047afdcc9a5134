# shellcheck shell=bash
# shellcheck disable=SC2034  # used by the files beside this one
# The programs of kubeadm clusters. Kubernetes 1.36 and newer are built from Go modules; older versions come from conda-forge.

KUBEADM_VERSION=1.36.3
KUBEADM_ETCD=3.6.15
KUBEADM_CONTAINERD=2.2.10
KUBEADM_CRI_TOOLS=1.34.0
# The directory with containerd and crictl.
KUBEADM_RUNTIME=$LAB_CACHE/runtime-$KUBEADM_CONTAINERD-$KUBEADM_CRI_TOOLS
GO_SCRATCH=$LAB_CACHE/go-build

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
  LAB_KUBE_BIN=$LAB_CACHE/kubernetes-$LAB_KUBE_VERSION LAB_ETCD_BIN=$(etcd_dir "$LAB_ETCD_VERSION")
  go_programs "$KUBEADM_RUNTIME" runtime "$KUBEADM_CONTAINERD" "$KUBEADM_CRI_TOOLS"
  case $LAB_ETCD_VERSION in
    3.[45].*) fetch_etcd "$LAB_ETCD_VERSION" ;;
    *) go_programs "$LAB_ETCD_BIN" etcd "$LAB_ETCD_VERSION" ;;
  esac
  if since 36; then
    go_programs "$LAB_KUBE_BIN" kubernetes "$LAB_KUBE_VERSION"
  elif [[ ! -d $LAB_KUBE_BIN ]]; then
    fetch_kubernetes "$LAB_KUBE_VERSION" "$LAB_KUBE_BIN"
  fi
  rm -rf "$GO_SCRATCH"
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
  die "no Go 1.21 or newer on the path or in /usr/local/go: install Go 1.26 to build the programs of kubeadm clusters"
}

# go_programs DIRECTORY ARGUMENT...: unless the directory exists, go-build.sh fills it.
# The next build continues with what GO_SCRATCH has downloaded and compiled, also after a failure.
go_programs() {
  local go
  [[ ! -d $1 ]] || return 0
  go=$(go_directory) || exit
  say "building ${*:2} from Go modules (some minutes, once)"
  mkdir -p "$GO_SCRATCH"
  (cd "$GO_SCRATCH" && PATH=$go:$PATH nice -n 10 "$LAB_HOME/go-build.sh" "${@:2}") >"$GO_SCRATCH/log" 2>&1 ||
    { tail -n 30 "$GO_SCRATCH/log" >&2; die "building $2 failed; the log is $GO_SCRATCH/log"; }
  [[ $2 != kubernetes ]] || build_pause "$GO_SCRATCH/bin"
  mv "$GO_SCRATCH/bin" "$1"
}

# shellcheck shell=bash
# Kubernetes of the hand-built cluster, from conda-forge: a build from source takes ten minutes.

# Not 1.20.3: without an API, its kubelet needs a minute to start static pods. But it is the only kubectl of 1.20 there.
KUBE_VERSION=1.20.1
KUBECTL_VERSION=1.20.3

# Sets LAB_KUBE_BIN.
kube_binaries() {
  LAB_KUBE_BIN=$LAB_CACHE/kube-$KUBE_VERSION-$({ declare -f fetch_kube; cat "$LAB_HOME/pause.c"; } | hash_of)
  [[ ! -d $LAB_KUBE_BIN ]] || return 0
  command -v micromamba >/dev/null || die "micromamba not found: install it, so that the lab can fetch Kubernetes $KUBE_VERSION"
  say "fetching Kubernetes $KUBE_VERSION from conda-forge"
  fetch_kube "$LAB_KUBE_BIN"
  drop_older kube "${LAB_KUBE_BIN##*/}"
}

fetch_kube() {
  local tmp
  tmp=$(mktemp -d "$LAB_CACHE/tmp.XXXXXX")
  (
    trap 'rm -rf "$tmp"' EXIT
    micromamba create --yes --quiet --no-deps --root-prefix "$tmp/mamba" --prefix "$tmp/root" --override-channels \
      --channel conda-forge kubernetes-{server,node}="$KUBE_VERSION" kubernetes-client="$KUBECTL_VERSION" >"$tmp/log" 2>&1 ||
      { tail "$tmp/log" >&2; die "fetching Kubernetes $KUBE_VERSION failed"; }
    install -D --target-directory "$tmp/bin" "$tmp"/root/bin/kube{-apiserver,-controller-manager,-scheduler,let,ctl}
    build_pause "$tmp/bin"
    mv "$tmp/bin" "$1"
  )
}

# build_pause DIRECTORY: the program of a pod's sandbox.
build_pause() { gcc -static -Os -s -o "$1/pause" "$LAB_HOME/pause.c"; }

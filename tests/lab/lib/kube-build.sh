# shellcheck shell=bash
# Kubernetes from conda-forge: a build from source takes ten minutes.

# That of the hand-built cluster. Not 1.20.3: without an API, its kubelet needs a minute to start static pods.
KUBE_VERSION=1.20.1
# The only kubectl of 1.20 there.
KUBECTL_VERSION=1.20.3

# Sets LAB_KUBE_BIN.
kube_binaries() {
  LAB_KUBE_BIN=$LAB_CACHE/kubernetes-$KUBE_VERSION
  [[ -d $LAB_KUBE_BIN ]] || fetch_kubernetes "$KUBE_VERSION" "$LAB_KUBE_BIN"
}

# fetch_kubernetes VERSION DIRECTORY
fetch_kubernetes() {
  local tmp client=$1
  [[ $1 != "$KUBE_VERSION" ]] || client=$KUBECTL_VERSION
  say "fetching Kubernetes $1 from conda-forge"
  tmp=$(mktemp -d "$LAB_CACHE/tmp.XXXXXX")
  (
    trap 'rm -rf "$tmp"' EXIT
    from_conda "$tmp" kubernetes-{server,node}="$1" kubernetes-client="$client"
    install -D --target-directory "$tmp/bin" "$tmp"/root/bin/kube{-apiserver,-controller-manager,-scheduler,-proxy,adm,let,ctl}
    build_pause "$tmp/bin"
    mv "$tmp/bin" "$2"
  )
}

# build_pause DIRECTORY: the program of a pod's sandbox.
build_pause() { gcc -static -Os -s -o "$1/pause" "$LAB_HOME/pause.c"; }

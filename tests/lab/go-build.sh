#!/usr/bin/env bash
# Builds programs of a kubeadm cluster from their Go modules, into bin/ in the current directory:
#   go-build.sh runtime CONTAINERD CRI_TOOLS     The arguments are versions, such as 2.2.10.
#   go-build.sh etcd|etcd_server|kubernetes VERSION
# A second run uses what the first one has downloaded and compiled.
set -euo pipefail
top=$PWD
export CGO_ENABLED=0 GOFLAGS=-mod=mod GOWORK=off GOPATH=$top/go GOMODCACHE=$top/go/pkg/mod GOCACHE=$top/cache
# An older Go fetches the version that a module needs.
export GOTOOLCHAIN=auto
# The compiler is faster if it collects its garbage only when memory runs short.
export GOGC=off GOMEMLIMIT=3GiB

# build LINKER_FLAGS PACKAGE...
build() { go build -trimpath -gcflags all=-dwarf=false -ldflags "-s -w $1" -o "$top/bin/" "${@:2}"; }

# crictl and containerd share most of their libraries, so one module compiles these only once.
build_runtime() {
  local containerd=$1 cri_tools=$2 library package=github.com/containerd/containerd/v2
  # cri-tools names release candidates of Kubernetes' libraries, which not every module proxy has. These are their releases.
  for library in api apimachinery cli-runtime client-go component-base cri-api cri-client kubectl kubelet; do
    go mod edit -replace "k8s.io/$library=k8s.io/$library@v0.${cri_tools#1.}"
  done
  go get "sigs.k8s.io/cri-tools@v$cri_tools" "$package@v$containerd"
  build "-X $package/version.Version=v$containerd" \
    sigs.k8s.io/cri-tools/cmd/crictl "$package"/cmd/{containerd,containerd-shim-runc-v2,ctr}
}

# build_etcd_server VERSION [OTHER_PACKAGE...]
build_etcd_server() {
  local packages=(go.etcd.io/etcd/server/v3 "${@:2}")
  go get "${packages[@]/%/@v$1}"
  build '' "${packages[@]}"
  mv "$top/bin/server" "$top/bin/etcd"
}

build_etcd() { build_etcd_server "$1" go.etcd.io/etcd/{etcdctl,etcdutl}/v3; }

# Kubernetes names its own libraries at v0.0.0: each needs a "replace" with the version that belongs to this release.
build_kubernetes() {
  local kubernetes=$1 minor=${1#1.} version=k8s.io/component-base/version go_mod libraries flags
  go_mod=$(go mod download -json "k8s.io/kubernetes@v$kubernetes" | sed -n 's/.*"GoMod": "\(.*\)".*/\1/p')
  libraries=$(awk -v version="v0.$minor" \
    '$1 ~ /^k8s.io\// && $2 == "v0.0.0" { print "\t" $1 " => " $1 " " version }' "$go_mod")
  cat >go.mod <<TEXT
module lab/kubernetes

go 1.26.0

godebug default=go1.26

require k8s.io/kubernetes v$kubernetes

replace (
$libraries
)
TEXT
  flags="-X $version.gitVersion=v$kubernetes -X $version.gitMajor=1 -X $version.gitMinor=${minor%%.*}"
  flags+=" -X $version.gitTreeState=clean -X $version.gitCommit=0000000 -X $version.buildDate=2026-01-01T00:00:00Z"
  build "$flags" \
    k8s.io/kubernetes/cmd/{kubeadm,kubelet,kube-apiserver,kube-controller-manager,kube-scheduler,kube-proxy,kubectl}
}

# The only purpose of this module is to name the versions.
rm -rf bin module
mkdir bin module
cd module
go mod init "lab/$1"
"build_$1" "${@:2}"

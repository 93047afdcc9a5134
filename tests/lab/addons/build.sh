#!/usr/bin/env bash
# Builds the add-ons from their Go modules, into bin/ in the current directory:
#   build.sh COREDNS FLANNEL CNI_PLUGINS METRICS_SERVER     versions, such as 1.12.2
# A second run uses what the first one has downloaded and compiled.
set -euo pipefail
coredns=$1 flannel=$2 cni_plugins=$3 metrics_server=$4
top=$PWD sources=$(dirname "$(readlink -f "$0")")
export CGO_ENABLED=0 GOFLAGS=-mod=mod GOWORK=off GOPATH=$top/go GOMODCACHE=$top/go/pkg/mod GOCACHE=$top/cache
export GOTOOLCHAIN=auto GOGC=800 GOMEMLIMIT=3GiB

# module NAME: changes to a new, empty module.
module() {
  rm -rf "${top:?}/$1"
  mkdir "$top/$1"
  cd "$top/$1"
  go mod init "lab/$1"
}

# build PACKAGE...: without inlining, which shortens the build.
build() { go build -trimpath -buildvcs=false -gcflags 'all=-dwarf=false -l' -ldflags '-s -w' -o "$top/bin/" "$@"; }

mkdir -p bin

# These share one module, so that client-go is compiled only once.
module addons
cp -r "$sources"/{coredns,probe,webhook} .
go get "github.com/coredns/coredns@v$coredns" "github.com/flannel-io/flannel@v$flannel" \
  "sigs.k8s.io/metrics-server@v$metrics_server"
# flannel's UDP backend needs cgo, and the lab does not use it.
mkdir flanneld
sed '\,/pkg/backend/udp",d' "$GOMODCACHE/github.com/flannel-io/flannel@v$flannel/main.go" >flanneld/main.go
build ./coredns ./flanneld ./probe ./webhook sigs.k8s.io/metrics-server/cmd/metrics-server

module cni
go get "github.com/containernetworking/plugins@v$cni_plugins"
build github.com/containernetworking/plugins/plugins/meta/flannel

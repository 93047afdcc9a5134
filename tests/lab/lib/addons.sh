# shellcheck shell=bash
# shellcheck disable=SC2034  # used by the files beside this one
# shellcheck disable=SC2153  # ADDRESS, HOSTS and MASTERS are set by name_hosts
# Builds and installs the add-ons of a kubeadm cluster: CoreDNS, flannel, metrics-server and an admission webhook.

# CoreDNS and flannel are compiled with the client-go of metrics-server, so they must not require a newer one.
ADDON_COREDNS=1.12.2
ADDON_FLANNEL=0.27.4
ADDON_METRICS_SERVER=0.8.1
# This release of the CNI plugins still includes flannel's. Not every module proxy has the separate module that replaced it.
ADDON_CNI_PLUGINS=0.9.1

# The container image of each binary.
declare -gA ADDON_IMAGES=([coredns]=lab/coredns:v$ADDON_COREDNS [flanneld]=lab/flannel:v$ADDON_FLANNEL
  [metrics-server]=lab/metrics-server:v$ADDON_METRICS_SERVER [probe]=lab/probe:1 [webhook]=lab/webhook:1)

POD_RESOLV_CONF=/etc/resolv-pods.conf

addon_options() {
  ((UP_ADDONS)) || return 0
  [[ $UP_KUBEADM == 1 && $UP_LAYOUT == kubeadm ]] ||
    die "up: --addons needs --kubeadm, and excludes --units, --kubespray and --kubeasz"
  ((!UP_UNUSUAL && !UP_EXTERNAL)) || die "up: --addons excludes --unusual and --external-etcd"
  since 31 || die "up: --addons needs Kubernetes 1.31 or newer, because metrics-server $ADDON_METRICS_SERVER does"
  ((UP_WORKERS)) || die "up: --addons needs a worker to run metrics-server and the webhook"
}

# Sets ADDON_BIN. After a failure, the next try continues with what was downloaded and compiled.
addon_binaries() {
  local versions=("$ADDON_COREDNS" "$ADDON_FLANNEL" "$ADDON_CNI_PLUGINS" "$ADDON_METRICS_SERVER")
  local work=$LAB_CACHE/addons-build go
  ADDON_BIN=$LAB_CACHE/addons-bin-$({
    echo "${versions[@]}"
    cat "$LAB_HOME"/addons/{build.sh,*/*.go}
  } | hash_of)
  [[ ! -d $ADDON_BIN ]] || return 0
  go=$(go_directory) || exit
  say "building CoreDNS $ADDON_COREDNS, flannel $ADDON_FLANNEL and metrics-server $ADDON_METRICS_SERVER (about 5 minutes, once)"
  mkdir -p "$work"
  (cd "$work" && PATH=$go:$PATH nice -n 10 "$LAB_HOME/addons/build.sh" "${versions[@]}") >"$work/log" 2>&1 ||
    { tail -n 30 "$work/log" >&2; die "building the add-ons failed; the log is $work/log"; }
  mv "$work/bin" "$ADDON_BIN"
  rm -rf "$work"
  drop_older addons-bin "${ADDON_BIN##*/}"
}

# Sets ADDON_ARCHIVE, the file that contains ADDON_IMAGES.
addon_images() {
  addon_binaries
  nginx_root
  ADDON_ARCHIVE=$LAB_CACHE/addons-images-$({
    echo "${ADDON_BIN##*/}" "${KUBEADM_DEBS##*/}" "${LAB_NGINX##*/}" "${ADDON_IMAGES[@]}" "$LAB_GO"
    declare -f build_addon_images flannel_root
  } | hash_of).tar
  [[ ! -f $ADDON_ARCHIVE ]] || return 0
  say "making the container images of the add-ons"
  build_addon_images
  drop_older addons-images "${ADDON_ARCHIVE##*/}"
}

build_addon_images() {
  local tmp binary
  tmp=$(mktemp -d "$LAB_CACHE/tmp.XXXXXX")
  (
    trap 'rm -rf "$tmp"' EXIT
    flannel_root "$tmp/flanneld"
    for binary in "${!ADDON_IMAGES[@]}"; do
      install -D --target-directory "$tmp/$binary" "$ADDON_BIN/$binary"
      tar --create --owner 0 --group 0 --directory "$tmp/$binary" . |
        in_docker import --change "ENV PATH=/usr/sbin:/bin $LAB_GO" --change "ENTRYPOINT [\"/$binary\"]" \
          - "${ADDON_IMAGES[$binary]}" >/dev/null
    done
    in_docker save --output "$tmp/images.tar" "${ADDON_IMAGES[@]}"
    in_docker rmi "${ADDON_IMAGES[@]}" >/dev/null
    mv "$tmp/images.tar" "$ADDON_ARCHIVE"
  )
}

# flannel_root DIRECTORY: adds iptables, the CNI plugin, and busybox, which copies the plugin to the host.
flannel_root() {
  local package name
  for package in "$KUBEADM_DEBS"/{iptables,lib}*.deb; do dpkg-deb -x "$package" "$1"; done
  rm -rf "${1:?}"/usr/{share,lib/*/gconv}
  for name in {ip,ip6}tables{,-save,-restore}; do ln -sf "${name/tables/tables-nft}" "$1/usr/sbin/$name"; done
  tar --extract --file "$LAB_NGINX" --directory "$1" ./bin
  install "$ADDON_BIN/flannel" "$1/"
}

# seed_addons ROOT: CoreDNS does not start without an upstream server, and the lab has none. The first master takes that
# place, and refuses the queries.
seed_addons() { echo "nameserver ${ADDRESS[${MASTERS[0]}]}" | install -D -m 644 /dev/stdin "$1$POD_RESOLV_CONF"; }

dns_setting() { printf 'dns:\n  imageRepository: %s\n  imageTag: v%s\n' "${ADDON_IMAGES[coredns]%/*}" "$ADDON_COREDNS"; }

import_addon_images() {
  on_host "$1" 'CONTAINERD_SUPPRESS_DEPRECATION_WARNINGS=1 ctr --namespace k8s.io images import -' <"$ADDON_ARCHIVE" >/dev/null
}

# Bare hosts get the images too, because a master that joins later runs flannel and the probe.
install_addons() {
  local pki=$LAB_STATE/webhook name
  say "installing the add-ons"
  in_parallel import_addon_images "${HOSTS[@]}"
  mkdir -p "$pki"
  pki_ca "$pki" ca /CN=webhook-ca 3650
  pki_leaf "$pki" ca server /CN=webhook serverAuth 3650 DNS:webhook.lab-webhook.svc
  FILL+=([POD_SUBNET]=$POD_NET.0.0/16 [FLANNEL_IMAGE]=${ADDON_IMAGES[flanneld]} [PROBE_IMAGE]=${ADDON_IMAGES[probe]}
    [METRICS_SERVER_IMAGE]=${ADDON_IMAGES[metrics-server]} [WEBHOOK_IMAGE]=${ADDON_IMAGES[webhook]}
    [WEBHOOK_CA]=$(base64 -w0 "$pki/ca.crt") [WEBHOOK_CERTIFICATE]=$(base64 -w0 "$pki/server.crt")
    [WEBHOOK_KEY]=$(base64 -w0 "$pki/server.key"))
  on_host "${MASTERS[0]}" 'kubeadm init phase addon coredns --config /root/kubeadm.yaml >>/var/log/kubeadm.log 2>&1' ||
    kubeadm_failed "${MASTERS[0]}"
  for name in flannel probe webhook metrics-server; do
    fill_file "addons/manifests/$name.yaml" "${MASTERS[0]}" | lab_kubectl create --validate=strict --filename - >/dev/null
  done
}

addons_ready() {
  expect_hosts
  check_addons >"$LAB_STATE/addons.log"
  ((CHECK_BAD)) || return 0
  cat "$LAB_STATE/addons.log" >&2
  lab_kubectl get pods --all-namespaces --output wide >&2 || true
  die "the add-ons did not start"
}

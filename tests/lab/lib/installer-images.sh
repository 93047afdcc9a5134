# shellcheck shell=bash
# What the clusters of kubespray and kubeasz need in the cache: nginx, and a host image with the programs in their places.

STAND_IN_IMAGES=(lab/nginx:1.22 lab/calico:3)

# Sets LAB_STAND_INS: a directory with the program nginx, and STAND_IN_IMAGES in images.tar.
stand_ins() {
  nginx_root
  LAB_STAND_INS=$LAB_CACHE/stand-ins-$({
    echo "${LAB_NGINX##*/}" "${STAND_IN_IMAGES[@]}"
    declare -f build_stand_ins
  } | hash_of)
  [[ ! -d $LAB_STAND_INS ]] || return 0
  say "building nginx"
  if ! command -v make >/dev/null || ! command -v gcc >/dev/null; then apt_install make gcc libc6-dev; fi
  build_stand_ins
  drop_older stand-ins "${LAB_STAND_INS##*/}"
}

# The nginx of both installers has the stream module built in. Debian's would need a line more in the configuration.
build_stand_ins() {
  local tmp
  tmp=$(mktemp -d "$LAB_CACHE/tmp.XXXXXX")
  (
    trap 'rm -rf "$tmp"' EXIT
    cd "$tmp" || exit
    private_apt bookworm apt-get update >/dev/null
    private_apt bookworm apt-get source --download-only nginx >/dev/null
    tar --extract --strip-components 1 --file nginx_*.orig.tar.gz
    {
      CFLAGS=-O0 ./configure --conf-path=/etc/nginx/nginx.conf --with-stream --with-ld-opt=-static \
        --without-http_{rewrite,gzip,auth_basic,proxy,fastcgi,uwsgi,scgi}_module && make -j2
    } >log 2>&1 || { tail log >&2; die "building nginx failed"; }
    mkdir -p made root/{tmp,usr/local/nginx/logs}
    tar --extract --file "$LAB_NGINX" --directory root ./bin ./etc/passwd ./etc/group
    install -D objs/nginx root/usr/sbin/nginx
    install objs/nginx made/
    install "$LAB_KUBE_BIN/pause" root/
    tar --create --directory root . | in_docker import --change 'ENV PATH=/usr/sbin:/bin' \
      --change 'CMD ["nginx","-g","daemon off;"]' - "${STAND_IN_IMAGES[0]}" >/dev/null
    in_docker tag "${STAND_IN_IMAGES[@]}"
    in_docker save --output made/images.tar "${STAND_IN_IMAGES[@]}"
    in_docker rmi "${STAND_IN_IMAGES[@]}" >/dev/null
    mv made "$LAB_STAND_INS"
  )
}

# The next two run in the builder, where /mnt has the programs.
place_kubespray() {
  install /mnt/kube/kube{adm,let,ctl} /mnt/runtime/crictl /mnt/etcd/* /usr/local/bin/
}

place_kubeasz() {
  install -D --target-directory /opt/kube/bin /mnt/kube/kube{-*,let,ctl} /mnt/runtime/crictl /mnt/etcd/*
  install -D --target-directory /opt/kube/bin/containerd-bin /mnt/runtime/{containerd*,ctr}
  install -D /mnt/stand-ins/nginx /etc/kube-lb/sbin/kube-lb
  install /mnt/cni/calico* /opt/cni/bin/
  printf '#!/bin/sh\necho "there is no calico in the lab" >&2\nexit 1\n' | install /dev/stdin /opt/kube/bin/calicoctl
}

remove_packaged() {
  rm -r /usr/bin/{kubeadm,kubelet,kubectl,crictl} /usr/lib/systemd/system/kubelet.service{,.d} \
    /etc/systemd/system/multi-user.target.wants/kubelet.service
}

# installer_image INSTALLER: sets INSTALLER_IMAGE, which has the programs of a master. Deleting is much faster than copying, so
# other hosts delete some at their first start.
installer_image() {
  local script
  stand_ins
  cni_plugins
  script="$(declare -f remove_packaged "place_$1"); remove_packaged; place_$1"
  INSTALLER_IMAGE=banister-lab-$1:$(hash_of <<<"$KUBEADM_IMAGE ${LAB_STAND_INS##*/} ${LAB_CNI##*/} $script")
  ! in_docker image inspect "$INSTALLER_IMAGE" >/dev/null 2>&1 || return 0
  say "making the image of the hosts of $1"
  remove_builder
  in_docker run --name "$KUBEADM_BUILDER" --network none --volume "$LAB_KUBE_BIN:/mnt/kube:ro" \
    --volume "$KUBEADM_RUNTIME:/mnt/runtime:ro" --volume "$LAB_ETCD_BIN:/mnt/etcd:ro" \
    --volume "$LAB_STAND_INS:/mnt/stand-ins:ro" --volume "$LAB_CNI:/mnt/cni:ro" "$KUBEADM_IMAGE" bash -ec "$script"
  in_docker commit --change 'CMD ["/usr/local/sbin/lab-init"]' "$KUBEADM_BUILDER" "$INSTALLER_IMAGE" >/dev/null
  remove_builder
  drop_older_images "$INSTALLER_IMAGE"
}

import_stand_ins() {
  # shellcheck disable=SC2016  # for the host's shell
  on_host "$1" 'PATH=$PATH:/opt/kube/bin/containerd-bin
    CONTAINERD_SUPPRESS_DEPRECATION_WARNINGS=1 ctr --namespace k8s.io images import -' \
    <"$LAB_STAND_INS/images.tar" >/dev/null
}

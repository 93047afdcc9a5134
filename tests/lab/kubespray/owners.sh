# shellcheck shell=bash
# Runs at the first start of a host of kubespray: users, owners, modes and links.
set -eu

groupadd --system kube-cert
useradd --system --gid kube-cert --shell /sbin/nologin kube

if [ -d /etc/kubernetes ]; then
  cd /etc/kubernetes
  mkdir -p manifests ssl
  chown kube:root . manifests
  ln -s /etc/kubernetes/ssl pki
  chmod 600 kubelet.env kubelet-config.yaml
  chmod 640 kubeadm-*
fi
if [ -d /etc/nginx ]; then
  chmod 700 /etc/nginx
  chmod 755 /etc/nginx/nginx.conf
  chmod 640 /etc/kubernetes/manifests/nginx-proxy.yml
fi
if [ -d /etc/ssl/etcd ]; then
  useradd --system --shell /sbin/nologin etcd
  cd /etc/ssl/etcd/ssl
  chown etcd:root . ..
  chmod 700 . ..
  # The first member has the originals.
  if grep -qsx ETCD_NAME=etcd1 /etc/etcd.env; then
    chmod 644 ./*
    chmod 600 ./*-key.pem
  else
    chown etcd:root ./*
    chmod 640 ./*
  fi
  install -D -m 640 ca.pem /usr/local/share/ca-certificates/etcd-ca.crt
fi
if [ -f /etc/etcd.env ]; then
  chmod 640 /etc/etcd.env
  chmod 755 /usr/local/bin/etcdctl.sh
  mkdir -m 700 /var/lib/etcd
fi

#!/usr/bin/env bash
# What an expert types when all certificates of kubeadm's cluster have expired. No backup, and no check but Ready nodes.
# shellcheck disable=SC2016 # The hosts expand these commands.
set -euo pipefail
on() { "$(dirname "$0")/../lab" exec "$1" sh -ec "$2"; }
MASTERS=(master01 master02 master03)
PKI=/etc/kubernetes/pki

for host in "${MASTERS[@]}"; do on "$host" 'kubeadm certs renew all'; done

for host in "${MASTERS[@]}" node01; do
  pair=$(on master01 "cd /tmp
    openssl genrsa -out $host.key 2048
    printf 'extendedKeyUsage=clientAuth\nkeyUsage=digitalSignature,keyEncipherment\n' >usages
    openssl req -new -key $host.key -subj /O=system:nodes/CN=system:node:$host |
      openssl x509 -req -CA $PKI/ca.crt -CAkey $PKI/ca.key -set_serial 8 -days 365 -extfile usages
    cat $host.key")
  on "$host" "cd /var/lib/kubelet/pki; umask 077; echo '$pair' >new.pem; ln -sf new.pem kubelet-client-current.pem"
done

for host in "${MASTERS[@]}"; do
  on "$host" 'mkdir -p /tmp/off
    mv /etc/kubernetes/manifests/*.yaml /tmp/off/
    for _ in $(seq 60); do
      [ -n "$(crictl ps -q --name "etcd|kube-apiserver|kube-scheduler|kube-controller-manager")" ] || break
      sleep 1
    done
    mv /tmp/off/*.yaml /etc/kubernetes/manifests/
    systemctl restart kubelet'
done
on node01 'systemctl restart kubelet'

on master01 'for _ in $(seq 180); do
    ready=$(kubectl --kubeconfig /etc/kubernetes/admin.conf get nodes --request-timeout 5s | grep -cw Ready) || true
    [ "$ready" != 4 ] || exit 0
    sleep 1
  done
  exit 1'

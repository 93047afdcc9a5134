#!/usr/bin/env bash
# What an expert types when master01 of kubeadm has died: master04 replaces it. No backup, and no check before or after.
#   replace-by-hand.sh ADDRESS_OF_MASTER04
# shellcheck disable=SC2016 # The hosts expand these commands.
set -euo pipefail
on() { "$(dirname "$0")/../lab" exec "$1" sh -c "$2"; }
KUBECTL='kubectl --kubeconfig /etc/kubernetes/admin.conf'
PKI=/etc/kubernetes/pki
ETCDCTL='crictl exec $(crictl ps -q --name etcd | head -1) etcdctl'
ETCDCTL+=" --cacert $PKI/etcd/ca.crt --cert $PKI/etcd/healthcheck-client.crt --key $PKI/etcd/healthcheck-client.key"

member=$(on master02 "$ETCDCTL member list" | awk -F, '/master01/ { print $1 }')
on master02 "$ETCDCTL member remove $member"
on master02 "$KUBECTL delete node master01"

key=$(on master02 'kubeadm init phase upload-certs --upload-certs 2>/dev/null | tail -1')
token=$(on master02 'kubeadm token create')
hash=$(on master02 "openssl x509 -pubkey -in $PKI/ca.crt | openssl pkey -pubin -outform der | sha256sum | cut -d' ' -f1")
on master04 "kubeadm join api.example.com:6443 --control-plane --certificate-key $key --token $token --node-name master04 \
  --discovery-token-ca-cert-hash sha256:$hash --skip-phases=preflight --apiserver-advertise-address $1"
on master02 "$KUBECTL wait --for condition=Ready node/master04 --timeout 120s"

#!/usr/bin/env bash
# What an expert types to extend the three CAs of a kubeadm cluster. It renews no other certificate, and has no preflight checks.
#   extend-ca-by-hand.sh '+30 years'
# shellcheck source=ca-by-hand-lib.sh
source "$(dirname "$0")/ca-by-hand-lib.sh"

back_up extension
for ca in "${CAS[@]}"; do
  certificate=$(pipe_to master01 "bash -s $PKI/$ca '$1'" <"$(dirname "$0")/../redate-ca.sh")
  for host in "${MASTERS[@]}"; do put "$host" "$PKI/$ca.crt" <<<"$certificate"; done
  [[ $ca != ca ]] || put node01 "$PKI/ca.crt" <<<"$certificate"
done
for host in "${NODES[@]}"; do embed_ca "$host"; done

restart_kubelets "${NODES[@]}"
for host in "${MASTERS[@]}"; do
  restart "$host" kube-apiserver etcd
  wait_for_api "$host"
done
for host in "${MASTERS[@]}"; do restart "$host" kube-controller-manager kube-scheduler; done
publish_ca
restart_kube_proxy

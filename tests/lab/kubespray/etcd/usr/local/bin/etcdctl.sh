#!/bin/bash
# etcdctl with the admin certificate of this host.
etcdctl \
  --cert /etc/ssl/etcd/ssl/admin-@HOST@.pem \
  --key /etc/ssl/etcd/ssl/admin-@HOST@-key.pem \
  --cacert /etc/ssl/etcd/ssl/ca.pem "$@"

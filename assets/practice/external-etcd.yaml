about: { en: "replace a dead host in an external etcd cluster", zh: "外部 etcd 集群，替换一台已失效的主机" }
layout: static-pods-etcd-unit
etcd: 3.6.15
keys: 400
is_otherwise_healthy: true
new: [etcd04]
cluster:
  cluster: practice-external-etcd
  masters:
    - { name: master01, address: 10.10.33.37 }
    - { name: master02, address: 10.10.33.38 }
    - { name: master03, address: 10.10.33.39 }
  etcd:
    - { name: etcd01, address: 10.10.33.21 }
    - { name: etcd02, address: 10.10.33.22 }
    - { name: etcd03, address: 10.10.33.23, remove: true }
    - { name: etcd04, address: 10.10.33.24 }
  workers:
    - { name: node01, address: 10.10.33.51 }
    - { name: node02, address: 10.10.33.52 }
faults: [{ fault: host-down, host: etcd03 }]

about: { en: "replace the running first master of a kubeasz cluster", zh: "kubeasz 集群，替换仍在运行的第一台 master" }
layout: units
etcd: 3.6.15
keys: 400
is_otherwise_healthy: true
new: [master04]
cluster:
  cluster: practice-kubeasz
  masters:
    - { name: master01, address: 10.10.33.37, remove: true }
    - { name: master02, address: 10.10.33.38 }
    - { name: master03, address: 10.10.33.39 }
    - { name: master04, address: 10.10.33.40 }
  workers:
    - { name: node01, address: 10.10.33.51 }
    - { name: node02, address: 10.10.33.52 }

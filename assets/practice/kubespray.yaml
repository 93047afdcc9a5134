about: { en: "replace the dead first master of a kubespray cluster", zh: "kubespray 集群，替换已失效的第一台 master" }
layout: static-pods-etcd-unit
etcd: 3.6.15
keys: 400
is_otherwise_healthy: true
new: [master04]
cluster:
  cluster: practice-kubespray
  masters:
    - { name: master01, address: 10.10.33.37, remove: true }
    - { name: master02, address: 10.10.33.38 }
    - { name: master03, address: 10.10.33.39 }
    - { name: master04, address: 10.10.33.40 }
  workers:
    - { name: node01, address: 10.10.33.51 }
    - { name: node02, address: 10.10.33.52 }
faults: [{ fault: host-down, host: master01 }]

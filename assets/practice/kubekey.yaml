about: { en: "a KubeKey 4 cluster: scale out from three masters to five", zh: "KubeKey 4 集群：从三台 master 扩容到五台" }
layout: static-pods-etcd-shared
etcd: 3.6.15
keys: 400
is_otherwise_healthy: true
new: [master04, master05]
cluster:
  cluster: practice-kubekey
  masters:
    - { name: master01, address: 10.10.33.37 }
    - { name: master02, address: 10.10.33.38 }
    - { name: master03, address: 10.10.33.39 }
    - { name: master04, address: 10.10.33.40 }
    - { name: master05, address: 10.10.33.41 }
  workers:
    - { name: node01, address: 10.10.33.51 }
    - { name: node02, address: 10.10.33.52 }

about: { en: "the first master of a kubeadm cluster is dead, and all nodes use its address for the API", zh: "kubeadm 集群的第一台 master 已失效，而所有节点都用它的地址访问 API" }
layout: static-pods
etcd: 3.6.15
keys: 400
new: [master04]
api_address: 10.10.33.37
cluster:
  cluster: practice-dead-endpoint
  masters:
    - { name: master01, address: 10.10.33.37, remove: true }
    - { name: master02, address: 10.10.33.38 }
    - { name: master03, address: 10.10.33.39 }
    - { name: master04, address: 10.10.33.40 }
  workers:
    - { name: node01, address: 10.10.33.51 }
    - { name: node02, address: 10.10.33.52 }
faults: [{ fault: host-down, host: master01 }]

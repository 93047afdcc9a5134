about: { en: "replace a dead master in a kubeadm cluster", zh: "kubeadm 集群，替换一台已失效的 master" }
layout: static-pods
etcd: 3.6.15
keys: 400
new: [master04]
cluster:
  cluster: practice-dead-master
  masters:
    - { name: master01, address: 10.10.33.37 }
    - { name: master02, address: 10.10.33.38 }
    - { name: master03, address: 10.10.33.39, remove: true }
    - { name: master04, address: 10.10.33.40 }
  workers:
    - { name: node01, address: 10.10.33.51 }
    - { name: node02, address: 10.10.33.52 }
faults: [{ fault: host-down, host: master03 }]

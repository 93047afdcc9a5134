about: { en: "a kubeadm cluster whose etcd has exceeded its quota, so writes fail", zh: "kubeadm 集群，etcd 的配额已用完：写入失败" }
layout: static-pods
etcd: 3.6.15
keys: 400
faults: [{ fault: database-full }]
cluster:
  cluster: practice-full-etcd
  masters:
    - { name: master01, address: 10.10.33.37 }
    - { name: master02, address: 10.10.33.38 }
    - { name: master03, address: 10.10.33.39 }
  workers:
    - { name: node01, address: 10.10.33.51 }
    - { name: node02, address: 10.10.33.52 }

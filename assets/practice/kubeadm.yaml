about: { en: "a kubeadm cluster with three masters and stacked etcd; Kubernetes 1.36, etcd 3.6", zh: "kubeadm 创建的三台 master：组件均以静态 Pod 运行；Kubernetes 1.36，etcd 3.6" }
layout: static-pods
etcd: 3.6.15
keys: 400
new: [master04]
cluster:
  cluster: practice-kubeadm
  masters:
    - { name: master01, address: 10.10.33.37 }
    - { name: master02, address: 10.10.33.38 }
    - { name: master03, address: 10.10.33.39 }
    - { name: master04, address: 10.10.33.40 }
  workers:
    - { name: node01, address: 10.10.33.51 }
    - { name: node02, address: 10.10.33.52 }

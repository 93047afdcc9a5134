about: { en: "a healthy kubeadm cluster that has no backup yet", zh: "健康的 kubeadm 集群，还没有备份" }
layout: static-pods
etcd: 3.6.15
keys: 400
cluster:
  cluster: practice-no-backup
  masters:
    - { name: master01, address: 10.10.33.37 }
    - { name: master02, address: 10.10.33.38 }
    - { name: master03, address: 10.10.33.39 }
  workers:
    - { name: node01, address: 10.10.33.51 }
    - { name: node02, address: 10.10.33.52 }

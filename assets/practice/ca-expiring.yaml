about: { en: "the CA of a kubeadm cluster expires in 40 days", zh: "kubeadm 集群的 CA 将在 40 天后过期" }
layout: static-pods
etcd: 3.6.15
keys: 400
cas_last: 440
applications: true
cluster:
  cluster: practice-ca-expiring
  masters:
    - { name: master01, address: 10.10.33.37 }
    - { name: master02, address: 10.10.33.38 }
    - { name: master03, address: 10.10.33.39 }
  workers:
    - { name: node01, address: 10.10.33.51 }
    - { name: node02, address: 10.10.33.52 }

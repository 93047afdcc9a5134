about: { en: "the admin kubeconfig of a kubeadm cluster has leaked, so its CAs must be replaced", zh: "kubeadm 集群的管理员 kubeconfig 已泄露，必须更换 CA" }
layout: static-pods
etcd: 3.6.15
keys: 400
cluster:
  cluster: practice-leaked-key
  masters:
    - { name: master01, address: 10.10.33.37 }
    - { name: master02, address: 10.10.33.38 }
    - { name: master03, address: 10.10.33.39 }
  workers:
    - { name: node01, address: 10.10.33.51 }
    - { name: node02, address: 10.10.33.52 }

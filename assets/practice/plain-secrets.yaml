about: { en: "a kubeadm cluster stores its Secrets in etcd without encryption", zh: "kubeadm 集群的 Secret 以明文存储在 etcd 中" }
layout: static-pods
etcd: 3.6.15
keys: 400
applications: true
cluster:
  cluster: practice-plain-secrets
  masters:
    - { name: master01, address: 10.10.33.37 }
    - { name: master02, address: 10.10.33.38 }
    - { name: master03, address: 10.10.33.39 }
  workers:
    - { name: node01, address: 10.10.33.51 }
    - { name: node02, address: 10.10.33.52 }

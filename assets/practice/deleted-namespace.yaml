about: { en: "someone has just deleted the namespace shop", zh: "有人刚刚删除了命名空间 shop" }
layout: static-pods
etcd: 3.6.15
keys: 400
deleted_shop: true
cluster:
  cluster: practice-deleted-namespace
  masters:
    - { name: master01, address: 10.10.33.37 }
    - { name: master02, address: 10.10.33.38 }
    - { name: master03, address: 10.10.33.39 }
  workers:
    - { name: node01, address: 10.10.33.51 }
    - { name: node02, address: 10.10.33.52 }

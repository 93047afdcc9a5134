about: { en: "all etcd members share one certificate, as KubeKey 4 makes it; etcd 3.5", zh: "所有 etcd 成员共用一张证书，如 KubeKey 4 所建；etcd 3.5" }
layout: static-pods-etcd-shared
etcd: 3.5.16
keys: 400
cluster:
  cluster: practice-kubekey
  masters:
    - { name: master01, address: 10.10.33.37 }
    - { name: master02, address: 10.10.33.38 }
    - { name: master03, address: 10.10.33.39 }
  workers:
    - { name: node01, address: 10.10.33.51 }
    - { name: node02, address: 10.10.33.52 }

about: { en: "a kubeadm cluster whose certificates have all expired, so the API is down", zh: "kubeadm 集群，所有证书都已过期，API 不可用" }
layout: static-pods
etcd: 3.6.15
keys: 400
certificates_last: 365
cluster:
  cluster: practice-all-expired
  masters:
    - { name: master01, address: 10.10.33.37 }
    - { name: master02, address: 10.10.33.38 }
    - { name: master03, address: 10.10.33.39 }
  workers:
    - { name: node01, address: 10.10.33.51 }
    - { name: node02, address: 10.10.33.52 }

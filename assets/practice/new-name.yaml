about: { en: "the API of a kubeadm cluster needs the new name k8s.example.com", zh: "kubeadm 集群的 API 需要新的域名 k8s.example.com" }
layout: static-pods
etcd: 3.6.15
keys: 400
cluster:
  cluster: practice-new-name
  masters:
    - { name: master01, address: 10.10.33.37 }
    - { name: master02, address: 10.10.33.38 }
    - { name: master03, address: 10.10.33.39 }
  workers:
    - { name: node01, address: 10.10.33.51 }
    - { name: node02, address: 10.10.33.52 }

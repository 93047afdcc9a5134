about: { en: "all masters of a kubeadm cluster have rebooted with new addresses", zh: "kubeadm 集群的所有 master 重启后地址都变了" }
layout: static-pods
etcd: 3.6.15
keys: 400
cluster:
  cluster: practice-new-addresses
  masters:
    - { name: master01, address: 10.10.33.137 }
    - { name: master02, address: 10.10.33.138 }
    - { name: master03, address: 10.10.33.139 }
  workers:
    - { name: node01, address: 10.10.33.51 }
    - { name: node02, address: 10.10.33.52 }
hosts:
  master01: { former_address: 10.10.33.37 }
  master02: { former_address: 10.10.33.38 }
  master03: { former_address: 10.10.33.39 }

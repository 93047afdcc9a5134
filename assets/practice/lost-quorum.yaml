about: { en: "a kubeadm cluster that has lost two of its three masters", zh: "kubeadm 集群，三台 master 中有两台已损毁" }
layout: static-pods
etcd: 3.6.15
keys: 400
cluster:
  cluster: practice-lost-quorum
  masters:
    - { name: master01, address: 10.10.33.37 }
    - { name: master02, address: 10.10.33.38 }
    - { name: master03, address: 10.10.33.39 }
  workers:
    - { name: node01, address: 10.10.33.51 }
    - { name: node02, address: 10.10.33.52 }
hosts:
  master01: { snapshot: /var/backups/etcd.db }
faults: [{ fault: host-down, host: master02 }, { fault: host-down, host: master03 }]

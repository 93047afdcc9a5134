about: { en: "the hosts of a kubeadm cluster need a reboot for a new kernel", zh: "kubeadm 集群的主机需要重启以启用新内核" }
layout: static-pods
etcd: 3.6.15
keys: 400
kube_proxy: true
cluster:
  cluster: practice-reboot
  masters:
    - { name: master01, address: 10.10.33.37 }
    - { name: master02, address: 10.10.33.38 }
    - { name: master03, address: 10.10.33.39 }
  workers:
    - { name: node01, address: 10.10.33.51 }
    - { name: node02, address: 10.10.33.52 }
    - { name: node03, address: 10.10.33.53 }

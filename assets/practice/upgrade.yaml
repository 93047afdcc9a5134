about: { en: "a kubeadm cluster with manual edits is one minor version behind", zh: "一个被手工修改过的 kubeadm 集群落后了一个次版本" }
layout: static-pods
etcd: 3.6.15
keys: 400
kube_proxy: true
cluster:
  cluster: practice-upgrade
  masters:
    - { name: master01, address: 10.10.33.37 }
    - { name: master02, address: 10.10.33.38 }
    - { name: master03, address: 10.10.33.39 }
  workers:
    - { name: node01, address: 10.10.33.51 }
    - { name: node02, address: 10.10.33.52 }
    - { name: node03, address: 10.10.33.53 }
hosts:
  master01: &edited
    flags:
      kube-apiserver: [--max-requests-inflight=800]
  master02: *edited
  master03: *edited

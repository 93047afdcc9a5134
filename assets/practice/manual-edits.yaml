about: { en: "the next upgrade of a kubeadm cluster would lose the manual edits of its manifests", zh: "kubeadm 集群的静态 Pod 清单被手工修改过，下次升级会丢失这些修改" }
layout: static-pods
etcd: 3.6.15
keys: 400
kube_proxy: true
cluster:
  cluster: practice-manual-edits
  masters:
    - { name: master01, address: 10.10.33.37 }
    - { name: master02, address: 10.10.33.38 }
    - { name: master03, address: 10.10.33.39 }
  workers:
    - { name: node01, address: 10.10.33.51 }
    - { name: node02, address: 10.10.33.52 }
hosts:
  master01: &usual
    flags:
      kube-apiserver: [--service-node-port-range=20000-32767, --max-requests-inflight=800]
      kube-controller-manager: [--terminated-pod-gc-threshold=1000]
  master02: *usual
  master03:
    flags:
      kube-apiserver: [--service-node-port-range=20000-32767, --max-requests-inflight=1200]
      kube-controller-manager: [--terminated-pod-gc-threshold=1000]

about: { en: "scale out from three masters to five; etcd 3.4, with learners", zh: "从三台 master 扩容到五台；etcd 3.4，支持 learner" }
etcd: 3.4.23
keys: 400
new: [master04, master05]
cluster:
  cluster: practice-3.4
  domain: example.com
  masters:
    - { name: master01, address: 10.10.33.37 }
    - { name: master02, address: 10.10.33.38 }
    - { name: master03, address: 10.10.33.39 }
    - { name: master04, address: 10.10.33.40 }
    - { name: master05, address: 10.10.33.41 }
  workers:
    - { name: node01, address: 10.10.33.51 }
    - { name: node02, address: 10.10.33.52 }
hosts:
  master04: { hostname: debian-40, firewalld: true }
  master05: { hostname: debian-41, firewalld: true, selinux: true }

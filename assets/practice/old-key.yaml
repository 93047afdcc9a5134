about: { en: "the encryption key of a kubeadm cluster has never been replaced", zh: "kubeadm 集群的加密密钥从未轮换过" }
layout: static-pods
etcd: 3.6.15
keys: 400
applications: true
cluster:
  cluster: practice-old-key
  masters:
    - { name: master01, address: 10.10.33.37 }
    - { name: master02, address: 10.10.33.38 }
    - { name: master03, address: 10.10.33.39 }
  workers:
    - { name: node01, address: 10.10.33.51 }
    - { name: node02, address: 10.10.33.52 }
hosts:
  master01: &encrypted
    flags:
      kube-apiserver: [--encryption-provider-config=/etc/kubernetes/pki/encryption.yaml]
    files:
      - path: /etc/kubernetes/pki/encryption.yaml
        mode: "0600"
        text: |
          apiVersion: apiserver.config.k8s.io/v1
          kind: EncryptionConfiguration
          resources:
          - resources: [secrets]
            providers:
            - aescbc:
                keys:
                - name: key1
                  secret: YSBrZXkgZm9yIHRoZSBwcmFjdGljZSBjbHVzdGVyLi4=
            - identity: {}
  master02: *encrypted
  master03: *encrypted

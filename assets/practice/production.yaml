about: { en: "replace a dead master in a kubeadm cluster with production settings", zh: "带生产配置的 kubeadm 集群，替换一台已失效的 master" }
layout: static-pods-edited
etcd: 3.6.15
keys: 400
new: [master04]
virtual_ip: { address: 10.10.33.36, programs: [haproxy, keepalived] }
cluster:
  cluster: practice-production
  domain: corp.example.com
  masters:
    - { name: master01, address: 10.10.33.37 }
    - { name: master02, address: 10.10.33.38 }
    - { name: master03, address: 10.10.33.39, remove: true }
    - { name: master04, address: 10.10.33.40 }
  workers:
    - { name: node01, address: 10.10.33.51 }
    - { name: node02, address: 10.10.33.52 }
faults: [{ fault: host-down, host: master03 }]
hosts:
  master01: &master
    files:
      - { path: /var/lib/etcd/lost+found, mode: "0700" }
      - { path: /var/log/kubernetes, mode: "0700" }
      - { path: /var/log/kubernetes/audit.log, mode: "0600", text: "{\"kind\":\"Event\",\"host\":\"{name}\"}\n" }
      - path: /etc/kubernetes/audit/policy.yaml
        text: |
          apiVersion: audit.k8s.io/v1
          kind: Policy
          rules:
          - level: Metadata
      - path: /etc/kubernetes/admission/admission.yaml
        text: |
          apiVersion: apiserver.config.k8s.io/v1
          kind: AdmissionConfiguration
          plugins:
          - { name: PodSecurity, path: pod-security.yaml }
      - path: /etc/kubernetes/admission/pod-security.yaml
        text: |
          apiVersion: pod-security.admission.config.k8s.io/v1
          kind: PodSecurityConfiguration
          defaults: { enforce: baseline }
      - { path: /etc/kubernetes/enc, mode: "0700" }
      - path: /etc/kubernetes/enc/enc.yaml
        mode: "0600"
        text: |
          apiVersion: apiserver.config.k8s.io/v1
          kind: EncryptionConfiguration
          resources:
          - resources: [secrets]
            providers:
            - aescbc: { keys: [{ name: key1, secret: b25seS1mb3ItcHJhY3RpY2UtMDEyMzQ1Njc4OWFiY2Q= }] }
            - identity: {}
      - path: /etc/kubernetes/manifests/cluster-agent.yaml
        mode: "0600"
        text: |
          apiVersion: v1
          kind: Pod
          metadata: { name: cluster-agent, namespace: kube-system }
          spec:
            hostNetwork: true
            containers:
            - name: cluster-agent
              image: registry.example.com/cluster-agent:1.4
              command: [cluster-agent, --kubeconfig=/etc/kubernetes/admin.conf, "--listen={address}:9400"]
              volumeMounts:
              - { name: kubeconfig, mountPath: /etc/kubernetes/admin.conf, readOnly: true }
            volumes:
            - { name: kubeconfig, hostPath: { path: /etc/kubernetes/admin.conf, type: File } }
  master02: *master
  master03: *master
  master04:
    files:
      - { path: /var/lib/etcd/lost+found, mode: "0700" }

# As kubeasz makes it: all components are units with their flags in the unit files, and one CA signs everything. Each node
# has nginx as a unit, and Calico keeps its data in etcd.
member: "etcd-{address}"
token_key: ca-key.pem
preinstalled:
  master: [/opt/kube/bin/containerd-bin, /etc/containerd, /etc/systemd/system/containerd.service]
certificates:
  - { name: ca, subject: C=CN/ST=HangZhou/L=XS/O=k8s/OU=System/CN=kubernetes-ca, days: 36500 }
  - { name: etcd, ca: ca, subject: "C=CN/ST=HangZhou/L=XS/O=k8s/OU=System/CN=etcd", usage: both, days: 18250,
      sans: ["{each member}{address}", 127.0.0.1] }
  - { name: apiserver, ca: ca, subject: "C=CN/ST=HangZhou/L=XS/O=k8s/OU=System/CN=kubernetes", usage: both, days: 18250,
      sans: [k8s.easzlab.io, kubernetes, kubernetes.default, kubernetes.default.svc, kubernetes.default.svc.cluster,
             kubernetes.default.svc.cluster.local, 127.0.0.1, "{each master}{address}", 10.68.0.1, 10.1.1.1] }
  - { name: "kubelet-{name}", ca: ca, subject: "C=CN/ST=HangZhou/L=XS/O=system:nodes/OU=System/CN=system:node:{fqdn}", usage: both, days: 18250,
      each: host, sans: ["{fqdn}", 127.0.0.1, "{address}"] }
  - { name: front-proxy-client, ca: ca, subject: "C=CN/ST=HangZhou/L=XS/O=k8s/OU=System/CN=aggregator", usage: both, days: 18250 }
  - { name: calico, ca: ca, subject: "C=CN/ST=HangZhou/L=XS/O=k8s/OU=System/CN=calico", usage: both, days: 18250 }
  - { name: admin, ca: ca, subject: "C=CN/ST=HangZhou/L=XS/O=system:masters/OU=System/CN=admin", usage: both, days: 18250 }
  - { name: kube-proxy, ca: ca, subject: "C=CN/ST=HangZhou/L=XS/O=k8s/OU=System/CN=system:kube-proxy", usage: both, days: 18250 }
  - { name: controller-manager, ca: ca, subject: "C=CN/ST=HangZhou/L=XS/O=system:kube-controller-manager/OU=System/CN=system:kube-controller-manager", usage: both, days: 18250 }
  - { name: scheduler, ca: ca, subject: "C=CN/ST=HangZhou/L=XS/O=system:kube-scheduler/OU=System/CN=system:kube-scheduler", usage: both, days: 18250 }
texts:
  network: |
    {
      "name": "k8s-pod-network",
      "cniVersion": "0.3.1",
      "plugins": [
        {
          "type": "calico",
          "etcd_endpoints": "{endpoints}",
          "etcd_key_file": "/etc/calico/ssl/calico-key.pem",
          "etcd_cert_file": "/etc/calico/ssl/calico.pem",
          "etcd_ca_cert_file": "/etc/kubernetes/ssl/ca.pem",
          "ipam": { "type": "calico-ipam" }
        }
      ]
    }
etcd:
  units: [etcd]
  files:
    - { path: /var/lib/etcd, mode: "0700" }
    - { path: /etc/kubernetes/ssl/ca.pem, pki: ca.pem }
    - { path: /etc/kubernetes/ssl/etcd.pem, pki: etcd.pem }
    - { path: /etc/kubernetes/ssl/etcd-key.pem, pki: etcd-key.pem }
    - path: /etc/systemd/system/etcd.service
      text: |
        [Unit]
        Description=Etcd Server
        After=network.target

        [Service]
        Type=notify
        WorkingDirectory=/var/lib/etcd
        ExecStart=/opt/kube/bin/etcd \
          --name={member} \
          --cert-file=/etc/kubernetes/ssl/etcd.pem \
          --key-file=/etc/kubernetes/ssl/etcd-key.pem \
          --peer-cert-file=/etc/kubernetes/ssl/etcd.pem \
          --peer-key-file=/etc/kubernetes/ssl/etcd-key.pem \
          --trusted-ca-file=/etc/kubernetes/ssl/ca.pem \
          --peer-trusted-ca-file=/etc/kubernetes/ssl/ca.pem \
          --initial-advertise-peer-urls=https://{address}:2380 \
          --listen-peer-urls=https://{address}:2380 \
          --listen-client-urls=https://{address}:2379,http://127.0.0.1:2379 \
          --advertise-client-urls=https://{address}:2379 \
          --initial-cluster-token=etcd-cluster-0 \
          --initial-cluster={initial_cluster} \
          --initial-cluster-state=new \
          --data-dir=/var/lib/etcd \
          --wal-dir= \
          --snapshot-count=50000 \
          --max-request-bytes=10485760 \
          --quota-backend-bytes=8589934592 \
          --auto-compaction-mode=periodic \
          --auto-compaction-retention=1
        Restart=always
        RestartSec=15

        [Install]
        WantedBy=multi-user.target
    - { path: /opt/kube/bin/etcd, program: etcd }
    - { path: /opt/kube/bin/etcdctl, program: etcdctl }
    - { path: /opt/kube/bin/etcdutl, program: etcdutl }
kubernetes:
  version: v1.36.3
  node:
    units: [containerd, kube-lb, kubelet, kube-proxy]
    files:
      - { path: /opt/kube/bin/kubelet, says: Kubernetes v1.36.3 }
      - { path: /opt/kube/bin/containerd-bin/containerd, says: "containerd github.com/containerd/containerd/v2 v2.2.10" }
      - { path: /etc/kube-lb/sbin/kube-lb, says: "nginx version: nginx/1.24.0" }
      - { path: /etc/kubernetes/ssl/ca.pem, pki: ca.pem }
      - { path: /etc/kubernetes/ssl/kubelet.pem, pki: "kubelet-{name}.pem" }
      - { path: /etc/kubernetes/ssl/kubelet-key.pem, pki: "kubelet-{name}-key.pem" }
      - path: /etc/systemd/system/containerd.service
        text: |
          [Service]
          ExecStart=/opt/kube/bin/containerd-bin/containerd
          Restart=always

          [Install]
          WantedBy=multi-user.target
      - path: /etc/systemd/system/kube-lb.service
        text: |
          [Unit]
          Description=l4 nginx proxy for kube-apiservers

          [Service]
          Type=forking
          ExecStartPre=/etc/kube-lb/sbin/kube-lb -c /etc/kube-lb/conf/kube-lb.conf -p /etc/kube-lb -t
          ExecStart=/etc/kube-lb/sbin/kube-lb -c /etc/kube-lb/conf/kube-lb.conf -p /etc/kube-lb
          ExecReload=/etc/kube-lb/sbin/kube-lb -c /etc/kube-lb/conf/kube-lb.conf -p /etc/kube-lb -s reload
          Restart=always

          [Install]
          WantedBy=multi-user.target
      - path: /etc/kube-lb/conf/kube-lb.conf
        text: |
          user root;
          worker_processes 1;
          error_log  /etc/kube-lb/logs/error.log warn;
          events {
              worker_connections 3000;
          }
          stream {
              upstream backend {
                  {each master}server {address}:{port}    max_fails=2 fail_timeout=3s;
              }
              server {
                  listen 127.0.0.1:{port};
                  proxy_connect_timeout 1s;
                  proxy_pass backend;
              }
          }
      - path: /etc/systemd/system/kubelet.service
        text: |
          [Unit]
          Description=Kubernetes Kubelet

          [Service]
          WorkingDirectory=/var/lib/kubelet
          ExecStart=/opt/kube/bin/kubelet \
            --config=/var/lib/kubelet/config.yaml \
            --hostname-override={fqdn} \
            --kubeconfig=/etc/kubernetes/kubelet.kubeconfig \
            --root-dir=/var/lib/kubelet \
            --v=2
          Restart=always
          RestartSec=5

          [Install]
          WantedBy=multi-user.target
      - path: /var/lib/kubelet/config.yaml
        text: |
          kind: KubeletConfiguration
          apiVersion: kubelet.config.k8s.io/v1beta1
          authentication:
            x509:
              clientCAFile: /etc/kubernetes/ssl/ca.pem
          cgroupDriver: systemd
          containerRuntimeEndpoint: unix:///run/containerd/containerd.sock
          tlsCertFile: /etc/kubernetes/ssl/kubelet.pem
          tlsPrivateKeyFile: /etc/kubernetes/ssl/kubelet-key.pem
      - { path: /etc/kubernetes/kubelet.kubeconfig, kubeconfig: { user: "kubelet-{name}", server: "127.0.0.1:6443" } }
      - { path: /etc/kubernetes/kube-proxy.kubeconfig, kubeconfig: { user: kube-proxy, server: "127.0.0.1:6443" } }
      - { path: /root/.kube/config, kubeconfig: { user: admin, server: "{first_address}:6443" } }
      - { path: /root/.bashrc, text: "export PATH=/opt/kube/bin:$PATH\n" }
      - { path: /opt/kubeasz_prepare_tasks, text: "" }
      - { path: /opt/kube/bin/kube-proxy, says: Kubernetes v1.36.3 }
      - { path: /opt/kube/bin/kubectl, says: "Client Version: v1.36.3" }
      - { path: /opt/kube/bin/crictl, says: crictl version v1.34.0 }
      - { path: /opt/kube/bin/calicoctl, says: "Client Version: v3.28.4" }
      - { path: /opt/kube/bin/containerd-bin/containerd-shim-runc-v2, says: "containerd-shim-runc-v2:" }
      - { path: /opt/kube/bin/containerd-bin/ctr, says: ctr github.com/containerd/containerd/v2 v2.2.10 }
      - { path: /opt/cni/bin/loopback, says: CNI loopback plugin v1.8.0 }
      - { path: /opt/cni/bin/portmap, says: CNI portmap plugin v1.8.0 }
      - { path: /etc/kube-lb/logs }
      - path: /etc/containerd/config.toml
        text: |
          version = 3
          [plugins.'io.containerd.cri.v1.runtime'.containerd.runtimes.runc.options]
            SystemdCgroup = true
      - path: /etc/hosts
        text: |
          127.0.0.1 localhost
          ### BEGIN KUBEASZ MANAGED BLOCK
          {each master}{address} {name}
          {each worker}{address} {name}
          ### END KUBEASZ MANAGED BLOCK
      - path: /etc/systemd/system/kube-proxy.service
        text: |
          [Unit]
          Description=Kubernetes Kube-Proxy Server

          [Service]
          WorkingDirectory=/var/lib/kube-proxy
          ExecStart=/opt/kube/bin/kube-proxy \
            --config=/var/lib/kube-proxy/kube-proxy-config.yaml
          Restart=always
          RestartSec=5

          [Install]
          WantedBy=multi-user.target
      - path: /var/lib/kube-proxy/kube-proxy-config.yaml
        text: |
          kind: KubeProxyConfiguration
          apiVersion: kubeproxy.config.k8s.io/v1alpha1
          clientConnection:
            kubeconfig: "/etc/kubernetes/kube-proxy.kubeconfig"
          clusterCIDR: "172.20.0.0/16"
          hostnameOverride: "{fqdn}"
          mode: "nftables"
      - { path: /etc/calico/ssl/ca.pem, pki: ca.pem }
      - { path: /etc/calico/ssl/calico.pem, pki: calico.pem }
      - { path: /etc/calico/ssl/calico-key.pem, pki: calico-key.pem }
      - { path: /etc/cni/net.d/10-calico.conflist, text: "{text network}\n" }
      - path: /etc/calico/calicoctl.cfg
        text: |
          apiVersion: projectcalico.org/v3
          kind: CalicoAPIConfig
          metadata:
          spec:
            datastoreType: "etcdv3"
            etcdEndpoints: {endpoints}
            etcdKeyFile: /etc/calico/ssl/calico-key.pem
            etcdCertFile: /etc/calico/ssl/calico.pem
            etcdCACertFile: /etc/kubernetes/ssl/ca.pem
  worker:
    marks: { labels: { kubernetes.io/role: node } }
  master:
    marks: { labels: { kubernetes.io/role: master }, cordoned: true }
    units: [kube-apiserver, kube-controller-manager, kube-scheduler]
    files:
      - { path: /opt/kube/bin/kube-apiserver, says: Kubernetes v1.36.3 }
      - { path: /opt/kube/bin/kube-controller-manager, says: Kubernetes v1.36.3 }
      - { path: /opt/kube/bin/kube-scheduler, says: Kubernetes v1.36.3 }
      - { path: /etc/kubernetes/ssl/kubernetes.pem, pki: apiserver.pem }
      - { path: /etc/kubernetes/ssl/kubernetes-key.pem, pki: apiserver-key.pem }
      - { path: /etc/kubernetes/ssl/aggregator-proxy.pem, pki: front-proxy-client.pem }
      - { path: /etc/kubernetes/ssl/aggregator-proxy-key.pem, pki: front-proxy-client-key.pem }
      - { path: /etc/kubernetes/ssl/ca-key.pem, pki: ca-key.pem }
      - { path: /etc/kubernetes/kube-controller-manager.kubeconfig, kubeconfig: { user: controller-manager, server: "127.0.0.1:6443" } }
      - { path: /etc/kubernetes/kube-scheduler.kubeconfig, kubeconfig: { user: scheduler, server: "127.0.0.1:6443" } }
      - path: /etc/systemd/system/kube-apiserver.service
        text: |
          [Unit]
          Description=Kubernetes API Server
          After=network.target

          [Service]
          Type=notify
          ExecStart=/opt/kube/bin/kube-apiserver \
            --allow-privileged=true \
            --anonymous-auth=false \
            --api-audiences=api,istio-ca \
            --authorization-mode=Node,RBAC \
            --bind-address={address} \
            --client-ca-file=/etc/kubernetes/ssl/ca.pem \
            --endpoint-reconciler-type=lease \
            --etcd-cafile=/etc/kubernetes/ssl/ca.pem \
            --etcd-certfile=/etc/kubernetes/ssl/kubernetes.pem \
            --etcd-keyfile=/etc/kubernetes/ssl/kubernetes-key.pem \
            --etcd-servers={endpoints} \
            --kubelet-certificate-authority=/etc/kubernetes/ssl/ca.pem \
            --kubelet-client-certificate=/etc/kubernetes/ssl/kubernetes.pem \
            --kubelet-client-key=/etc/kubernetes/ssl/kubernetes-key.pem \
            --secure-port=6443 \
            --service-account-issuer=https://kubernetes.default.svc \
            --service-account-signing-key-file=/etc/kubernetes/ssl/ca-key.pem \
            --service-account-key-file=/etc/kubernetes/ssl/ca.pem \
            --service-cluster-ip-range=10.68.0.0/16 \
            --tls-cert-file=/etc/kubernetes/ssl/kubernetes.pem \
            --tls-private-key-file=/etc/kubernetes/ssl/kubernetes-key.pem \
            --requestheader-client-ca-file=/etc/kubernetes/ssl/ca.pem \
            --requestheader-allowed-names="aggregator" \
            --proxy-client-cert-file=/etc/kubernetes/ssl/aggregator-proxy.pem \
            --proxy-client-key-file=/etc/kubernetes/ssl/aggregator-proxy-key.pem \
            --v=2
          Restart=always
          RestartSec=5

          [Install]
          WantedBy=multi-user.target
      - path: /etc/systemd/system/kube-controller-manager.service
        text: |
          [Unit]
          Description=Kubernetes Controller Manager

          [Service]
          ExecStart=/opt/kube/bin/kube-controller-manager \
            --authentication-kubeconfig=/etc/kubernetes/kube-controller-manager.kubeconfig \
            --authorization-kubeconfig=/etc/kubernetes/kube-controller-manager.kubeconfig \
            --bind-address=0.0.0.0 \
            --cluster-cidr=172.20.0.0/16 \
            --cluster-signing-cert-file=/etc/kubernetes/ssl/ca.pem \
            --cluster-signing-key-file=/etc/kubernetes/ssl/ca-key.pem \
            --kubeconfig=/etc/kubernetes/kube-controller-manager.kubeconfig \
            --leader-elect=true \
            --root-ca-file=/etc/kubernetes/ssl/ca.pem \
            --service-account-private-key-file=/etc/kubernetes/ssl/ca-key.pem \
            --v=2
          Restart=always

          [Install]
          WantedBy=multi-user.target
      - path: /etc/systemd/system/kube-scheduler.service
        text: |
          [Unit]
          Description=Kubernetes Scheduler

          [Service]
          ExecStart=/opt/kube/bin/kube-scheduler \
            --authentication-kubeconfig=/etc/kubernetes/kube-scheduler.kubeconfig \
            --authorization-kubeconfig=/etc/kubernetes/kube-scheduler.kubeconfig \
            --bind-address=0.0.0.0 \
            --kubeconfig=/etc/kubernetes/kube-scheduler.kubeconfig \
            --leader-elect=true \
            --v=2
          Restart=always

          [Install]
          WantedBy=multi-user.target
  objects: |
    apiVersion: v1
    kind: ConfigMap
    metadata: { name: calico-config, namespace: kube-system }
    data:
      etcd_endpoints: "{endpoints}"
      etcd_ca: /calico-secrets/etcd-ca
      etcd_cert: /calico-secrets/etcd-cert
      etcd_key: /calico-secrets/etcd-key
      cni_network_config: |
        {text network}
    ---
    apiVersion: v1
    kind: Secret
    type: Opaque
    metadata: { name: calico-etcd-secrets, namespace: kube-system }
    data:
      etcd-ca: {b64 ca.pem}
      etcd-cert: {b64 calico.pem}
      etcd-key: {b64 calico-key.pem}
    ---
    apiVersion: apps/v1
    kind: DaemonSet
    metadata: { name: calico-node, namespace: kube-system, generation: 1, labels: { k8s-app: calico-node } }
    spec:
      selector: { matchLabels: { k8s-app: calico-node } }
      updateStrategy: { type: RollingUpdate, rollingUpdate: { maxUnavailable: 1 } }
      template:
        metadata: { labels: { k8s-app: calico-node } }
        spec:
          hostNetwork: true
          containers:
          - name: calico-node
            image: registry.example.com/calico/node:v3.28.4
            env:
            - { name: ETCD_ENDPOINTS, valueFrom: { configMapKeyRef: { name: calico-config, key: etcd_endpoints } } }
            - { name: IP, value: autodetect }
            - { name: IP_AUTODETECTION_METHOD, value: "can-reach={first_address}" }
            volumeMounts:
            - { name: etcd-certs, mountPath: /calico-secrets }
          volumes:
          - { name: etcd-certs, secret: { secretName: calico-etcd-secrets } }

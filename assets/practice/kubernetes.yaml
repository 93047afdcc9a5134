# Kubernetes files on the hosts of a practice cluster, by role, as in the lab. The paths are those of the written runbook.
# src/practice/template.rs lists the placeholders.
version: v1.20.1
packages:
  - name: runc
    version: 1.1.5+ds1-1+deb12u1
    files:
      - { path: /usr/sbin/runc, says: runc version 1.1.5+ds1 }
  - name: containerd
    version: 1.6.20~ds1-1+deb12u1
    enable: [containerd]
    files:
      - { path: /usr/bin/containerd, says: "containerd github.com/containerd/containerd 1.6.20~ds1 1.6.20~ds1-1+deb12u1" }
      - { path: /usr/bin/containerd-shim-runc-v2, says: "containerd-shim-runc-v2:" }
      - { path: /usr/bin/ctr, says: ctr github.com/containerd/containerd 1.6.20~ds1 }
      - path: /usr/lib/systemd/system/containerd.service
        text: |
          [Unit]
          Description=containerd container runtime
          Documentation=https://containerd.io
          After=network.target local-fs.target

          [Service]
          ExecStart=/usr/bin/containerd
          Type=notify
          Delegate=yes
          KillMode=process
          Restart=always
          RestartSec=5

          [Install]
          WantedBy=multi-user.target
  - name: docker.io
    version: 20.10.24+dfsg1-1+deb12u1
    enable: [docker]
    files:
      - { path: /usr/sbin/dockerd, says: "Docker version 20.10.24+dfsg1, build 5d6db84" }
      - { path: /usr/bin/docker, says: "Docker version 20.10.24+dfsg1, build a72d7cd" }
      - { path: /usr/sbin/docker-init, says: tini version 0.19.0 }
      - { path: /usr/sbin/docker-proxy, says: docker-proxy (commit library-import) version library-import }
      - path: /usr/lib/systemd/system/docker.service
        text: |
          [Unit]
          Description=Docker Application Container Engine
          Documentation=https://docs.docker.com
          After=network-online.target containerd.service
          Wants=network-online.target containerd.service

          [Service]
          Type=notify
          ExecStart=/usr/sbin/dockerd -H fd:// --containerd=/run/containerd/containerd.sock
          ExecReload=/bin/kill -s HUP $MAINPID
          TimeoutSec=0
          RestartSec=2
          Restart=always

          [Install]
          WantedBy=multi-user.target
  - name: kubectl
    version: 1.20.3-00
    files:
      - { path: /usr/bin/kubectl, says: "Client Version: v1.20.3" }
  - name: kubelet
    version: 1.20.1-00
    enable: [kubelet]
    files:
      - { path: /usr/bin/kubelet, says: Kubernetes v1.20.1 }
      - path: /usr/lib/systemd/system/kubelet.service
        text: |
          [Unit]
          Description=kubelet: The Kubernetes Node Agent
          Documentation=https://kubernetes.io/docs/home/
          Wants=network-online.target
          After=network-online.target

          [Service]
          ExecStart=/usr/bin/kubelet
          Restart=always
          StartLimitInterval=0
          RestartSec=10

          [Install]
          WantedBy=multi-user.target
every:
  - { path: /opt }
  - { path: /usr/bin/apt-get, says: "apt 2.6.1 (amd64)" }
  - { path: /usr/bin/dpkg-query, says: "Debian dpkg-query package management program query tool version 1.21.22 (amd64)." }
# On masters and workers.
node:
  packages: [runc, containerd, docker.io, kubelet]
  units: [containerd, docker, kubelet]
  files:
    - path: /etc/docker/daemon.json
      text: |
        {
          "exec-opts": ["native.cgroupdriver=cgroupfs"],
          "log-driver": "json-file",
          "log-opts": { "max-size": "100m", "max-file": "3" }
        }
    - path: /etc/systemd/system/kubelet.service
      text: |
        [Unit]
        Description=Kubernetes Kubelet Server
        Documentation=https://github.com/GoogleCloudPlatform/kubernetes
        After=docker.service
        Requires=docker.service

        [Service]
        WorkingDirectory=/var/lib/kubelet
        EnvironmentFile=-/etc/kubernetes/kubelet
        ExecStart=/usr/bin/kubelet \
                $KUBELET_ADDRESS \
                $KUBELET_POD_INFRA_CONTAINER \
                $KUBELET_ARGS \
                $KUBE_LOGTOSTDERR \
                $KUBE_ALLOW_PRIV \
                $KUBELET_NETWORK_ARGS \
                $KUBELET_DNS_ARGS
        Restart=on-failure

        [Install]
        WantedBy=multi-user.target
    - path: /etc/kubernetes/kubelet
      text: |
        KUBELET_ADDRESS="--address=0.0.0.0"
        KUBELET_POD_INFRA_CONTAINER="--pod-infra-container-image=registry.example.com/pause:3.2"
        KUBELET_ARGS="--kubeconfig=/etc/kubernetes/kubeconfig --hostname-override={fqdn} --pod-manifest-path=/etc/kubernetes/manifests --config=/var/lib/kubelet/config.yaml --cgroup-driver=cgroupfs"
        KUBE_LOGTOSTDERR="--logtostderr=true --v=2"
        KUBE_ALLOW_PRIV=""
        KUBELET_NETWORK_ARGS="--network-plugin=cni --cni-conf-dir=/etc/cni/net.d --cni-bin-dir=/opt/cni/bin"
        KUBELET_DNS_ARGS="--cluster-dns=100.64.0.2 --cluster-domain=cluster.local"
    - { path: /etc/kubernetes/manifests }
    - path: /etc/kubernetes/kubeconfig
      text: |
        apiVersion: v1
        kind: Config
        clusters:
        - cluster:
            server: {server}
            certificate-authority: /etc/kubernetes/pki/ca.pem
          name: kubernetes
        - name: local
          cluster:
            server: {server}
            certificate-authority: /etc/kubernetes/pki/ca.pem
        users:
        - name: admin
          user:
            client-certificate: /etc/kubernetes/pki/admin.pem
            client-key: /etc/kubernetes/pki/admin-key.pem
        contexts:
        - context:
            cluster: kubernetes
            user: admin
          name: default
        current-context: default
    - path: /var/lib/kubelet/config.yaml
      text: |
        apiVersion: kubelet.config.k8s.io/v1beta1
        kind: KubeletConfiguration
        authentication:
          anonymous:
            enabled: false
          x509:
            clientCAFile: /etc/kubernetes/pki/ca.pem
        authorization:
          mode: AlwaysAllow
        failSwapOn: false
        serializeImagePulls: false
    - { path: /var/lib/kubelet/cpu_manager_state, mode: "0600", text: '{"policyName":"none","defaultCpuSet":"","checksum":1353318690}' }
    - { path: /var/lib/kubelet/device-plugins, mode: "0750" }
    - { path: /var/lib/kubelet/pki }
    - { path: /var/lib/kubelet/plugins, mode: "0750" }
    - { path: /var/lib/kubelet/plugins_registry, mode: "0750" }
    - { path: /var/lib/kubelet/pods, mode: "0750" }
    - { path: /var/lib/calico/nodename, text: "{fqdn}" }
    - path: /etc/calico/calicoctl.cfg
      text: |
        apiVersion: projectcalico.org/v3
        kind: CalicoAPIConfig
        metadata:
        spec:
          datastoreType: etcdv3
          etcdEndpoints: {endpoints}
          etcdKeyFile: /etc/cni/net.d/calico-tls/etcd-key
          etcdCertFile: /etc/cni/net.d/calico-tls/etcd-cert
          etcdCACertFile: /etc/cni/net.d/calico-tls/etcd-ca
    - { path: /etc/cni/net.d/calico-tls/etcd-ca, pki: ca.crt }
    - { path: /etc/cni/net.d/calico-tls/etcd-cert, pki: client.crt }
    - { path: /etc/cni/net.d/calico-tls/etcd-key, mode: "0600", pki: client.key }
    - path: /etc/cni/net.d/10-calico.conflist
      text: |
        {
          "name": "k8s-pod-network",
          "cniVersion": "0.3.1",
          "plugins": [
            {
              "type": "calico",
              "log_level": "info",
              "etcd_endpoints": "{endpoints}",
              "etcd_key_file": "/etc/cni/net.d/calico-tls/etcd-key",
              "etcd_cert_file": "/etc/cni/net.d/calico-tls/etcd-cert",
              "etcd_ca_cert_file": "/etc/cni/net.d/calico-tls/etcd-ca",
              "ipam": { "type": "calico-ipam" },
              "policy": { "type": "k8s" },
              "kubernetes": { "kubeconfig": "/etc/kubernetes/kubeconfig" }
            },
            { "type": "portmap", "snat": true, "capabilities": { "portMappings": true } }
          ]
        }
    - { path: /opt/cni/bin/calico, says: v3.17.1 }
    - { path: /opt/cni/bin/calico-ipam, says: v3.17.1 }
    - { path: /opt/cni/bin/portmap, says: CNI portmap plugin v0.8.7 }
    - { path: /opt/cni/bin/loopback, says: CNI loopback plugin v0.8.7 }
    - { path: /var/lib/cni/networks/k8s-pod-network/last_reserved_ip.0, text: 192.168.0.1 }
master:
  packages: [kubectl]
  files:
    - { path: /etc/kubernetes/pki }
    - { path: /etc/kubernetes/pki/ca.pem, pki: ca.pem }
    - { path: /etc/kubernetes/pki/ca-key.pem, mode: "0600", pki: ca-key.pem }
    - { path: /etc/kubernetes/pki/apiserver.pem, pki: apiserver.pem }
    - { path: /etc/kubernetes/pki/apiserver-key.pem, mode: "0600", pki: apiserver-key.pem }
    - { path: /etc/kubernetes/pki/admin.pem, pki: admin.pem }
    - { path: /etc/kubernetes/pki/admin-key.pem, mode: "0600", pki: admin-key.pem }
    - { path: /etc/kubernetes/pki/sa.key, mode: "0600", pki: sa.key }
    - { path: /etc/kubernetes/pki/sa.pub, pki: sa.pub }
    - { path: /etc/kubernetes/pki/front-proxy-ca.pem, pki: front-proxy-ca.pem }
    - { path: /etc/kubernetes/pki/front-proxy-client.pem, pki: front-proxy-client.pem }
    - { path: /etc/kubernetes/pki/front-proxy-client-key.pem, mode: "0600", pki: front-proxy-client-key.pem }
    - path: /etc/kubernetes/kubeadminconfig
      text: |
        apiVersion: v1
        kind: Config
        clusters:
        - cluster:
            server: {server}
            certificate-authority: /etc/kubernetes/pki/ca.pem
          name: kubernetes
        - name: local
          cluster:
            server: {server}
            certificate-authority: /etc/kubernetes/pki/ca.pem
        users:
        - name: admin
          user:
            client-certificate: /etc/kubernetes/pki/admin.pem
            client-key: /etc/kubernetes/pki/admin-key.pem
        contexts:
        - context:
            cluster: kubernetes
            user: admin
          name: default
        current-context: default
    - path: /etc/kubernetes/admin.conf
      mode: "0600"
      text: |
        apiVersion: v1
        kind: Config
        clusters:
        - cluster:
            certificate-authority-data: {b64 ca.pem}
            server: https://{address}:6443
          name: kubernetes
        contexts:
        - context:
            cluster: kubernetes
            user: kubernetes-admin
          name: kubernetes-admin@kubernetes
        current-context: kubernetes-admin@kubernetes
        users:
        - name: kubernetes-admin
          user:
            client-certificate-data: {b64 admin.pem}
            client-key-data: {b64 admin-key.pem}
    - path: /etc/kubernetes/encryption.yaml
      mode: "0600"
      text: |
        apiVersion: apiserver.config.k8s.io/v1
        kind: EncryptionConfiguration
        resources:
        - resources:
          - secrets
          providers:
          - aescbc:
              keys:
              - name: key1
                secret: {b64 encryption-key}
          - identity: {}
    - path: /etc/kubernetes/addon/calico.yaml
      text: |
        # Calico on etcd
        kind: ConfigMap
        apiVersion: v1
        metadata:
          name: calico-config
          namespace: kube-system
        data:
          # every member of the cluster's etcd
          etcd_endpoints: "{endpoints}"
          etcd_ca: "/calico-secrets/etcd-ca"
          etcd_cert: "/calico-secrets/etcd-cert"
          etcd_key: "/calico-secrets/etcd-key"
          calico_backend: "bird"
        ---
        apiVersion: v1
        kind: Secret
        type: Opaque
        metadata:
          name: calico-etcd-secrets
          namespace: kube-system
        data:
          etcd-key: {b64 client.key}
          etcd-cert: {b64 client.crt}
          etcd-ca: {b64 ca.crt}
        ---
        apiVersion: v1
        kind: ServiceAccount
        metadata:
          name: calico-node
          namespace: kube-system
        ---
        kind: DaemonSet
        apiVersion: apps/v1
        metadata:
          name: calico-node
          namespace: kube-system
          labels:
            k8s-app: calico-node
        spec:
          selector:
            matchLabels:
              k8s-app: calico-node
          updateStrategy:
            type: RollingUpdate
            rollingUpdate:
              maxUnavailable: 1
          template:
            metadata:
              labels:
                k8s-app: calico-node
            spec:
              hostNetwork: true
              tolerations:
              - effect: NoSchedule
                operator: Exists
              - key: CriticalAddonsOnly
                operator: Exists
              - effect: NoExecute
                operator: Exists
              serviceAccountName: calico-node
              terminationGracePeriodSeconds: 0
              containers:
              - name: calico-node
                image: registry.example.com/calico/node:v3.17.1
                imagePullPolicy: IfNotPresent
                env:
                - name: ETCD_ENDPOINTS
                  valueFrom:
                    configMapKeyRef:
                      name: calico-config
                      key: etcd_endpoints
                - name: NODENAME
                  valueFrom:
                    fieldRef:
                      fieldPath: spec.nodeName
                volumeMounts:
                - mountPath: /calico-secrets
                  name: etcd-certs
                - mountPath: /var/lib/calico
                  name: var-lib-calico
              volumes:
              - name: var-lib-calico
                hostPath:
                  path: /var/lib/calico
              - name: etcd-certs
                secret:
                  secretName: calico-etcd-secrets
                  defaultMode: 0400
    - path: /etc/kubernetes/manifests/kube-apiserver.json
      text: |
        {
          "kind": "Pod",
          "apiVersion": "v1",
          "metadata": {
            "name": "kube-apiserver",
            "namespace": "kube-system",
            "labels": {
              "component": "kube-apiserver",
              "tier": "control-plane"
            }
          },
          "spec": {
            "hostNetwork": true,
            "priorityClassName": "system-node-critical",
            "volumes": [
              {
                "name": "kubernetes",
                "hostPath": { "path": "/etc/kubernetes" }
              },
              {
                "name": "etcd-ssl",
                "hostPath": { "path": "/etc/etcd/ssl" }
              }
            ],
            "containers": [
              {
                "name": "kube-apiserver",
                "image": "registry.example.com/kube-apiserver:v1.20.1",
                "imagePullPolicy": "IfNotPresent",
                "command": [
                  "kube-apiserver",
                  "--allow-privileged=true",
                  "--authorization-mode=RBAC",
                  "--client-ca-file=/etc/kubernetes/pki/ca.pem",
                  "--enable-admission-plugins=NodeRestriction",
                  "--encryption-provider-config=/etc/kubernetes/encryption.yaml",
                  "--kubelet-client-certificate=/etc/kubernetes/pki/admin.pem",
                  "--kubelet-client-key=/etc/kubernetes/pki/admin-key.pem",
        	  "--advertise-address={address}",
                  "--requestheader-client-ca-file=/etc/kubernetes/pki/front-proxy-ca.pem",
                  "--requestheader-allowed-names=front-proxy-client",
                  "--requestheader-extra-headers-prefix=X-Remote-Extra-",
                  "--requestheader-group-headers=X-Remote-Group",
                  "--requestheader-username-headers=X-Remote-User",
                  "--proxy-client-cert-file=/etc/kubernetes/pki/front-proxy-client.pem",
                  "--proxy-client-key-file=/etc/kubernetes/pki/front-proxy-client-key.pem",
                  "--insecure-port=0",
                  "--secure-port=6443",
                  "--service-account-issuer=https://kubernetes.default.svc.cluster.local",
                  "--service-account-key-file=/etc/kubernetes/pki/sa.pub",
                  "--service-account-signing-key-file=/etc/kubernetes/pki/sa.key",
                  "--service-cluster-ip-range=100.64.0.0/16",
                  "--storage-backend=etcd3",
                  "--tls-cert-file=/etc/kubernetes/pki/apiserver.pem",
                  "--tls-private-key-file=/etc/kubernetes/pki/apiserver-key.pem",
                  "--etcd-cafile=/etc/etcd/ssl/ca.crt",
                  "--etcd-certfile=/etc/etcd/ssl/client.crt",
                  "--etcd-keyfile=/etc/etcd/ssl/client.key",
                  "--etcd-servers={endpoints}"
                ],
                "livenessProbe": {
                  "httpGet": { "host": "127.0.0.1", "path": "/livez", "port": 6443, "scheme": "HTTPS" },
                  "initialDelaySeconds": 30,
                  "timeoutSeconds": 15,
                  "failureThreshold": 8
                },
                "volumeMounts": [
                  {
                    "name": "kubernetes",
                    "mountPath": "/etc/kubernetes",
                    "readOnly": true
                  },
                  {
                    "name": "etcd-ssl",
                    "mountPath": "/etc/etcd/ssl",
                    "readOnly": true
                  }
                ]
              }
            ]
          }
        }
    - path: /etc/kubernetes/manifests/kube-controller-manager.json
      text: |
        {
          "kind": "Pod",
          "apiVersion": "v1",
          "metadata": {
            "name": "kube-controller-manager",
            "namespace": "kube-system",
            "labels": { "component": "kube-controller-manager", "tier": "control-plane" }
          },
          "spec": {
            "hostNetwork": true,
            "priorityClassName": "system-node-critical",
            "volumes": [{ "name": "kubernetes", "hostPath": { "path": "/etc/kubernetes" } }],
            "containers": [
              {
                "name": "kube-controller-manager",
                "image": "registry.example.com/kube-controller-manager:v1.20.1",
                "imagePullPolicy": "IfNotPresent",
                "command": [
                  "kube-controller-manager",
                  "--master=https://{address}:6443",
                  "--kubeconfig=/etc/kubernetes/kubeadminconfig",
                  "--authentication-kubeconfig=/etc/kubernetes/kubeadminconfig",
                  "--authorization-kubeconfig=/etc/kubernetes/kubeadminconfig",
                  "--leader-elect=true",
                  "--port=0",
                  "--root-ca-file=/etc/kubernetes/pki/ca.pem",
                  "--cluster-signing-cert-file=/etc/kubernetes/pki/ca.pem",
                  "--cluster-signing-key-file=/etc/kubernetes/pki/ca-key.pem",
                  "--service-account-private-key-file=/etc/kubernetes/pki/sa.key",
                  "--service-cluster-ip-range=100.64.0.0/16"
                ],
                "livenessProbe": {
                  "httpGet": { "host": "127.0.0.1", "path": "/healthz", "port": 10257, "scheme": "HTTPS" },
                  "initialDelaySeconds": 30,
                  "timeoutSeconds": 15,
                  "failureThreshold": 8
                },
                "volumeMounts": [{ "name": "kubernetes", "mountPath": "/etc/kubernetes", "readOnly": true }]
              }
            ]
          }
        }
    - path: /etc/kubernetes/manifests/kube-scheduler.json
      text: |
        {
          "kind": "Pod",
          "apiVersion": "v1",
          "metadata": {
            "name": "kube-scheduler",
            "namespace": "kube-system",
            "labels": { "component": "kube-scheduler", "tier": "control-plane" }
          },
          "spec": {
            "hostNetwork": true,
            "priorityClassName": "system-node-critical",
            "volumes": [{ "name": "kubernetes", "hostPath": { "path": "/etc/kubernetes" } }],
            "containers": [
              {
                "name": "kube-scheduler",
                "image": "registry.example.com/kube-scheduler:v1.20.1",
                "imagePullPolicy": "IfNotPresent",
                "command": [
                  "kube-scheduler",
                  "--kubeconfig=/etc/kubernetes/kubeadminconfig",
                  "--authentication-kubeconfig=/etc/kubernetes/kubeadminconfig",
                  "--authorization-kubeconfig=/etc/kubernetes/kubeadminconfig",
                  "--leader-elect=true",
                  "--port=0",
                  "--master=https://{address}:6443"
                ],
                "livenessProbe": {
                  "httpGet": { "host": "127.0.0.1", "path": "/healthz", "port": 10259, "scheme": "HTTPS" },
                  "initialDelaySeconds": 30,
                  "timeoutSeconds": 15,
                  "failureThreshold": 8
                },
                "volumeMounts": [{ "name": "kubernetes", "mountPath": "/etc/kubernetes", "readOnly": true }]
              }
            ]
          }
        }
# Directory for signing certificates, only on the first master.
workshop:
  - { path: /opt/kubernetes/pki }
  - { path: /opt/kubernetes/pki/ca.pem, pki: ca.pem }
  - { path: /opt/kubernetes/pki/ca-key.pem, mode: "0600", pki: ca-key.pem }
  - { path: /opt/kubernetes/pki/apiserver.pem, pki: apiserver.pem }
  - { path: /opt/kubernetes/pki/apiserver-key.pem, mode: "0600", pki: apiserver-key.pem }
  - { path: /opt/kubernetes/pki/admin.pem, pki: admin.pem }
  - { path: /opt/kubernetes/pki/admin-key.pem, mode: "0600", pki: admin-key.pem }
  # `IP.2` is missing in the written runbook, too.
  - path: /opt/kubernetes/pki/openssl.conf
    text: |
      [req]
      req_extensions = v3_req
      distinguished_name = req_distinguished_name
      [req_distinguished_name]
      [ v3_req ]
      basicConstraints = CA:FALSE
      keyUsage = nonRepudiation, digitalSignature, keyEncipherment
      subjectAltName = @alt_names
      [alt_names]
      DNS.1 = kubernetes
      DNS.2 = kubernetes.default
      DNS.3 = kubernetes.default.svc
      DNS.4 = kubernetes.default.svc.cluster.local
      IP.1 = 127.0.0.1
      IP.3 = 100.64.0.1
      {addresses}
worker:
  files:
    - { path: /etc/kubernetes/pki }
    - { path: /etc/kubernetes/pki/ca.pem, pki: ca.pem }
    - { path: /etc/kubernetes/pki/admin.pem, pki: admin.pem }
    - { path: /etc/kubernetes/pki/admin-key.pem, mode: "0600", pki: admin-key.pem }
    # From the written runbook, with its uneven indentation.
    - path: /opt/nginx/nginx.conf
      text: |
        load_module /usr/lib/nginx/modules/ngx_stream_module.so;
        error_log stderr notice;

        worker_processes auto;
        events {
          multi_accept on;
          use epoll;
          worker_connections 1024;
        }

        stream {
            upstream kube_apiserver {
                least_conn;
                                {servers}
                    }

            server {
                listen        0.0.0.0:{port};
                proxy_pass    kube_apiserver;
                proxy_timeout 10m;
                proxy_connect_timeout 1s;
            }
        }
# Objects in the API, in addition to those in calico.yaml. `{b64 token}` is the token of the service account.
objects: |
  apiVersion: v1
  kind: ServiceAccount
  metadata: { name: default, namespace: kube-system }
  ---
  apiVersion: v1
  kind: Secret
  type: kubernetes.io/service-account-token
  metadata:
    name: default-token-5xk7q
    namespace: kube-system
    annotations: { kubernetes.io/service-account.name: default }
  data:
    ca.crt: {b64 ca.pem}
    namespace: a3ViZS1zeXN0ZW0=
    token: {b64 token}

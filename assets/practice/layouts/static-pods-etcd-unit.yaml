# As kubespray makes it: kubeadm, and etcd as a unit, on the masters or on the hosts of `etcd:`. Its certificates have the
# names of the hosts. The first master is the endpoint, and each worker has nginx in a static pod.
like: static-pods-etcd-hosts
replace:
  /etc/kubernetes/pki/etcd/ca.crt: /etc/ssl/etcd/ssl/ca.pem
  /etc/kubernetes/pki/apiserver-etcd-client.crt: "/etc/ssl/etcd/ssl/node-{first}.pem"
  /etc/kubernetes/pki/apiserver-etcd-client.key: "/etc/ssl/etcd/ssl/node-{first}-key.pem"
  "- --allow-privileged=true": |-
    - --allow-privileged=true
                  - "--bind-address=::"
  "pki, readOnly: true }\n            hostNetwork: true\n            volumes:": |-
    pki, readOnly: true }
                  - { name: etcd-certs-0, mountPath: /etc/ssl/etcd/ssl, readOnly: true }
                hostNetwork: true
                volumes:
                - { name: etcd-certs-0, hostPath: { path: /etc/ssl/etcd/ssl, type: DirectoryOrCreate } }
  "- --kubeconfig=/etc/kubernetes/scheduler.conf": |-
    - --config=/etc/kubernetes/kubescheduler-config.yaml
                  - --kubeconfig=/etc/kubernetes/scheduler.conf
  "scheduler.conf, readOnly: true }\n            hostNetwork: true\n            volumes:": |-
    scheduler.conf, readOnly: true }
                  - { name: kubescheduler-config, mountPath: /etc/kubernetes/kubescheduler-config.yaml, readOnly: true }
                hostNetwork: true
                volumes:
                - { name: kubescheduler-config, hostPath: { path: /etc/kubernetes/kubescheduler-config.yaml } }
  "apiServer:\n": |
    apiServer:
          extraArgs:
          - name: bind-address
            value: '::'
  "scheduler: {}": |-
    scheduler:
          extraArgs:
          - name: config
            value: /etc/kubernetes/kubescheduler-config.yaml
          extraVolumes:
          - hostPath: /etc/kubernetes/kubescheduler-config.yaml
            mountPath: /etc/kubernetes/kubescheduler-config.yaml
            name: kubescheduler-config
            readOnly: true
  /etc/kubernetes/pki: /etc/kubernetes/ssl
  /usr/bin/: /usr/local/bin/
  "api.example.com:6443\n          contexts:\n          - name: default-context": "localhost:6443\n          contexts:\n          - name: default-context"
  "api.example.com:6443": "{first_address}:6443"
  api.example.com: lb-apiserver.kubernetes.local
without: [/usr/lib/systemd]
member: "etcd{number}"
preinstalled:
  master: [/usr/local/bin/containerd, /etc/systemd/system/containerd.service, /etc/hosts]
etcd_certificates:
  - { name: etcd-ca, subject: CN=etcd-ca, days: 36500 }
  - name: "member-{name}"
    each: member
    ca: etcd-ca
    subject: "CN=etcd-member-{name}"
    usage: both
    days: 36500
    sans: &all [localhost, "{each member}{name}", etcd.kube-system.svc.cluster.local, etcd.kube-system.svc, etcd.kube-system, etcd,
                "{each member}{address}", 127.0.0.1, "::1"]
  - { name: "admin-{name}", each: member, ca: etcd-ca, subject: "CN=etcd-admin-{name}", usage: both, days: 36500, sans: *all }
  - { name: "node-{name}", each: master, ca: etcd-ca, subject: "CN=etcd-node-{name}", usage: both, days: 36500, sans: *all }
etcd_client:
  - { path: /etc/ssl/etcd, owner: "etcd:root", mode: "0700" }
  - { path: /etc/ssl/etcd/ssl, owner: "etcd:root", mode: "0700" }
  - { path: /usr/local/share/ca-certificates/etcd-ca.crt, pki: etcd-ca.pem }
  - { path: "/etc/ssl/etcd/ssl/ca.pem", pki: "etcd-ca.pem", owner: "etcd:root", mode: "0640" }
  - { path: "/etc/ssl/etcd/ssl/node-{name}.pem", pki: "node-{name}.pem", each: master, owner: "etcd:root", mode: "0640" }
  - { path: "/etc/ssl/etcd/ssl/node-{name}-key.pem", pki: "node-{name}-key.pem", each: master, owner: "etcd:root", mode: "0640" }
etcd:
  users: [etcd]
  units: [etcd]
  files:
    - { path: /var/lib/etcd, mode: "0700" }
    - { path: /etc/ssl/etcd, owner: "etcd:root", mode: "0700" }
    - { path: /etc/ssl/etcd/ssl, owner: "etcd:root", mode: "0700" }
    - { path: /usr/local/share/ca-certificates/etcd-ca.crt, pki: etcd-ca.pem }
    - { path: "/etc/ssl/etcd/ssl/ca.pem", pki: "etcd-ca.pem", owner: "etcd:root", mode: "0640" }
    - { path: "/etc/ssl/etcd/ssl/ca-key.pem", pki: "etcd-ca-key.pem", owner: "etcd:root", mode: "0640" }
    - { path: "/etc/ssl/etcd/ssl/member-{name}.pem", pki: "member-{name}.pem", each: member, owner: "etcd:root", mode: "0640" }
    - { path: "/etc/ssl/etcd/ssl/member-{name}-key.pem", pki: "member-{name}-key.pem", each: member, owner: "etcd:root", mode: "0640" }
    - { path: "/etc/ssl/etcd/ssl/admin-{name}.pem", pki: "admin-{name}.pem", each: member, owner: "etcd:root", mode: "0640" }
    - { path: "/etc/ssl/etcd/ssl/admin-{name}-key.pem", pki: "admin-{name}-key.pem", each: member, owner: "etcd:root", mode: "0640" }
    - { path: "/etc/ssl/etcd/ssl/node-{name}.pem", pki: "node-{name}.pem", each: master, owner: "etcd:root", mode: "0640" }
    - { path: "/etc/ssl/etcd/ssl/node-{name}-key.pem", pki: "node-{name}-key.pem", each: master, owner: "etcd:root", mode: "0640" }
    # The first host has made them.
    - { path: "/etc/ssl/etcd/ssl/ca.pem", pki: "etcd-ca.pem", only: first-member }
    - { path: "/etc/ssl/etcd/ssl/ca-key.pem", pki: "etcd-ca-key.pem", only: first-member, mode: "0600" }
    - { path: "/etc/ssl/etcd/ssl/member-{name}.pem", pki: "member-{name}.pem", each: member, only: first-member }
    - { path: "/etc/ssl/etcd/ssl/member-{name}-key.pem", pki: "member-{name}-key.pem", each: member, only: first-member, mode: "0600" }
    - { path: "/etc/ssl/etcd/ssl/admin-{name}.pem", pki: "admin-{name}.pem", each: member, only: first-member }
    - { path: "/etc/ssl/etcd/ssl/admin-{name}-key.pem", pki: "admin-{name}-key.pem", each: member, only: first-member, mode: "0600" }
    - { path: "/etc/ssl/etcd/ssl/node-{name}.pem", pki: "node-{name}.pem", each: master, only: first-member }
    - { path: "/etc/ssl/etcd/ssl/node-{name}-key.pem", pki: "node-{name}-key.pem", each: master, only: first-member, mode: "0600" }
    - path: /etc/etcd.env
      mode: "0640"
      text: |
        ETCD_DATA_DIR=/var/lib/etcd
        ETCD_ADVERTISE_CLIENT_URLS=https://{address}:2379
        ETCD_INITIAL_ADVERTISE_PEER_URLS=https://{address}:2380
        ETCD_INITIAL_CLUSTER_STATE=existing
        ETCD_METRICS=basic
        ETCD_LISTEN_CLIENT_URLS=https://{address}:2379,https://127.0.0.1:2379
        ETCD_INITIAL_CLUSTER_TOKEN=k8s_etcd
        ETCD_LISTEN_PEER_URLS=https://{address}:2380
        ETCD_NAME={member}
        ETCD_INITIAL_CLUSTER={initial_cluster}
        ETCD_ELECTION_TIMEOUT=5000
        ETCD_HEARTBEAT_INTERVAL=250
        ETCD_PROXY=off
        ETCD_AUTO_COMPACTION_RETENTION=8
        ETCD_SNAPSHOT_COUNT=100000
        ETCD_QUOTA_BACKEND_BYTES=2147483648

        # TLS settings
        ETCD_TRUSTED_CA_FILE=/etc/ssl/etcd/ssl/ca.pem
        ETCD_CERT_FILE=/etc/ssl/etcd/ssl/member-{name}.pem
        ETCD_KEY_FILE=/etc/ssl/etcd/ssl/member-{name}-key.pem
        ETCD_CLIENT_CERT_AUTH=true
        ETCD_PEER_TRUSTED_CA_FILE=/etc/ssl/etcd/ssl/ca.pem
        ETCD_PEER_CERT_FILE=/etc/ssl/etcd/ssl/member-{name}.pem
        ETCD_PEER_KEY_FILE=/etc/ssl/etcd/ssl/member-{name}-key.pem
        ETCD_PEER_CLIENT_CERT_AUTH=True

        # CLI settings
        ETCDCTL_ENDPOINTS=https://127.0.0.1:2379
        ETCDCTL_CACERT=/etc/ssl/etcd/ssl/ca.pem
        ETCDCTL_KEY=/etc/ssl/etcd/ssl/admin-{name}-key.pem
        ETCDCTL_CERT=/etc/ssl/etcd/ssl/admin-{name}.pem

        ETCD_EXPERIMENTAL_INITIAL_CORRUPT_CHECK=True
        ETCD_EXPERIMENTAL_WATCH_PROGRESS_NOTIFY_INTERVAL=5s
    - path: /etc/systemd/system/etcd.service
      text: |
        [Unit]
        Description=etcd
        After=network.target

        [Service]
        Type=notify
        User=root
        EnvironmentFile=/etc/etcd.env
        ExecStart=/usr/local/bin/etcd
        NotifyAccess=all
        Restart=always
        RestartSec=10s

        [Install]
        WantedBy=multi-user.target
    - { path: /usr/local/bin/etcd, program: etcd }
    - { path: /usr/local/bin/etcdctl, program: etcdctl }
    - { path: /usr/local/bin/etcdutl, program: etcdutl }
    - path: /usr/local/bin/etcdctl.sh
      mode: "0755"
      text: |
        #!/bin/bash
        etcdctl \
          --cacert /etc/ssl/etcd/ssl/ca.pem \
          --cert /etc/ssl/etcd/ssl/admin-{name}.pem \
          --key /etc/ssl/etcd/ssl/admin-{name}-key.pem "$@"
add:
  texts:
    proxy_server: "server: https://127.0.0.1:6443"
  kubernetes:
    node:
      users: [kube]
      files:
        - { path: /etc/hosts, text: "127.0.0.1 localhost\n" }
        - { path: /etc/kubernetes, owner: "kube:root" }
        - { path: /etc/kubernetes/manifests, owner: "kube:root" }
        - { path: /etc/kubernetes/pki, link: /etc/kubernetes/ssl }
        - path: /etc/systemd/system/kubelet.service
          text: |
            [Unit]
            Description=Kubernetes Kubelet Server
            After=containerd.service
            Wants=containerd.service

            [Service]
            EnvironmentFile=-/etc/kubernetes/kubelet.env
            ExecStart=/usr/local/bin/kubelet \
                $KUBE_LOGTOSTDERR \
                $KUBE_LOG_LEVEL \
                $KUBELET_API_SERVER \
                $KUBELET_ADDRESS \
                $KUBELET_PORT \
                $KUBELET_HOSTNAME \
                $KUBELET_ARGS \
                $DOCKER_SOCKET \
                $KUBELET_NETWORK_PLUGIN \
                $KUBELET_VOLUME_PLUGIN \
                $KUBELET_CLOUDPROVIDER
            Restart=always
            RestartSec=10s

            [Install]
            WantedBy=multi-user.target
        - path: /etc/kubernetes/kubelet.env
          mode: "0600"
          text: |
            KUBE_LOG_LEVEL="--v=2"
            KUBELET_ADDRESS="--node-ip={address}"
            KUBELET_HOSTNAME="--hostname-override={fqdn}"

            KUBELET_ARGS="--bootstrap-kubeconfig=/etc/kubernetes/bootstrap-kubelet.conf \
            --config=/etc/kubernetes/kubelet-config.yaml \
            --kubeconfig=/etc/kubernetes/kubelet.conf \
            --runtime-cgroups=/system.slice/containerd.service \
             "
            KUBELET_CLOUDPROVIDER=""
        - path: /etc/kubernetes/kubelet-config.yaml
          mode: "0600"
          text: |
            apiVersion: kubelet.config.k8s.io/v1beta1
            kind: KubeletConfiguration
            authentication:
              x509:
                clientCAFile: /etc/kubernetes/ssl/ca.crt
            staticPodPath: /etc/kubernetes/manifests
            containerRuntimeEndpoint: unix:///run/containerd/containerd.sock
            address: "{address}"
            rotateCertificates: true
    master:
      users: [etcd]
      files:
        - { path: /root/.kube, mode: "0700" }
        - { path: /root/.kube/config, mode: "0600", kubeconfig: { user: admin, server: "{first_address}:6443" } }
        - path: /etc/kubernetes/kubescheduler-config.yaml
          text: |
            apiVersion: kubescheduler.config.k8s.io/v1
            kind: KubeSchedulerConfiguration
            clientConnection:
              kubeconfig: "/etc/kubernetes/scheduler.conf"
        - path: /etc/kubernetes/kubeadm-config.yaml
          mode: "0640"
          text: |
            apiVersion: kubeadm.k8s.io/v1beta4
            kind: InitConfiguration
            localAPIEndpoint:
              advertiseAddress: "{address}"
              bindPort: 6443
            nodeRegistration:
              name: "{fqdn}"
            ---
            {text cluster_configuration}
        - path: /etc/kubernetes/kubeadm-controlplane.yaml
          only: later-masters
          mode: "0640"
          text: |
            apiVersion: kubeadm.k8s.io/v1beta4
            kind: JoinConfiguration
            discovery:
              bootstrapToken:
                apiServerEndpoint: "{first_address}:6443"
                token: abcdef.0123456789abcdef
                unsafeSkipCAVerification: true
            controlPlane:
              localAPIEndpoint:
                advertiseAddress: "{address}"
                bindPort: 6443
            nodeRegistration:
              name: {fqdn}
    worker:
      files:
        - path: /etc/nginx/nginx.conf
          text: |
            error_log stderr notice;
            worker_processes 2;

            events {
              worker_connections 16384;
            }

            stream {
              upstream kube_apiserver {
                least_conn;
                {each master}server {address}:6443;
              }

              server {
                listen        127.0.0.1:6443;
                proxy_pass    kube_apiserver;
                proxy_timeout 10m;
                proxy_connect_timeout 1s;
              }
            }

            http {
              server {
                listen 8081;
                location /healthz {
                  access_log off;
                  return 200;
                }
              }
            }
        - path: /etc/kubernetes/manifests/nginx-proxy.yml
          mode: "0640"
          text: |
            apiVersion: v1
            kind: Pod
            metadata:
              name: nginx-proxy
              namespace: kube-system
              labels:
                k8s-app: kube-nginx
              annotations:
                nginx-cfg-checksum: "{sha1 /etc/nginx/nginx.conf}"
            spec:
              hostNetwork: true
              containers:
              - name: nginx-proxy
                image: docker.io/library/nginx:1.28.0-alpine
                livenessProbe:
                  httpGet: { path: /healthz, port: 8081 }
                volumeMounts:
                - { name: etc-nginx, mountPath: /etc/nginx, readOnly: true }
              volumes:
              - { name: etc-nginx, hostPath: { path: /etc/nginx } }

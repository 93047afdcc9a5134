# Masters with everything in static pods.
etcd:
  files:
    - { path: /var/lib/etcd, mode: "0700" }
    - { path: /etc/kubernetes/pki/etcd/ca.crt, pki: ca.crt }
    - { path: /etc/kubernetes/pki/etcd/ca.key, mode: "0600", pki: ca.key }
    - { path: /etc/kubernetes/pki/etcd/server.crt, pki: server.crt }
    - { path: /etc/kubernetes/pki/etcd/server.key, mode: "0600", pki: server.key }
    - { path: /etc/kubernetes/pki/etcd/peer.crt, pki: peer.crt }
    - { path: /etc/kubernetes/pki/etcd/peer.key, mode: "0600", pki: peer.key }
    - { path: "/etc/kubernetes/pki/apiserver-etcd-client.crt", pki: client.crt }
    - { path: "/etc/kubernetes/pki/apiserver-etcd-client.key", mode: "0600", pki: client.key }
    - path: /etc/kubernetes/manifests/etcd.yaml
      mode: "0600"
      text: |
        apiVersion: v1
        kind: Pod
        metadata:
          name: etcd
          namespace: kube-system
          labels: { component: etcd, tier: control-plane }
        spec:
          containers:
          - name: etcd
            image: registry.k8s.io/etcd:{etcd}-0
            command:
            - etcd
            - --advertise-client-urls=https://{address}:2379
            - --cert-file=/etc/kubernetes/pki/etcd/server.crt
            - --client-cert-auth=true
            - --data-dir=/var/lib/etcd
            - --initial-advertise-peer-urls=https://{address}:2380
            - --initial-cluster={initial_cluster}
            - --key-file=/etc/kubernetes/pki/etcd/server.key
            - --listen-client-urls=https://127.0.0.1:2379,https://{address}:2379
            - --listen-metrics-urls=http://127.0.0.1:2381
            - --listen-peer-urls=https://{address}:2380
            - --name={member}
            - --peer-cert-file=/etc/kubernetes/pki/etcd/peer.crt
            - --peer-client-cert-auth=true
            - --peer-key-file=/etc/kubernetes/pki/etcd/peer.key
            - --peer-trusted-ca-file=/etc/kubernetes/pki/etcd/ca.crt
            - --snapshot-count=10000
            - --trusted-ca-file=/etc/kubernetes/pki/etcd/ca.crt
            volumeMounts:
            - { name: etcd-data, mountPath: /var/lib/etcd }
            - { name: etcd-certs, mountPath: /etc/kubernetes/pki/etcd }
          hostNetwork: true
          volumes:
          - { name: etcd-certs, hostPath: { path: /etc/kubernetes/pki/etcd } }
          - { name: etcd-data, hostPath: { path: /var/lib/etcd } }
kubernetes:
  version: v1.36.3
  objects: |
    apiVersion: v1
    kind: ConfigMap
    metadata: { name: kubeadm-config, namespace: kube-system }
    data:
      ClusterConfiguration: |
        apiServer: { certSANs: [127.0.0.1, 100.64.0.1] }
        apiVersion: kubeadm.k8s.io/v1beta4
        controlPlaneEndpoint: api.example.com:6443
        kind: ClusterConfiguration
        kubernetesVersion: v1.36.3
    ---
    apiVersion: v1
    kind: ConfigMap
    metadata: { name: kubelet-config, namespace: kube-system }
    data:
      kubelet: |
        apiVersion: kubelet.config.k8s.io/v1beta1
        authentication: { x509: { clientCAFile: /etc/kubernetes/pki/ca.crt } }
        kind: KubeletConfiguration
        rotateCertificates: true
        staticPodPath: /etc/kubernetes/manifests
  node:
    units: [containerd, kubelet]
    files:
      - { path: /usr/bin/kubelet, says: Kubernetes v1.36.3 }
      - { path: /usr/bin/kubeadm, says: v1.36.3 }
      - { path: /usr/bin/crictl, says: crictl version v1.34.0 }
      - { path: /usr/local/bin/containerd, says: "containerd github.com/containerd/containerd/v2 v2.2.10" }
      - path: /etc/hosts
        text: |
          127.0.0.1 localhost
          {each planned}{address} api.example.com
      - path: /etc/systemd/system/containerd.service
        text: |
          [Service]
          ExecStart=/usr/local/bin/containerd
          Restart=always

          [Install]
          WantedBy=multi-user.target
      - path: /usr/lib/systemd/system/kubelet.service
        text: |
          [Unit]
          Description=kubelet: The Kubernetes Node Agent

          [Service]
          ExecStart=/usr/bin/kubelet
          Restart=always
          StartLimitInterval=0
          RestartSec=10

          [Install]
          WantedBy=multi-user.target
      - path: /usr/lib/systemd/system/kubelet.service.d/10-kubeadm.conf
        text: |
          [Service]
          Environment="KUBELET_KUBECONFIG_ARGS=--bootstrap-kubeconfig=/etc/kubernetes/bootstrap-kubelet.conf --kubeconfig=/etc/kubernetes/kubelet.conf"
          Environment="KUBELET_CONFIG_ARGS=--config=/var/lib/kubelet/config.yaml"
          EnvironmentFile=-/var/lib/kubelet/kubeadm-flags.env
          EnvironmentFile=-/etc/default/kubelet
          ExecStart=
          ExecStart=/usr/bin/kubelet $KUBELET_KUBECONFIG_ARGS $KUBELET_CONFIG_ARGS $KUBELET_KUBEADM_ARGS $KUBELET_EXTRA_ARGS
      - { path: /var/lib/kubelet/kubeadm-flags.env, text: "KUBELET_KUBEADM_ARGS=\"--node-ip={address}\"\n" }
      - path: /var/lib/kubelet/config.yaml
        text: |
          apiVersion: kubelet.config.k8s.io/v1beta1
          authentication:
            x509:
              clientCAFile: /etc/kubernetes/pki/ca.crt
          containerRuntimeEndpoint: unix:///run/containerd/containerd.sock
          kind: KubeletConfiguration
          rotateCertificates: true
          staticPodPath: /etc/kubernetes/manifests
      - path: /var/lib/kubelet/pki/kubelet-client-current.pem
        mode: "0600"
        text: "{pem kubelet.pem}{pem kubelet-key.pem}"
      - { path: /etc/cni/net.d/10-pods.conflist, text: '{ "cniVersion": "1.0.0", "name": "pods", "plugins": [] }' }
      - { path: /etc/kubernetes/pki/ca.crt, pki: ca.pem }
      - { path: /etc/kubernetes/manifests }
  master:
    marks:
      labels: { node-role.kubernetes.io/control-plane: "" }
      taint: node-role.kubernetes.io/control-plane
    files:
      - { path: /etc/kubernetes/pki/ca.key, mode: "0600", pki: ca-key.pem }
      - { path: /etc/kubernetes/pki/apiserver.crt, pki: apiserver.pem }
      - { path: /etc/kubernetes/pki/apiserver.key, mode: "0600", pki: apiserver-key.pem }
      - { path: /etc/kubernetes/pki/apiserver-kubelet-client.crt, pki: admin.pem }
      - { path: /etc/kubernetes/pki/apiserver-kubelet-client.key, mode: "0600", pki: admin-key.pem }
      - { path: /etc/kubernetes/pki/front-proxy-ca.crt, pki: front-proxy-ca.pem }
      - { path: /etc/kubernetes/pki/front-proxy-ca.key, mode: "0600", pki: front-proxy-ca-key.pem }
      - { path: /etc/kubernetes/pki/front-proxy-client.crt, pki: front-proxy-client.pem }
      - { path: /etc/kubernetes/pki/front-proxy-client.key, mode: "0600", pki: front-proxy-client-key.pem }
      - { path: /etc/kubernetes/pki/sa.key, mode: "0600", pki: sa.key }
      - { path: /etc/kubernetes/pki/sa.pub, pki: sa.pub }
      - path: /etc/kubernetes/admin.conf
        mode: "0600"
        text: &admin |
          apiVersion: v1
          kind: Config
          clusters:
          - name: kubernetes
            cluster:
              certificate-authority-data: {b64 ca.pem}
              server: https://api.example.com:6443
          contexts:
          - name: kubernetes-admin@kubernetes
            context: { cluster: kubernetes, user: kubernetes-admin }
          current-context: kubernetes-admin@kubernetes
          users:
          - name: kubernetes-admin
            user:
              client-certificate-data: {b64 admin.pem}
              client-key-data: {b64 admin-key.pem}
      - { path: /etc/kubernetes/controller-manager.conf, mode: "0600", text: *admin }
      - { path: /etc/kubernetes/scheduler.conf, mode: "0600", text: *admin }
      - path: /etc/kubernetes/kubelet.conf
        mode: "0600"
        text: |
          apiVersion: v1
          kind: Config
          clusters:
          - name: default-cluster
            cluster:
              certificate-authority-data: {b64 ca.pem}
              server: https://{address}:6443
          contexts:
          - name: default-context
            context: { cluster: default-cluster, user: default-auth }
          current-context: default-context
          users:
          - name: default-auth
            user:
              client-certificate: /var/lib/kubelet/pki/kubelet-client-current.pem
              client-key: /var/lib/kubelet/pki/kubelet-client-current.pem
      - path: /etc/kubernetes/manifests/kube-apiserver.yaml
        mode: "0600"
        text: |
          apiVersion: v1
          kind: Pod
          metadata:
            name: kube-apiserver
            namespace: kube-system
            labels: { component: kube-apiserver, tier: control-plane }
          spec:
            containers:
            - name: kube-apiserver
              image: registry.k8s.io/kube-apiserver:v1.36.3
              command:
              - kube-apiserver
              - --advertise-address={address}
              - --allow-privileged=true
              - --authorization-mode=Node,RBAC
              - --client-ca-file=/etc/kubernetes/pki/ca.crt
              - --enable-admission-plugins=NodeRestriction
              - --enable-bootstrap-token-auth=true
              - --etcd-cafile=/etc/kubernetes/pki/etcd/ca.crt
              - --etcd-certfile=/etc/kubernetes/pki/apiserver-etcd-client.crt
              - --etcd-keyfile=/etc/kubernetes/pki/apiserver-etcd-client.key
              - --etcd-servers=https://127.0.0.1:2379
              - --kubelet-client-certificate=/etc/kubernetes/pki/apiserver-kubelet-client.crt
              - --kubelet-client-key=/etc/kubernetes/pki/apiserver-kubelet-client.key
              - --kubelet-preferred-address-types=InternalIP,ExternalIP,Hostname
              - --proxy-client-cert-file=/etc/kubernetes/pki/front-proxy-client.crt
              - --proxy-client-key-file=/etc/kubernetes/pki/front-proxy-client.key
              - --requestheader-allowed-names=front-proxy-client
              - --requestheader-client-ca-file=/etc/kubernetes/pki/front-proxy-ca.crt
              - --requestheader-extra-headers-prefix=X-Remote-Extra-
              - --requestheader-group-headers=X-Remote-Group
              - --requestheader-username-headers=X-Remote-User
              - --secure-port=6443
              - --service-account-issuer=https://kubernetes.default.svc.cluster.local
              - --service-account-key-file=/etc/kubernetes/pki/sa.pub
              - --service-account-signing-key-file=/etc/kubernetes/pki/sa.key
              - --service-cluster-ip-range=10.96.0.0/12
              - --tls-cert-file=/etc/kubernetes/pki/apiserver.crt
              - --tls-private-key-file=/etc/kubernetes/pki/apiserver.key
              volumeMounts:
              - { name: k8s-certs, mountPath: /etc/kubernetes/pki, readOnly: true }
            hostNetwork: true
            volumes:
            - { name: k8s-certs, hostPath: { path: /etc/kubernetes/pki } }
      - path: /etc/kubernetes/manifests/kube-controller-manager.yaml
        mode: "0600"
        text: |
          apiVersion: v1
          kind: Pod
          metadata:
            name: kube-controller-manager
            namespace: kube-system
            labels: { component: kube-controller-manager, tier: control-plane }
          spec:
            containers:
            - name: kube-controller-manager
              image: registry.k8s.io/kube-controller-manager:v1.36.3
              command:
              - kube-controller-manager
              - --authentication-kubeconfig=/etc/kubernetes/controller-manager.conf
              - --authorization-kubeconfig=/etc/kubernetes/controller-manager.conf
              - --bind-address=127.0.0.1
              - --client-ca-file=/etc/kubernetes/pki/ca.crt
              - --cluster-name=kubernetes
              - --cluster-signing-cert-file=/etc/kubernetes/pki/ca.crt
              - --cluster-signing-key-file=/etc/kubernetes/pki/ca.key
              - --controllers=*,bootstrapsigner,tokencleaner
              - --kubeconfig=/etc/kubernetes/controller-manager.conf
              - --leader-elect=true
              - --requestheader-client-ca-file=/etc/kubernetes/pki/front-proxy-ca.crt
              - --root-ca-file=/etc/kubernetes/pki/ca.crt
              - --service-account-private-key-file=/etc/kubernetes/pki/sa.key
              - --use-service-account-credentials=true
              volumeMounts:
              - { name: k8s-certs, mountPath: /etc/kubernetes/pki, readOnly: true }
              - { name: kubeconfig, mountPath: /etc/kubernetes/controller-manager.conf, readOnly: true }
            hostNetwork: true
            volumes:
            - { name: k8s-certs, hostPath: { path: /etc/kubernetes/pki } }
            - { name: kubeconfig, hostPath: { path: /etc/kubernetes/controller-manager.conf } }
      - path: /etc/kubernetes/manifests/kube-scheduler.yaml
        mode: "0600"
        text: |
          apiVersion: v1
          kind: Pod
          metadata:
            name: kube-scheduler
            namespace: kube-system
            labels: { component: kube-scheduler, tier: control-plane }
          spec:
            containers:
            - name: kube-scheduler
              image: registry.k8s.io/kube-scheduler:v1.36.3
              command:
              - kube-scheduler
              - --authentication-kubeconfig=/etc/kubernetes/scheduler.conf
              - --authorization-kubeconfig=/etc/kubernetes/scheduler.conf
              - --bind-address=127.0.0.1
              - --kubeconfig=/etc/kubernetes/scheduler.conf
              - --leader-elect=true
              volumeMounts:
              - { name: kubeconfig, mountPath: /etc/kubernetes/scheduler.conf, readOnly: true }
            hostNetwork: true
            volumes:
            - { name: kubeconfig, hostPath: { path: /etc/kubernetes/scheduler.conf } }
  worker:
    files:
      - path: /etc/kubernetes/kubelet.conf
        mode: "0600"
        text: |
          apiVersion: v1
          kind: Config
          clusters:
          - name: default-cluster
            cluster:
              certificate-authority-data: {b64 ca.pem}
              server: https://api.example.com:6443
          contexts:
          - name: default-context
            context: { cluster: default-cluster, user: default-auth }
          current-context: default-context
          users:
          - name: default-auth
            user:
              client-certificate: /var/lib/kubelet/pki/kubelet-client-current.pem
              client-key: /var/lib/kubelet/pki/kubelet-client-current.pem

# kubeadm with an external etcd, as in its guide: the hosts of `etcd:` run a static pod under a kubelet without an API.
like: static-pods
replace:
  "--etcd-servers=https://127.0.0.1:2379": "--etcd-servers={endpoints}"
  "pki: apiserver.pem": 'pki: "apiserver-{name}.pem"'
  "pki: apiserver-key.pem": 'pki: "apiserver-{name}-key.pem"'
  "pki: admin": "pki: kubelet-client"
  "{pem kubelet": "{pem kubelet-{name}"
  "pki: ca.crt": "pki: etcd-ca.pem"
  "pki: ca.key": "pki: etcd-ca-key.pem, only: first-member"
  "pki: server.crt": 'pki: "server-{name}.pem"'
  "pki: server.key": 'pki: "server-{name}-key.pem"'
  "pki: peer.crt": 'pki: "peer-{name}.pem"'
  "pki: peer.key": 'pki: "peer-{name}-key.pem"'
  "pki: client.crt": "pki: client.pem"
  "pki: client.key": "pki: client-key.pem"
preinstalled:
  etcd: [/usr, /etc/systemd]
etcd_certificates:
  - { name: etcd-ca, subject: CN=etcd-ca, days: 3650 }
  - { name: "server-{name}", each: member, ca: etcd-ca, subject: "CN={name}", usage: both, days: 365, sans: &own ["{name}", localhost, "{address}", 127.0.0.1, "::1"] }
  - { name: "peer-{name}", each: member, ca: etcd-ca, subject: "CN={name}", usage: both, days: 365, sans: *own }
  - { name: "health-{name}", each: member, ca: etcd-ca, subject: CN=kube-etcd-healthcheck-client, days: 365 }
  - { name: client, ca: etcd-ca, subject: CN=kube-apiserver-etcd-client, days: 365 }
etcd_client:
  - { path: /etc/kubernetes/pki/etcd/ca.crt, pki: etcd-ca.pem }
  - { path: "/etc/kubernetes/pki/apiserver-etcd-client.crt", pki: client.pem }
  - { path: "/etc/kubernetes/pki/apiserver-etcd-client.key", mode: "0600", pki: client-key.pem }
certificates:
  - { name: ca, subject: CN=kubernetes, days: 3650 }
  - { name: front-proxy-ca, subject: CN=front-proxy-ca, days: 3650 }
  - { name: front-proxy-client, ca: front-proxy-ca, subject: CN=front-proxy-client, days: 365 }
  - { name: kubelet-client, ca: ca, subject: "O=kubeadm:cluster-admins/CN=kube-apiserver-kubelet-client", days: 365 }
  - { name: admin, ca: ca, subject: "O=kubeadm:cluster-admins/CN=kubernetes-admin", days: 365 }
  - { name: controller-manager, ca: ca, subject: "CN=system:kube-controller-manager", days: 365 }
  - { name: scheduler, ca: ca, subject: "CN=system:kube-scheduler", days: 365 }
  - { name: "kubelet-{name}", each: host, ca: ca, subject: "O=system:nodes/CN=system:node:{fqdn}", days: 365 }
  - name: "apiserver-{name}"
    each: planned
    ca: ca
    subject: CN=kube-apiserver
    usage: server
    days: 365
    sans: ["{fqdn}", "{address}", "{each master}{name}", "{each master}{address}", api.example.com, localhost, 127.0.0.1, 10.96.0.1,
           kubernetes, kubernetes.default, kubernetes.default.svc, kubernetes.default.svc.cluster.local]
texts:
  cluster_configuration: |
    apiServer:
      certSANs:
      - localhost
      - 127.0.0.1
      {each master}- {name}
      {each master}- {address}
    apiVersion: kubeadm.k8s.io/v1beta4
    certificatesDir: /etc/kubernetes/pki
    controlPlaneEndpoint: api.example.com:6443
    etcd:
      external:
        caFile: /etc/kubernetes/pki/etcd/ca.crt
        certFile: /etc/kubernetes/pki/apiserver-etcd-client.crt
        endpoints:
        {each member}- https://{address}:2379
        keyFile: /etc/kubernetes/pki/apiserver-etcd-client.key
    kind: ClusterConfiguration
    kubernetesVersion: v1.36.3
    networking:
      dnsDomain: cluster.local
      serviceSubnet: 10.96.0.0/12
    scheduler: {}
  proxy_server: "server: https://api.example.com:6443"
add:
  etcd:
    units: [containerd, kubelet]
    files:
      - { path: /etc/kubernetes/pki/etcd/healthcheck-client.crt, pki: "health-{name}.pem" }
      - { path: /etc/kubernetes/pki/etcd/healthcheck-client.key, mode: "0600", pki: "health-{name}-key.pem" }
      - path: /etc/systemd/system/kubelet.service.d/kubelet.conf
        text: |
          apiVersion: kubelet.config.k8s.io/v1beta1
          kind: KubeletConfiguration
          authentication:
            anonymous:
              enabled: false
            webhook:
              enabled: false
          authorization:
            mode: AlwaysAllow
          cgroupDriver: systemd
          address: 127.0.0.1
          containerRuntimeEndpoint: unix:///run/containerd/containerd.sock
          staticPodPath: /etc/kubernetes/manifests
      - path: /etc/systemd/system/kubelet.service.d/20-etcd-service-manager.conf
        text: |
          [Service]
          ExecStart=
          ExecStart=/usr/bin/kubelet --config=/etc/systemd/system/kubelet.service.d/kubelet.conf
          Restart=always
  kubernetes:
    master:
      marks:
        labels: { node-role.kubernetes.io/control-plane: "", node.kubernetes.io/exclude-from-external-load-balancers: "" }
        taint: node-role.kubernetes.io/control-plane
      files:
        - { path: /usr/bin/kubectl, says: "Client Version: v1.36.3" }
        - { path: /etc/kubernetes/controller-manager.conf, mode: "0600", kubeconfig: { user: controller-manager, server: "{address}:6443" } }
        - { path: /etc/kubernetes/scheduler.conf, mode: "0600", kubeconfig: { user: scheduler, server: "{address}:6443" } }
    worker:
      marks: {}
    objects: |
      apiVersion: v1
      kind: ConfigMap
      metadata: { name: kubeadm-config, namespace: kube-system }
      data:
        ClusterConfiguration: |
          {text cluster_configuration}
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
      ---
      apiVersion: v1
      kind: ConfigMap
      metadata: { name: kube-proxy, namespace: kube-system }
      data:
        kubeconfig.conf: |
          apiVersion: v1
          kind: Config
          clusters:
          - cluster:
              certificate-authority: /var/run/secrets/kubernetes.io/serviceaccount/ca.crt
              {text proxy_server}
            name: default
      ---
      apiVersion: v1
      kind: ConfigMap
      metadata: { name: cluster-info, namespace: kube-public }
      data:
        kubeconfig: |
          apiVersion: v1
          clusters:
          - cluster:
              certificate-authority-data: {b64 ca.pem}
              server: https://api.example.com:6443
            name: ""
          kind: Config

# As KubeKey 4 makes it: kubeadm, and etcd as a unit whose members all have one certificate. In /etc/hosts, the name of the
# API leads to the first master, and on a master to itself.
like: static-pods-etcd-hosts
replace:
  /etc/kubernetes/pki/apiserver-etcd-client: /etc/kubernetes/pki/etcd/client
  "{each planned}{address} api": "{first_address} api"
  api.example.com: lb.kubesphere.local
  /usr/bin/: /usr/local/bin/
  /usr/lib/systemd/: /etc/systemd/
preinstalled:
  # As if the operator had already entered the name of the API.
  master: [/usr/local/bin/containerd, /etc/systemd/system/containerd.service, /etc/hosts]
etcd_certificates:
  - { name: etcd-ca, subject: CN=etcd-ca, days: 3650 }
  - { name: server, ca: etcd-ca, subject: CN=etcd, usage: both, days: 3650, sans: [localhost, "{each member}{name}", "{each member}{address}", 127.0.0.1, "::1"] }
  - { name: client, ca: etcd-ca, subject: CN=etcd, days: 3650 }
etcd:
  users: [etcd]
  units: [etcd]
  files:
    - { path: /var/lib/etcd, mode: "0700" }
    - { path: /etc/ssl/etcd/ssl/ca.crt, pki: etcd-ca.pem }
    - { path: "/etc/ssl/etcd/ssl/server.crt", pki: server.pem }
    - { path: "/etc/ssl/etcd/ssl/server.key", mode: "0600", pki: server-key.pem }
    # The installer keeps this key on its own machine. Here, an operator has copied it.
    - { path: /etc/ssl/etcd/ssl/ca.key, mode: "0600", pki: etcd-ca-key.pem }
    - path: /etc/etcd.env
      text: |
        ETCD_DATA_DIR=/var/lib/etcd
        ETCD_ADVERTISE_CLIENT_URLS=https://{address}:2379
        ETCD_INITIAL_ADVERTISE_PEER_URLS=https://{address}:2380
        ETCD_INITIAL_CLUSTER_STATE=new
        ETCD_METRICS=basic
        ETCD_LISTEN_CLIENT_URLS=https://{address}:2379,https://127.0.0.1:2379
        ETCD_INITIAL_CLUSTER_TOKEN=k8s_etcd
        ETCD_LISTEN_PEER_URLS=https://{address}:2380
        ETCD_NAME={member}
        ETCD_INITIAL_CLUSTER={initial_cluster}
        ETCD_TRUSTED_CA_FILE=/etc/ssl/etcd/ssl/ca.crt
        ETCD_CERT_FILE=/etc/ssl/etcd/ssl/server.crt
        ETCD_KEY_FILE=/etc/ssl/etcd/ssl/server.key
        ETCD_CLIENT_CERT_AUTH=true
        ETCD_PEER_TRUSTED_CA_FILE=/etc/ssl/etcd/ssl/ca.crt
        ETCD_PEER_CERT_FILE=/etc/ssl/etcd/ssl/server.crt
        ETCD_PEER_KEY_FILE=/etc/ssl/etcd/ssl/server.key
        ETCD_PEER_CLIENT_CERT_AUTH=true
        ETCDCTL_ENDPOINTS=https://127.0.0.1:2379
        ETCDCTL_CACERT=/etc/ssl/etcd/ssl/ca.crt
        ETCDCTL_CERT=/etc/ssl/etcd/ssl/server.crt
        ETCDCTL_KEY=/etc/ssl/etcd/ssl/server.key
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
add:
  kubernetes:
    master:
      files:
        - { path: /etc/hosts, text: "127.0.0.1 localhost\n127.0.0.1 lb.kubesphere.local\n" }
        - { path: /root/.kube/config, mode: "0600", kubeconfig: { user: admin, server: "lb.kubesphere.local:6443" } }

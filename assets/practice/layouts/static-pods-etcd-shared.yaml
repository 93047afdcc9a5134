# Like static-pods.yaml, but etcd is a unit, and all its members use one certificate for clients and peers.
like: static-pods
replace:
  /etc/kubernetes/pki/apiserver-etcd-client: /etc/kubernetes/pki/etcd/client
  "https://127.0.0.1:2379": "{endpoints}"
etcd:
  users: [etcd]
  units: [etcd]
  files:
    - { path: /var/lib/etcd, mode: "0700" }
    - { path: /etc/ssl/etcd/ssl/ca.crt, pki: ca.crt }
    - { path: /etc/kubernetes/pki/etcd/ca.crt, pki: ca.crt }
    - { path: "/etc/ssl/etcd/ssl/server.crt", pki: server.crt }
    - { path: "/etc/ssl/etcd/ssl/server.key", mode: "0600", pki: server.key }
    - { path: "/etc/kubernetes/pki/etcd/client.crt", pki: client.crt }
    - { path: "/etc/kubernetes/pki/etcd/client.key", mode: "0600", pki: client.key }
    # The installer keeps this key on its own machine. Here, an operator has copied it.
    - { path: /etc/ssl/etcd/ssl/ca.key, mode: "0600", pki: ca.key }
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

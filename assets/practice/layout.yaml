# Files on the hosts of a practice cluster, by role. The paths are those of the written runbook.
free_mib: 40960
tools: [systemctl, journalctl, sha256sum, stat, find, sed, tar, getent, groupadd, useradd, userdel, runuser, hostnamectl, iptables]
every:
  users: []
  files:
    - { path: /etc, mode: "0755" }
    - { path: /etc/systemd/system, mode: "0755" }
    - { path: /root, mode: "0700" }
    - { path: /tmp, mode: "1777" }
    - { path: /var/tmp, mode: "1777" }
    - { path: /var/lib, mode: "0755" }
    - path: /etc/os-release
      text: |
        PRETTY_NAME="Debian GNU/Linux 12 (bookworm)"
        NAME="Debian GNU/Linux"
        VERSION_ID="12"
        ID=debian
    - { path: /etc/hostname, text: "{name}\n" }
    - { path: /etc/machine-id, mode: "0444", text: "{machine_id}\n" }
    - { path: /etc/passwd, text: "root:x:0:0:root:/root:/bin/bash\n" }
master:
  users: [etcd]
  files:
    - { path: /var/lib/etcd, mode: "0700", owner: etcd }
    - { path: /etc/etcd, owner: etcd }
    - { path: /etc/etcd/ssl, owner: etcd }
    - { path: /etc/etcd/ssl/ca.crt, owner: etcd, pki: ca.crt }
    - { path: /etc/etcd/ssl/ca.key, owner: etcd, mode: "0600", pki: ca.key }
    - { path: /etc/etcd/ssl/server.crt, owner: etcd, pki: server.crt }
    - { path: /etc/etcd/ssl/server.key, owner: etcd, mode: "0600", pki: server.key }
    - { path: /etc/etcd/ssl/peer.crt, owner: etcd, pki: peer.crt }
    - { path: /etc/etcd/ssl/peer.key, owner: etcd, mode: "0600", pki: peer.key }
    - { path: /etc/etcd/ssl/client.crt, owner: etcd, pki: client.crt }
    - { path: /etc/etcd/ssl/client.key, owner: etcd, mode: "0600", pki: client.key }
    - path: /etc/etcd/etcd.conf
      owner: etcd
      text: |
        ETCD_IMAGE_TAG=v{etcd}
        ETCD_SSL_DIR=/etc/etcd/ssl/
        ETCD_OPTS="--name {member} \
          --listen-client-urls https://{address}:2379,https://127.0.0.1:2379 \
          --advertise-client-urls https://{address}:2379 \
          --listen-peer-urls https://{address}:2380 \
          --initial-advertise-peer-urls https://{address}:2380 \
          --initial-cluster {initial_cluster} \
          --initial-cluster-token etcd-k8s-cluster \
          --initial-cluster-state new \
          --client-cert-auth \
          --trusted-ca-file /etc/etcd/ssl/ca.crt \
          --cert-file /etc/etcd/ssl/server.crt \
          --key-file /etc/etcd/ssl/server.key \
          --peer-client-cert-auth \
          --peer-trusted-ca-file /etc/etcd/ssl/ca.crt \
          --peer-cert-file /etc/etcd/ssl/peer.crt \
          --peer-key-file /etc/etcd/ssl/peer.key \
          --auto-compaction-retention 1 \
          --data-dir=/var/lib/etcd \
          --metrics basic"
    - path: /etc/systemd/system/etcd.service
      text: |
        [Unit]
        Description=etcd server
        After=network.target

        [Service]
        WorkingDirectory=/var/lib/etcd
        EnvironmentFile=-/etc/etcd/etcd.conf
        User=etcd
        ExecStart=/usr/local/bin/etcd $ETCD_OPTS
        Restart=on-failure
        RestartSec=5
        LimitNOFILE=65536

        [Install]
        WantedBy=multi-user.target
    - { path: /usr/local/bin/etcd, program: etcd }
    - { path: /usr/local/bin/etcdctl, program: etcdctl }
    - { path: /usr/local/bin/etcdutl, program: etcdutl }
  units: [etcd]
new_master:
  files:
    - { path: /usr/local/bin, mode: "0755" }
worker:
  files: []

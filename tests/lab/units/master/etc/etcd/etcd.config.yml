name: '@HOST@'
data-dir: /var/lib/etcd
wal-dir: /var/lib/etcd/wal
heartbeat-interval: 250
election-timeout: 5000
listen-peer-urls: 'https://@ADDRESS@:2380'
listen-client-urls: 'https://@ADDRESS@:2379,https://127.0.0.1:2379'
initial-advertise-peer-urls: 'https://@HOST@.@DOMAIN@:2380'
advertise-client-urls: 'https://@HOST@.@DOMAIN@:2379'
discovery:
initial-cluster: '@PEERS@'
initial-cluster-token: 'etcd-k8s-cluster'
initial-cluster-state: 'new'
client-transport-security:
  cert-file: '/etc/kubernetes/pki/etcd/etcd.pem'
  key-file: '/etc/kubernetes/pki/etcd/etcd-key.pem'
  client-cert-auth: true
  trusted-ca-file: '/etc/kubernetes/pki/etcd/etcd-ca.pem'
peer-transport-security:
  cert-file: '/etc/kubernetes/pki/etcd/etcd.pem'
  key-file: '/etc/kubernetes/pki/etcd/etcd-key.pem'
  client-cert-auth: true
  trusted-ca-file: '/etc/kubernetes/pki/etcd/etcd-ca.pem'
log-outputs: [default]
force-new-cluster: false

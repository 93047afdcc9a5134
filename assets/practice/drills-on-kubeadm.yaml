# Texts in a drill for the hand-built cluster, and their replacements on a kubeadm cluster. They apply in this order.
systemctl restart etcd: crictl stop $(crictl ps -aq --name etcd)
systemctl stop etcd: mv /etc/kubernetes/manifests/etcd.yaml /root/
systemctl start etcd: mv /root/etcd.yaml /etc/kubernetes/manifests/
systemctl status etcd: crictl ps -a --name etcd
journalctl -u etcd: crictl logs $(crictl ps -aq --name etcd)
docker restart: crictl stop
"docker ps -qf name=k8s_": "crictl ps -aq --name "
docker ps: crictl ps
docker logs: crictl logs
/etc/etcd/etcd.conf: /etc/kubernetes/manifests/etcd.yaml
etcd.conf: etcd.yaml
/etc/etcd/ssl/client: /etc/kubernetes/pki/apiserver-etcd-client
/etc/etcd/ssl: /etc/kubernetes/pki/etcd
ca*.pem: ca.*
-key.pem: .key
.pem: .crt
.json: .yaml

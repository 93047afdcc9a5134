# shellcheck shell=bash
# Follows facts.sh on the hosts of kubespray, of kubeasz, and of a cluster with external etcd.
for unit in kube-{apiserver,controller-manager,scheduler,proxy,lb}; do
  echo "unit-$unit $(systemctl is-active "$unit") $(systemctl is-enabled "$unit")"
done
echo "servers-running $(pgrep --count --exact 'etcd|kube-apiserver')"
echo "etcd-servers $(pgrep --list-full --exact kube-apiserver | grep -oP -- '--etcd-servers=\K\S+')"
echo "upstreams $(grep -ohP '^\s*server\s+\K[0-9.]+:\d+' /etc/nginx/nginx.conf /etc/kube-lb/conf/kube-lb.conf | paste -sd' ')"
echo "proxy-serves $(curl --silent --insecure --max-time 5 --output /dev/null https://127.0.0.1:6443/ && echo yes)"
if [ -f /etc/etcd.env ]; then
  echo "etcd-name $(sed -n 's/^ETCD_NAME=//p' /etc/etcd.env)"
  echo "etcd-pairs $(grep -ohP '(member|admin)-\w+(?=.*pem)' /etc/etcd.env /usr/local/bin/etcdctl.sh | sort -u | paste -sd' ')"
  echo "etcd-ssl $(stat -c '%a %U:%G' /etc/ssl/etcd/ssl)"
  echo "etcd-copies $(sha256sum /etc/ssl/etcd/ssl/*.pem | sha256sum | cut -c1-16)"
  echo "etcdctl $(etcdctl.sh endpoint health 2>&1 | grep -o 'is healthy')"
fi
echo "pki-link $(readlink -f /etc/kubernetes/pki)"
echo "hosts-block $(sed -n '/BEGIN KUBEASZ/,/END KUBEASZ/p' /etc/hosts | grep -o '^[0-9.]*' | paste -sd' ')"
echo "calicoctl $(grep -oP 'etcdEndpoints: \K\S+' /etc/calico/calicoctl.cfg)"
echo "calico-cni $(jq -r '.plugins[0].etcd_endpoints' /etc/cni/net.d/10-calico.conflist)"

level: 3
scenario: all-expired
title:
  en: "Monday morning, nothing answers"
  zh: "周一早上，没有任何响应"
story:
  en: >-
    kubectl fails on every master, but the applications still run. The cluster has not been changed for over a year.
    You are done when no component uses an expired certificate.
  zh: "每台 master 上的 kubectl 都报错，但应用仍在运行。集群已经一年多没有改动过。所有组件都不再使用过期证书，才算完成。"
teaches:
  en: "kubeadm's certificates expire together after one year. Renew all files first, then restart."
  zh: "kubeadm 的证书在一年后同时过期。先更新所有文件，再重启。"
sign: { shows: finding, says: certificates have expired }
causes:
  - text:
      en: "The certificates have expired, but their CAs are valid"
      zh: "证书已过期，但 CA 仍然有效"
    script: |
      master01$ kubeadm certs check-expiration
  - text:
      en: "The CA has expired"
      zh: "CA 已过期"
    script: |
      master01$ openssl x509 -noout -enddate -in /etc/kubernetes/pki/ca.crt
  - text:
      en: "The clocks of the masters are wrong"
      zh: "master 的时钟不准"
    script: |
      master01$ timedatectl
  - text:
      en: "The load balancer is down"
      zh: "负载均衡器已停止"
    script: |
      master01$ grep server: /etc/kubernetes/admin.conf
      master01$ kubectl -s https://127.0.0.1:6443 get --raw /livez
repairs:
  - text:
      en: "Restart kubelet on master01"
      zh: "重启 master01 上的 kubelet"
    mistake:
      en: "kubelet renews its own certificate only before it expires, and never those of the control plane."
      zh: "kubelet 只会在自己的证书过期之前续期，而且从不续期控制平面的证书。"
    script: |
      master01$ systemctl restart kubelet
  - text:
      en: "Renew only the certificates of etcd"
      zh: "只更新 etcd 的证书"
    mistake:
      en: "The certificates of the apiserver and of its clients have expired, too."
      zh: "apiserver 及其客户端的证书也已过期。"
    script: |
      master01$ kubeadm certs renew etcd-server; kubeadm certs renew etcd-peer
  - text:
      en: "Renew all certificates, including those of the kubelets, then restart"
      zh: "续期所有证书（包括 kubelet 的证书），然后重启"
    script: |
      master01$ kubeadm certs renew all
      master01$ kubeadm kubeconfig user --org system:nodes --client-name system:node:master01 > /etc/kubernetes/kubelet.conf
      master02$ kubeadm certs renew all
      master02$ kubeadm kubeconfig user --org system:nodes --client-name system:node:master02 > /etc/kubernetes/kubelet.conf
      master03$ kubeadm certs renew all
      master03$ kubeadm kubeconfig user --org system:nodes --client-name system:node:master03 > /etc/kubernetes/kubelet.conf
      master01$ crictl stop $(crictl ps -aq)
      master01$ rm /var/lib/kubelet/pki/kubelet-client*; systemctl restart kubelet
      master02$ crictl stop $(crictl ps -aq)
      master02$ rm /var/lib/kubelet/pki/kubelet-client*; systemctl restart kubelet
      master03$ crictl stop $(crictl ps -aq)
      master03$ rm /var/lib/kubelet/pki/kubelet-client*; systemctl restart kubelet
hints:
  - en: "Which parts of a cluster fail on all hosts on the same day?"
    zh: "集群的哪些部分会在同一天、在所有主机上失效？"
  - en: "The Certificates page shows when each certificate expires."
    zh: "“证书”页显示每张证书何时到期。"
  - en: "`kubeadm certs renew` leaves out the kubelets. See `help kubeadm` for a way to make their kubeconfigs."
    zh: "`kubeadm certs renew` 不处理 kubelet。用 `help kubeadm` 查看如何生成它们的 kubeconfig。"
debrief:
  happened:
    en: >-
      kubeadm's certificates last one year. On a real host, `kubeadm certs check-expiration` shows them, and `banister
      renew ADDRESS` renews them, also those of the kubelets.
    zh: "kubeadm 的证书有效期为一年。在真实主机上，用 `kubeadm certs check-expiration` 查看，用 `banister renew ADDRESS` 更新，包括 kubelet 的证书。"
  prevents:
    en: >-
      Run `banister check --fail-on warning` from cron. To learn each step of the repair: `banister practice all-expired
      --quiz`.
    zh: "用 cron 运行 `banister check --fail-on warning`。逐步学习修复过程：`banister practice all-expired --quiz`。"

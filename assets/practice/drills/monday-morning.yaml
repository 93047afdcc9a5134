level: 3
scenario: all-expired
title: { en: "Monday morning, nothing answers", zh: "周一早上，没有任何响应" }
story:
  en: "kubectl fails on every master, but the applications still run. The cluster has not been changed for over a year."
  zh: "每台 master 上的 kubectl 都报错，但应用仍在运行。集群已经一年多没有改动过。"
teaches:
  en: "kubeadm's certificates expire together after one year. Renew all files first, then restart."
  zh: "kubeadm 的证书在一年后同时过期。先更新所有文件，再重启。"
sign: { shows: finding, says: certificates have expired }
causes:
  - { en: "The certificates have expired, but their CAs are valid", zh: "证书已过期，但 CA 仍然有效" }
  - { en: "The CA has expired", zh: "CA 已过期" }
  - { en: "The clocks of the masters are wrong", zh: "master 的时钟不准" }
  - { en: "The load balancer is down", zh: "负载均衡器已停止" }
repairs:
  - text: { en: "Restart kubelet on master01", zh: "重启 master01 上的 kubelet" }
    attempts: [{ do: unit, host: master01, unit: kubelet }]
  - text: { en: "Renew only the certificates of etcd", zh: "只更新 etcd 的证书" }
    attempts: [{ do: renew, below: /etc/kubernetes/pki/etcd }]
  - text:
      en: "Renew all certificates on masters and workers, then restart"
      zh: "更新 master 和 worker 上的所有证书，然后重启"
    right: true
    attempts:
      - { do: renew, below: /etc/kubernetes }
      - { do: renew, below: /var/lib/kubelet/pki }
      - { do: unit, host: master01, unit: kubelet }
      - { do: unit, host: master02, unit: kubelet }
      - { do: unit, host: master03, unit: kubelet }
      - { do: unit, host: node01, unit: kubelet }
      - { do: unit, host: node02, unit: kubelet }
      - { do: static-pods, host: master01 }
      - { do: static-pods, host: master02 }
      - { do: static-pods, host: master03 }
commands:
  causes:
    - "master01$ kubeadm certs check-expiration"
    - "master01$ openssl x509 -noout -enddate -in /etc/kubernetes/pki/ca.crt"
    - "master01$ timedatectl"
    - |-
      master01$ grep server: /etc/kubernetes/admin.conf
      master01$ curl -k https://127.0.0.1:6443/livez
  repairs:
    - "master01$ systemctl restart kubelet"
    - "master01$ kubeadm certs renew etcd-server; kubeadm certs renew etcd-peer"
    - "$ banister renew 10.10.33.37"
hints:
  - { en: "Which parts of a cluster fail on all hosts on the same day?", zh: "集群的哪些部分会在同一天、在所有主机上失效？" }
  - { en: "The Certificates page shows when each certificate expires.", zh: "“证书”页显示每张证书何时到期。" }
debrief:
  happened:
    en: "kubeadm's certificates last one year. On a real host, `kubeadm certs check-expiration` shows them, and `banister renew ADDRESS` renews them, also those of the kubelets."
    zh: "kubeadm 的证书有效期为一年。在真实主机上，用 `kubeadm certs check-expiration` 查看，用 `banister renew ADDRESS` 更新，包括 kubelet 的证书。"
  prevents:
    en: "Run `banister check --fail-on warning` from cron. To learn each step of the repair: `banister practice all-expired --quiz`."
    zh: "用 cron 运行 `banister check --fail-on warning`。逐步学习修复过程：`banister practice all-expired --quiz`。"

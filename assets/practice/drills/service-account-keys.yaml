level: 3
scenario: etcd-3.4
kubeadm: {}
title:
  en: "Pods sometimes get error 401"
  zh: "Pod 时而收到 401 错误"
story:
  en: >-
    master02 was reinstalled after a disk failure. Since then, about one in three API requests from pods fails with
    "401 Unauthorized". kubectl with a client certificate works on every master.
  zh: "master02 因磁盘故障而重装。此后，Pod 的 API 请求约有三分之一失败，报 “401 Unauthorized”。使用客户端证书的 kubectl 在每台 master 上都正常。"
teaches:
  en: "Compare the fingerprints of files that all masters share, such as the service account keys."
  zh: "比较所有 master 共用文件的指纹，例如 service account 密钥。"
faults: [{ fault: service-account-keys, host: master02 }]
setup: |
  master02$ sleep 30
  master02$ docker restart $(docker ps -qf name=k8s_kube-)
sign: { shows: compared, row: token check key, host: master02 }
also: [{ shows: compared, row: token signing key, host: master02 }, { shows: log, host: master02, of: kube-apiserver, says: invalid bearer token }]
cured: [{ is: account-keys-same }]
causes:
  - text:
      en: "The service account keys on master02 differ from those on the other masters"
      zh: "master02 上的 service account 密钥与其他 master 不同"
    script: |
      master01$ sha256sum /etc/kubernetes/pki/sa.pub
      master02$ sha256sum /etc/kubernetes/pki/sa.pub
  - text:
      en: "The cluster CA on master02 differs from that on the other masters"
      zh: "master02 上的集群 CA 与其他 master 不同"
    script: |
      master01$ sha256sum /etc/kubernetes/pki/ca.pem
      master02$ sha256sum /etc/kubernetes/pki/ca.pem
  - text:
      en: "The clock of master02 is wrong, so tokens seem to be expired"
      zh: "master02 的时钟不准，所以 token 被当作已过期"
    script: |
      master02$ timedatectl
  - text:
      en: "The apiserver on master02 cannot connect to etcd"
      zh: "master02 上的 apiserver 连接不上 etcd"
    script: |
      master01$ kubectl -s https://10.10.33.38:6443 get --raw '/healthz?verbose'
repairs:
  - text:
      en: "Restart the control plane's containers on master02, so that they read their files again"
      zh: "重启 master02 上的控制平面容器，让它们重新读取文件"
    mistake:
      en: "After the restart, the process reads the same faulty file again."
      zh: "重启之后，进程读取的仍是同一个有问题的文件。"
    script: |
      master02$ docker restart $(docker ps -qf name=k8s_kube-)
  - text:
      en: "Copy sa.key and sa.pub from master01 to master02, then restart its control plane"
      zh: "把 sa.key 和 sa.pub 从 master01 复制到 master02，然后重启它的控制平面"
    script: |
      master01$ scp /etc/kubernetes/pki/sa.* 10.10.33.38:/etc/kubernetes/pki/
      master02$ docker restart $(docker ps -qf name=k8s_kube-)
  - text:
      en: "Restart etcd on master02"
      zh: "重启 master02 上的 etcd"
    mistake:
      en: "etcd is not the cause. The restart only takes a healthy voter out of the cluster for a moment."
      zh: "原因不在 etcd。重启只会让一个正常的 voter 暂时离开集群。"
    script: |
      master02$ systemctl restart etcd
  - text:
      en: "Restart kubelet on master02"
      zh: "重启 master02 上的 kubelet"
    mistake:
      en: "kubelet is not the cause, and its restart does not restart the containers that are running."
      zh: "原因不在 kubelet，而且重启 kubelet 不会重启正在运行的容器。"
    script: |
      master02$ systemctl restart kubelet
hints:
  - en: "Compare the logs of the apiservers (page Logs). Which one answers with 401?"
    zh: "比较各个 apiserver 的日志（“日志”页）。哪个返回 401？"
  - en: "The apiserver accepts certificates, but no tokens. How does it verify a token?"
    zh: "apiserver 接受证书，但不接受 token。它用什么校验 token？"
  - en: "The master comparison (page Masters) shows the fingerprints of files that must be the same."
    zh: "master 对比（“master”页）显示必须相同的文件的指纹。"
debrief:
  happened:
    en: >-
      When master02 was reinstalled, it got new service account keys. Its apiserver rejects all tokens that the other
      masters signed.
    zh: "重装 master02 时生成了新的 service account 密钥。它的 apiserver 拒绝其他 master 签发的所有 token。"
  prevents:
    en: >-
      Copy these keys from an existing master, and never create new ones. Compare the fingerprints on all masters before
      you start a new one.
    zh: "从现有 master 复制这些密钥，绝不新建。启动新 master 之前，先比较所有 master 上的指纹。"

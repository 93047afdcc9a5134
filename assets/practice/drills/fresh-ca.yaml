level: 3
scenario: etcd-3.4
kubeadm: {}
title:
  en: "One master rejects valid users"
  zh: "一台 master 拒绝合法用户"
story:
  en: >-
    master03 was added last week. A colleague followed the written runbook, which creates a CA. The apiserver on
    master03 answers, but it rejects users that the other masters accept.
  zh: "master03 是上周加入的。一位同事按手册操作，其中有新建 CA 的步骤。master03 上的 apiserver 有响应，却拒绝其他 master 接受的用户。"
teaches:
  en: "Masters with different CAs are two clusters, even with one database."
  zh: "CA 不同的 master 即使共用数据库，也是两个集群。"
setup: |
  master03$ openssl req -x509 -newkey rsa:2048 -nodes -subj "/CN=kubernetes" -days 3650 -keyout /etc/kubernetes/pki/ca-key.pem -out /etc/kubernetes/pki/ca.pem
  master03$ docker restart $(docker ps -qf name=k8s_kube-)
sign: { shows: compared, row: cluster CA, host: master03 }
also: [{ shows: log, host: master03, of: kube-apiserver, says: 'x509: certificate signed by unknown authority' }]
cured: [{ is: cluster-ca-same }]
causes:
  - text:
      en: "The cluster CA on master03 differs from that on the other masters"
      zh: "master03 上的集群 CA 与其他 master 不同"
    script: |
      master01$ sha256sum /etc/kubernetes/pki/ca.pem
      master03$ sha256sum /etc/kubernetes/pki/ca.pem
  - text:
      en: "The service account keys on master03 differ from those on the other masters"
      zh: "master03 上的 service account 密钥与其他 master 不同"
    script: |
      master01$ sha256sum /etc/kubernetes/pki/sa.pub
      master03$ sha256sum /etc/kubernetes/pki/sa.pub
  - text:
      en: "The apiserver's certificate on master03 lacks its address"
      zh: "master03 上 apiserver 的证书缺少它的地址"
    script: |
      master03$ openssl x509 -noout -ext subjectAltName -in /etc/kubernetes/pki/apiserver.pem
  - text:
      en: "The apiserver on master03 uses a separate etcd"
      zh: "master03 上的 apiserver 使用单独的 etcd"
    script: |
      master03$ grep etcd-servers /etc/kubernetes/manifests/kube-apiserver.json
repairs:
  - text:
      en: "Restart the control plane's containers on master03"
      zh: "重启 master03 上的控制平面容器"
    mistake:
      en: "After the restart, the process reads the same faulty file again."
      zh: "重启之后，进程读取的仍是同一个有问题的文件。"
    script: |
      master03$ docker restart $(docker ps -qf name=k8s_kube-)
  - text:
      en: "Restart etcd on master03"
      zh: "重启 master03 上的 etcd"
    mistake:
      en: "etcd is not the cause. The restart only takes a healthy voter out of the cluster for a moment."
      zh: "原因不在 etcd。重启只会让一个正常的 voter 暂时离开集群。"
    script: |
      master03$ systemctl restart etcd
  - text:
      en: "Copy the CA and its key from master01 to master03, then restart its control plane"
      zh: "把 CA 及其私钥从 master01 复制到 master03，然后重启它的控制平面"
    script: |
      master01$ scp /etc/kubernetes/pki/ca*.pem 10.10.33.39:/etc/kubernetes/pki/
      master03$ docker restart $(docker ps -qf name=k8s_kube-)
  - text:
      en: "Restart kubelet on master03"
      zh: "重启 master03 上的 kubelet"
    mistake:
      en: "kubelet is not the cause, and its restart does not restart the containers that are running."
      zh: "原因不在 kubelet，而且重启 kubelet 不会重启正在运行的容器。"
    script: |
      master03$ systemctl restart kubelet
hints:
  - en: "Read the apiserver's log on master03 (page Logs). Why does it reject requests?"
    zh: "查看 master03 上 apiserver 的日志（“日志”页）。它为什么拒绝请求？"
  - en: "The master comparison (page Masters) shows the fingerprints. Which row marks master03?"
    zh: "master 对比（“master”页）显示指纹。哪一行标出了 master03？"
debrief:
  happened:
    en: >-
      A new CA was created on master03. All three apiservers use the same etcd, but master03 accepts only client
      certificates that its own CA has signed.
    zh: "master03 上新建了一个 CA。三个 apiserver 使用同一个 etcd，但 master03 只接受由它自己的 CA 签发的客户端证书。"
  prevents:
    en: >-
      Copy the CA and its key to a new master, and never create them there. Compare the fingerprints before you start
      it.
    zh: "把 CA 及其私钥复制到新 master，绝不在那里新建。启动新 master 之前，先比较指纹。"

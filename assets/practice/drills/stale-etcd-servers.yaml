level: 3
scenario: etcd-3.4
kubeadm: {}
title:
  en: "One API request in three fails"
  zh: "三分之一的 API 请求失败"
story:
  en: >-
    etcd on master01 was stopped to replace a disk, as planned. The other two members still have quorum. But since
    then, every third API request fails.
  zh: "为更换磁盘，按计划停止了 master01 上的 etcd。另外两个成员仍有 quorum。但此后，每三个 API 请求就有一个失败。"
teaches:
  en: >-
    An apiserver uses only the members in its --etcd-servers. An incomplete list fails only when the listed member is
    down.
  zh: "apiserver 只使用自己的 --etcd-servers 中的成员。列表不完整时，要到列出的成员停机才会出故障。"
setup: |
  master02$ sed -i 's|--etcd-servers=[^"]*|--etcd-servers=https://10.10.33.37:2379|' /etc/kubernetes/manifests/kube-apiserver.json
  master01$ systemctl stop etcd
  master02$ docker restart $(docker ps -qf name=k8s_kube-apiserver)
sign: { shows: compared, row: --etcd-servers, host: master02 }
also: [{ shows: log, host: master02, of: kube-apiserver, says: context deadline exceeded }]
cured: [{ is: etcd-servers, host: master02 }]
causes:
  - text:
      en: "The apiserver on master02 uses only one etcd member, the one on master01"
      zh: "master02 上的 apiserver 只使用一个 etcd 成员，即 master01 上的成员"
    script: |
      master02$ grep etcd-servers /etc/kubernetes/manifests/kube-apiserver.json
  - text:
      en: "Two of three members have no quorum"
      zh: "三个成员中的两个没有 quorum"
    script: |
      master01$ etcdctl endpoint status --cluster -w table
  - text:
      en: "The client certificate of the apiserver on master02 has expired"
      zh: "master02 上 apiserver 的客户端证书已过期"
    script: |
      master02$ openssl x509 -noout -enddate -in /etc/etcd/ssl/client.crt
  - text:
      en: "etcd on master02 is a learner and refuses requests"
      zh: "master02 上的 etcd 是 learner，拒绝请求"
    script: |
      master01$ etcdctl member list -w table
repairs:
  - text:
      en: "Start etcd on master01"
      zh: "启动 master01 上的 etcd"
    mistake:
      en: "The errors stop, but the apiserver on master02 still depends on this one member."
      zh: "报错会停止，但 master02 上的 apiserver 仍然只依赖这一个成员。"
    script: |
      master01$ systemctl start etcd
  - text:
      en: "Restart the control plane's containers on master02"
      zh: "重启 master02 上的控制平面容器"
    mistake:
      en: "After the restart, the process reads the same faulty file again."
      zh: "重启之后，进程读取的仍是同一个有问题的文件。"
    script: |
      master02$ docker restart $(docker ps -qf name=k8s_kube-)
  - text:
      en: "Add all three members to --etcd-servers on master02, then start etcd on master01"
      zh: "把三个成员都加入 master02 的 --etcd-servers，然后启动 master01 上的 etcd"
    script: |
      master02$ sed -i 's|--etcd-servers=[^"]*|--etcd-servers=https://10.10.33.37:2379,https://10.10.33.38:2379,https://10.10.33.39:2379|' /etc/kubernetes/manifests/kube-apiserver.json
      master01$ systemctl start etcd
  - text:
      en: "Restart etcd on master02"
      zh: "重启 master02 上的 etcd"
    mistake:
      en: "The cluster cannot lose another voter. Restarting a healthy member loses quorum until that member is back."
      zh: "集群已不能再容忍 voter 故障。重启正常的成员会丢失 quorum，直到该成员恢复。"
    script: |
      master02$ systemctl restart etcd
hints:
  - en: "Which of the three apiservers fails? Its log (page Logs) shows the address that does not answer."
    zh: "三个 apiserver 中哪个失败？它的日志（“日志”页）显示无应答的地址。"
  - en: "The master comparison (page Masters) shows every flag that differs."
    zh: "master 对比（“master”页）显示每个不同的参数。"
  - en: "If you start etcd on master01, the errors stop, but only until it is stopped again."
    zh: "启动 master01 上的 etcd 后，错误会消失，但它再次停止时又会出现。"
debrief:
  happened:
    en: >-
      The manifest on master02 was written when master01 was the only member, and its --etcd-servers was never updated.
      The apiserver worked only as long as this member ran.
    zh: "master02 上的 manifest 写于 master01 还是唯一成员的时候，其中的 --etcd-servers 从未更新。apiserver 只在该成员运行时正常。"
  prevents:
    en: "After each change, compare the flags of all masters. Each apiserver must list every member."
    zh: "每次修改之后，比较所有 master 的参数。每个 apiserver 都要列出全部成员。"

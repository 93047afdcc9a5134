level: 1
scenario: etcd-3.4
kubeadm: {}
title:
  en: "Blocked although the API works"
  zh: "API 正常，预检却被阻断"
story:
  en: >-
    You planned to add masters tonight. The API answers and kubectl works, but the preflight check finds a blocker.
  zh: "计划今晚添加 master。API 有响应，kubectl 也正常，但预检发现了阻断项。"
teaches:
  en: "A cluster can answer although no further member may fail. Never add a member while another one is down."
  zh: "集群仍有响应，但可能已不能再有成员出故障。有成员停机时，绝不添加新成员。"
setup: |
  master03$ systemctl stop etcd
sign: { shows: finding, host: master03, says: not healthy }
causes:
  - text:
      en: "etcd is not running on master03"
      zh: "master03 上的 etcd 没有运行"
    script: |
      master03$ systemctl status etcd
  - text:
      en: "The etcd certificates of master03 have expired"
      zh: "master03 的 etcd 证书已过期"
    script: |
      master03$ openssl x509 -noout -enddate -in /etc/etcd/ssl/peer.crt
  - text:
      en: "master03 is not reachable over the network"
      zh: "网络上连接不到 master03"
    script: |
      master01$ ping -c 3 10.10.33.39
  - text:
      en: "The disk of master03 is full"
      zh: "master03 的磁盘已满"
    script: |
      master03$ df -h / /var/lib/etcd
repairs:
  - text:
      en: "Start etcd on master03"
      zh: "启动 master03 上的 etcd"
    script: |
      master03$ systemctl start etcd
  - text:
      en: "Restart etcd on master01 so that it finds the other members again"
      zh: "重启 master01 上的 etcd，让它重新找到其他成员"
    mistake:
      en: "The cluster cannot lose another voter. Restarting a healthy member loses quorum until that member is back."
      zh: "集群已不能再容忍 voter 故障。重启正常的成员会丢失 quorum，直到该成员恢复。"
    script: |
      master01$ systemctl restart etcd
  - text:
      en: "Add master03 again with `etcdctl member add`"
      zh: "用 `etcdctl member add` 重新添加 master03"
    mistake:
      en: "master03 is still a member, and has its data. It only has to run."
      zh: "master03 仍是成员，数据也还在，只需要把它启动。"
    script: |
      master01$ etcdctl member add new-member --peer-urls=https://10.10.33.39:2380
hints:
  - en: "Read the quorum line at the top, and the etcd page."
    zh: "查看顶部的 quorum 行和 etcd 页。"
  - en: "Log in on that master. Does its etcd run, and what starts it?"
    zh: "登录那台 master。它的 etcd 在运行吗？由什么来启动？"
debrief:
  happened:
    en: >-
      etcd on master03 was stopped for a disk check and never started again. The other two voters still had quorum, but
      neither of them could fail. A fourth voter would have raised the quorum to three, so etcd would have refused
      writes until the new one ran.
    zh: "为检查磁盘停止了 master03 上的 etcd，之后没有重新启动。另外两个 voter 仍有 quorum，但都不能再出故障。加入第四个 voter 后 quorum 变为三，在它启动之前 etcd 会拒绝写入。"
  prevents:
    en: >-
      Set an alert for each member that is down or has no leader. Before a change, check all members, not only the API.
    zh: "对停机或没有 leader 的成员设置告警。变更之前检查全部成员，而不只是 API。"

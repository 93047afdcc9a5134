level: 1
scenario: etcd-3.4
title: { en: "Blocked although the API works", zh: "API 正常，预检却被阻断" }
story:
  en: "You planned to add masters tonight. The API answers and kubectl works, but the preflight check finds a blocker."
  zh: "计划今晚添加 master。API 有响应，kubectl 也正常，但预检发现了阻断项。"
teaches:
  en: "A cluster can answer although no further member may fail. Never add a member while another one is down."
  zh: "集群仍有响应，但可能已不能再有成员出故障。有成员停机时，绝不添加新成员。"
faults: [{ fault: member-down, host: master03 }]
sign: { shows: finding, host: master03, says: not healthy }
causes:
  - { en: "etcd is not running on master03", zh: "master03 上的 etcd 没有运行" }
  - { en: "The etcd certificates of master03 have expired", zh: "master03 的 etcd 证书已过期" }
  - { en: "master03 is not reachable over the network", zh: "网络上连接不到 master03" }
  - { en: "The disk of master03 is full", zh: "master03 的磁盘已满" }
repairs:
  - text: { en: "Start etcd on master03", zh: "启动 master03 上的 etcd" }
    right: true
    attempts: [{ do: etcd, host: master03, verb: start }]
  - text: { en: "Restart etcd on master01 so that it finds the other members again", zh: "重启 master01 上的 etcd，让它重新找到其他成员" }
    attempts: [{ do: etcd, host: master01, verb: restart }]
  - text: { en: "Add master03 again with `etcdctl member add`", zh: "用 `etcdctl member add` 重新添加 master03" }
    attempts: [{ do: member-add, address: 10.10.33.39 }]
files: ["master03:/etc/etcd/etcd.conf"]
commands:
  causes:
    - "master03$ systemctl status etcd"
    - "master03$ openssl x509 -noout -enddate -in /etc/etcd/ssl/peer.crt"
    - "master01$ ping -c 3 10.10.33.39"
    - "master03$ df -h / /var/lib/etcd"
  repairs:
    - "master03$ systemctl start etcd"
    - "master01$ systemctl restart etcd"
    - "master01$ etcdctl member add NAME --peer-urls=https://10.10.33.39:2380"
hints:
  - { en: "Read the quorum line at the top, and the etcd page.", zh: "查看顶部的 quorum 行和 etcd 页。" }
  - { en: "The master comparison (page Masters) shows the state of the etcd unit on each master.", zh: "master 对比（“master”页）显示每台 master 上 etcd unit 的状态。" }
debrief:
  happened:
    en: >-
      etcd on master03 was stopped for a disk check and never started again. The other two voters still had quorum, but
      neither of them could fail. A fourth voter would have raised the quorum to three, so etcd would have refused
      writes until the new one ran.
    zh: >-
      为检查磁盘停止了 master03 上的 etcd，之后没有重新启动。另外两个 voter 仍有 quorum，但都不能再出故障。加入第四个 voter 后 quorum 变为三，在它启动之前 etcd 会拒绝写入。
  prevents:
    en: >-
      Set an alert for each member that is down or has no leader. Before a change, check all members, not only the API.
    zh: "对停机或没有 leader 的成员设置告警。变更之前检查全部成员，而不只是 API。"

level: 1
scenario: etcd-3.4
kubeadm: {}
title:
  en: "A reused host is blocked"
  zh: "复用的主机被阻断"
story:
  en: >-
    master04 belonged to a test cluster until last Friday and was then "cleaned". It seems ready, but the preflight
    check finds a blocker.
  zh: "master04 上周五之前属于测试集群，之后被“清理”过。看上去一切就绪，但预检发现了阻断项。"
teaches:
  en: "A new member needs an empty data directory."
  zh: "新成员需要空的数据目录。"
faults: [{ fault: old-data, host: master04 }]
sign: { shows: finding, host: master04, says: '' }
causes:
  - text:
      en: "master04 has etcd data of another cluster"
      zh: "master04 上有另一个集群的 etcd 数据"
    script: |
      master04$ ls -l /var/lib/etcd/member
  - text:
      en: "master04 is already a member"
      zh: "master04 已经是成员"
    script: |
      master01$ etcdctl member list -w table
  - text:
      en: "An etcd of the test cluster still runs on master04"
      zh: "测试集群的 etcd 仍在 master04 上运行"
    script: |
      master04$ ps -ef | grep etcd
  - text:
      en: "The disk of master04 is read-only"
      zh: "master04 的磁盘是只读的"
    script: |
      master04$ mount; dmesg | tail
repairs:
  - text:
      en: "Check the old data directory on master04, then remove it"
      zh: "检查 master04 上的旧数据目录，然后删除"
    script: |
      master04$ mv /var/lib/etcd/member /root/etcd-member.old
  - text:
      en: "Restart etcd on master01"
      zh: "重启 master01 上的 etcd"
    mistake:
      en: "etcd is not the cause. The restart only takes a healthy voter out of the cluster for a moment."
      zh: "原因不在 etcd。重启只会让一个正常的 voter 暂时离开集群。"
    script: |
      master01$ systemctl restart etcd
hints:
  - en: "In the master comparison (page Masters), find the row that must be empty on a new master."
    zh: "在 master 对比（“master”页）中，找出新 master 必须为空的一行。"
  - en: "What does etcd do if its WAL belongs to another cluster?"
    zh: "如果 WAL 属于另一个集群，etcd 会怎么做？"
debrief:
  happened:
    en: >-
      The old WAL on master04 belongs to another cluster. With existing data, etcd ignores --initial-cluster and tries
      to connect to its old members.
    zh: "master04 上的旧 WAL 属于另一个集群。已有数据时，etcd 会忽略 --initial-cluster，并尝试连接原来的成员。"
  prevents:
    en: "Reinstall used hosts, or run `banister check` as soon as one is cleaned."
    zh: "用过的主机应重装系统，或在清理后立即运行 `banister check`。"

level: 3
scenario: lost-quorum
title: { en: "A fire in one rack", zh: "一个机柜起火" }
story:
  en: "A fire has destroyed master02 and master03. All processes on master01 run, but kubectl times out. Last night's snapshot is in /var/backups."
  zh: "火灾烧毁了 master02 和 master03。master01 上的进程都在运行，但 kubectl 超时。昨晚的快照在 /var/backups。"
teaches:
  en: "Without quorum, etcd cannot change its members. The survivor has newer data than a snapshot."
  zh: "没有 quorum，etcd 无法变更成员。幸存成员的数据比快照更新。"
sign: { shows: finding, says: quorum }
causes:
  - { en: "One voter of three has no quorum", zh: "三个 voter 只剩一个，没有 quorum" }
  - { en: "The data on master01 is damaged", zh: "master01 上的数据已损坏" }
  - { en: "The apiserver on master01 uses only the lost members", zh: "master01 上的 apiserver 只连接已损毁的成员" }
repairs:
  - text: { en: "Remove the two lost members", zh: "移除两个已损毁的成员" }
    attempts: [{ do: member-remove, address: 10.10.33.38 }, { do: member-remove, address: 10.10.33.39 }]
  - text: { en: "Restart the control plane on master01", zh: "重启 master01 上的控制平面" }
    attempts: [{ do: static-pods, host: master01 }]
  - text: { en: "Restore a copy of master01's data as a new cluster", zh: "用 master01 数据的副本恢复出新集群" }
    right: true
    attempts: [{ do: restore, host: master01 }]
commands:
  causes:
    - "master01$ etcdctl endpoint status -w table"
    - "master01$ etcdctl get /registry --prefix --keys-only --consistency=s"
    - "master01$ grep etcd-servers /etc/kubernetes/manifests/kube-apiserver.yaml"
  repairs:
    - "master01$ etcdctl member remove ID"
    - "master01$ crictl stop $(crictl ps -q --name kube-)"
    - "$ banister restore 10.10.33.37"
hints:
  - { en: "How many voters does the etcd page show, and is there a leader?", zh: "etcd 页显示几个 voter？有 leader 吗？" }
  - { en: "The removal of a member is a write, too.", zh: "移除成员也是一次写入。" }
debrief:
  happened:
    en: "Each write needs two of the three voters, also a change of the members. A restore makes a new cluster of one member. Last night's snapshot would have lost all later changes."
    zh: "每次写入都需要三个 voter 中的两个，变更成员也一样。恢复会建立只有一个成员的新集群。用昨晚的快照会丢失之后的所有变更。"
  prevents:
    en: "Give each master its own rack, and keep backups elsewhere. To learn each step: `banister practice lost-quorum --quiz`."
    zh: "每台 master 放在不同的机柜，备份另存他处。逐步学习：`banister practice lost-quorum --quiz`。"

level: 3
scenario: lost-quorum
title:
  en: "A fire in one rack"
  zh: "一个机柜起火"
story:
  en: >-
    A fire has destroyed master02 and master03. All processes on master01 run, but kubectl times out. Last night's
    snapshot is in /var/backups.
  zh: "火灾烧毁了 master02 和 master03。master01 上的进程都在运行，但 kubectl 超时。昨晚的快照在 /var/backups。"
teaches:
  en: "Without quorum, etcd cannot change its members. The survivor has newer data than a snapshot."
  zh: "没有 quorum，etcd 无法变更成员。幸存成员的数据比快照更新。"
destroyed: [master02, master03]
sign: { shows: finding, says: quorum }
causes:
  - text:
      en: "One voter of three has no quorum"
      zh: "三个 voter 只剩一个，没有 quorum"
    script: |
      master01$ etcdctl endpoint status -w table
  - text:
      en: "The data on master01 is damaged"
      zh: "master01 上的数据已损坏"
    script: |
      master01$ etcdctl get /registry --prefix --keys-only --consistency=s
  - text:
      en: "The apiserver on master01 uses only the lost members"
      zh: "master01 上的 apiserver 只连接已损毁的成员"
    script: |
      master01$ grep etcd-servers /etc/kubernetes/manifests/kube-apiserver.yaml
repairs:
  - text:
      en: "Remove the two lost members"
      zh: "移除两个已损毁的成员"
    mistake:
      en: "Removing a member is a write, and needs the quorum that is lost."
      zh: "移除成员是一次写入，需要已经丢失的 quorum。"
    script: |
      master01$ etcdctl member remove $(etcdctl member list | grep -F //10.10.33.38: | cut -d, -f1)
  - text:
      en: "Restart the control plane on master01"
      zh: "重启 master01 上的控制平面"
    mistake:
      en: "The apiserver cannot start while etcd has no quorum."
      zh: "etcd 没有 quorum 时，apiserver 无法启动。"
    script: |
      master01$ crictl stop $(crictl ps -q --name kube-)
  - text:
      en: "Restore a copy of master01's data as a new cluster"
      zh: "用 master01 数据的副本恢复出新集群"
    script: |
      master01$ etcdctl snapshot save /root/survivor.db
      master01$ mv /etc/kubernetes/manifests/etcd.yaml /root/
      master01$ mv /var/lib/etcd /var/lib/etcd.old
      master01$ export PEER=https://10.10.33.37:2380
      master01$ etcdutl snapshot restore /root/survivor.db --data-dir /var/lib/etcd --name master01 --initial-cluster master01=$PEER --initial-advertise-peer-urls $PEER
      master01$ mv /root/etcd.yaml /etc/kubernetes/manifests/
      master01$ crictl stop $(crictl ps -aq --name kube-)
hints:
  - en: "How many voters does the etcd page show, and is there a leader?"
    zh: "etcd 页显示几个 voter？有 leader 吗？"
  - en: "The removal of a member is a write, too."
    zh: "移除成员也是一次写入。"
debrief:
  happened:
    en: >-
      Each write needs two of the three voters, also a change of the members. A restore makes a new cluster of one
      member. Last night's snapshot would have lost all later changes.
    zh: "每次写入都需要三个 voter 中的两个，变更成员也一样。恢复会建立只有一个成员的新集群。用昨晚的快照会丢失之后的所有变更。"
  prevents:
    en: >-
      Give each master its own rack, and keep backups elsewhere. To learn each step: `banister practice lost-quorum
      --quiz`.
    zh: "每台 master 放在不同的机柜，备份另存他处。逐步学习：`banister practice lost-quorum --quiz`。"

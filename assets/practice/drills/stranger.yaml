level: 2
scenario: etcd-3.4
kubeadm: {}
title:
  en: "Quorum is higher than expected"
  zh: "quorum 高于预期"
story:
  en: >-
    Some weeks ago, a colleague began to add a master, but did not finish. Their note says: "Nothing was started." But
    now etcd cannot lose any member.
  zh: "几周前，一位同事开始添加一台 master，但没有完成。留下的记录写着：“什么都没有启动。”但现在 etcd 已不能再有成员出故障。"
teaches:
  en: "A member counts as soon as it is added, even if it never starts."
  zh: "成员一加入就计入 quorum，即使从未启动。"
setup: |
  master01$ etcdctl member add master09 --peer-urls https://10.10.33.99:2380
sign: { shows: finding, says: has never started }
causes:
  - text:
      en: "A voter was added at 10.10.33.99, but never started"
      zh: "10.10.33.99 已添加为 voter，但从未启动"
    script: |
      master01$ etcdctl member list -w table
  - text:
      en: "etcd is not running on one of the masters"
      zh: "有一台 master 上的 etcd 没有运行"
    script: |
      master01$ etcdctl endpoint health --cluster
  - text:
      en: "The members have no leader"
      zh: "成员没有 leader"
    script: |
      master01$ etcdctl endpoint status --cluster -w table
  - text:
      en: "A master was removed from the member list"
      zh: "有一台 master 被移出了成员列表"
    script: |
      master01$ etcdctl member list -w table
repairs:
  - text:
      en: "Restart the leader so that it reads the member list again"
      zh: "重启 leader，让它重新读取成员列表"
    mistake:
      en: "The cluster cannot lose another voter. Restarting a healthy member loses quorum until that member is back."
      zh: "集群已不能再容忍 voter 故障。重启正常的成员会丢失 quorum，直到该成员恢复。"
    script: |
      master01$ systemctl restart etcd
  - text:
      en: "Remove the member at 10.10.33.99 with `etcdctl member remove`"
      zh: "用 `etcdctl member remove` 移除 10.10.33.99 的成员"
    script: |
      master01$ etcdctl member remove $(etcdctl member list | grep -F //10.10.33.99: | cut -d, -f1)
  - text:
      en: "Add 10.10.33.99 again"
      zh: "重新添加 10.10.33.99"
    mistake:
      en: "This address is already in the member list. Adding it does not start anything."
      zh: "该地址已在成员列表中。再添加一次不会启动任何东西。"
    script: |
      master01$ etcdctl member add new-member --peer-urls=https://10.10.33.99:2380
hints:
  - en: "Count the members in the etcd page. How many of them run?"
    zh: "数一数 etcd 页中的成员。有几个在运行？"
  - en: "How many of the running members can fail, and why not more?"
    zh: "正在运行的成员可以有几个出故障？为什么不能更多？"
debrief:
  happened:
    en: >-
      The member at 10.10.33.99 was added as a voter and never started. The quorum of four voters is three, and exactly
      three run: the next restart would have stopped all writes.
    zh: "10.10.33.99 的成员以 voter 身份加入，但从未启动。四个 voter 的 quorum 是三，而运行的正好三个：下一次重启就会使写入全部中断。"
  prevents:
    en: >-
      Prepare the host before `member add`, and add it as a learner if your etcd supports learners. Undo what you cannot
      finish.
    zh: "`member add` 之前先准备好主机；如果 etcd 支持 learner，就以 learner 加入。无法完成的工作要回滚。"

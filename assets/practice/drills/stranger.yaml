level: 2
scenario: etcd-3.4
title: { en: "Quorum is higher than expected", zh: "quorum 高于预期" }
story:
  en: >-
    Some weeks ago, a colleague began to add a master, but did not finish. Their note says: "Nothing was started." But
    now etcd cannot lose any member.
  zh: >-
    几周前，一位同事开始添加一台 master，但没有完成。留下的记录写着：“什么都没有启动。”但现在 etcd 已不能再有成员出故障。
teaches:
  en: "A member counts as soon as it is added, even if it never starts."
  zh: "成员一加入就计入 quorum，即使从未启动。"
attempts: [{ do: member-add, address: 10.10.33.99 }]
sign: { shows: finding, says: has never started }
causes:
  - { en: "A voter was added at 10.10.33.99, but never started", zh: "10.10.33.99 已添加为 voter，但从未启动" }
  - { en: "etcd is not running on one of the masters", zh: "有一台 master 上的 etcd 没有运行" }
  - { en: "The members have no leader", zh: "成员没有 leader" }
  - { en: "A master was removed from the member list", zh: "有一台 master 被移出了成员列表" }
repairs:
  - text: { en: "Restart the leader so that it reads the member list again", zh: "重启 leader，让它重新读取成员列表" }
    attempts: [{ do: etcd, host: master01, verb: restart }]
  - text: { en: "Remove the member at 10.10.33.99 with `etcdctl member remove`", zh: "用 `etcdctl member remove` 移除 10.10.33.99 的成员" }
    right: true
    attempts: [{ do: member-remove, address: 10.10.33.99 }]
  - text: { en: "Add 10.10.33.99 again", zh: "重新添加 10.10.33.99" }
    attempts: [{ do: member-add, address: 10.10.33.99 }]
commands:
  causes:
    - "master01$ etcdctl member list -w table"
    - "master01$ etcdctl endpoint health --cluster"
    - "master01$ etcdctl endpoint status --cluster -w table"
    - "master01$ etcdctl member list -w table"
  repairs:
    - "master01$ systemctl restart etcd"
    - "master01$ etcdctl member remove $(etcdctl member list | grep -F //10.10.33.99: | cut -d, -f1)"
    - "master01$ etcdctl member add NAME --peer-urls=https://10.10.33.99:2380"
hints:
  - { en: "Count the members in the etcd page. How many of them run?", zh: "数一数 etcd 页中的成员。有几个在运行？" }
  - { en: "How many of the running members can fail, and why not more?", zh: "正在运行的成员可以有几个出故障？为什么不能更多？" }
debrief:
  happened:
    en: >-
      The member at 10.10.33.99 was added as a voter and never started. The quorum of four voters is three, and exactly
      three run: the next restart would have stopped all writes.
    zh: >-
      10.10.33.99 的成员以 voter 身份加入，但从未启动。四个 voter 的 quorum 是三，而运行的正好三个：下一次重启就会使写入全部中断。
  prevents:
    en: >-
      Prepare the host before `member add`, and add it as a learner if your etcd supports learners. Undo what you cannot
      finish.
    zh: "`member add` 之前先准备好主机；如果 etcd 支持 learner，就以 learner 加入。无法完成的工作要回滚。"

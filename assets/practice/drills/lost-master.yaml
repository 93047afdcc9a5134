level: 3
scenario: dead-master
title:
  en: "A master is lost for good"
  zh: "一台 master 彻底损坏"
story:
  en: >-
    The disks of master03 are destroyed. A colleague has deleted its pods, but etcd still cannot lose a member.
    master04 is ready to take its place.
  zh: "master03 的磁盘已损毁。同事删除了它上面的 Pod，但 etcd 仍然无法容忍任何故障。master04 已准备好接替它。"
teaches:
  en: "A dead member counts for quorum until it is removed. Remove it before you add its successor."
  zh: "失效成员在移除之前仍计入 quorum。先移除它，再加入接替者。"
destroyed: [master03]
sign: { shows: member, host: master03 }
cured: [{ is: no-member, host: master03 }]
causes:
  - text:
      en: "master03 is still a voter of etcd"
      zh: "master03 仍是 etcd 的 voter"
    script: |
      master01$ etcdctl member list -w table
  - text:
      en: "etcd has lost quorum"
      zh: "etcd 已失去 quorum"
    script: |
      master01$ etcdctl endpoint status --cluster -w table
  - text:
      en: "etcd on master02 is down, too"
      zh: "master02 上的 etcd 也停止了"
    script: |
      master02$ crictl ps -a --name etcd
repairs:
  - text:
      en: "Add master04 as a voter first"
      zh: "先把 master04 作为 voter 加入"
    mistake:
      en: "Another voter would raise the quorum while one is down, so etcd refuses it."
      zh: "已有 voter 停机时再添加 voter 会提高 quorum，因此 etcd 会拒绝。"
    script: |
      master01$ etcdctl member add new-member --peer-urls=https://10.10.33.40:2380
  - text:
      en: "Remove the member of master03 first"
      zh: "先移除 master03 的成员"
    script: |
      master01$ etcdctl member remove $(etcdctl member list | grep -F //10.10.33.39: | cut -d, -f1)
hints:
  - en: "How many voters does the etcd page show, and how many answer?"
    zh: "etcd 页显示几个 voter？其中几个有响应？"
  - en: "With a fourth voter, quorum would be three."
    zh: "加入第四个 voter 后，quorum 会变成三。"
debrief:
  happened:
    en: >-
      Kubernetes does not change the members of etcd. On a real host: `etcdctl member list`, then `etcdctl member remove
      ID`. After that, master04 can join.
    zh: "Kubernetes 不会改动 etcd 的成员。在真实主机上先执行 `etcdctl member list`，再执行 `etcdctl member remove ID`。之后 master04 就可以加入。"
  prevents:
    en: >-
      Mark a lost master with `remove: true`: `banister apply` keeps the safe order. To learn each step: `banister
      practice dead-master --quiz`.
    zh: "给损坏的 master 标上 `remove: true`，`banister apply` 会按安全的顺序执行。逐步学习：`banister practice dead-master --quiz`。"

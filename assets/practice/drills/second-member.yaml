level: 3
scenario: etcd-3.3
title:
  en: "Two members added at once"
  zh: "一次添加了两个成员"
story:
  en: >-
    To save time, a colleague has already added both new members. You only have to start them. The cluster runs etcd
    3.3, and the API answers.
  zh: "为了节省时间，一位同事已经添加了两个新成员，你只需启动它们。集群运行 etcd 3.3，API 有响应。"
teaches:
  en: "Add one member at a time. Of five voters, three must run: if two were never started, no other one may fail."
  zh: "一次只添加一个成员。五个 voter 中必须有三个运行：如果两个从未启动，其他成员就都不能出故障。"
faults: [{ fault: member-added, host: master04 }, { fault: member-added, host: master05 }]
sign: { shows: step, step: etcd.certs@master01, says: cannot lose another voter }
cured: [{ is: all-started }]
causes:
  - text:
      en: "Two voters were added but not started, so no other member may fail"
      zh: "添加了两个 voter 但没有启动，所以其他成员都不能出故障"
    script: |
      master01$ etcdctl member list -w table
  - text:
      en: "The three running members have lost their leader"
      zh: "正在运行的三个成员失去了 leader"
    script: |
      master01$ etcdctl endpoint status --cluster -w table
  - text:
      en: "master04 was added with a wrong peer URL"
      zh: "添加 master04 时使用了错误的 peer URL"
    script: |
      master01$ etcdctl member list -w table
  - text:
      en: "etcd 3.3 does not support five members"
      zh: "etcd 3.3 不支持五个成员"
    script: |
      master01$ etcdctl version
repairs:
  - text:
      en: "Restart etcd on master01 so that it finds the new members"
      zh: "重启 master01 上的 etcd，让它发现新成员"
    mistake:
      en: "The cluster cannot lose another voter. Restarting a healthy member loses quorum until that member is back."
      zh: "集群已不能再容忍 voter 故障。重启正常的成员会丢失 quorum，直到该成员恢复。"
    script: |
      master01$ systemctl restart etcd
  - text:
      en: "Remove both new members, then let banister add them one at a time"
      zh: "移除两个新成员，然后由 banister 逐个添加"
    script: |
      master01$ etcdctl member remove $(etcdctl member list | grep -F //10.10.33.41: | cut -d, -f1)
      master01$ etcdctl member remove $(etcdctl member list | grep -F //10.10.33.40: | cut -d, -f1)
  - text:
      en: "Remove the member on master03 to lower the quorum"
      zh: "移除 master03 上的成员，以降低 quorum"
    mistake:
      en: "That would leave two running voters of four, so etcd refuses it."
      zh: "这样四个 voter 中只剩两个在运行，因此 etcd 会拒绝。"
    script: |
      master01$ etcdctl member remove $(etcdctl member list | grep -F //10.10.33.39: | cut -d, -f1)
hints:
  - en: "Read the quorum line: how many voters are there, how many are healthy, and how many can fail?"
    zh: "查看 quorum 行：有几个 voter？几个健康？可以有几个出故障？"
  - en: "Before the first master is changed, a safety check counts the voters. See the etcd page."
    zh: "修改第一台 master 之前，安全检查会统计 voter。查看 etcd 页。"
  - en: "Neither of the two new members has ever run. What is the impact if you remove them?"
    zh: "两个新成员都从未运行过。移除它们有什么影响？"
debrief:
  happened:
    en: >-
      Each `member add` raised the number of voters at once. master04 and master05 were in the member list but did not
      run, so quorum needed all three running members.
    zh: "每次 `member add` 都会立即增加 voter 的数量。master04 和 master05 在成员列表中，但没有运行，所以 quorum 需要全部三个正在运行的成员。"
  prevents:
    en: "Add the second member only after the first one is a healthy voter. With etcd 3.4 or later, add learners."
    zh: "第一个成员成为健康的 voter 之后，再添加第二个。etcd 3.4 及以上版本以 learner 加入。"

level: 3
scenario: etcd-3.4
kubeadm:
  replace: { etcd.join@: kubeadm.etcd@ }
title:
  en: "A join does not finish"
  zh: "加入一直未完成"
story:
  en: >-
    The new member runs and is healthy, but its step does not finish. A colleague wants to promote it anyway, so that
    it catches up as a voter.
  zh: "新成员正在运行，也健康，但步骤一直没有完成。一位同事想直接提升它，让它成为 voter 之后再同步。"
teaches:
  en: "A learner that lags does no harm, but a voter would."
  zh: "落后的 learner 没有影响，落后的 voter 则有。"
setup: |
  master04$ tc qdisc add dev eth0 root tbf rate 64Kbit
sign: { shows: waits, step: etcd.join@master04 }
cured: [{ is: catches-up }]
causes:
  - text:
      en: "The learner receives the database too slowly and never catches up"
      zh: "learner 接收数据库太慢，始终无法同步"
    script: |
      master01$ etcdctl endpoint status --cluster -w table
      master04$ tc qdisc show
  - text:
      en: "The learner was never started"
      zh: "learner 从未启动"
    script: |
      master04$ systemctl status etcd
  - text:
      en: "The other members reject the learner's certificate"
      zh: "其他成员拒绝 learner 的证书"
    script: |
      master01$ journalctl -u etcd | grep rejected
  - text:
      en: "etcd has used up its space quota"
      zh: "etcd 用完了空间配额"
    script: |
      master01$ etcdctl alarm list
repairs:
  - text:
      en: "Restart etcd on master01 so that another member becomes the leader"
      zh: "重启 master01 上的 etcd，让其他成员成为 leader"
    mistake:
      en: "The link to the learner is just as slow for a different leader."
      zh: "换一个 leader，到 learner 的链路还是一样慢。"
    script: |
      master01$ systemctl restart etcd
  - text:
      en: "Remove the bandwidth limit on the link to the new master"
      zh: "取消到新 master 的链路带宽限制"
    script: |
      master04$ tc qdisc del dev eth0 root
hints:
  - en: "Approve the steps until the join. What does it wait for?"
    zh: "批准各个步骤，直到加入 etcd。它在等待什么？"
  - en: "The etcd page shows the revision of each member."
    zh: "etcd 页显示每个成员的 revision。"
debrief:
  happened:
    en: >-
      The link to the new master had a bandwidth limit, so the leader's snapshot was outdated before it arrived. The
      cluster was not affected, because a learner has no vote. banister promotes a learner only after it has caught up.
    zh: "到新 master 的链路有带宽限制，leader 的快照还没传完就已过时。learner 没有投票权，所以集群不受影响。banister 只提升已同步的 learner。"
  prevents:
    en: >-
      Measure the bandwidth to a new master before you add it. Never promote a learner by hand before it has caught up.
    zh: "添加新 master 之前先测量带宽。learner 同步完成之前，绝不手工提升。"

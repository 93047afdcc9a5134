level: 2
scenario: full-etcd
title:
  en: "The alarm returns"
  zh: "告警又回来了"
story:
  en: >-
    Writes failed at night. A colleague ran `etcdctl alarm disarm`, but the next `kubectl apply` failed in the same
    way.
  zh: "夜里写入开始失败。同事执行了 `etcdctl alarm disarm`，但下一次 `kubectl apply` 仍然报同样的错。"
teaches:
  en: "The quota counts the whole database file of each member. Clear the alarm last."
  zh: "配额按每个成员的整个数据库文件计算。最后才解除告警。"
sign: { shows: finding, says: NOSPACE }
causes:
  - text:
      en: "The database files of all members are still as large as the quota"
      zh: "所有成员的数据库文件仍然和配额一样大"
    script: |
      master01$ etcdctl endpoint status --cluster -w table
  - text:
      en: "Only the member that the alarm names is full"
      zh: "只有告警提到的成员写满了"
    script: |
      master01$ etcdctl alarm list
  - text:
      en: "A disk is full"
      zh: "有磁盘已满"
    script: |
      master01$ df -h /var/lib/etcd
  - text:
      en: "The members have different data"
      zh: "各成员的数据不一致"
    script: |
      master01$ etcdctl endpoint hashkv --cluster
repairs:
  - text:
      en: "Disarm the alarm again"
      zh: "再次解除告警"
    mistake:
      en: "The database is still as large as the quota, so the next write raises the alarm again."
      zh: "数据库仍然和配额一样大，下一次写入会再次触发告警。"
    script: |
      master01$ etcdctl alarm disarm
  - text:
      en: "Compact the database, defragment one member at a time, then disarm the alarm"
      zh: "压缩（compact）数据库，逐个成员整理碎片（defrag），然后解除告警（alarm disarm）"
    script: |
      master01$ etcdctl compact $(etcdctl endpoint status -w json | grep -o '"revision":[0-9]*' | cut -d: -f2)
      master01$ etcdctl defrag --cluster
      master01$ etcdctl alarm disarm
  - text:
      en: "Restart the control plane on master01"
      zh: "重启 master01 上的控制平面"
    mistake:
      en: "The alarm is stored in the database, and a restart makes no database smaller."
      zh: "告警保存在数据库中，而且重启不会缩小数据库。"
    script: |
      master01$ crictl stop $(crictl ps -q --name 'etcd|kube-')
hints:
  - en: "What does etcd check at each write?"
    zh: "etcd 每次写入时检查什么？"
  - en: "The etcd page has the size of each database. The default quota is 2 GiB."
    zh: "etcd 页显示每个数据库的大小。默认配额是 2 GiB。"
debrief:
  happened:
    en: >-
      A controller rewrote its objects until old revisions filled the quota. Disarming frees up nothing, so the next
      write raised the alarm again.
    zh: "一个控制器反复改写对象，直到旧 revision 占满配额。解除告警不会释放空间，所以下一次写入再次触发了告警。"
  prevents:
    en: >-
      Run `banister check` from cron: it warns at 60 % of the quota. To learn each step: `banister practice full-etcd
      --quiz`.
    zh: "用 cron 运行 `banister check`：达到配额的 60 % 时它会警告。逐步学习：`banister practice full-etcd --quiz`。"

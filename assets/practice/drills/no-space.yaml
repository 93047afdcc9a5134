level: 2
scenario: etcd-3.4
kubeadm: {}
title:
  en: "Reads work, writes fail"
  zh: "能读不能写"
story:
  en: >-
    `kubectl get` works, but `kubectl apply` hangs and then fails. All three etcd members run, and they have a leader.
    Their disks are half empty.
  zh: "`kubectl get` 正常，`kubectl apply` 却卡住，然后失败。三个 etcd 成员都在运行，并且有 leader。磁盘空间还剩一半。"
teaches:
  en: "etcd has its own space quota. When it is used up, etcd refuses writes until you disarm the alarm."
  zh: "etcd 有自己的空间配额。配额用完后，etcd 拒绝写入，直到解除告警。"
faults: [{ fault: database-full }]
sign: { shows: finding, says: NOSPACE }
causes:
  - text:
      en: "etcd has used up its space quota and raised the NOSPACE alarm"
      zh: "etcd 用完了空间配额，触发了 NOSPACE 告警"
    script: |
      master01$ etcdctl alarm list
  - text:
      en: "A disk is full"
      zh: "有磁盘已满"
    script: |
      master01$ df -h / /var/lib/etcd
  - text:
      en: "The members have no leader"
      zh: "成员没有 leader"
    script: |
      master01$ etcdctl endpoint status --cluster -w table
  - text:
      en: "A file system is read-only"
      zh: "有文件系统是只读的"
    script: |
      master01$ mount; dmesg | tail
repairs:
  - text:
      en: "Restart the three members, one at a time"
      zh: "逐个重启三个成员"
    mistake:
      en: "The alarm is stored in the database, and a restart makes no database smaller."
      zh: "告警保存在数据库中，而且重启不会缩小数据库。"
    script: |
      master01$ systemctl restart etcd
      master02$ systemctl restart etcd
      master03$ systemctl restart etcd
  - text:
      en: "Compact the database, defragment one member at a time, then disarm the alarm"
      zh: "压缩（compact）数据库，逐个成员整理碎片（defrag），然后解除告警（alarm disarm）"
    script: |
      master01$ etcdctl compact $(etcdctl endpoint status -w json | grep -o '"revision":[0-9]*' | cut -d: -f2)
      master01$ etcdctl defrag --cluster
      master01$ etcdctl alarm disarm
hints:
  - en: "Only writes fail. Does etcd itself report a reason?"
    zh: "只有写入失败。etcd 自己报告了原因吗？"
  - en: "`etcdctl alarm list` shows it, and so does the etcd page."
    zh: "`etcdctl alarm list` 会显示原因，etcd 页也会。"
debrief:
  happened:
    en: >-
      A faulty controller wrote events until the quota was used up. The alarm stays on after a restart. `etcdctl alarm
      disarm` clears all alarms, so first make sure that none is CORRUPT.
    zh: "一个有故障的控制器不断写入 event，直到配额用完。重启后告警仍然存在。`etcdctl alarm disarm` 会解除所有告警，执行前先确认没有 CORRUPT。"
  prevents:
    en: "Turn on automatic compaction, limit the number of events, and set an alert for the size of the database."
    zh: "启用自动压缩，限制 event 的数量，并对数据库大小设置告警。"

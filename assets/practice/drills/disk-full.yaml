level: 1
scenario: etcd-3.4
kubeadm: {}
title:
  en: "Blocked before the first step"
  zh: "第一步之前就被阻断"
story:
  en: >-
    You want to add masters. The first step only copies some files on each existing master, but the preflight check
    already finds a blocker.
  zh: "准备添加 master。第一步只是在每台现有 master 上复制一些文件，但预检已发现阻断项。"
teaches:
  en: "Check the free space before a backup."
  zh: "备份前先检查可用空间。"
setup: |
  master01$ mkdir -p /var/log/pods/shop_web
  master01$ fallocate -l 100G /var/log/pods/shop_web/0.log.1 || df
sign: { shows: finding, host: master01, says: '' }
causes:
  - text:
      en: "The disk of master01 is full"
      zh: "master01 的磁盘已满"
    script: |
      master01$ df -h / /var/lib/etcd
  - text:
      en: "The file system of master01 is read-only"
      zh: "master01 的文件系统是只读的"
    script: |
      master01$ mount; dmesg | tail
  - text:
      en: "etcd has used up its space quota and raised an alarm"
      zh: "etcd 用完了空间配额，触发了告警"
    script: |
      master01$ etcdctl alarm list
repairs:
  - text:
      en: "Clear the alarm with `etcdctl alarm disarm`"
      zh: "用 `etcdctl alarm disarm` 解除告警"
    mistake:
      en: "The alarm is about etcd's own quota. It has nothing to do with the free space on the disk."
      zh: "该告警针对的是 etcd 自己的配额，与磁盘的可用空间无关。"
    script: |
      master01$ etcdctl alarm disarm
  - text:
      en: "Free up space on master01"
      zh: "在 master01 上释放空间"
    script: |
      master01$ du -ah /var | sort -h | tail -5
      master01$ rm /var/log/pods/shop_web/0.log.1
hints:
  - en: "All etcd members answer. What else does the first step need?"
    zh: "所有 etcd 成员都有响应。第一步还需要什么？"
  - en: "Run `df -h` on each master, and then `du` where space is short."
    zh: "在每台 master 上运行 `df -h`，再在空间不足的主机上运行 `du`。"
debrief:
  happened:
    en: "Old container logs had filled the disk of master01. A copy by hand would have stopped halfway."
    zh: "旧的容器日志占满了 master01 的磁盘。手工复制会在中途停止。"
  prevents:
    en: "Set an alert for free space, rotate the logs, and compare the checksums of each backup."
    zh: "对可用空间设置告警，轮转日志，并核对每个备份的校验和。"

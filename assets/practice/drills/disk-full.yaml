level: 1
scenario: etcd-3.4
title: { en: "Blocked before the first step", zh: "第一步之前就被阻断" }
story:
  en: >-
    You want to add masters. The first step only copies some files on each existing master, but the preflight check
    already finds a blocker.
  zh: "准备添加 master。第一步只是在每台现有 master 上复制一些文件，但预检已发现阻断项。"
teaches:
  en: "Check the free space before a backup."
  zh: "备份前先检查可用空间。"
faults: [{ fault: disk-full, host: master01 }]
sign: { shows: finding, host: master01, says: "" }
causes:
  - { en: "The disk of master01 is full", zh: "master01 的磁盘已满" }
  - { en: "The file system of master01 is read-only", zh: "master01 的文件系统是只读的" }
  - { en: "etcd has used up its space quota and raised an alarm", zh: "etcd 用完了空间配额，触发了告警" }
repairs:
  - text: { en: "Clear the alarm with `etcdctl alarm disarm`", zh: "用 `etcdctl alarm disarm` 解除告警" }
    attempts: [{ do: fix, of: { fault: no-space } }]
  - text: { en: "Free up space on master01", zh: "在 master01 上释放空间" }
    right: true
    attempts: [{ do: fix, of: { fault: disk-full, host: master01 } }]
commands:
  causes:
    - "master01$ df -h / /var/lib/etcd"
    - "master01$ findmnt -O ro; dmesg | tail"
    - "master01$ etcdctl alarm list"
  repairs:
    - "master01$ etcdctl alarm disarm"
    - |-
      master01$ du -xh -d2 /var | sort -h | tail
      master01$ journalctl --vacuum-size=200M
hints:
  - { en: "All etcd members answer. What else does the first step need?", zh: "所有 etcd 成员都有响应。第一步还需要什么？" }
  - { en: "On a real host, run `df -h` on each master.", zh: "在真实环境中，到每台 master 上运行 `df -h`。" }
debrief:
  happened:
    en: "Old container logs had filled the disk of master01. A copy by hand would have stopped halfway."
    zh: "旧的容器日志占满了 master01 的磁盘。手工复制会在中途停止。"
  prevents:
    en: "Set an alert for free space, rotate the logs, and compare the checksums of each backup."
    zh: "对可用空间设置告警，轮转日志，并核对每个备份的校验和。"

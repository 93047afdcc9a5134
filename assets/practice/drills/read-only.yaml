level: 2
scenario: etcd-3.4
kubeadm: {}
title:
  en: "The first step fails"
  zh: "第一步失败"
story:
  en: >-
    On master02, all files are correct and etcd is healthy. But the first step, a backup of each existing master,
    fails.
  zh: "master02 上的文件都正确，etcd 也健康。但第一步，即备份每台现有 master，失败了。"
teaches:
  en: "Some faults appear only when you write. Read the output of the failed command."
  zh: "有些故障只在写入时出现。阅读失败命令的输出。"
faults: [{ fault: read-only, host: master02 }]
sign: { shows: step, step: backup.files, says: Read-only file system }
cured: [{ is: writable, host: master02 }]
causes:
  - text:
      en: "The file system of master02 has become read-only"
      zh: "master02 的文件系统变成了只读"
    script: |
      master02$ mount; dmesg | tail
  - text:
      en: "The disk of master02 is full"
      zh: "master02 的磁盘已满"
    script: |
      master02$ df -h / /var/lib/etcd
  - text:
      en: "The backup directory of master02 belongs to another user"
      zh: "master02 的备份目录属于另一个用户"
    script: |
      master02$ ls -ld /root/backup
  - text:
      en: "The SSH connection to master02 breaks"
      zh: "到 master02 的 SSH 连接中断"
    script: |
      master01$ ssh -v root@10.10.33.38 hostname
repairs:
  - text:
      en: "Reboot master02, so that its file system is checked and mounted read-write"
      zh: "重启 master02，让文件系统接受检查并重新挂载为可读写"
    script: |
      master02$ dmesg | tail
      master02$ reboot
  - text:
      en: "Restart etcd on master01"
      zh: "重启 master01 上的 etcd"
    mistake:
      en: "The fault is on master02, whose etcd can fail at any moment. Restarting a second member risks the quorum."
      zh: "故障在 master02 上，它的 etcd 随时可能退出。再重启另一个成员会危及 quorum。"
    script: |
      master01$ systemctl restart etcd
  - text:
      en: "Free up space on master02"
      zh: "在 master02 上释放空间"
    mistake:
      en: "The disk has free space. The kernel refuses all writes to it."
      zh: "磁盘还有可用空间，是内核拒绝了所有写入。"
    script: |
      master02$ du -xh -d2 /var | sort -h | tail
      master02$ journalctl --vacuum-size=200M
hints:
  - en: "Start to add masters: the fault appears only when a step writes."
    zh: "开始添加 master：只有步骤写入时才会出现故障。"
  - en: "The failed step shows the last lines of its output."
    zh: "失败的步骤会显示最后几行输出。"
debrief:
  happened:
    en: >-
      After a disk error, the kernel mounted the file system of master02 read-only. etcd kept running, but its next
      write would have failed.
    zh: "磁盘出错后，内核把 master02 的文件系统挂载为只读。etcd 仍在运行，但下一次写入就会失败。"
  prevents:
    en: "Set alerts for read-only file systems and for disk errors in the kernel log."
    zh: "对只读文件系统和内核日志中的磁盘错误设置告警。"

level: 2
scenario: etcd-3.4
title:
  en: "etcd fails after a file was restored"
  zh: "恢复文件后 etcd 失败"
story:
  en: >-
    A colleague restored a missing private key from the backup, with scp and as root. The key matches its certificate.
    But after a restart, etcd on this master does not start any more.
  zh: "一位同事以 root 身份用 scp 从备份恢复了一个丢失的私钥。私钥与证书匹配，但重启后，这台 master 上的 etcd 无法再启动。"
teaches:
  en: "A restored file also needs its owner and mode. The last lines of the unit's journal show why it fails."
  zh: "恢复文件时，也要恢复属主和权限。unit 的 journal 最后几行会显示失败原因。"
setup: |
  master02$ chown root: /etc/etcd/ssl/peer.key
  master02$ systemctl restart etcd
sign: { shows: finding, host: master02, says: not healthy }
causes:
  - text:
      en: "The user etcd cannot read the peer key on master02"
      zh: "etcd 用户无法读取 master02 上的 peer 私钥"
    script: |
      master02$ ls -l /etc/etcd/ssl/peer.key
      master02$ journalctl -u etcd | tail -5
  - text:
      en: "The peer key on master02 does not match its certificate"
      zh: "master02 上的 peer 私钥与证书不匹配"
    script: |
      master02$ journalctl -u etcd | grep -c "does not match"
  - text:
      en: "The peer certificate of master02 has expired"
      zh: "master02 的 peer 证书已过期"
    script: |
      master02$ openssl x509 -noout -enddate -in /etc/etcd/ssl/peer.crt
  - text:
      en: "Another process uses the peer port of master02"
      zh: "master02 的 peer 端口被另一个进程占用"
    script: |
      master02$ ss -ltnp | grep 2380
repairs:
  - text:
      en: "Restart etcd on master02 again"
      zh: "再次重启 master02 上的 etcd"
    mistake:
      en: "After the restart, the process reads the same faulty file again."
      zh: "重启之后，进程读取的仍是同一个有问题的文件。"
    script: |
      master02$ systemctl restart etcd
  - text:
      en: "Make etcd the owner of the peer key on master02, then restart its etcd"
      zh: "把 master02 上 peer 私钥的属主改为 etcd，然后重启它的 etcd"
    script: |
      master02$ chown etcd: /etc/etcd/ssl/peer.key
      master02$ systemctl restart etcd
  - text:
      en: "Restart etcd on master01 so that it connects to master02 again"
      zh: "重启 master01 上的 etcd，让它重新连接 master02"
    mistake:
      en: "The cluster cannot lose another voter. Restarting a healthy member loses quorum until that member is back."
      zh: "集群已不能再容忍 voter 故障。重启正常的成员会丢失 quorum，直到该成员恢复。"
    script: |
      master01$ systemctl restart etcd
hints:
  - en: "systemd restarts etcd again and again. Its journal (page Logs) shows why it exits."
    zh: "systemd 反复重启 etcd。它的 journal（“日志”页）显示退出的原因。"
  - en: "\"permission denied\": which user runs etcd? See `User=` in the unit file."
    zh: "“permission denied”：哪个用户运行 etcd？查看 unit 文件中的 `User=`。"
debrief:
  happened:
    en: "The restored key on master02 belonged to root and had mode 0600, but etcd runs as the user etcd."
    zh: "master02 上恢复的私钥属于 root，权限为 0600，而 etcd 以 etcd 用户运行。"
  prevents:
    en: "Keep owner and mode when you copy a file, for example with `rsync -a`, and check both afterwards."
    zh: "复制文件时保留属主和权限，例如使用 `rsync -a`，之后核对两者。"

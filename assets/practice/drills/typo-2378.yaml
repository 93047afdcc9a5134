level: 2
scenario: etcd-3.4
kubeadm:
  replace:
    only at the reboot: as soon as the file was saved
    到重启时才生效: 在保存后立即生效
title:
  en: "One voter fewer after a reboot"
  zh: "重启后少了一个 voter"
story:
  en: >-
    Yesterday, a colleague changed etcd.conf on one master to match the written runbook. At night, this master was
    rebooted. Since then, the quorum line shows one healthy voter fewer, although etcd runs on all three masters.
  zh: "昨天，一位同事按手册修改了一台 master 上的 etcd.conf。夜里，这台 master 重启了。此后 quorum 行显示健康的 voter 少了一个，但三台 master 上的 etcd 都在运行。"
teaches:
  en: "A member can run without being reachable for the others. Their journals show the address that does not answer."
  zh: "成员在运行，其他成员却可能连接不上它。它们的 journal 会显示无应答的地址。"
setup: |
  master02$ sed -i '/listen-peer-urls/s/2380/2378/' /etc/etcd/etcd.conf
  master02$ systemctl restart etcd
sign: { shows: finding, host: master02, says: not healthy }
causes:
  - text:
      en: "etcd on master02 listens for peers on port 2378, not 2380"
      zh: "master02 上的 etcd 在端口 2378 而不是 2380 上监听 peer 连接"
    script: |
      master02$ ss -ltnp | grep etcd
      master01$ journalctl -u etcd | grep 10.10.33.38 | tail -3
  - text:
      en: "The reboot of master02 started a firewall"
      zh: "master02 重启时启动了防火墙"
    script: |
      master02$ nc -zv master01 2380
  - text:
      en: "The peer certificate of master02 lacks its address"
      zh: "master02 的 peer 证书缺少它的地址"
    script: |
      master02$ openssl x509 -noout -ext subjectAltName -in /etc/etcd/ssl/peer.crt
  - text:
      en: "The data directory of master02 belongs to another cluster"
      zh: "master02 的数据目录属于另一个集群"
    script: |
      master02$ journalctl -u etcd | grep 'cluster ID mismatch'
repairs:
  - text:
      en: "Restart etcd on master02 without changing its files"
      zh: "不修改文件，直接重启 master02 上的 etcd"
    mistake:
      en: "After the restart, the process reads the same faulty file again."
      zh: "重启之后，进程读取的仍是同一个有问题的文件。"
    script: |
      master02$ systemctl restart etcd
  - text:
      en: "Set the port to 2380 in etcd.conf on master02, then restart its etcd"
      zh: "把 master02 上 etcd.conf 中的端口改为 2380，然后重启它的 etcd"
    script: |
      master02$ sed -i 's|:2378|:2380|' /etc/etcd/etcd.conf
      master02$ systemctl restart etcd
  - text:
      en: "Restart etcd on master01 and master03 so that they connect again"
      zh: "重启 master01 和 master03 上的 etcd，让它们重新连接"
    mistake:
      en: "The cluster cannot lose another voter. Restarting a healthy member loses quorum until that member is back."
      zh: "集群已不能再容忍 voter 故障。重启正常的成员会丢失 quorum，直到该成员恢复。"
    script: |
      master01$ systemctl restart etcd
      master03$ systemctl restart etcd
hints:
  - en: "Read the journals of the other members (page Logs). Which host and port do not answer?"
    zh: "查看其他成员的 journal（“日志”页）。哪台主机的哪个端口无应答？"
  - en: "The master comparison (page Masters) shows every flag that differs."
    zh: "master 对比（“master”页）显示每个不同的参数。"
  - en: "Compare --listen-peer-urls with --initial-advertise-peer-urls on master02."
    zh: "比较 master02 上的 --listen-peer-urls 与 --initial-advertise-peer-urls。"
debrief:
  happened:
    en: >-
      The written runbook has port 2378 in one of its URLs. In etcd.conf on master02, this mistake took effect only at
      the reboot. Since then, the other members connect to port 2380, where no process listens.
    zh: "手册的一个 URL 中写成了端口 2378。master02 的 etcd.conf 中的这个错误到重启时才生效。此后，其他成员连接端口 2380，但没有进程在那里监听。"
  prevents:
    en: >-
      Restart a service as soon as you have changed its files, so that you notice mistakes at once. Copy files from a
      running master, not from a document.
    zh: "修改配置文件后立即重启服务，以便马上发现错误。从正在运行的 master 复制文件，而不是从文档抄写。"

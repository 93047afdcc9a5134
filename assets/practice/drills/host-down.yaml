level: 1
scenario: etcd-3.4
title: { en: "A new master does not connect", zh: "新 master 连接不上" }
story:
  en: >-
    Two new masters were installed this morning, and you want to add them now. But banister cannot connect to one of
    them. A colleague suspects the SSH keys.
  zh: "今天早上安装了两台新 master，现在要把它们加入集群。但 banister 连接不上其中一台。有同事怀疑是 SSH 密钥的问题。"
teaches:
  en: "A host that is down and one that rejects the login give different errors."
  zh: "主机停机与主机拒绝登录，报错不同。"
faults: [{ fault: host-down, host: master04 }]
sign: { shows: finding, host: master04, says: "" }
causes:
  - { en: "master04 is switched off or unplugged", zh: "master04 关机或没接网线" }
  - { en: "master04 rejects our SSH key", zh: "master04 拒绝我们的 SSH 密钥" }
  - { en: "A firewall on master04 blocks the etcd ports", zh: "master04 上的防火墙阻止了 etcd 端口" }
  - { en: "The cluster file has the address of another host for master04", zh: "集群文件中 master04 的地址属于另一台主机" }
repairs:
  - text: { en: "Restart etcd on master01", zh: "重启 master01 上的 etcd" }
    attempts: [{ do: etcd, host: master01, verb: restart }]
  - text: { en: "Switch master04 on", zh: "给 master04 开机" }
    right: true
    attempts: [{ do: fix, of: { fault: host-down, host: master04 } }]
commands:
  causes:
    - "master01$ ping -c 3 10.10.33.40"
    - "$ ssh -v root@10.10.33.40 true"
    - "master01$ nc -vz 10.10.33.40 2380"
    - "$ ssh root@10.10.33.40 hostname"
  repairs:
    - "master01$ systemctl restart etcd"
    - "$ ipmitool -I lanplus -H BMC -U USER chassis power on"
hints:
  - { en: "The screen lists all hosts. Read the error of the one that is not connected.", zh: "画面上列出了所有主机。查看未连接的那台的错误信息。" }
  - { en: "\"no route to host\" comes from the network: at this point SSH has not even connected.", zh: "“no route to host” 来自网络：此时 SSH 还没有建立连接。" }
debrief:
  happened:
    en: >-
      master04 lost power after its installation. A wrong SSH key would cause a login error, and closed etcd ports do
      not affect SSH.
    zh: "master04 安装后断电了。如果是 SSH 密钥错误，会报登录错误；etcd 端口关闭则不影响 SSH。"
  prevents:
    en: "Run `banister check` some days before the maintenance window: it connects to every host and changes nothing."
    zh: "在变更窗口前几天运行 `banister check`：它会连接每台主机，但不做任何改动。"

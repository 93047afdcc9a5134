level: 1
scenario: etcd-3.4
kubeadm: {}
title:
  en: "A new master does not connect"
  zh: "新 master 连接不上"
story:
  en: >-
    Two new masters were installed this morning, and you want to add them now. But banister cannot connect to one of
    them. A colleague suspects the SSH keys.
  zh: "今天早上安装了两台新 master，现在要把它们加入集群。但 banister 连接不上其中一台。有同事怀疑是 SSH 密钥的问题。"
teaches:
  en: "A host that is down and one that rejects the login give different errors."
  zh: "主机停机与主机拒绝登录，报错不同。"
faults: [{ fault: host-down, host: master04 }]
sign: { shows: finding, host: master04, says: '' }
causes:
  - text:
      en: "master04 is switched off or unplugged"
      zh: "master04 关机或没接网线"
    script: |
      master01$ ping -c 3 10.10.33.40
  - text:
      en: "master04 rejects our SSH key"
      zh: "master04 拒绝我们的 SSH 密钥"
    script: |
      master01$ ssh -v root@10.10.33.40 hostname
  - text:
      en: "A firewall on master04 blocks the etcd ports"
      zh: "master04 上的防火墙阻止了 etcd 端口"
    script: |
      master01$ nc -vz 10.10.33.40 2380
  - text:
      en: "The cluster file has the address of another host for master04"
      zh: "集群文件中 master04 的地址属于另一台主机"
    script: |
      master01$ ssh root@10.10.33.40 hostname
repairs:
  - text:
      en: "Restart etcd on master01"
      zh: "重启 master01 上的 etcd"
    mistake:
      en: "etcd is not the cause. The restart only takes a healthy voter out of the cluster for a moment."
      zh: "原因不在 etcd。重启只会让一个正常的 voter 暂时离开集群。"
    script: |
      master01$ systemctl restart etcd
  - text:
      en: "Switch master04 on"
      zh: "给 master04 开机"
    script: |
      master01$ ipmitool -H master04 chassis power on
hints:
  - en: "Try `ssh` to each new master, and read the error."
    zh: "用 `ssh` 登录每台新 master，并阅读报错。"
  - en: "\"no route to host\" comes from the network: at this point SSH has not even connected."
    zh: "“no route to host” 来自网络：此时 SSH 还没有建立连接。"
debrief:
  happened:
    en: >-
      master04 lost power after its installation. A wrong SSH key would cause a login error, and closed etcd ports do
      not affect SSH.
    zh: "master04 安装后断电了。如果是 SSH 密钥错误，会报登录错误；etcd 端口关闭则不影响 SSH。"
  prevents:
    en: "Run `banister check` some days before the maintenance window: it connects to every host and changes nothing."
    zh: "在变更窗口前几天运行 `banister check`：它会连接每台主机，但不做任何改动。"

level: 3
scenario: etcd-3.4
title: { en: "Some Secrets cannot be read", zh: "部分 Secret 无法读取" }
story:
  en: >-
    A colleague has deleted a file on a master by mistake, and has created it again from the installation guide. Now every
    third request for a Secret fails. You have an etcd snapshot, and last night's file of `banister backup`.
  zh: "同事误删了一台 master 上的一个文件，又按安装指南重新创建了它。现在每三次读取 Secret 就有一次失败。你手上有一个 etcd 快照，以及昨晚 `banister backup` 生成的文件。"
teaches:
  en: "A snapshot lacks the keys; a backup needs both."
  zh: "快照不含密钥；备份需要两者都有。"
faults: [{ fault: encryption-differs, host: master02 }]
sign: { shows: finding, says: "encryption" }
causes:
  - { en: "master02 has a new key for the encryption of Secrets", zh: "master02 用于加密 Secret 的密钥是新生成的" }
  - { en: "The database of the member on master02 is damaged", zh: "master02 上成员的数据库已损坏" }
  - { en: "master02 has a new key for service account tokens", zh: "master02 的 ServiceAccount 令牌密钥是新生成的" }
repairs:
  - text: { en: "Restart etcd on master02, so that it fetches the data again", zh: "重启 master02 上的 etcd，让它重新同步数据" }
    attempts: [{ do: etcd, host: master02, verb: restart }]
  - text: { en: "Restore the file of master02 from the backup, and restart its apiserver", zh: "从备份恢复 master02 的文件，并重启它的 apiserver" }
    right: true
    attempts: [{ do: fix, of: { fault: encryption-differs, host: master02 } }, { do: static-pods, host: master02 }]
  - text: { en: "Only restart the apiserver of master02", zh: "只重启 master02 的 apiserver" }
    attempts: [{ do: static-pods, host: master02 }]
commands:
  causes:
    - "master02$ sha256sum /etc/kubernetes/encryption.yaml"
    - "master02$ etcdctl endpoint hashkv --cluster"
    - "master02$ sha256sum /etc/kubernetes/pki/sa.key"
  repairs:
    - "master02$ systemctl restart etcd"
    - |-
      jump$ age -d -i key.txt BACKUP.tar.age | tar x masters/master02
      master02$ cp -a /etc/kubernetes/encryption.yaml /root/new-key.yaml
      jump$ scp masters/master02/etc/kubernetes/encryption.yaml master02:/etc/kubernetes/
      master02$ docker restart $(docker ps -qf name=k8s_kube-apiserver)
    - "master02$ docker restart $(docker ps -qf name=k8s_kube-apiserver)"
hints:
  - { en: "One of three apiservers fails. Compare the masters.", zh: "三个 apiserver 中有一个出错。对比各台 master。" }
  - { en: "etcd stores Secrets encrypted. Where is their key?", zh: "etcd 中的 Secret 是加密存储的。密钥在哪里？" }
debrief:
  happened:
    en: "The guide creates a random key, and no snapshot has the old one. Keep the new key too, until the Secrets that master02 wrote with it are written again."
    zh: "安装指南会生成随机密钥，而快照里没有旧密钥。新密钥也要保留，直到 master02 用它写入的 Secret 都已重新写入。"
  prevents:
    en: "Run `banister backup` every day: it saves the keys with the snapshot. Keep its age key outside the cluster."
    zh: "每天运行 `banister backup`：它把密钥和快照一起保存。age 私钥要保存在集群之外。"

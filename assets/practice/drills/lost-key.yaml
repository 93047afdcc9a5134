level: 3
scenario: etcd-3.4
kubeadm:
  before: |
    master01$ printf 'apiVersion: apiserver.config.k8s.io/v1\nkind: EncryptionConfiguration\nresources:\n- resources: [secrets]\n  providers:\n  - aescbc:\n      keys:\n      - name: key1\n        secret: %s\n  - identity: {}\n' cHJhY3RpY2Uga2V5IDEyMw== > /etc/kubernetes/pki/encryption.yaml
    master01$ sed -i 's|\(.*\)--allow-privileged.*|&\n\1--encryption-provider-config=/etc/kubernetes/pki/encryption.yaml|' /etc/kubernetes/manifests/kube-apiserver.yaml
    master02$ scp master01:/etc/kubernetes/pki/encryption.yaml /etc/kubernetes/pki/
    master02$ sed -i 's|\(.*\)--allow-privileged.*|&\n\1--encryption-provider-config=/etc/kubernetes/pki/encryption.yaml|' /etc/kubernetes/manifests/kube-apiserver.yaml
    master03$ scp master01:/etc/kubernetes/pki/encryption.yaml /etc/kubernetes/pki/
    master03$ sed -i 's|\(.*\)--allow-privileged.*|&\n\1--encryption-provider-config=/etc/kubernetes/pki/encryption.yaml|' /etc/kubernetes/manifests/kube-apiserver.yaml
  replace:
    /etc/kubernetes/encryption.yaml: "/etc/kubernetes/pki/encryption.yaml"
title:
  en: "Some Secrets cannot be read"
  zh: "部分 Secret 无法读取"
story:
  en: >-
    A colleague deleted a file on a master by mistake, and created it again from the installation guide. Now every
    third request for a Secret fails.
  zh: "同事误删了一台 master 上的一个文件，又按安装文档重新创建了它。现在每三次 Secret 请求就有一次失败。"
teaches:
  en: "A snapshot lacks the keys; a backup needs both."
  zh: "快照不含密钥；备份需要两者都有。"
setup: |
  master01$ kubectl -n kube-system create secret generic registry --from-literal user=shop
  master02$ sed -i 's/secret: ..../secret: TmV3/' /etc/kubernetes/encryption.yaml
  master02$ docker restart $(docker ps -qf name=k8s_kube-apiserver)
sign: { shows: finding, says: encryption }
causes:
  - text:
      en: "master02 has a new key for the encryption of Secrets"
      zh: "master02 用于加密 Secret 的密钥是新生成的"
    script: |
      master02$ sha256sum /etc/kubernetes/encryption.yaml
  - text:
      en: "The database of the member on master02 is damaged"
      zh: "master02 上成员的数据库已损坏"
    script: |
      master02$ etcdctl endpoint hashkv --cluster
  - text:
      en: "master02 has a new key for service account tokens"
      zh: "master02 的 ServiceAccount 令牌密钥是新生成的"
    script: |
      master02$ sha256sum /etc/kubernetes/pki/sa.key
repairs:
  - text:
      en: "Restart etcd on master02, so that it fetches the data again"
      zh: "重启 master02 上的 etcd，让它重新同步数据"
    mistake:
      en: "etcd has the right data. The key that decrypts it is in a file of the apiserver."
      zh: "etcd 中的数据没有问题。解密用的密钥在 apiserver 的一个文件里。"
    script: |
      master02$ systemctl restart etcd
  - text:
      en: "Copy the file from master01 to master02, and restart its apiserver"
      zh: "把该文件从 master01 复制到 master02，然后重启它的 apiserver"
    script: |
      master02$ cp -a /etc/kubernetes/encryption.yaml /root/new-key.yaml
      master02$ scp master01:/etc/kubernetes/encryption.yaml /etc/kubernetes/encryption.yaml
      master02$ docker restart $(docker ps -qf name=k8s_kube-apiserver)
  - text:
      en: "Only restart the apiserver of master02"
      zh: "只重启 master02 的 apiserver"
    mistake:
      en: "After the restart, the process reads the same faulty file again."
      zh: "重启之后，进程读取的仍是同一个有问题的文件。"
    script: |
      master02$ docker restart $(docker ps -qf name=k8s_kube-apiserver)
hints:
  - en: "One of three apiservers fails. Compare the masters."
    zh: "三个 apiserver 中有一个出错。对比各台 master。"
  - en: "etcd stores Secrets encrypted. Where is their key?"
    zh: "etcd 中的 Secret 是加密存储的。密钥在哪里？"
debrief:
  happened:
    en: >-
      The guide creates a random key, and no snapshot has the old one. Keep the new key too, until the Secrets that
      master02 wrote with it are written again.
    zh: "安装指南会生成随机密钥，而快照里没有旧密钥。新密钥也要保留，直到 master02 用它写入的 Secret 都已重新写入。"
  prevents:
    en: "Run `banister backup` every day: it saves the keys with the snapshot. Keep its age key outside the cluster."
    zh: "每天运行 `banister backup`：它把密钥和快照一起保存。age 私钥要保存在集群之外。"

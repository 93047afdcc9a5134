level: 2
scenario: etcd-3.4
title: { en: "A change during the night", zh: "夜间的一次改动" }
story:
  en: >-
    A colleague on the night shift followed the written runbook. It creates a CA, so they created one and copied it to a
    master. Everything still runs.
  zh: "夜班同事按手册操作。手册中有新建 CA 的步骤，于是新建了一个，并复制到一台 master。目前一切仍在运行。"
teaches:
  en: "A wrong CA file takes effect at the next restart. Compare fingerprints, not names."
  zh: "错误的 CA 文件在下次重启时生效。比较指纹，而不是名称。"
faults: [{ fault: foreign-ca, host: master03 }]
sign: { shows: finding, host: master03, says: "" }
causes:
  - { en: "The CA file on master03 contains another CA with the same name", zh: "master03 上的 CA 文件是另一个同名的 CA" }
  - { en: "The certificates of master03 lack SANs", zh: "master03 的证书缺少 SAN" }
  - { en: "The CA's private key is missing on master03", zh: "master03 上缺少 CA 的私钥" }
  - { en: "The certificates of master03 have expired", zh: "master03 的证书已过期" }
repairs:
  - text: { en: "Restart etcd on master03 so that it uses the new CA", zh: "重启 master03 上的 etcd，让它使用新 CA" }
    attempts: [{ do: etcd, host: master03, verb: restart }]
  - text: { en: "Copy the CA file from another master to master03, then restart its etcd", zh: "把其他 master 的 CA 文件复制到 master03，然后重启它的 etcd" }
    right: true
    attempts:
      - { do: fix, of: { fault: foreign-ca, host: master03 } }
      - { do: etcd, host: master03, verb: restart }
commands:
  causes:
    - |-
      master01$ sha256sum /etc/etcd/ssl/ca.crt
      master03$ sha256sum /etc/etcd/ssl/ca.crt
    - "master03$ openssl x509 -noout -ext subjectAltName -in /etc/etcd/ssl/peer.crt"
    - "master03$ ls -l /etc/etcd/ssl"
    - "master03$ openssl x509 -noout -enddate -in /etc/etcd/ssl/peer.crt"
  repairs:
    - "master03$ systemctl restart etcd"
    - |-
      master01$ scp /etc/etcd/ssl/ca.crt 10.10.33.39:/etc/etcd/ssl/
      master03$ systemctl restart etcd
hints:
  - { en: "The master comparison (page Masters) shows the fingerprints of the CA files.", zh: "master 对比（“master”页）显示 CA 文件的指纹。" }
  - { en: "When does a running etcd read its CA file?", zh: "运行中的 etcd 何时读取 CA 文件？" }
debrief:
  happened:
    en: >-
      The new CA on master03 has the same subject as the current one, but another key. etcd still uses the CA that it
      read at its start. After a restart, it would have rejected the other members and its clients.
    zh: >-
      master03 上的新 CA 与现有 CA 主体相同，但密钥不同。etcd 仍在使用启动时读取的 CA；重启后，它会拒绝其他成员和客户端。
  prevents:
    en: "Never create a second CA for a running cluster. Issue new certificates with the current one."
    zh: "绝不为运行中的集群新建 CA。用现有的 CA 签发新证书。"

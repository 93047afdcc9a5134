level: 2
scenario: etcd-3.4
title: { en: "Some clients reject a member", zh: "部分客户端拒绝某个成员" }
story:
  en: >-
    Last month, a colleague renewed the etcd certificates of one master by hand. Since then, some clients cannot connect
    to its etcd, but others can.
  zh: "上个月，一位同事手工更新了一台 master 的 etcd 证书。此后，有些客户端无法连接它的 etcd，另一些则可以。"
teaches:
  en: "Compare the SANs of certificates, not only their dates."
  zh: "比较证书的 SAN，而不只是日期。"
faults: [{ fault: san-missing, host: master02 }]
sign: { shows: finding, host: master02, says: 10.10.33.38 }
causes:
  - { en: "The etcd certificates of master02 lack its own address", zh: "master02 的 etcd 证书缺少它自己的地址" }
  - { en: "The etcd certificates of master02 have expired", zh: "master02 的 etcd 证书已过期" }
  - { en: "Another CA signed the etcd certificates of master02", zh: "master02 的 etcd 证书由另一个 CA 签发" }
  - { en: "The private key of master02 does not match its certificate", zh: "master02 的私钥与证书不匹配" }
repairs:
  - text: { en: "Restart etcd on master02 so that it reads its certificates again", zh: "重启 master02 上的 etcd，让它重新读取证书" }
    attempts: [{ do: etcd, host: master02, verb: restart }]
  - text: { en: "Re-issue the certificates of master02 with the same CA and with its address", zh: "用同一个 CA 重新签发 master02 的证书，并加入它的地址" }
    right: true
    attempts: [{ do: fix, of: { fault: san-missing, host: master02 } }]
  - text: { en: "Create a new CA and copy it to master02", zh: "新建一个 CA 并复制到 master02" }
    attempts: [{ do: strike, of: { fault: foreign-ca, host: master02 } }]
commands:
  causes:
    - "master02$ openssl x509 -noout -ext subjectAltName -in /etc/etcd/ssl/peer.crt"
    - "master02$ openssl x509 -noout -enddate -in /etc/etcd/ssl/peer.crt"
    - "master02$ openssl verify -CAfile /etc/etcd/ssl/ca.crt /etc/etcd/ssl/peer.crt"
    - |-
      master02$ openssl x509 -noout -pubkey -in /etc/etcd/ssl/peer.crt | sha256sum
      master02$ openssl pkey -pubout -in /etc/etcd/ssl/peer.key | sha256sum
  repairs:
    - "master02$ systemctl restart etcd"
    - |-
      master02$ openssl x509 -x509toreq -in /etc/etcd/ssl/peer.crt -signkey /etc/etcd/ssl/peer.key -out peer.csr
      master01$ openssl x509 -req -in peer.csr -CA /etc/etcd/ssl/ca.crt -CAkey /etc/etcd/ssl/ca.key -CAcreateserial -days 365 -extfile FILE_WITH_ALL_SANS -out peer.crt
    - "master02$ openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=etcd-ca -keyout new-ca.key -out /etc/etcd/ssl/ca.crt"
hints:
  - { en: "The Certificates page shows the files on disk and the certificates in use.", zh: "“证书”页显示磁盘上的证书和正在使用的证书。" }
  - { en: "Compare the SANs in the certificates of two masters.", zh: "比较两台 master 的证书中的 SAN。" }
  - { en: "Old apiservers check every etcd member against the same name.", zh: "旧版 apiserver 用同一个名称校验所有 etcd 成员。" }
debrief:
  happened:
    en: >-
      The list of SANs for the new certificates did not contain the address of master02. Clients that check this address
      reject the certificate.
    zh: "签发新证书时，SAN 列表漏掉了 master02 的地址。校验该地址的客户端会拒绝此证书。"
  prevents:
    en: >-
      Use one list of SANs for all members. Test each new certificate with a TLS connection before you delete the old
      one.
    zh: "所有成员使用同一份 SAN 列表。删除旧证书之前，先用 TLS 连接测试新证书。"

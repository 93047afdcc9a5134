level: 2
scenario: etcd-3.4
kubeadm: {}
title:
  en: "Some clients reject a member"
  zh: "部分客户端拒绝某个成员"
story:
  en: >-
    Last month, a colleague renewed the etcd certificates of one master by hand. Since then, some clients cannot
    connect to its etcd, but others can.
  zh: "上个月，一位同事手工更新了一台 master 的 etcd 证书。此后，有些客户端无法连接它的 etcd，另一些则可以。"
teaches:
  en: "Compare the SANs of certificates, not only their dates."
  zh: "比较证书的 SAN，而不只是日期。"
setup: |
  master02$ cd /etc/etcd/ssl
  master02$ echo subjectAltName=IP:127.0.0.1,IP:10.10.33.37,IP:10.10.33.39 > /tmp/sans
  master02$ openssl x509 -in server.crt -CA ca.crt -CAkey ca.key -days 365 -extfile /tmp/sans -out server.crt
  master02$ openssl x509 -in peer.crt -CA ca.crt -CAkey ca.key -days 365 -extfile /tmp/sans -out peer.crt
  master02$ rm /tmp/sans
sign: { shows: finding, host: master02, says: 10.10.33.38 }
causes:
  - text:
      en: "The etcd certificates of master02 lack its own address"
      zh: "master02 的 etcd 证书缺少它自己的地址"
    script: |
      master02$ openssl x509 -noout -ext subjectAltName -in /etc/etcd/ssl/peer.crt
  - text:
      en: "The etcd certificates of master02 have expired"
      zh: "master02 的 etcd 证书已过期"
    script: |
      master02$ openssl x509 -noout -enddate -in /etc/etcd/ssl/peer.crt
  - text:
      en: "Another CA signed the etcd certificates of master02"
      zh: "master02 的 etcd 证书由另一个 CA 签发"
    script: |
      master02$ openssl verify -CAfile /etc/etcd/ssl/ca.crt /etc/etcd/ssl/peer.crt
  - text:
      en: "The private key of master02 does not match its certificate"
      zh: "master02 的私钥与证书不匹配"
    script: |
      master02$ journalctl -u etcd | grep -c "does not match"
repairs:
  - text:
      en: "Restart etcd on master02 so that it reads its certificates again"
      zh: "重启 master02 上的 etcd，让它重新读取证书"
    mistake:
      en: "The certificates still lack the address, and the restart closes the connections to the other members."
      zh: "证书仍然缺少该地址，而且重启会断开与其他成员之间已有的连接。"
    script: |
      master02$ systemctl restart etcd
  - text:
      en: "Re-issue the certificates of master02 with the same CA and with its address"
      zh: "用同一个 CA 重新签发 master02 的证书，并加入它的地址"
    script: |
      master02$ cd /etc/etcd/ssl
      master02$ echo subjectAltName=IP:127.0.0.1,IP:10.10.33.37,IP:10.10.33.38,IP:10.10.33.39 > /tmp/sans
      master02$ openssl x509 -in server.crt -CA ca.crt -CAkey ca.key -days 365 -extfile /tmp/sans -out server.crt
      master02$ openssl x509 -in peer.crt -CA ca.crt -CAkey ca.key -days 365 -extfile /tmp/sans -out peer.crt
  - text:
      en: "Sign the peer certificate of master02 with a new CA"
      zh: "用新的 CA 签发 master02 的 peer 证书"
    mistake:
      en: "The CA is not the problem. No other host trusts a new one."
      zh: "问题不在 CA。其他主机都不信任新的 CA。"
    script: |
      master02$ openssl req -x509 -newkey rsa:2048 -nodes -subj "/CN=etcd-ca" -days 3650 -keyout new-ca.key -out new-ca.crt
      master02$ openssl x509 -in /etc/etcd/ssl/peer.crt -CA new-ca.crt -CAkey new-ca.key -out /etc/etcd/ssl/peer.crt
hints:
  - en: "The Certificates page shows the files on disk and the certificates in use."
    zh: "“证书”页显示磁盘上的证书和正在使用的证书。"
  - en: "Compare the SANs in the certificates of two masters."
    zh: "比较两台 master 的证书中的 SAN。"
  - en: "Old apiservers check every etcd member against the same name."
    zh: "旧版 apiserver 用同一个名称校验所有 etcd 成员。"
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

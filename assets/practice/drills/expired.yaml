level: 2
scenario: etcd-3.4
kubeadm:
  replace:
    openssl x509 -in server.crt -CA ca.crt -CAkey ca.key -days 365 -out server.crt: "kubeadm certs renew etcd-server"
title:
  en: "Backups fail on one master"
  zh: "一台 master 上的备份失败"
story:
  en: "On one master, etcd backups fail with a TLS error. The connections between the etcd members still work."
  zh: "在一台 master 上，etcd 备份因 TLS 错误而失败。etcd 成员之间的连接仍然正常。"
teaches:
  en: "Server and peer certificate expire separately: clients use the first one, members the second."
  zh: "server 证书和 peer 证书分别到期：客户端使用前者，成员之间使用后者。"
setup: |
  master01$ cd /etc/etcd/ssl
  master01$ openssl x509 -in server.crt -CA ca.crt -CAkey ca.key -days -2 -out server.crt
sign: { shows: finding, host: master01, says: expired }
causes:
  - text:
      en: "The server certificate of master01 has expired"
      zh: "master01 的 server 证书已过期"
    script: |
      master01$ openssl x509 -noout -enddate -in /etc/etcd/ssl/server.crt
  - text:
      en: "The peer certificate of master01 has expired"
      zh: "master01 的 peer 证书已过期"
    script: |
      master01$ openssl x509 -noout -enddate -in /etc/etcd/ssl/peer.crt
  - text:
      en: "The clock of master01 is one year fast"
      zh: "master01 的时钟快了一年"
    script: |
      master01$ timedatectl
  - text:
      en: "The CA has expired"
      zh: "CA 已过期"
    script: |
      master01$ openssl x509 -noout -enddate -in /etc/etcd/ssl/ca.crt
repairs:
  - text:
      en: "Restart etcd on master01"
      zh: "重启 master01 上的 etcd"
    mistake:
      en: "After the restart, the process reads the same faulty file again."
      zh: "重启之后，进程读取的仍是同一个有问题的文件。"
    script: |
      master01$ systemctl restart etcd
  - text:
      en: "Re-issue the server certificate of master01 with the same CA"
      zh: "用同一个 CA 重新签发 master01 的 server 证书"
    script: |
      master01$ cd /etc/etcd/ssl
      master01$ openssl x509 -in server.crt -CA ca.crt -CAkey ca.key -days 365 -out server.crt
hints:
  - en: "Which port do backups use, and which port do the members use for each other?"
    zh: "备份使用哪个端口？成员之间使用哪个端口？"
  - en: "The Certificates page shows when each certificate expires."
    zh: "“证书”页显示每张证书何时到期。"
debrief:
  happened:
    en: "The server certificate of master01 has expired. Its peer certificate is newer, so the cluster kept its quorum."
    zh: "master01 的 server 证书已过期。它的 peer 证书较新，所以集群仍有 quorum。"
  prevents:
    en: "Set an alert for 30 days before a certificate expires. Check the certificates in use, not only the files."
    zh: "在证书到期前 30 天告警。检查正在使用的证书，而不只是文件。"

level: 1
scenario: etcd-3.4
kubeadm: {}
title:
  en: "A new certificate is rejected"
  zh: "新证书被拒绝"
story:
  en: >-
    Last week, a colleague tried to add these masters by hand and gave up. One of them rejected every new certificate,
    but an hour later it accepted the same files.
  zh: "上周，一位同事尝试手工添加这些 master，后来放弃了。其中一台拒绝每一张新证书，一小时后却接受了同样的文件。"
teaches:
  en: "Each host checks a certificate's dates with its own clock."
  zh: "每台主机用自己的时钟检查证书的有效期。"
faults: [{ fault: clock-off, host: master05, seconds: -95 }]
sign: { shows: finding, host: master05, says: clock }
causes:
  - text:
      en: "The clock of master05 is slow"
      zh: "master05 的时钟慢了"
    script: |
      master05$ timedatectl
  - text:
      en: "Another CA signed the new certificates"
      zh: "新证书由另一个 CA 签发"
    script: |
      master05$ openssl verify -CAfile /etc/etcd/ssl/ca.crt /etc/etcd/ssl/peer.crt
  - text:
      en: "The certificates lack the address of master05"
      zh: "证书缺少 master05 的地址"
    script: |
      master05$ openssl x509 -noout -ext subjectAltName -in /etc/etcd/ssl/peer.crt
  - text:
      en: "The key files on master05 belong to root"
      zh: "master05 上的私钥文件属于 root"
    script: |
      master05$ ls -l /etc/etcd/ssl
repairs:
  - text:
      en: "Restart etcd on master02"
      zh: "重启 master02 上的 etcd"
    mistake:
      en: "etcd is not the cause. The restart only takes a healthy voter out of the cluster for a moment."
      zh: "原因不在 etcd。重启只会让一个正常的 voter 暂时离开集群。"
    script: |
      master02$ systemctl restart etcd
  - text:
      en: "Correct the clock of master05 and start its time service"
      zh: "校准 master05 的时钟，并启动时间同步服务"
    script: |
      master05$ timedatectl set-ntp true
      master05$ chronyc makestep
hints:
  - en: "Compare all hosts on the Masters page, or run `date` on each one."
    zh: "在 master 页对比所有主机，或在每台主机上运行 `date`。"
  - en: "A new certificate is valid from the time of its issue. Which clock does a host use to check this?"
    zh: "新证书从签发时起有效。主机用哪个时钟来判断？"
debrief:
  happened:
    en: "The clock of master05 was 95 s slow, so new certificates were not valid yet for this host."
    zh: "master05 的时钟慢了 95 秒，所以对它来说，新证书尚未生效。"
  prevents:
    en: >-
      Run a time service on every host, with an alert for its offset. The preflight check compares all clocks before
      certificates are issued.
    zh: "每台主机都运行时间同步服务，并对时钟偏差设置告警。签发证书之前，预检会比较所有时钟。"

level: 3
scenario: etcd-3.4
title:
  en: "A new member does not start"
  zh: "新成员无法启动"
story:
  en: "Everything on the new masters looks correct. But when you add the first one to etcd, it does not start."
  zh: "新 master 上看起来一切正确。但把第一台加入 etcd 时，etcd 无法启动。"
teaches:
  en: "systemd can fail before it starts the program, for example with status 226."
  zh: "systemd 可能在启动程序之前就失败，例如状态 226。"
setup: |
  master04$ mkdir /etc/systemd/system/etcd.service.d
  master04$ printf '[Service]\nProtectSystem=strict\nReadWritePaths=/data/etcd\n' > /etc/systemd/system/etcd.service.d/hardening.conf
sign: { shows: step, step: etcd.join@master04, says: 226/NAMESPACE }
cured: [{ is: unit-starts, host: master04 }]
causes:
  - text:
      en: "systemd cannot set up the unit's sandbox on master04"
      zh: "systemd 无法在 master04 上建立 unit 的沙箱"
    script: |
      master04$ journalctl -u etcd -n 5
      master04$ cat /etc/systemd/system/etcd.service.d/*
  - text:
      en: "--initial-cluster on master04 does not match the member list"
      zh: "master04 上的 --initial-cluster 与成员列表不一致"
    script: |
      master04$ grep initial-cluster /etc/etcd/etcd.conf
      master01$ etcdctl member list -w table
  - text:
      en: "The peer port of master04 is closed"
      zh: "master04 的 peer 端口未开放"
    script: |
      master01$ nc -vz 10.10.33.40 2380
  - text:
      en: "etcd on master04 has another version"
      zh: "master04 上的 etcd 版本不同"
    script: |
      master04$ etcdctl version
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
      en: "Fix the systemd drop-in that restricts etcd on master04"
      zh: "修复 master04 上限制 etcd 的 systemd drop-in"
    script: |
      master04$ sed -i s,/data/etcd,-/var/lib/etcd, /etc/systemd/system/etcd.service.d/hardening.conf
      master04$ systemctl daemon-reload
hints:
  - en: "Approve the steps until the join. When it fails, it shows the last lines of the unit's journal."
    zh: "批准各个步骤，直到加入 etcd。失败时会显示 unit 的 journal 最后几行。"
  - en: "Did etcd write these lines, or systemd?"
    zh: "这些行是 etcd 写的，还是 systemd 写的？"
debrief:
  happened:
    en: >-
      A hardening drop-in on master04 names a directory that does not exist. systemd could not set up the unit's
      namespace, so it never started etcd. The member was already in the list, but a learner does not count toward
      quorum.
    zh: "master04 上用于加固的 drop-in 引用了一个不存在的目录。systemd 无法建立 unit 的命名空间，所以没有启动 etcd。成员已在列表中，但 learner 不计入 quorum。"
  prevents:
    en: "Before `member add`, start the unit once with a temporary data directory. Then join as a learner."
    zh: "`member add` 之前，先用临时数据目录启动一次 unit。然后以 learner 加入。"

level: 3
scenario: etcd-3.4
title: { en: "A new member does not start", zh: "新成员无法启动" }
story:
  en: "Everything on the new masters looks correct. But when you add the first one to etcd, it does not start."
  zh: "新 master 上看起来一切正确。但把第一台加入 etcd 时，etcd 无法启动。"
teaches:
  en: "systemd can fail before it starts the program, for example with status 226."
  zh: "systemd 可能在启动程序之前就失败，例如状态 226。"
faults: [{ fault: unit-fails, host: master04 }]
sign: { shows: step, step: etcd.join@master04, says: 226/NAMESPACE }
cured: [{ is: unit-starts, host: master04 }]
causes:
  - { en: "systemd cannot set up the unit's sandbox on master04", zh: "systemd 无法在 master04 上建立 unit 的沙箱" }
  - { en: "--initial-cluster on master04 does not match the member list", zh: "master04 上的 --initial-cluster 与成员列表不一致" }
  - { en: "The peer port of master04 is closed", zh: "master04 的 peer 端口未开放" }
  - { en: "etcd on master04 has another version", zh: "master04 上的 etcd 版本不同" }
repairs:
  - text: { en: "Restart etcd on master01", zh: "重启 master01 上的 etcd" }
    attempts: [{ do: etcd, host: master01, verb: restart }]
  - text: { en: "Fix the systemd drop-in that restricts etcd on master04", zh: "修复 master04 上限制 etcd 的 systemd drop-in" }
    right: true
    attempts: [{ do: fix, of: { fault: unit-fails, host: master04 } }]
commands:
  causes:
    - |-
      master04$ systemctl status etcd
      master04$ systemctl cat etcd
    - |-
      master04$ grep initial-cluster /etc/etcd/etcd.conf
      master01$ etcdctl member list -w table
    - "master01$ nc -vz 10.10.33.40 2380"
    - "master04$ etcd --version"
  repairs:
    - "master01$ systemctl restart etcd"
    - "master04$ systemctl edit etcd"
hints:
  - { en: "Approve the steps until the join. When it fails, it shows the last lines of the unit's journal.", zh: "批准各个步骤，直到加入 etcd。失败时会显示 unit 的 journal 最后几行。" }
  - { en: "Did etcd write these lines, or systemd?", zh: "这些行是 etcd 写的，还是 systemd 写的？" }
debrief:
  happened:
    en: >-
      A hardening drop-in on master04 names a directory that does not exist. systemd could not set up the unit's
      namespace, so it never started etcd. The member was already in the list, but a learner does not count toward
      quorum.
    zh: >-
      master04 上用于加固的 drop-in 引用了一个不存在的目录。systemd 无法建立 unit 的命名空间，所以没有启动 etcd。成员已在列表中，但 learner 不计入 quorum。
  prevents:
    en: "Before `member add`, start the unit once with a temporary data directory. Then join as a learner."
    zh: "`member add` 之前，先用临时数据目录启动一次 unit。然后以 learner 加入。"

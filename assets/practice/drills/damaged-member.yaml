level: 3
scenario: kubeadm
title:
  en: "One member fails after a power cut"
  zh: "断电后一个成员无法启动"
story:
  en: >-
    master03 lost power last night. It has booted again, but its control plane does not come back. The other two
    masters work.
  zh: "昨晚 master03 断电。它已经重新开机，但控制平面没有恢复。另外两台 master 正常。"
teaches:
  en: "A member with damaged data is removed and added again. The cluster needs no restore."
  zh: "数据损坏的成员应先移除再重新添加，不需要恢复整个集群。"
setup: |
  master03$ truncate -s 8K /var/lib/etcd/member/snap/db
  master03$ reboot
sign: { shows: finding, says: damaged }
causes:
  - text:
      en: "etcd's database on master03 is damaged"
      zh: "master03 上的 etcd 数据库已损坏"
    script: |
      master03$ crictl logs --tail 3 $(crictl ps -aq --name etcd)
  - text:
      en: "The clock of master03 was reset by the power cut"
      zh: "断电导致 master03 的时钟被重置"
    script: |
      master03$ timedatectl
  - text:
      en: "The certificates of master03 have expired"
      zh: "master03 的证书已过期"
    script: |
      master03$ kubeadm certs check-expiration
  - text:
      en: "The disk of master03 is full"
      zh: "master03 的磁盘已满"
    script: |
      master03$ df -h /
repairs:
  - text:
      en: "Remove the member, move its data aside, and add it again"
      zh: "移除该成员，移走它的数据，再重新添加"
    script: |
      master03$ mv /etc/kubernetes/manifests/etcd.yaml /root/
      master03$ mv /var/lib/etcd /var/lib/etcd.damaged
      master03$ sed -i 's/\(.*\)--initial-cluster=.*/&\n\1--initial-cluster-state=existing/' /root/etcd.yaml
      master01$ etcdctl member remove $(etcdctl member list | grep -F //10.10.33.39: | cut -d, -f1)
      master01$ etcdctl member add master03 --peer-urls https://10.10.33.39:2380
      master03$ mv /root/etcd.yaml /etc/kubernetes/manifests/
      master03$ crictl stop $(crictl ps -aq --name kube-apiserver)
  - text:
      en: "Delete its data and restart it, so that it fetches a new copy"
      zh: "删除它的数据并重启，让它重新同步一份"
    mistake:
      en: "The other members remember that this one had data, so it cannot start empty under its old ID."
      zh: "其他成员记得它曾有数据，因此它不能沿用旧 ID 以空数据启动。"
    script: |
      master03$ rm -rf /var/lib/etcd/member
      master03$ crictl stop $(crictl ps -aq --name etcd)
      master03$ crictl logs --tail 3 $(crictl ps -aq --name etcd)
  - text:
      en: "Restart etcd on master01, so that it sends a snapshot"
      zh: "重启 master01 上的 etcd，让它发送快照"
    mistake:
      en: "The cluster cannot lose another voter. Restarting a healthy member loses quorum until that member is back."
      zh: "集群已不能再容忍 voter 故障。重启正常的成员会丢失 quorum，直到该成员恢复。"
    script: |
      master01$ crictl stop $(crictl ps -aq --name etcd)
hints:
  - en: "The apiserver depends on etcd. Which of the two fails first, and why?"
    zh: "apiserver 依赖 etcd。两者中哪个先失败？为什么？"
  - en: "A member without data needs a new ID, and the flag --initial-cluster-state=existing."
    zh: "没有数据的成员需要新的 ID，以及 --initial-cluster-state=existing 参数。"
debrief:
  happened:
    en: >-
      The disk had acknowledged writes that it lost in the power cut, so the database file was incomplete. The other two
      members had all the data.
    zh: "磁盘确认过的写入在断电时丢失，导致数据库文件不完整。另外两个成员拥有全部数据。"
  prevents:
    en: "Use disks with power loss protection for etcd, and set an alert for each member that is down."
    zh: "为 etcd 使用带断电保护的磁盘，并对每个停机的成员设置告警。"

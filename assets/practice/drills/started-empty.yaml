level: 3
scenario: kubeadm
title:
  en: "All objects are gone"
  zh: "所有对象都不见了"
story:
  en: >-
    A maintenance script ran on all masters last night. Today etcd is healthy, but the workers and the ConfigMaps have
    disappeared from the API. There is no backup.
  zh: "昨晚所有 master 都执行了一个维护脚本。今天 etcd 是正常的，但 worker 和 ConfigMap 都从 API 中消失了。没有备份。"
teaches:
  en: "etcd starts a new, empty cluster if its data directory is missing."
  zh: "数据目录不存在时，etcd 会启动一个全新的空集群。"
setup: |
  master01$ mv /etc/kubernetes/manifests/etcd.yaml /root/
  master02$ mv /etc/kubernetes/manifests/etcd.yaml /root/
  master03$ mv /etc/kubernetes/manifests/etcd.yaml /root/
  master01$ mv /var/lib/etcd /var/lib/etcd.bak
  master02$ mv /var/lib/etcd /var/lib/etcd.bak
  master03$ mv /var/lib/etcd /var/lib/etcd.bak
  master01$ mv /root/etcd.yaml /etc/kubernetes/manifests/
  master01$ reboot
  master02$ mv /root/etcd.yaml /etc/kubernetes/manifests/
  master02$ reboot
  master03$ mv /root/etcd.yaml /etc/kubernetes/manifests/
  master03$ reboot
sign: { shows: finding, says: empty }
causes:
  - text:
      en: "etcd has started on empty data directories"
      zh: "etcd 以空的数据目录启动了"
    script: |
      master01$ find /var/lib -name db
      master01$ etcdctl get / --prefix --keys-only | grep -c /
  - text:
      en: "The kubeconfig points to a different cluster"
      zh: "kubeconfig 指向了另一个集群"
    script: |
      master01$ grep server: /etc/kubernetes/admin.conf
  - text:
      en: "etcd has exceeded its quota and dropped old keys"
      zh: "etcd 超出配额，丢弃了旧的键"
    script: |
      master01$ etcdctl alarm list
repairs:
  - text:
      en: "Stop all members, move the old data back, and start them"
      zh: "停止所有成员，移回旧数据，再启动"
    script: |
      master01$ mv /etc/kubernetes/manifests/etcd.yaml /root/
      master02$ mv /etc/kubernetes/manifests/etcd.yaml /root/
      master03$ mv /etc/kubernetes/manifests/etcd.yaml /root/
      master01$ mv /var/lib/etcd /var/lib/etcd.empty
      master01$ mv /var/lib/etcd.bak /var/lib/etcd
      master02$ mv /var/lib/etcd /var/lib/etcd.empty
      master02$ mv /var/lib/etcd.bak /var/lib/etcd
      master03$ mv /var/lib/etcd /var/lib/etcd.empty
      master03$ mv /var/lib/etcd.bak /var/lib/etcd
      master01$ mv /root/etcd.yaml /etc/kubernetes/manifests/
      master02$ mv /root/etcd.yaml /etc/kubernetes/manifests/
      master03$ mv /root/etcd.yaml /etc/kubernetes/manifests/
      master01$ crictl stop $(crictl ps -aq --name kube-)
      master02$ crictl stop $(crictl ps -aq --name kube-)
      master03$ crictl stop $(crictl ps -aq --name kube-)
  - text:
      en: "Restart kubelet on the workers, so that they register again"
      zh: "重启 worker 上的 kubelet，让它们重新注册"
    mistake:
      en: >-
        The Nodes return, but the rest of the data does not. On a real cluster, the kubelets then stop all pods that the
        API does not know.
      zh: "Node 会回来，但其余数据不会。在真实集群中，kubelet 随后会停止 API 中不存在的所有 Pod。"
    script: |
      node01$ systemctl restart kubelet
      node02$ systemctl restart kubelet
hints:
  - en: "How many keys does etcd have, and how old are the Nodes?"
    zh: "etcd 里有多少个键？Node 的创建时间是多久以前？"
  - en: "Look at the directories next to the data directory. Stop every member before you move anything."
    zh: "查看数据目录旁边的目录。移动任何东西之前，先停止所有成员。"
debrief:
  happened:
    en: >-
      The script moved /var/lib/etcd to /var/lib/etcd.bak instead of copying it. The members found no data, and formed a
      new cluster from their flags.
    zh: "脚本把 /var/lib/etcd 移动到了 /var/lib/etcd.bak，而不是复制。各成员找不到数据，就按启动参数组建了一个新集群。"
  prevents:
    en: "Back up etcd with a snapshot, and change one master at a time."
    zh: "用快照备份 etcd，并且每次只变更一台 master。"

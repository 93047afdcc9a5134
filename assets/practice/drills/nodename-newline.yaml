level: 2
scenario: etcd-3.4
title:
  en: "Calico fails on one master"
  zh: "一台 master 上的 Calico 失败"
story:
  en: >-
    A cleanup on master02 deleted a small file of Calico, and a colleague wrote it again in an editor. It contains one
    word. Since Calico's pod was restarted there, it does not become Ready. All nodes are still Ready.
  zh: "master02 上的一次清理删除了 Calico 的一个小文件，一位同事用编辑器重新写了一份，内容只有一个词。那里的 Calico Pod 重启后，一直没有变为 Ready。所有节点目前仍为 Ready。"
teaches:
  en: "Editors add a newline at the end of a file, and some programs read it as part of the name."
  zh: "编辑器会在文件末尾加上换行符，有些程序会把它当作名称的一部分。"
setup: |
  master02$ echo master02.example.com > /var/lib/calico/nodename
  master01$ kubectl -n kube-system delete pod -l k8s-app=calico-node --field-selector spec.nodeName=master02.example.com
sign: { shows: log, host: master02, of: kubelet, says: CrashLoopBackOff }
cured: [{ is: agent-ready, host: master02 }]
causes:
  - text:
      en: "The file with the node's name on master02 ends with a newline"
      zh: "master02 上保存节点名的文件末尾有一个换行符"
    script: |
      master02$ cat -A /var/lib/calico/nodename
  - text:
      en: "kubelet on master02 registers under another name"
      zh: "master02 上的 kubelet 以另一个名称注册"
    script: |
      master01$ kubectl get nodes -o wide
  - text:
      en: "Calico's etcd certificates on master02 have expired"
      zh: "master02 上 Calico 的 etcd 证书已过期"
    script: |
      master02$ openssl x509 -noout -enddate -in /etc/etcd/ssl/client.crt
  - text:
      en: "The CNI configuration is missing on master02"
      zh: "master02 上缺少 CNI 配置"
    script: |
      master02$ ls -l /etc/cni/net.d
repairs:
  - text:
      en: "Delete Calico's pod on master02, so that a new one reads the current files"
      zh: "删除 master02 上的 Calico Pod，让新的 Pod 读取当前文件"
    mistake:
      en: "After the restart, the process reads the same faulty file again."
      zh: "重启之后，进程读取的仍是同一个有问题的文件。"
    script: |
      master01$ kubectl -n kube-system delete pod -l k8s-app=calico-node --field-selector spec.nodeName=master02.example.com
  - text:
      en: "Write the node's name without a newline on master02, then delete Calico's pod there"
      zh: "在 master02 上写入不带换行符的节点名，然后删除那里的 Calico Pod"
    script: |
      master02$ printf %s master02.example.com > /var/lib/calico/nodename
      master01$ kubectl -n kube-system delete pod -l k8s-app=calico-node --field-selector spec.nodeName=master02.example.com
  - text:
      en: "Restart kubelet on master02"
      zh: "重启 master02 上的 kubelet"
    mistake:
      en: "kubelet is not the cause, and its restart does not restart the containers that are running."
      zh: "原因不在 kubelet，而且重启 kubelet 不会重启正在运行的容器。"
    script: |
      master02$ systemctl restart kubelet
hints:
  - en: "kubelet's journal on master02 (page Logs) shows which container keeps failing."
    zh: "master02 的 kubelet journal（“日志”页）显示哪个容器反复失败。"
  - en: "Read that line to its end: it shows the name that Calico has read."
    zh: "把那一行读到末尾：其中有 Calico 读到的名称。"
  - en: "Compare the file on master02 with that on master01, byte by byte."
    zh: "逐字节对比 master02 和 master01 上的这个文件。"
debrief:
  happened:
    en: >-
      The editor added a newline to /var/lib/calico/nodename on master02. Calico reads it as part of the name, and no
      node has this name. The old pod had read the file before.
    zh: "编辑器在 master02 的 /var/lib/calico/nodename 末尾加了换行符。Calico 把它当作名称的一部分，而没有节点叫这个名称。旧 Pod 是在此之前读取文件的。"
  prevents:
    en: "Write such a file with `printf %s NAME`. Check it with `od -c`, which shows a newline as `\\n`."
    zh: "这类文件用 `printf %s NAME` 写入，并用 `od -c` 检查：换行符显示为 `\\n`。"

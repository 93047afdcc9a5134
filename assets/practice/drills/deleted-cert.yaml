level: 2
scenario: kubeadm
title:
  en: "One apiserver keeps crashing"
  zh: "一个 apiserver 反复崩溃"
story:
  en: >-
    A colleague tidied up master01 last week, and everything kept working. Since a restart this morning, its apiserver
    refuses connections. All nodes use the endpoint api.example.com.
  zh: "上周同事清理了 master01，之后一切正常。今天早上重启之后，它的 apiserver 开始拒绝连接。所有节点都使用端点 api.example.com。"
teaches:
  en: "A missing file shows only at the next start, and a new certificate needs all the old SANs."
  zh: "文件丢失要到下次启动才会暴露，而且新证书需要包含原有的全部 SAN。"
setup: |
  master01$ rm /etc/kubernetes/pki/apiserver.crt
  master01$ crictl stop $(crictl ps -aq --name kube-apiserver)
sign: { shows: finding, says: apiserver.crt }
causes:
  - text:
      en: "A certificate of the apiserver is missing"
      zh: "apiserver 的一个证书丢失了"
    script: |
      master01$ crictl logs --tail 3 $(crictl ps -aq --name kube-apiserver)
  - text:
      en: "The apiserver on master01 cannot reach its etcd"
      zh: "master01 上的 apiserver 无法连接 etcd"
    script: |
      master01$ etcdctl endpoint health
  - text:
      en: "Another process listens on port 6443"
      zh: "另一个进程占用了 6443 端口"
    script: |
      master01$ ss -ltnp
  - text:
      en: "The disk of master01 is full"
      zh: "master01 的磁盘已满"
    script: |
      master01$ df -h /
repairs:
  - text:
      en: "Issue a new certificate that includes the endpoint"
      zh: "签发包含端点的新证书"
    script: |
      master01$ rm -f /etc/kubernetes/pki/apiserver.crt /etc/kubernetes/pki/apiserver.key
      master01$ kubeadm init phase certs apiserver --control-plane-endpoint api.example.com
      master01$ crictl stop $(crictl ps -aq --name kube-apiserver)
  - text:
      en: "Renew the certificate with `kubeadm certs renew apiserver`"
      zh: "用 `kubeadm certs renew apiserver` 续期证书"
    mistake:
      en: "A renewal copies the old certificate, so it skips one that is missing."
      zh: "续期以旧证书为模板，因此会跳过已经丢失的证书。"
    script: |
      master01$ kubeadm certs renew apiserver
  - text:
      en: "Issue a new certificate with kubeadm's defaults"
      zh: "用 kubeadm 的默认设置签发新证书"
    mistake:
      en: "The apiserver starts, but its certificate lacks api.example.com, so clients reject it."
      zh: "apiserver 可以启动，但证书缺少 api.example.com，客户端会拒绝它。"
    script: |
      master01$ rm -f /etc/kubernetes/pki/apiserver.crt /etc/kubernetes/pki/apiserver.key
      master01$ kubeadm init phase certs apiserver
      master01$ crictl stop $(crictl ps -aq --name kube-apiserver)
hints:
  - en: "`crictl ps -a` also lists containers that have exited, and their logs can still be read."
    zh: "`crictl ps -a` 也会列出已退出的容器，它们的日志仍然可以查看。"
  - en: "Look at the SANs of the same certificate on another master, and then at `help kubeadm`."
    zh: "先查看另一台 master 上同一个证书的 SAN，再查看 `help kubeadm`。"
debrief:
  happened:
    en: >-
      apiserver.crt was deleted. The running apiserver kept the certificate in memory, and failed only at its next
      start.
    zh: "apiserver.crt 被删除了。运行中的 apiserver 把证书保存在内存里，所以直到下次启动才失败。"
  prevents:
    en: "Run `banister check` regularly. It reports a missing file while the component still runs."
    zh: "定期运行 `banister check`。组件仍在运行时，它就会报告丢失的文件。"

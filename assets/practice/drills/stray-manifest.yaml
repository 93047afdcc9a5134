level: 2
scenario: etcd-3.4
kubeadm: {}
title:
  en: "A new flag has no effect"
  zh: "新增的参数不生效"
story:
  en: >-
    Yesterday, a colleague added a flag to the apiserver's manifest on all three masters, to allow more requests at a
    time. It works on master01 and master03. On master02, the file contains the flag, too, but the running apiserver
    does not use it.
  zh: "昨天，一位同事在三台 master 的 apiserver manifest 中添加了一个参数，以同时处理更多请求。master01 和 master03 上已生效。master02 的文件中也有该参数，但运行中的 apiserver 没有使用它。"
teaches:
  en: "kubelet reads every file in the manifests directory, including backup copies."
  zh: "kubelet 会读取 manifests 目录中的每个文件，包括备份副本。"
setup: |
  master02$ cp /etc/kubernetes/manifests/kube-apiserver.json /etc/kubernetes/manifests/kube-apiserver.json.bak
  master01$ sed -i 's/\(.*\)--allow-privileged=true\(.*\)/&\n\1--max-requests-inflight=800\2/' /etc/kubernetes/manifests/kube-apiserver.json
  master02$ sed -i 's/\(.*\)--allow-privileged=true\(.*\)/&\n\1--max-requests-inflight=800\2/' /etc/kubernetes/manifests/kube-apiserver.json
  master03$ sed -i 's/\(.*\)--allow-privileged=true\(.*\)/&\n\1--max-requests-inflight=800\2/' /etc/kubernetes/manifests/kube-apiserver.json
sign: { shows: compared, row: manifests, host: master02 }
also: [{ shows: compared, row: kube-apiserver.json.bak, host: master02 }]
cured: [{ is: manifests-in-force, host: master02 }]
causes:
  - text:
      en: "On master02, a backup copy of the manifest is in the same directory, and kubelet uses the copy"
      zh: "master02 上的同一目录中有 manifest 的备份副本，kubelet 使用了副本"
    script: |
      master02$ ls -l /etc/kubernetes/manifests
  - text:
      en: "kubelet is not running on master02, so it does not notice the change"
      zh: "master02 上的 kubelet 没有运行，所以没有发现修改"
    script: |
      master02$ systemctl status kubelet
  - text:
      en: "The apiserver on master02 has another version, which does not support the flag"
      zh: "master02 上的 apiserver 版本不同，不支持该参数"
    script: |
      master02$ grep image /etc/kubernetes/manifests/kube-apiserver.json
  - text:
      en: "kubelet cannot parse the manifest on master02, so it keeps the old pod"
      zh: "kubelet 无法解析 master02 上的 manifest，所以保留旧 Pod"
    script: |
      master02$ journalctl -u kubelet | grep -i manifest
repairs:
  - text:
      en: "Restart kubelet on master02"
      zh: "重启 master02 上的 kubelet"
    mistake:
      en: "kubelet reads both files again, and the copy still wins."
      zh: "kubelet 会重新读取两个文件，生效的仍是副本。"
    script: |
      master02$ systemctl restart kubelet
  - text:
      en: "Restart the control plane's containers on master02"
      zh: "重启 master02 上的控制平面容器"
    mistake:
      en: "After the restart, the process reads the same faulty file again."
      zh: "重启之后，进程读取的仍是同一个有问题的文件。"
    script: |
      master02$ docker restart $(docker ps -qf name=k8s_kube-)
  - text:
      en: "Move kube-apiserver.json.bak out of the manifests directory on master02"
      zh: "把 kube-apiserver.json.bak 移出 master02 上的 manifests 目录"
    script: |
      master02$ mv /etc/kubernetes/manifests/kube-apiserver.json.bak /root/
  - text:
      en: "Save kube-apiserver.json on master02 again, so that kubelet notices the change"
      zh: "在 master02 上重新保存 kube-apiserver.json，让 kubelet 发现修改"
    mistake:
      en: "kubelet has already seen the change. It prefers the copy."
      zh: "kubelet 已经看到了改动，只是它选用了副本。"
    script: |
      master02$ touch /etc/kubernetes/manifests/kube-apiserver.json
hints:
  - en: "In the master comparison (page Masters), what does one master have that the others lack?"
    zh: "在 master 对比（“master”页）中，哪台 master 有其他 master 没有的内容？"
  - en: "How many files does kubelet read on master02, and how many on the other masters?"
    zh: "kubelet 在 master02 上读取几个文件？在其他 master 上呢？"
  - en: "kubelet ignores a file only if its name starts with a dot. The end of the name does not matter."
    zh: "只有名称以点开头的文件，kubelet 才会忽略。后缀不影响。"
debrief:
  happened:
    en: >-
      Before the change, the old file was copied to kube-apiserver.json.bak in the same directory. For kubelet, this is
      a second manifest of the same pod. It used the copy, which has the old flags.
    zh: "修改之前，旧文件被复制为同一目录中的 kube-apiserver.json.bak。对 kubelet 来说，它是同一个 Pod 的第二份 manifest。kubelet 使用了这份带旧参数的副本。"
  prevents:
    en: >-
      Keep backups outside the manifests directory. Write a new file under a name that starts with a dot, then rename
      it. Then check the flags of the running process.
    zh: "备份放在 manifests 目录之外。新文件先用以点开头的名称写入，再改名。最后检查运行中进程的参数。"

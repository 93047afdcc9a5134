level: 2
scenario: kubeadm
title:
  en: "Requests for Secrets fail during an upgrade"
  zh: "升级期间读取 Secret 的请求失败"
story:
  en: >-
    A colleague has run `kubeadm upgrade node` on master02, and it reported success. Now every third request for a
    Secret fails.
  zh: "同事在 master02 上执行了 `kubeadm upgrade node`，命令报告成功。现在每三次 Secret 请求就有一次失败。"
teaches:
  en: "kubeadm upgrade drops manual edits of the manifests."
  zh: "kubeadm upgrade 会丢弃对清单的手工修改。"
setup: |
  master01$ printf 'apiVersion: apiserver.config.k8s.io/v1\nkind: EncryptionConfiguration\nresources:\n- resources: [secrets]\n  providers:\n  - aescbc:\n      keys:\n      - name: key1\n        secret: %s\n  - identity: {}\n' cHJhY3RpY2Uga2V5IDEyMw== > /etc/kubernetes/pki/encryption.yaml
  master01$ sed -i 's|\(.*\)--allow-privileged.*|&\n\1--encryption-provider-config=/etc/kubernetes/pki/encryption.yaml|' /etc/kubernetes/manifests/kube-apiserver.yaml
  master02$ scp master01:/etc/kubernetes/pki/encryption.yaml /etc/kubernetes/pki/
  master02$ sed -i 's|\(.*\)--allow-privileged.*|&\n\1--encryption-provider-config=/etc/kubernetes/pki/encryption.yaml|' /etc/kubernetes/manifests/kube-apiserver.yaml
  master03$ scp master01:/etc/kubernetes/pki/encryption.yaml /etc/kubernetes/pki/
  master03$ sed -i 's|\(.*\)--allow-privileged.*|&\n\1--encryption-provider-config=/etc/kubernetes/pki/encryption.yaml|' /etc/kubernetes/manifests/kube-apiserver.yaml
  master01$ kubectl -n kube-system create secret generic registry --from-literal user=shop
  master02$ sed -i '/encryption-provider-config/d' /etc/kubernetes/manifests/kube-apiserver.yaml
sign: { shows: finding, says: encryption }
causes:
  - text:
      en: "The apiserver on master02 has lost its encryption flag"
      zh: "master02 上的 apiserver 丢失了加密参数"
    script: |
      master01$ grep -c encryption /etc/kubernetes/manifests/kube-apiserver.yaml
      master02$ cat /etc/kubernetes/manifests/kube-apiserver.yaml
  - text:
      en: "The upgrade has replaced the encryption key on master02"
      zh: "升级替换了 master02 上的加密密钥"
    script: |
      master01$ sha256sum /etc/kubernetes/pki/encryption.yaml
      master02$ sha256sum /etc/kubernetes/pki/encryption.yaml
  - text:
      en: "The certificates of master02 have expired"
      zh: "master02 的证书已过期"
    script: |
      master02$ kubeadm certs check-expiration
repairs:
  - text:
      en: "Copy the key from master01 to master02"
      zh: "把密钥从 master01 复制到 master02"
    mistake:
      en: "master02 has the right key. Its apiserver is no longer told to read it."
      zh: "master02 上的密钥是正确的，只是它的 apiserver 不再读取该密钥。"
    script: |
      master02$ scp master01:/etc/kubernetes/pki/encryption.yaml /etc/kubernetes/pki/
  - text:
      en: "Restart the apiserver on master02"
      zh: "重启 master02 上的 apiserver"
    mistake:
      en: "The apiserver starts again from the same manifest."
      zh: "apiserver 仍会按同一份清单启动。"
    script: |
      master02$ crictl stop $(crictl ps -aq --name kube-apiserver)
  - text:
      en: "Add the flag to the manifest on master02 again"
      zh: "把该参数重新加入 master02 的清单"
    script: |
      master02$ sed -i 's|\(.*\)--allow-privileged.*|&\n\1--encryption-provider-config=/etc/kubernetes/pki/encryption.yaml|' /etc/kubernetes/manifests/kube-apiserver.yaml
hints:
  - en: "One of three apiservers fails. Compare their flags."
    zh: "三个 apiserver 中有一个出错。对比它们的参数。"
  - en: "From what does kubeadm generate a manifest?"
    zh: "kubeadm 根据什么生成清单？"
debrief:
  happened:
    en: >-
      Encryption had been added to the manifests by hand. kubeadm generated the manifest again from its ConfigMap,
      which lacks that flag.
    zh: "加密参数是手工加入清单的。kubeadm 根据自己的 ConfigMap 重新生成了清单，而其中没有这个参数。"
  prevents:
    en: "Use `banister upgrade`, which keeps manual edits, or store them first with `banister config adopt`."
    zh: "使用会保留手工修改的 `banister upgrade`，或先用 `banister config adopt` 保存这些修改。"

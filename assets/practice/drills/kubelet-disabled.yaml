level: 1
scenario: kubeadm
title:
  en: "A master stays down after its reboot"
  zh: "master 重启后没有恢复"
story:
  en: >-
    master02 was rebooted for a kernel update. You can log in on it, but its node is NotReady. Make sure that it also
    survives the next reboot.
  zh: "master02 因内核升级而重启。现在可以登录，但它的节点是 NotReady。还要确保它下次重启后也能恢复。"
teaches:
  en: "A unit that runs is not necessarily enabled."
  zh: "正在运行的 unit 不一定已设为开机启动。"
setup: |
  master02$ systemctl disable kubelet
  master02$ reboot
sign: { shows: finding, says: kubelet }
cured: [{ is: enabled, host: master02, unit: kubelet }]
causes:
  - text:
      en: "kubelet on master02 does not start at boot"
      zh: "master02 上的 kubelet 不会开机启动"
    script: |
      master02$ systemctl status kubelet -n 0
  - text:
      en: "containerd on master02 has failed since the update"
      zh: "升级之后 master02 上的 containerd 启动失败"
    script: |
      master02$ systemctl is-active containerd
  - text:
      en: "The certificates of master02 have expired"
      zh: "master02 的证书已过期"
    script: |
      master02$ kubeadm certs check-expiration
  - text:
      en: "The disk of master02 is full"
      zh: "master02 的磁盘已满"
    script: |
      master02$ df -h /
repairs:
  - text:
      en: "Enable and start kubelet on master02"
      zh: "在 master02 上启用并启动 kubelet"
    script: |
      master02$ systemctl enable --now kubelet
  - text:
      en: "Restart containerd and kubelet on master02"
      zh: "重启 master02 上的 containerd 和 kubelet"
    mistake:
      en: "The master works now, but it will stay down again after the next reboot."
      zh: "master 现在恢复了，但下次重启后仍然不会恢复。"
    script: |
      master02$ systemctl restart containerd kubelet
  - text:
      en: "Reboot master02 again"
      zh: "再次重启 master02"
    mistake:
      en: "The same units start as at the last boot."
      zh: "启动的 unit 和上次开机时完全一样。"
    script: |
      master02$ reboot
hints:
  - en: "Which containers run on master02?"
    zh: "master02 上有哪些容器在运行？"
  - en: "What starts the static pods, and what starts that?"
    zh: "静态 Pod 由谁启动？它自己又由谁启动？"
debrief:
  happened:
    en: >-
      kubelet had been started by hand, but never enabled. After the reboot, nothing started etcd and the rest of the
      control plane.
    zh: "kubelet 是手工启动的，从未设为开机启动。重启之后，没有任何进程去启动 etcd 和控制平面的其他组件。"
  prevents:
    en: "Run `banister check` before a maintenance. It says whether each master would survive a reboot."
    zh: "维护之前运行 `banister check`，它会告诉你每台 master 重启后能否恢复。"

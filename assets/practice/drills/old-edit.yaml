level: 2
scenario: reboot
title:
  en: "A master fails after the monthly reboot"
  zh: "每月例行重启后一台 master 出现故障"
story:
  en: >-
    master02 was rebooted by hand for a new kernel, and has been NotReady since. Nobody has changed anything on it
    for weeks.
  zh: "master02 因更换内核被手工重启，此后一直是 NotReady。几周以来没有人改动过它。"
teaches:
  en: "A reboot applies every edit that was never tested."
  zh: "重启会让所有从未测试过的修改生效。"
setup: |
  master02$ echo 'evictionHard: { memory.available: 500Mi' >> /var/lib/kubelet/config.yaml
  master02$ reboot
sign: { shows: finding, says: kubelet }
causes:
  - text:
      en: "kubelet on master02 cannot parse its configuration file"
      zh: "master02 上的 kubelet 无法解析它的配置文件"
    script: |
      master02$ tail -n 3 /var/lib/kubelet/config.yaml
  - text:
      en: "kubelet on master02 does not start at boot"
      zh: "master02 上的 kubelet 不会开机启动"
    script: |
      master02$ systemctl is-enabled kubelet
  - text:
      en: "containerd does not work with the new kernel"
      zh: "containerd 无法在新内核上运行"
    script: |
      master02$ systemctl is-active containerd
repairs:
  - text:
      en: "Reboot master02 again"
      zh: "再次重启 master02"
    mistake:
      en: "kubelet reads the same faulty file again."
      zh: "kubelet 读取的仍是同一个有问题的文件。"
    script: |
      master02$ reboot
  - text:
      en: "Remove the faulty line, and restart kubelet"
      zh: "删除有问题的那一行，然后重启 kubelet"
    script: |
      master02$ sed -i '/evictionHard: {/d' /var/lib/kubelet/config.yaml
      master02$ systemctl restart kubelet
  - text:
      en: "Restart containerd on master02"
      zh: "重启 master02 上的 containerd"
    mistake:
      en: "containerd works. It has no containers, because kubelet does not start any."
      zh: "containerd 工作正常。它没有容器，是因为 kubelet 没有启动任何容器。"
    script: |
      master02$ systemctl restart containerd
hints:
  - en: "Which unit on master02 keeps restarting?"
    zh: "master02 上哪个 unit 在反复重启？"
  - en: "When does kubelet read its files?"
    zh: "kubelet 在什么时候读取它的文件？"
debrief:
  happened:
    en: >-
      Someone edited kubelet's configuration weeks ago, and did not restart it. The running process kept its old
      settings until the reboot.
    zh: "几周前有人修改了 kubelet 的配置，却没有重启它。在主机重启之前，运行中的进程一直使用旧设置。"
  prevents:
    en: "Use `banister reboot`. It refuses a host whose files have changed since their processes started."
    zh: "使用 `banister reboot`。如果主机上的文件在进程启动后发生过变化，它会拒绝重启该主机。"

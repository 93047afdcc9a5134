# Texts about each step for the operator, in English (`en`) and Chinese (`zh`), and its questions in a training.
#
# expected_seconds  duration on hosts with little load and a database of some 10 MB
# with_workers      additional seconds in a larger cluster: for each `host_batch` of the workers that it changes, for each
#                   `pod_batch` of a DaemonSet that banister replaces, and for each `pod` of one that Kubernetes updates
# permanent         true if no undo can reverse the step; its prompt and the plan page then say so
# title             at most 34 columns; {host} is the host's name, if the step is about one host
# what              the changes, two to four sentences; a question before the step shows the first one alone
# why               reason for the step and for the way it is done, two to five sentences
# runbook           the matching instruction of the written runbook, and its mistakes
# interrupts        what can be unavailable during the step or its undo, in a few words
# verify            how the step is verified, in one sentence of at most 70 columns
# undo.short        what the undo does, or why there is none; at most 58 columns
# undo.until        until when you can undo the step
# undo.cost         impact of the undo
#
# questions (`banister practice --quiz`):
# answer   type of the answer; all but `fixed` are computed from the current cluster and plan
# again    whether to ask it again on another host, where numbers or names differ
# choices  for `fixed`: the right one first; for `restarts`: the word for nothing; for `joins-as`: learner, voter
#          Placeholders do not work here. Wrong choices are plausible mistakes, about as long as the right one.
# ask, why can contain `{host}`, `{address}`, `{voters}`, `{quorum}`, `{margin}`, `{voters_after}`, `{quorum_after}`,
#          `{margin_after}`, `{right}`, `{act}`, `{file}` and `{leader}`; numbers of voters are always computed

backup.files:
  expected_seconds: 5
  en:
    title: Back up configuration and keys
    what: >-
      Copies the settings and keys of etcd and Kubernetes to a dated directory on each existing master.
      Checks the free space first, and compares each copy with its source. Only root can read the backup.
    why: >-
      The next steps can replace files on running masters, and this backup lets you restore the old files quickly.
      Its checksums show that it is complete. Each master has different files, so each one needs its own backup.
    runbook: >-
      Chapter 1 copies /etc/etcd and /etc/kubernetes to /root/backup, but checks neither the free space nor the result.
      Running those commands again mixes old and new files. banister uses a new directory for each scale-out.
    verify: Each copy has the same checksum as its source.
    undo:
      short: "not needed: it only adds a backup"
      until: any time
      cost: deletes the backup, so later steps can no longer be rolled back
  zh:
    title: 备份配置和密钥
    what: >-
      在每台现有 master 上，把 etcd 和 Kubernetes 的配置与密钥复制到带日期的备份目录。先检查可用空间，再逐个与源文件比对。只有 root 能读取备份。
    why: >-
      后续步骤可能替换运行中 master 的文件，有了备份就能快速恢复旧文件。校验和用于确认备份完整。各台 master 的文件不同，因此每台都要备份。
    runbook: >-
      第 1 章把 /etc/etcd 和 /etc/kubernetes 复制到 /root/backup，但不检查可用空间，也不检查结果。重复执行会使新旧文件混在一起。banister 每次扩容都使用新目录。
    verify: 每个副本的校验和都与源文件一致。
    undo:
      short: 不需要：只新增备份
      until: 随时可以
      cost: 删除备份；此后后续步骤无法回滚
  questions:
    backup-why:
      answer: fixed
      en:
        ask: Why do you need a backup of every existing master?
        choices:
          - Each one has its own certificates and etcd.conf
          - Each one stores a different part of the etcd data
          - A restore needs a quorum of backups
        why: >-
          With the backup of one master, you can restore only that master.
      zh:
        ask: 为什么每台现有 master 都要备份？
        choices:
          - 每台都有自己的证书和 etcd.conf
          - 每台只保存 etcd 数据的一个分片
          - 恢复时需要半数以上 master 的备份
        why: >-
          一台 master 的备份只能用来恢复这一台。
    backup-restarts:
      answer: restarts
      en:
        ask: What does this step restart?
        choices:
          - nothing
        why: >-
          The answer is {right}: copying files does not affect running services.
      zh:
        ask: 这一步会重启什么？
        choices:
          - 什么都不重启
        why: >-
          答案：{right}。复制文件不影响运行中的服务。
    backup-next:
      answer: next-step
      en:
        ask: This step saves the files. Which step comes next?
        why: >-
          "{right}". To restore a cluster, you need its files and its data from the same time.
      zh:
        ask: 这一步保存文件。下一步是哪一步？
        why: >-
          “{right}”。恢复集群既需要文件，也需要数据，而且两者必须来自同一时刻。

backup.clean:
  expected_seconds: 1
  en:
    title: "Delete temporary snapshots"
    what: >-
      Deletes the temporary snapshots that an interrupted backup left on the hosts. Rollback copies are kept.
    why: >-
      A snapshot contains every Secret in the cluster. It also uses disk space that etcd may need.
    runbook: >-
      The runbook has no such step.
    verify: No host has a temporary snapshot.
    undo:
      short: "none: the next step takes a new snapshot"
      until: "nothing to undo"
      cost: "none"
  zh:
    title: "删除临时快照"
    what: >-
      删除备份中断后遗留在主机上的临时快照。回滚副本会保留。
    why: >-
      这类文件包含所有 Secret，还会占用 etcd 可能需要的空间。
    runbook: >-
      手册中没有这一步。
    verify: 所有主机上都没有临时快照。
    undo:
      short: "无：下一步会创建新的快照"
      until: "无需回滚"
      cost: "无"
  questions:
    stale-snapshot:
      answer: fixed
      en:
        ask: Why should you not leave a temporary snapshot on a host?
        choices:
          - It exposes Secrets and uses disk space
          - etcd would load it the next time it starts
          - It blocks compaction of older revisions
        why: >-
          Anyone who reads the file can read each Secret that the apiserver does not encrypt.
      zh:
        ask: 为什么临时快照不能留在主机上？
        choices:
          - 它可能泄露 Secret，还占用磁盘
          - etcd 下次启动时会自动加载这个快照
          - 它会阻止 etcd 压缩更早的 revision
        why: >-
          能读取该文件的人，就能读取 apiserver 未加密的所有 Secret。

backup.save:
  expected_seconds: 10
  en:
    title: "Save and verify the backup"
    what: >-
      Saves an etcd snapshot and the keys and settings of all masters in one file on this machine. One member takes the
      snapshot and test-restores it into a temporary directory. The file is given its final name only after it has been
      read back and its checksums verified.
    why: >-
      A snapshot alone is not enough to restore a cluster that has lost all its masters. The workers trust only the
      original CA, and encrypted Secrets need the original key.
    runbook: >-
      Chapter 1 leaves the copies on the masters, so losing a master also loses its backup.
    verify: The backup matches its checksums, and its snapshot can be restored.
    undo:
      short: "not needed: it only adds a backup"
      until: "any time"
      cost: "deletes the temporary snapshot on the host"
  zh:
    title: "保存并验证备份"
    what: >-
      把 etcd 快照以及所有 master 的密钥和配置保存到本机的一个文件中。由一个成员创建快照，并把它恢复到临时目录。文件经重新读取且校验和一致后，才使用正式文件名。
    why: >-
      master 全部丢失后，仅凭快照无法恢复集群。worker 只信任原来的 CA，加密的 Secret 也需要原来的密钥。
    runbook: >-
      第 1 章把文件副本留在 master 上，它们会随 master 一起丢失。
    verify: 备份的校验和正确，且快照可以恢复。
    undo:
      short: "不需要：只新增备份"
      until: "随时可以"
      cost: "删除主机上的临时快照"
  questions:
    backup-contents:
      answer: fixed
      en:
        ask: "All masters are gone, and you have only an etcd snapshot. What is missing?"
        choices:
          - The CA, service account and encryption keys
          - The Deployments, ConfigMaps and custom resources
          - Nothing, because etcd stores everything
        why: These keys are files on the masters. With new keys, workers cannot connect and encrypted Secrets cannot be read.
      zh:
        ask: "所有 master 都已丢失，你只有一个 etcd 快照。还缺什么？"
        choices:
          - CA、令牌签名和 Secret 加密的密钥
          - Deployment、ConfigMap 和自定义资源
          - 什么都不缺，etcd 包含整个集群
        why: "这些密钥是 master 上的文件。换成新密钥后，worker 无法连接，加密的 Secret 也无法读取。"
    backup-key:
      answer: fixed
      en:
        ask: Where should you keep the age private key for an encrypted backup?
        choices:
          - Away from both the cluster and the backups
          - In a Secret in the cluster's kube-system namespace
          - Next to the backups, where the cron job can read it
        why: Taking a backup requires only the public key. The private key must still be available after the cluster is lost.
      zh:
        ask: "加密备份的 age 私钥应放在哪里？"
        choices:
          - "集群之外，且与备份分开"
          - 集群 kube-system 下的 Secret 中
          - 备份目录中，供 cron 任务读取
        why: "备份只需要公钥。私钥在集群丢失后才会用到。"

backup.trial:
  expected_seconds: 5
  en:
    title: "Trial restore on {host}"
    what: >-
      Restores the snapshot of a backup to a temporary directory, and starts a temporary etcd on it. The running etcd and its
      data are not touched.
    why: >-
      Checksums only show that the file has not changed. A restore runs this same trial before it stops anything.
    runbook: >-
      The runbook saves a snapshot, but never tests it.
    verify: A temporary etcd serves the keys of the backup.
    undo:
      short: "deletes the temporary directory"
      until: any time
      cost: "none"
  zh:
    title: "在 {host} 上试恢复"
    what: >-
      将备份中的快照恢复到临时目录，并用它启动一个临时 etcd。不会改动运行中的 etcd 及其数据。
    why: >-
      校验和只能说明文件没有变化。正式恢复在停止任何组件之前，也会执行同样的试恢复。
    runbook: >-
      手册会保存快照，但从不测试它。
    verify: 临时 etcd 能够读出备份中的键。
    undo:
      short: "删除临时目录"
      until: "随时"
      cost: "无"
  questions:
    trial-keys:
      answer: fixed
      en:
        ask: "etcd starts on a snapshot. What else does the apiserver need to read its encrypted Secrets?"
        choices:
          - The key that encrypted them
          - The most recent encryption key
          - The etcd CA's private key
        why: >-
          etcd stores the encrypted values as they are. After a key rotation, an older snapshot still needs the old key.
      zh:
        ask: "etcd 能用某个快照启动。apiserver 要读取其中加密的 Secret，还需要什么？"
        choices:
          - 加密它们时所用的密钥
          - 最新的加密密钥
          - etcd 所用 CA 的私钥
        why: >-
          etcd 原样保存加密后的值。轮换密钥后，较早的快照仍然需要旧密钥。

backup.outdated:
  permanent: true
  expected_seconds: 2
  en:
    title: "Delete outdated copies"
    what: >-
      Deletes the snapshots, kubeconfigs and rollback copies of earlier changes, on the hosts and on this machine. It
      keeps those of the last three changes, the latest snapshot, and everything that `banister undo` can still use.
    why: >-
      These copies contain private keys and every Secret, and each change adds more. Backups, restores and unfinished
      changes are never affected. If this step fails or you decline it, the change still succeeds.
    runbook: >-
      The runbook has no such step.
    verify: All copies that were due for deletion have been deleted.
    undo:
      short: "none: the copies are deleted"
      until: "not possible"
      cost: "none; no rollback needs them"
  zh:
    title: "删除过时的副本"
    what: >-
      删除主机和本机上之前的变更留下的快照、kubeconfig 和回滚副本。最近三次变更的副本、最新的快照，以及 `banister undo` 仍会用到的内容都会保留。
    why: >-
      这些副本包含私钥和所有 Secret，而且每次变更都会增加。备份、恢复任务和未完成的变更不受影响。即使这一步失败或被拒绝，变更仍算成功。
    runbook: >-
      手册中没有这一步。
    verify: 应删除的副本均已删除。
    undo:
      short: "无：副本已删除"
      until: "无法回滚"
      cost: "无；任何回滚都不需要它们"
  questions:
    outdated-copies:
      answer: fixed
      en:
        ask: Why is an old rollback copy still sensitive?
        choices:
          - A renewal keeps the private keys
          - kubelet reads it after a reboot
          - It contains the password for the SSH login
        why: >-
          Only a rotation replaces keys, so those in a copy from a year ago usually still work.
      zh:
        ask: 为什么旧的回滚副本仍然敏感？
        choices:
          - 续期不会更换原有的私钥
          - 重启后会被读取
          - 其中包含 SSH 登录使用的密码
        why: >-
          只有轮换才会更换密钥，因此一年前的副本中的密钥通常仍然有效。

backup.upload:
  permanent: true
  expected_seconds: 10
  en:
    title: "Upload the backup"
    what: >-
      Runs the command of `--upload` on this machine, with the path of the new backup in an environment variable.
      Records whether the command succeeded.
    why: >-
      A backup that exists only on this machine is lost with it. If the upload fails, no older backup is deleted.
    runbook: >-
      The runbook has no such step.
    verify: The upload command has exited with code 0.
    undo:
      short: "none: banister cannot delete the uploaded copy"
      until: "not possible"
      cost: the uploaded copy is kept
  zh:
    title: "上传备份"
    what: >-
      在本机执行 `--upload` 指定的命令，并通过环境变量传入新备份的路径。记录该命令是否成功。
    why: >-
      只存在于本机的备份会随本机一起丢失。上传失败时不会删除任何旧备份。
    runbook: >-
      手册中没有这一步。
    verify: 上传命令的退出码为 0。
    undo:
      short: "无：banister 无法删除已上传的副本"
      until: "无法回滚"
      cost: "已上传的副本会保留"
  questions:
    upload-why:
      answer: fixed
      en:
        ask: Why should a backup also be stored off-site?
        choices:
          - This machine can be lost as well
          - A restore cannot read local files
          - etcd compacts a local backup
        why: >-
          An outage that destroys the masters can also destroy the jump host.
      zh:
        ask: 为什么还要在异地保存备份？
        choices:
          - 本机也可能一起丢失
          - 恢复时无法读取本机的文件
          - etcd 会压缩本机备份
        why: >-
          导致 master 损毁的故障也可能损毁跳板机。

backup.prune:
  permanent: true
  expected_seconds: 1
  en:
    title: "Delete the oldest backups"
    what: >-
      Deletes this cluster's oldest backups from the directory that contains the new backup. Backups from a different
      etcd history and all other files are kept.
    why: >-
      Daily backups would otherwise fill the disk. This step runs last, so nothing is deleted if the new backup fails.
    runbook: >-
      The runbook has no such step.
    verify: All backups that were due for deletion have been deleted.
    undo:
      short: "none: the old backups are deleted"
      until: "not possible"
      cost: the newer backups are kept
  zh:
    title: "删除最旧的备份"
    what: >-
      在新备份所在的目录中删除本集群最旧的备份。属于其他数据历史的备份和其他文件都保留。
    why: >-
      每日备份会占满磁盘。这一步最后执行，因此备份失败时不会损失正常的备份。
    runbook: >-
      手册中没有这一步。
    verify: 应删除的备份均已删除。
    undo:
      short: "无：旧备份已删除"
      until: "无法回滚"
      cost: "较新的备份会保留"
  questions:
    prune-last:
      answer: fixed
      en:
        ask: When may an old backup be deleted?
        choices:
          - After a new one is verified
          - Before the new one, to free up space
          - Once etcd has compacted its revision
        why: >-
          If the new backup fails, the old ones are all that you have.
      zh:
        ask: 什么时候可以删除旧备份？
        choices:
          - 新备份通过验证之后
          - 在新备份之前，以便腾出空间
          - 其 revision 被 etcd 压缩之后
        why: >-
          如果新备份失败，你就只剩下旧备份。

rebuild.host:
  expected_seconds: 3
  en:
    title: "Prepare {host}"
    what: >-
      Configures the hostname and firewall according to the cluster file. Also records on the host which cluster it will
      belong to.
    why: >-
      This host replaces all the old masters. An old master that is still running would serve different data with the
      same keys.
    runbook: >-
      The runbook has no such step.
    verify: The hostname, the firewall and SELinux have the planned settings.
    undo:
      short: "restores hostname and firewall"
      until: the restored data is in place
      cost: "none"
  zh:
    title: "准备 {host}"
    what: >-
      按集群文件设置主机名和防火墙，并在主机上记录它将服务于哪个集群。
    why: >-
      该主机将取代所有旧 master。如果旧 master 仍在运行，就会用相同的密钥提供不同的数据。
    runbook: >-
      手册中没有这一步。
    verify: 主机名、防火墙和 SELinux 的设置与计划一致。
    undo:
      short: "恢复主机名和防火墙"
      until: "恢复的数据就位之前"
      cost: "无"
  questions:
    old-masters-off:
      answer: fixed
      en:
        ask: Why must all old masters be powered off?
        choices:
          - Clients would trust them and read different data
          - Their certificates are about to be revoked
          - The new host has to reuse their machine ID
        why: >-
          A kubelet cannot tell two apiservers with the same CA apart.
      zh:
        ask: 为什么所有旧 master 都必须关机？
        choices:
          - 客户端仍信任它们，会读到不同的数据
          - 它们的证书即将被吊销
          - 新主机需要沿用它们的 machine ID
        why: >-
          kubelet 无法区分使用同一 CA 的两个 apiserver。

rebuild.files:
  expected_seconds: 20
  en:
    title: "Restore files on {host}"
    what: >-
      Restores an old master's keys and settings, using this host's name and address. Certificates that are due for
      renewal or do not cover this host are reissued, and kubelet gets a new one.
    why: >-
      Keeping the original CA and keys lets the workers and their pods connect as before. Encrypted Secrets also need
      the original key.
    runbook: >-
      The runbook has no such step.
    verify: All files match their checksums.
    undo:
      short: "removes the files, and restores replaced ones"
      until: the restored data is in place
      cost: "none: the backup has the keys"
  zh:
    title: "在 {host} 上恢复文件"
    what: >-
      写入一台旧 master 的密钥和配置，并改用本主机的名称和地址。即将过期或不含本主机的证书会重新签发，kubelet 会获得新证书。
    why: >-
      沿用原来的 CA 和密钥，worker 及其 Pod 才能照常连接。加密的 Secret 也需要原来的密钥。
    runbook: >-
      手册中没有这一步。
    verify: 所有文件的校验和都正确。
    undo:
      short: "删除这些文件，并恢复被替换的文件"
      until: "恢复的数据就位之前"
      cost: "无：密钥仍在备份中"
  questions:
    rebuild-init:
      answer: fixed
      en:
        ask: "Why not run `kubeadm init` on the empty host, and then restore the snapshot?"
        choices:
          - "It creates new keys, which no worker trusts"
          - It requires at least three control plane nodes
          - It encrypts etcd, which prevents a restore
        why: Every worker would have to rejoin, and all service account tokens would be invalid.
      zh:
        ask: "为什么不在空主机上运行 `kubeadm init`，再恢复快照？"
        choices:
          - "它会生成新密钥，worker 都不信任"
          - 它要求集群至少有三个控制平面节点
          - 它会加密 etcd，导致无法恢复
        why: "每台 worker 都得重新加入，Pod 的所有令牌也会失效。"

rebuild.balancers:
  expected_seconds: 3
  en:
    title: "Serve the endpoint on {host}"
    what: >-
      Starts haproxy and keepalived with the old masters' configuration. The host takes over the virtual IP.
    why: >-
      The workers are configured with the original endpoint. Once it points to this host, they reconnect without any
      changes.
    runbook: >-
      The runbook has no such step.
    verify: The load balancers are set up, and start after a reboot.
    undo:
      short: stops the load balancers
      until: the restored data is in place
      cost: "no host has the virtual IP"
  zh:
    title: "在 {host} 上提供 endpoint"
    what: >-
      按旧 master 的方式启动 haproxy 和 keepalived。该主机将接管虚拟 IP。
    why: >-
      worker 只知道原来的端点。只要它指向本主机，worker 就无需改动。
    runbook: >-
      手册中没有这一步。
    verify: 负载均衡器已配置好，且会开机启动。
    undo:
      short: 停止负载均衡器
      until: "恢复的数据就位之前"
      cost: "没有主机持有虚拟 IP"
  questions:
    old-endpoint:
      answer: fixed
      en:
        ask: How do the workers find the new master?
        choices:
          - The old endpoint points to it
          - The apiserver notifies each kubelet
          - They read its address from etcd
        why: >-
          The endpoint is set in each kubeconfig, and workers never switch to a different one on their own.
      zh:
        ask: worker 如何找到新 master？
        choices:
          - 原来的 endpoint 指向它
          - apiserver 逐个通知 kubelet
          - 从 etcd 读取它的地址
        why: >-
          每个 kubeconfig 都写有端点，worker 不会自己改用其他地址。

rebuild.manifests:
  expected_seconds: 3
  en:
    title: Stage manifests on {host}
    what: >-
      Writes the control plane and etcd manifests under names that kubelet ignores. Enables kubelet without starting
      anything.
    why: >-
      An apiserver connected to an empty etcd would tell the workers to stop all pods. The control plane therefore
      starts only after the restored data is in place.
    runbook: >-
      The runbook has no such step.
    verify: All files match their checksums.
    undo:
      short: "stops kubelet, and removes the manifests"
      until: the restored data is in place
      cost: "none"
  zh:
    title: "在 {host} 上暂存清单"
    what: >-
      以 kubelet 会忽略的文件名写入控制平面和 etcd 的清单。启用 kubelet，但不启动任何组件。
    why: >-
      连接空 etcd 的 apiserver 会让 worker 停止所有 Pod。因此要等恢复的数据就位后再启动。
    runbook: >-
      手册中没有这一步。
    verify: 所有文件的校验和都正确。
    undo:
      short: "停止 kubelet，并删除这些清单"
      until: "恢复的数据就位之前"
      cost: "无"
  questions:
    empty-etcd:
      answer: fixed
      en:
        ask: What would an apiserver on an empty etcd do?
        choices:
          - Tell the kubelets that they have no pods
          - Refuse to start until the data is restored
          - Collect the objects from the workers
        why: >-
          A kubelet stops each pod that the API does not list.
      zh:
        ask: apiserver 连接空的 etcd 会怎样？
        choices:
          - 告诉 kubelet 它们没有任何 Pod
          - 拒绝启动，直到 etcd 中的数据恢复为止
          - 从各 worker 重新收集对象
        why: >-
          API 中没有的 Pod 都会被 kubelet 停止。

restore.nodes:
  permanent: true
  expected_seconds: 2
  en:
    title: "Update the masters' Nodes"
    what: >-
      Deletes the Nodes of masters that were removed after the restore point. Ensures that every current master has a
      Node with the same labels and taints as the others.
    why: >-
      The restored data describes the masters at the time of the backup. A master without its taint receives workloads,
      and the Node of a removed master blocks every DaemonSet rollout.
    runbook: >-
      The runbook has no such step.
    interrupts: "pods on the deleted Nodes, until they start elsewhere"
    verify: The Nodes match the current masters.
    undo:
      short: "none: a kubelet registers again"
      until: "not possible"
      cost: "none"
  zh:
    title: "更新 master 的 Node"
    what: >-
      删除在恢复点之后已移除的 master 的 Node。当前每台 master 都会有一个 Node，其标签和污点与其他 master 相同。
    why: >-
      恢复的数据描述的是备份时的 master。没有污点的 master 会被调度工作负载，已移除 master 的 Node 会阻塞 DaemonSet 的滚动更新。
    runbook: >-
      手册中没有这一步。
    interrupts: "被删除 Node 上的 Pod，直到它们在别处启动"
    verify: Node 对象与当前的 master 一致。
    undo:
      short: "无：kubelet 会重新注册"
      until: "无法回滚"
      cost: "无"
  questions:
    node-of-later-master:
      answer: fixed
      en:
        ask: What does a running kubelet do when its Node disappears?
        choices:
          - It logs errors until it is restarted
          - It immediately registers the Node again
          - It requests a new client certificate
        why: >-
          A kubelet registers its Node only once, when it starts.
      zh:
        ask: Node 消失后，正在运行的 kubelet 会怎样？
        choices:
          - 持续报错，直到被重启
          - 立即重新注册该 Node
          - 重新申请客户端证书
        why: >-
          kubelet 只在启动时注册一次 Node。

restore.endpoint:
  expected_seconds: 3
  en:
    title: "Update the endpoint"
    what: >-
      Writes the endpoint that the nodes currently use to the kubeadm-config, cluster-info and kube-proxy ConfigMaps. If
      every node has its own proxy, the address of a removed master is replaced with that of a current one.
    why: >-
      The restored ConfigMaps have the endpoint from the time of the backup. kube-proxy and joining nodes would connect to a
      master that no longer exists.
    runbook: >-
      The runbook has no such step.
    verify: kubeadm's ConfigMaps have the endpoint that the nodes use.
    undo:
      short: "restores the ConfigMaps"
      until: "only if this step fails"
      cost: "none"
  zh:
    title: "更新 endpoint"
    what: >-
      把节点当前使用的端点写入 kubeadm-config、cluster-info 和 kube-proxy 的 ConfigMap。如果每个节点都有自己的代理，则用现有 master 替换已移除的 master。
    why: >-
      恢复的 ConfigMap 中是备份时的端点。kube-proxy 和新加入的节点会连接已不存在的 master。
    runbook: >-
      手册中没有这一步。
    verify: kubeadm 的 ConfigMap 中的端点与节点所用的一致。
    undo:
      short: "恢复这些 ConfigMap"
      until: "仅在这一步失败时"
      cost: "无"
  questions:
    endpoint-after-restore:
      answer: fixed
      en:
        ask: Which of these does a restore of etcd revert?
        choices:
          - The endpoint in kube-proxy's ConfigMap
          - The endpoint in each worker's kubelet.conf
          - The SANs in the apiserver certificates
        why: >-
          etcd stores API objects, not the files on the hosts.
      zh:
        ask: 恢复 etcd 会还原下列哪一项？
        choices:
          - kube-proxy ConfigMap 中的端点
          - 各 worker 的 kubelet.conf 中的端点
          - apiserver 证书中的 SAN
        why: >-
          etcd 保存 API 对象，不保存主机上的文件。

rebuild.role:
  expected_seconds: 10
  en:
    title: "Mark {host} as a master"
    what: >-
      Applies the old masters' role label and taint to the node. A node that reuses an old master's name already has
      them.
    why: >-
      Without the taint, workloads are scheduled on the same host as etcd. kubeadm uses the label to find the masters
      during an upgrade.
    runbook: >-
      The runbook has no such step.
    verify: The Nodes match the current masters.
    undo:
      short: "none: a master needs its role"
      until: "not possible"
      cost: "none"
  zh:
    title: "把 {host} 标记为 master"
    what: >-
      为节点添加旧 master 的角色标签和污点。沿用旧名称的节点已带有这些标签和污点。
    why: >-
      没有污点，应用就会与 etcd 运行在一起。kubeadm 升级时通过标签查找 master。
    runbook: >-
      手册中没有这一步。
    verify: Node 对象与当前的 master 一致。
    undo:
      short: "无：master 需要该角色"
      until: "无法回滚"
      cost: "无"
  questions:
    role-of-new-name:
      answer: fixed
      en:
        ask: Why does a node with a new name lack the taint?
        choices:
          - The restored data has only the old nodes
          - Taints are not stored in etcd snapshots
          - A restore clears the taints of all nodes
        why: >-
          kubelet registers a plain node. kubeadm would add the role, but it does not run here.
      zh:
        ask: 为什么使用新名字的节点没有污点？
        choices:
          - 恢复的数据中只有旧节点
          - etcd 快照不包含节点的污点
          - 恢复会清除所有节点的污点
        why: >-
          kubelet 注册的是普通节点。角色本应由 kubeadm 添加，但这里不运行它。

backup.snapshot:
  expected_seconds: 10
  en:
    title: Snapshot etcd and verify it
    what: >-
      Saves a snapshot of the etcd database on one healthy member, if possible not the leader. Restores it into a
      temporary directory with the cluster's own binary, and compares hash and revision. Then copies it to this machine
      with mode 0600, and compares the SHA-256.
    why: >-
      If everything else fails, you can restore the cluster from this file. An untested snapshot may be useless: only a
      restore checks its built-in checksum. The copy on this machine helps if the masters themselves fail.
    runbook: >-
      Chapter 1 has no closing quote after the key's path, so the shell waits for more input. The endpoint has no
      https://, so TLS is not used as intended. Use exactly one endpoint, with https://. The runbook never checks the
      file.
    verify: The snapshot can be restored, and the local copy has its checksum.
    undo:
      short: "not needed: it only adds a backup"
      until: any time
      cost: deletes the snapshot on the host; the copy on this machine stays until you delete it
  zh:
    title: 创建并验证 etcd 快照
    what: >-
      在一个健康的 etcd 成员（尽量不选 leader）上创建数据库快照。用集群自己的二进制文件把快照恢复到临时目录，比对哈希和 revision。然后把快照复制到本机（权限 0600），并比对 SHA-256。
    why: >-
      其他办法都失败时，可以用这个文件恢复集群。没有验证过的快照可能无法使用：只有恢复时才会检查内置的校验和。即使各台 master 本身出故障，本机仍有一份副本。
    runbook: >-
      第 1 章的命令在密钥路径后缺少右引号，shell 会一直等待输入。端点前没有 https://，TLS 未按预期使用。正确做法是只写一个带 https:// 的端点。手册没有检查生成的文件。
    verify: 快照可以恢复，且本机副本的校验和与之一致。
    undo:
      short: 不需要：只新增备份
      until: 随时可以
      cost: 删除主机上的快照；本机的副本保留，由你自行删除
  questions:
    snapshot-endpoint:
      answer: fixed
      en:
        ask: How many endpoints does `etcdctl snapshot save` accept?
        choices:
          - Exactly one
          - All members, for a consistent copy
          - A quorum of the members
        why: >-
          A snapshot is a copy of one member's database. With more than one endpoint, etcdctl returns an error.
      zh:
        ask: "`etcdctl snapshot save` 可以指定几个端点？"
        choices:
          - 只能一个
          - 全部成员，这样副本才一致
          - 达到 quorum 的成员数
        why: >-
          快照是一个成员的数据库副本。指定多个端点时，etcdctl 会报错。
    snapshot-check:
      answer: fixed
      en:
        ask: How can you be sure that a snapshot is complete?
        choices:
          - Restore it into a temporary directory
          - Check that the command exited with code 0
          - Check that the file is as large as the database
        why: >-
          The checksum is at the end of the file, and only a restore checks it. So this step restores the snapshot into
          a temporary directory.
      zh:
        ask: 怎样确认快照完整？
        choices:
          - 把它恢复到临时目录
          - 检查命令的退出码是否为 0
          - 检查文件是否与数据库一样大
        why: >-
          校验和在文件末尾，只有恢复时才会检查。因此这一步会把快照恢复到临时目录。
    snapshot-leader:
      answer: leader
      en:
        ask: A snapshot is best taken on a follower. Which member is the leader?
        why: >-
          {right} is the leader. A snapshot reads the whole database, which can slow the leader down. Every other
          healthy member has the same data.
      zh:
        ask: 快照最好在 follower 上创建。哪个成员是 leader？
        why: >-
          {right} 是 leader。创建快照要读取整个数据库，可能拖慢 leader。其他健康成员的数据都相同。

etcd.host:
  expected_seconds: 4
  en:
    title: Prepare {host}
    what: >-
      Configures the firewall, SELinux and hostname on the new master. The firewall and SELinux are set to match the
      existing masters, unless `firewall` in the cluster file says otherwise. The hostname is set to the name in the
      cluster file, unless `set_hostname` is false.
    why: >-
      etcd members connect to each other in both directions. Without this step, you would notice a closed port only
      after the host has joined etcd, when quorum may be at risk. The etcd member, the host and the Kubernetes node use
      the same name.
    runbook: >-
      Chapter 2 chains three commands with &&. The second one says system instead of systemctl, and setenforce fails if
      SELinux is already off, which ends the chain. setenforce also lasts only until the next reboot, so the
      configuration file must change, too. banister turns both off only if the existing masters have them off.
    verify: The hostname, the firewall and SELinux have the planned settings.
    undo:
      short: restores firewall, SELinux and hostname
      until: etcd starts on this host
      cost: none; restores the old settings of firewall, SELinux and hostname
  zh:
    title: 准备 {host}
    what: >-
      设置新 master 的防火墙、SELinux 和主机名。防火墙和 SELinux 与现有 master 保持一致，除非集群文件中的 `firewall` 另有设置。主机名改为集群文件中的名称，除非 `set_hostname` 为 false。
    why: >-
      etcd 成员之间双向连接。不做这一步，端口不通的问题要到主机加入 etcd 之后才会暴露，那时可能失去 quorum。etcd 成员、主机和 Kubernetes 节点使用同一个名称。
    runbook: >-
      第 2 章用 && 连接三条命令。第二条把 systemctl 误写成 system；SELinux 已关闭时 setenforce 会失败，后面的命令不再执行。setenforce 重启后失效，还需要修改配置文件。只有现有 master 已关闭这两项时，banister 才会关闭它们。如果不允许关闭防火墙，使用 `firewall: open-ports`。
    verify: 主机名、防火墙和 SELinux 的设置与计划一致。
    undo:
      short: 恢复防火墙、SELinux 和主机名
      until: 该主机启动 etcd 之前
      cost: 无；恢复防火墙、SELinux 和主机名的原有设置
  questions:
    host-restart:
      answer: restarts
      en:
        ask: What does this step restart on {host}?
        choices:
          - nothing
        why: >-
          The answer is {right}: {host} does not run anything for the cluster yet.
      zh:
        ask: 这一步会重启 {host} 上的什么？
        choices:
          - 什么都不重启
        why: >-
          答案：{right}。{host} 上还没有运行集群的任何服务。
    host-firewall:
      answer: fixed
      en:
        ask: The new host's peer port is closed. When do you notice it without this step?
        choices:
          - Only after the host has been added to etcd
          - At once, because `member add` tests the port
          - Never, because peers use the client port
        why: >-
          `member add` only changes the member list. You notice the closed port when the new member starts and the
          others cannot reach it.
      zh:
        ask: 新主机的 peer 端口不通。不做这一步，什么时候才会发现？
        choices:
          - 主机加入 etcd 之后才会发现
          - 立即发现，因为 `member add` 会测试端口
          - 不会发现，成员之间使用客户端端口
        why: >-
          `member add` 只修改成员列表。新成员启动后，其他成员连接不上它，才会发现端口不通。

etcd.install:
  expected_seconds: 15
  en:
    title: Install etcd on {host}
    what: >-
      Creates the same user, directories and unit file as on the existing masters, and installs the same etcd binaries.
      They come from an existing master through this machine, or from the release tarball in the cluster file, and their
      SHA-256 is compared. Does not start etcd yet.
    why: >-
      A new member must run the same version as the others, because a newer one could write data that they cannot read.
      A copy from an existing master is the safest way, and the masters need no SSH keys for each other. Owners and
      modes are copied, too: etcd does not start if it cannot write to its data directory.
    runbook: >-
      Chapter 2 unpacks version 3.2.20 without a checksum, and writes the unit and etcd.conf by hand. In its etcd.conf,
      the line with --data-dir has no backslash at the end, so systemd before version 239 ignores all options. banister
      copies the files in use on the existing masters.
    verify: The files are in place, and etcd reports the cluster's version.
    undo:
      short: removes the new files
      until: etcd starts on this host
      cost: none; removes the new files and restores the old ones
  zh:
    title: 在 {host} 上安装 etcd
    what: >-
      创建与现有 master 相同的用户、目录和 unit 文件，并安装相同的 etcd 二进制文件。二进制文件从现有 master 经本机复制，或取自集群文件指定的发行包，并比对 SHA-256。此时不启动 etcd。
    why: >-
      新成员必须与其他成员版本相同，较新的版本可能写入其他成员无法读取的数据。从现有 master 复制最稳妥，而且 master 之间不需要 SSH 密钥。属主和权限也一并复制：数据目录不可写时，etcd 无法启动。
    runbook: >-
      第 2 章解压 3.2.20 版而不核对校验和，并手写 unit 和 etcd.conf。其中 --data-dir 一行末尾缺少反斜杠，239 之前的 systemd 会忽略全部参数。banister 直接复制现有 master 正在使用的文件。
    verify: 文件已就位，且 etcd 的版本与集群一致。
    undo:
      short: 删除新文件
      until: 该主机启动 etcd 之前
      cost: 无；删除新文件，恢复旧文件
  questions:
    install-version:
      answer: fixed
      en:
        ask: Which version of etcd must the new member run?
        choices:
          - Exactly the version of the other members
          - The newest one, to upgrade the cluster at the same time
          - Any version that supports the v3 API
        why: >-
          A newer member could write data that the others cannot read. Upgrade etcd separately, when nothing else
          changes.
      zh:
        ask: 新成员必须运行哪个版本的 etcd？
        choices:
          - 与其他成员完全相同的版本
          - 最新版本，顺便升级集群
          - 支持 v3 API 的任意版本
        why: >-
          较新的成员可能写入其他成员无法读取的数据。升级 etcd 应单独进行，期间不做其他变更。
    install-host:
      answer: host
      again: true
      en:
        ask: Which host does this step change?
        why: >-
          Only {right}. banister reads files on an existing master, but changes nothing there.
      zh:
        ask: 这一步会改动哪台主机？
        why: >-
          只改动 {right}。banister 会读取一台现有 master 上的文件，但不作改动。

etcd.certs:
  expected_seconds: 5
  en:
    interrupts: one etcd member at a time
    title: Re-issue {host}'s certificates
    what: >-
      Reissues this master's etcd certificates with the new masters' addresses. The CA, the keys and all other fields
      stay the same, and the old files are kept. Then verifies that etcd serves the new certificates on both ports.
    why: >-
      Older apiservers verify every etcd member against the same name, so each certificate needs the addresses of all
      members. At this point a mistake is still harmless and affects only one member. etcd reloads its certificates at
      each TLS handshake, so it keeps running; on versions that cannot do this, members restart one at a time after
      handing over leadership. The CA key is only read into memory, never copied.
    runbook: >-
      Chapter 2 creates a new CA and copies it over the old one. This locks out all clients of the old CA within
      seconds, and the API is down until each apiserver has restarted. The runbook also restarts etcd on the existing
      masters, which interrupts writes and is not needed. Its lists of SANs contain 127.0.0.1 twice, and also ::.
      banister keeps the current SANs and removes duplicates.
    verify: Both etcd ports serve the new certificates.
    undo:
      short: restores the old certificates
      until: a new master joins etcd; the old certificates lack its address
      cost: none; restores the old files, and etcd uses them from the next TLS handshake on
  zh:
    interrupts: 每次一个 etcd 成员
    title: 重新签发 {host} 的证书
    what: >-
      重新签发这台 master 的 etcd 证书，加入新 master 的地址。CA、密钥和其他内容不变，旧文件保留。然后测试两个端口，确认 etcd 已使用新证书。
    why: >-
      旧版 apiserver 用同一个名称校验所有 etcd 成员，因此每张证书都要包含所有成员的地址。此时出错还没有影响，而且只涉及一个成员。etcd 每次 TLS 握手都会重新读取证书，无需重启；不支持这一点的旧版本会逐台重启，并先移走 leader。CA 密钥只读入内存，不会复制。
    runbook: >-
      第 2 章新建 CA 并覆盖旧 CA。这样几秒内旧 CA 的所有客户端都会断开，API 要到每个 apiserver 重启后才恢复。手册还重启现有 master 上的 etcd，既中断写入，又没有必要。手册的 SAN 列表中 127.0.0.1 重复，还有 ::。banister 保留现有 SAN，去掉重复项。
    verify: etcd 的两个端口都已使用新证书。
    undo:
      short: 恢复旧证书
      until: 新 master 加入 etcd 之前；旧证书中没有它的地址
      cost: 无；恢复旧文件，etcd 从下一次 TLS 握手起使用
  questions:
    certs-san:
      answer: added-san
      again: true
      en:
        ask: Which SAN is missing from {file} on {host}?
        why: >-
          {right} is the address of a new master. Older apiservers verify every etcd member against the same name, so
          each certificate needs all addresses.
      zh:
        ask: "{host} 上的 {file} 缺少哪个 SAN？"
        why: >-
          {right} 是新 master 的地址。旧版 apiserver 用同一个名称校验所有 etcd 成员，因此每张证书都要包含全部地址。
    certs-restart:
      answer: restarts
      en:
        ask: "{host} gets new certificates. What must restart?"
        choices:
          - nothing
        why: >-
          The answer is {right}. This version of etcd reloads its certificate and key at each TLS handshake, but CA
          files only at startup.
      zh:
        ask: "{host} 将使用新证书。需要重启什么？"
        choices:
          - 什么都不重启
        why: >-
          答案：{right}。这个版本的 etcd 每次 TLS 握手都会重新读取证书和密钥，但 CA 文件只在启动时读取。
    certs-ca:
      answer: fixed
      en:
        ask: Which CA signs the new certificates?
        choices:
          - The CA that etcd already uses
          - A new CA for all masters
          - The front-proxy CA
        why: >-
          With a new CA, all clients of the old one are locked out within seconds. Only the SANs of the certificates
          change.
      zh:
        ask: 新证书由哪个 CA 签发？
        choices:
          - etcd 当前正在使用的 CA
          - 统一新建的 CA
          - front-proxy CA
        why: >-
          如果更换 CA，旧 CA 的所有客户端几秒内都会断开。证书中只有 SAN 改变。
    certs-next:
      answer: next-step
      again: true
      en:
        ask: This step replaces the certificates of one master. Which step comes next?
        why: >-
          "{right}". banister changes one host at a time, so a mistake affects only one.
      zh:
        ask: 这一步更换一台 master 的证书。下一步是哪一步？
        why: >-
          “{right}”。banister 一次只改动一台主机，出错时也只影响一台。

etcd.new-master-certs:
  expected_seconds: 5
  en:
    title: etcd certificates for {host}
    what: >-
      Installs etcd's CA certificate on the new master, and its server, peer and client certificates with their keys. If
      the existing masters share a certificate, the new master gets a copy. Otherwise it gets a new key, and the same CA
      signs the certificate. Only etcd's user can read the keys.
    why: >-
      etcd members accept only certificates that their CA has signed and that contain the member's address. The new
      master gets certificates of the same kind as the existing ones, so you can renew them all in the same way. A
      leaked key gives access to every Secret in the cluster, so no other user may read it.
    runbook: >-
      Chapter 2 copies the CA's private key to every node. etcd never needs it there, and each copy can leak, so
      banister does not copy it. The runbook names signing profiles, but does not show them. banister reads the usages
      from the current certificates.
    verify: The CA, certificates and keys are correct, and the keys are private.
    undo:
      short: removes the new files
      until: etcd starts on this host
      cost: none; removes the new files and restores the old ones
  zh:
    title: 为 {host} 添加 etcd 证书
    what: >-
      在新 master 上安装 etcd 的 CA 证书，以及 server、peer、client 证书和密钥。现有 master 共用证书时，复制同一份；否则生成新密钥，由同一个 CA 签发。只有 etcd 的用户能读取密钥。
    why: >-
      etcd 成员只接受由集群 CA 签发且包含对方地址的证书。新 master 的证书与现有 master 类型相同，以后可以用同样的方法续期。密钥一旦泄露，集群中的所有 Secret 都可能被读取，因此其他用户不得读取密钥。
    runbook: >-
      第 2 章把 CA 私钥复制到每个节点。etcd 不需要它，每多一份副本就多一分泄露的风险，因此 banister 不复制。手册提到签发 profile，却没有给出内容。banister 从现有证书中读取用途。
    verify: CA、证书和密钥均正确，且密钥仅属主可读。
    undo:
      short: 删除新文件
      until: 该主机启动 etcd 之前
      cost: 无；删除新文件，恢复旧文件
  questions:
    new-master-key:
      answer: fixed
      en:
        ask: Which of these files should not be on {host}?
        choices:
          - The etcd CA's private key
          - The etcd CA's certificate
          - The peer certificate's private key
        why: >-
          etcd never reads the CA's private key, and each copy of it can leak.
      zh:
        ask: 下面哪个文件不应该放在 {host} 上？
        choices:
          - etcd CA 的私钥
          - etcd CA 的证书
          - peer 证书的私钥
        why: >-
          etcd 从不读取 CA 私钥，每多一份副本就多一分泄露的风险。
    new-master-restart:
      answer: restarts
      en:
        ask: "{host} gets its etcd certificates. What must restart?"
        choices:
          - nothing
        why: >-
          The answer is {right}: etcd does not run there yet.
      zh:
        ask: "{host} 将获得 etcd 证书。需要重启什么？"
        choices:
          - 什么都不重启
        why: >-
          答案：{right}。那里的 etcd 还没有运行。

etcd.test-tls:
  expected_seconds: 10
  en:
    title: Test TLS to and from {host}
    what: >-
      Tests the TLS connections between the new master and every etcd member, in both directions. For this, a temporary
      single-node etcd runs on the new master for a few seconds, with the real certificates and its own data directory.
      It is removed at the end of the step.
    why: >-
      This finds wrong addresses in certificates, closed ports and NAT before the host joins etcd. After `member add`,
      the same fault leaves a member that never starts. etcd also checks the caller's source address, so only a
      connection from the host itself finds a wrong network interface.
    runbook: >-
      The runbook has no such test. It also gives the new member's peer URL port 2378 instead of 2380, and you notice
      this only after `member add`.
    verify: TLS connections to and from every member succeed.
    undo:
      short: "not needed: it only tests"
      until: nothing to undo
      cost: none
  zh:
    title: 测试与 {host} 的 TLS 连接
    what: >-
      双向测试新 master 与每个 etcd 成员之间的 TLS 连接。为此在新 master 上运行几秒临时单节点 etcd，使用真实证书和单独的数据目录。步骤结束时将其删除。
    why: >-
      在主机加入 etcd 之前，就能发现证书地址错误、端口不通和 NAT 问题。如果在 `member add` 之后才出现同样的问题，新成员将无法启动。etcd 还会检查来源地址，因此只有从该主机发起连接，才能发现网卡选错的问题。
    runbook: >-
      手册没有这项测试。手册还把新成员 peer URL 的端口 2380 误写成 2378，要到 `member add` 之后才会发现。
    verify: 与每个成员之间的双向 TLS 连接均成功。
    undo:
      short: 不需要：只做测试
      until: 无需回滚
      cost: 无
  questions:
    tls-test-why:
      answer: fixed
      en:
        ask: Which problem does the TLS test find that checking the files cannot?
        choices:
          - A closed port, or an address changed by NAT
          - A certificate that does not match its key
          - A certificate signed by a different CA
        why: >-
          etcd compares the caller's source address with its certificate. Only a connection from {host} itself finds NAT
          or a wrong network interface.
      zh:
        ask: 哪种问题只有 TLS 测试能发现，检查文件发现不了？
        choices:
          - 端口不通，或地址被 NAT 改变
          - 证书与私钥不匹配
          - 证书由其他 CA 签发
        why: >-
          etcd 会比对来源地址与对方的证书。只有从 {host} 发起连接，才能发现 NAT 或网卡选错的问题。
    tls-test-members:
      answer: margin-now
      en:
        ask: >-
          A temporary single-node etcd runs on {host} for a few seconds. How many of the cluster's voters can fail
          during this time without losing quorum?
        why: >-
          {right}. The temporary etcd is not a member of the cluster, which still has {voters} voters and a quorum of
          {quorum}.
      zh:
        ask: "{host} 上运行几秒临时单节点 etcd。在此期间，集群可以有几个 voter 出故障而不失去 quorum？"
        why: >-
          {right} 个。临时 etcd 不是集群成员，集群仍有 {voters} 个 voter，quorum 为 {quorum}。

etcd.join:
  expected_seconds: 20
  en:
    title: Join {host} to etcd
    what: >-
      Adds the new master to etcd and starts etcd there. If all members run 3.4 or later, it joins as a learner,
      otherwise as a voter. Its etcd.conf comes from an existing master and lists the current members plus itself. The
      step ends when the new member has caught up with the leader.
    why: >-
      Members join one at a time: the next one waits until this one is a healthy voter. A learner has no vote, so quorum
      stays the same while it copies the database. A voter counts toward quorum as soon as it is added, so a
      three-member cluster cannot tolerate any failure until the new voter starts. The member list must be exact, or the
      new member does not start.
    runbook: >-
      Chapter 2 adds both new members in one pass. Then etcd has five voters, but only three are running, so one more
      failure causes a loss of quorum. The runbook also changes the lists on the existing masters and restarts etcd
      there first, which is not needed.
    verify: The member catches up with the leader, and serves its certificates.
    undo:
      short: removes the new member
      until: the member becomes a voter; after that, rolling back changes quorum
      cost: removes the member, stops etcd on the host and deletes its copy of the data
  zh:
    title: 将 {host} 加入 etcd
    what: >-
      把新 master 加入 etcd，并启动它的 etcd。所有成员都是 3.4 或更高版本时以 learner 身份加入，否则以 voter 身份加入。etcd.conf 取自现有 master，列出当前成员和新成员自己。新成员追上 leader 后，步骤结束。
    why: >-
      一次只加入一个成员：上一个成为健康的 voter 后，才加入下一个。learner 没有投票权，复制数据库期间 quorum 不变。voter 一加入就计入 quorum，即使还没有运行；如果原有三个成员，在它运行之前其他成员都不能出故障。成员列表必须完全正确，否则新成员无法启动。
    runbook: >-
      第 2 章一次加入两个新成员。此时 etcd 有五个 voter，只有三个在运行，再有一个故障就会失去 quorum。手册还先修改现有 master 上的成员列表并重启 etcd，这没有必要。
    verify: 该成员已追上 leader，并使用正确的证书。
    undo:
      short: 移除新成员
      until: 该成员成为 voter 之前；之后回滚会变更 quorum
      cost: 移除该成员，停止该主机上的 etcd，并删除其数据副本
  questions:
    join-as:
      answer: joins-as
      en:
        ask: How does {host} join etcd here?
        choices:
          - As a learner, without a vote
          - As a voter, as soon as it is added
          - As a proxy that forwards to the leader
        why: >-
          {right}. This depends on the oldest version among the members: learners need etcd 3.4.
      zh:
        ask: "{host} 在这里以什么身份加入 etcd？"
        choices:
          - learner，没有投票权
          - voter，一加入就有投票权
          - proxy，只向 leader 转发请求
        why: >-
          {right}。这取决于成员中最旧的版本：etcd 3.4 才支持 learner。
    join-margin:
      answer: margin-during
      again: true
      en:
        ask: "{host} was added but has not started. How many voters can fail now without losing quorum?"
        why: >-
          {right}. A learner does not count toward quorum. A voter counts as soon as it is added, even if it does not
          run.
      zh:
        ask: "{host} 已加入但尚未启动。现在可以有几个 voter 出故障而不失去 quorum？"
        why: >-
          {right} 个。learner 不计入 quorum。voter 一加入就计入，即使没有运行。
    join-if-voter:
      answer: margin-if-voter
      again: true
      en:
        ask: >-
          Suppose {host} was added as a voter but has not started. How many running members can fail without losing
          quorum?
        why: >-
          {right}. Adding a voter to the current {voters} can raise quorum, but the new voter cannot vote until it
          starts.
      zh:
        ask: 假设 {host} 以 voter 身份加入但尚未启动。运行中的成员可以有几个出故障而不失去 quorum？
        why: >-
          {right} 个。voter 比现在的 {voters} 个多一个，quorum 可能变大，而新 voter 还不起作用。
    join-if-two:
      answer: margin-if-two
      en:
        ask: >-
          Suppose two voters were added at once, and neither has started. How many of the {voters} running ones can fail
          without losing quorum?
        why: >-
          {right}. This is the most common way to lose a cluster of three members: each added voter can raise quorum.
      zh:
        ask: 假设一次加入了两个 voter，而且都没有启动。运行中的 {voters} 个成员可以有几个出故障而不失去 quorum？
        why: >-
          {right} 个。三成员集群最常因此失去 quorum：每加入一个 voter，quorum 都可能变大。
    join-quorum-two:
      answer: quorum-if-two
      en:
        ask: Suppose two voters were added at once, and neither has started. How many voters are needed for quorum?
        why: >-
          {right}, and {voters} are running. Until the new ones start, at least {right} of these must stay up.
      zh:
        ask: 假设一次加入了两个 voter，而且都没有启动。quorum 是多少？
        why: >-
          {right} 个，而运行中的成员有 {voters} 个。在新成员启动之前，其中至少 {right} 个必须保持运行。
    join-next-act:
      answer: next-action
      again: true
      en:
        ask: The first action is "{act}". What comes next?
        why: >-
          "{right}". banister prepares as much as possible before `member add`, so that the new member runs soon after
          it.
      zh:
        ask: 第一个操作是“{act}”。下一个是什么？
        why: >-
          “{right}”。banister 在 `member add` 之前尽量做好准备，使新成员加入后很快就能运行。
    join-peer-url:
      answer: peer-url
      again: true
      en:
        ask: Which peer URL does {host} get in `member add`?
        why: >-
          {right}. The runbook has one wrong digit here. A member with a wrong URL never starts, and a voter still
          counts toward quorum.
      zh:
        ask: "`member add` 为 {host} 指定哪个 peer URL？"
        why: >-
          {right}。手册在这里写错了一个数字。URL 错误的成员无法启动，但如果是 voter，仍计入 quorum。
    join-undo:
      answer: first-undo
      en:
        ask: If you roll back this step, which action comes first?
        why: >-
          "{right}". The member is removed before it is stopped, because a stopped voter that is still listed counts
          toward quorum.
      zh:
        ask: 回滚这一步时，第一个操作是什么？
        why: >-
          “{right}”。先从成员列表中移除，再停止：已停止但仍在列表中的 voter 仍计入 quorum。

defrag.snapshot:
  expected_seconds: 10
  en:
    title: Snapshot the external etcd
    what: >-
      Saves a snapshot to this machine through the etcd API, with mode 0600. Verifies it against the SHA-256 checksum
      that etcd sends at the end of the stream.
    why: >-
      The next steps rewrite every member's database. Using the API requires no login or tools on the etcd hosts.
    runbook: The runbook has no such step.
    verify: The snapshot matches the checksum that etcd sends with it.
    undo:
      short: "not needed: it only adds a backup"
      until: nothing to undo
      cost: the file stays until you delete it
  zh:
    title: 创建外部 etcd 的快照
    what: >-
      通过 etcd 的 API 把快照保存到本机（权限 0600），并与 etcd 在末尾发送的 SHA-256 比对。
    why: >-
      后续步骤会重写每个成员的数据库。使用 API 无需登录 etcd 主机，也不依赖主机上的工具。
    runbook: 手册中没有这一步。
    verify: 快照与 etcd 随附的校验和一致。
    undo:
      short: "不需要：只新增备份"
      until: 无需回滚
      cost: 文件保留，由你自行删除
  questions:
    snapshot-in-alarm:
      answer: fixed
      en:
        ask: Can you take a snapshot while a NOSPACE alarm is active?
        choices:
          - Yes, because a snapshot only reads data
          - No, the alarm blocks all requests
          - Only after raising the quota
        why: >-
          The alarm blocks only requests that add data.
      zh:
        ask: "NOSPACE 告警期间能创建快照吗？"
        choices:
          - 能，快照只读取数据
          - 不能，告警会阻止所有请求
          - 提高配额后才能创建
        why: >-
          告警只阻止新增数据的请求。

defrag.compact:
  permanent: true
  expected_seconds: 3
  en:
    title: Compact etcd's history
    what: >-
      Discards the old revisions of all keys, and waits until each member has deleted them. Current objects are not
      affected.
    why: >-
      Old revisions count toward the quota. The apiserver normally compacts them every 5 minutes, but that requires a
      write, which the alarm blocks. Clients that watch from a compacted revision relist their objects.
    runbook: The runbook has no such step.
    interrupts: old watches
    verify: etcd has no history before the chosen revision.
    undo:
      short: "none: only old revisions and free pages are lost"
      until: nothing to undo
      cost: the old revisions are only in the snapshot
  zh:
    title: 压缩 etcd 的历史
    what: >-
      丢弃所有键的旧 revision，并等待每个成员删除完毕。现有对象全部保留。
    why: >-
      旧 revision 计入配额。apiserver 每 5 分钟压缩一次，但压缩前要先写入，因此告警期间无法进行。从旧 revision 开始 watch 的客户端会重新列出对象。
    runbook: 手册中没有这一步。
    interrupts: 旧的 watch
    verify: etcd 中已没有所选 revision 之前的历史。
    undo:
      short: "无：只丢弃旧 revision 和空闲页"
      until: 无需回滚
      cost: 旧 revision 只保留在快照中
  questions:
    compact-size:
      answer: fixed
      en:
        ask: "How large is the database file after a compaction?"
        choices:
          - The same size as before
          - The size of the current objects
          - The size of the free pages
        why: >-
          Compaction turns old revisions into free pages. The quota applies to the whole file, which shrinks only when
          you defragment it.
      zh:
        ask: "压缩之后，数据库文件有多大？"
        choices:
          - 与压缩之前的大小相同
          - 等于现有对象的总大小
          - 等于空闲页的大小
        why: >-
          压缩把旧 revision 变成空闲页。配额按整个文件计算，所以还必须整理碎片。

defrag.members:
  expected_seconds: 10
  en:
    title: Defragment one member at a time
    what: >-
      Rewrites each member's database file to release its free pages. Waits until all members are serving requests
      before moving on to the next one. The leader goes last, after transferring leadership to another member.
    why: >-
      A member does not respond while it rewrites its file. If it is the leader, all writes are blocked. Each member has
      its own file, and the alarm returns if any of them exceeds the quota.
    runbook: The runbook has no such step.
    interrupts: each member in turn
    verify: All members serve reads again after each defragmentation.
    undo:
      short: "none: only old revisions and free pages are lost"
      until: nothing to undo
      cost: the data stays the same
  zh:
    title: 逐个成员整理碎片
    what: >-
      重写每个成员的数据库文件，去掉空闲页。所有成员恢复服务后才处理下一个。leader 最后处理，并先把角色转给其他成员。
    why: >-
      成员重写文件期间不响应请求。如果它是 leader，所有写入都要等待。每个成员有自己的文件，任何一个写满都会再次触发告警。
    runbook: 手册中没有这一步。
    interrupts: 各成员依次暂停
    verify: 每次碎片整理后，所有成员都能正常读取。
    undo:
      short: "无：只丢弃旧 revision 和空闲页"
      until: 无需回滚
      cost: 数据不变
  questions:
    defrag-which:
      answer: fixed
      en:
        ask: The alarm names one member. Which members must you defragment?
        choices:
          - All of them, one at a time
          - Only that member
          - All of them at once
        why: >-
          All members store the same writes, so all of them are full. Defragmenting them at the same time makes the API
          unavailable.
      zh:
        ask: "告警只提到一个成员。哪些成员需要整理碎片？"
        choices:
          - 全部成员，逐个进行
          - 只有这个成员
          - 全部成员，同时进行
        why: >-
          所有成员保存相同的写入，所以都已写满。同时暂停会使 API 无法响应。
    defrag-timeout:
      answer: fixed
      en:
        ask: "`etcdctl defrag` times out. What do you do?"
        choices:
          - Wait until the member responds again
          - Run it again with a longer timeout
          - Restart the member to cancel it
        why: >-
          Only etcdctl has stopped waiting. The defragmentation continues, and a second one would pause the member
          again.
      zh:
        ask: "`etcdctl defrag` 超时了，该怎么办？"
        choices:
          - 等待成员恢复响应
          - 加大超时时间后立即重试
          - 重启该成员以取消整理
        why: >-
          只是 etcdctl 不再等待，碎片整理仍在继续。再执行一次会让成员再次暂停。

defrag.alarm:
  expected_seconds: 2
  en:
    title: Clear the alarm and test writes
    what: >-
      Clears each NOSPACE alarm by its member ID, and writes a test key through each member. Then watches whether the
      alarm returns, and compares the hashes of all members.
    why: >-
      The alarm stays active until it is cleared, even across restarts. A member checks its quota only on writes, so a
      test write is needed to show that it has space.
    runbook: The runbook has no such step.
    verify: Each member accepts writes, and no alarm is active.
    undo:
      short: "none: only old revisions and free pages are lost"
      until: nothing to undo
      cost: etcd raises the alarm again when it is full
  zh:
    title: 解除告警并测试写入
    what: >-
      按成员 ID 解除每个 NOSPACE 告警，并通过每个成员写入测试键。然后观察告警是否再次出现，并比对所有成员的哈希。
    why: >-
      告警在解除前一直存在，重启也不会消失。成员只在写入时检查配额，所以只有写入才能验证空间是否足够。
    runbook: 手册中没有这一步。
    verify: 每个成员都能写入，且没有告警。
    undo:
      short: "无：只丢弃旧 revision 和空闲页"
      until: 无需回滚
      cost: etcd 写满后会再次告警
  questions:
    disarm-all:
      answer: fixed
      en:
        ask: "Which alarms does `etcdctl alarm disarm` clear?"
        choices:
          - All alarms, including CORRUPT
          - Only NOSPACE alarms
          - Only one member's alarms
        why: >-
          If a CORRUPT alarm is cleared, the member serves incorrect data. This step therefore specifies the alarm type
          and the member.
      zh:
        ask: "`etcdctl alarm disarm` 会解除哪些告警？"
        choices:
          - 全部告警，包括 CORRUPT
          - 只有 NOSPACE 告警
          - 只有一个成员的告警
        why: >-
          CORRUPT 告警解除后，成员会返回错误的数据。因此这一步指定告警类型和成员。

etcd.promote:
  expected_seconds: 5
  en:
    title: Promote {host} to voter
    what: >-
      Promotes the new member from learner to voter. It must have started and caught up with the leader. If etcd rejects
      it because it is too far behind, banister retries until the deadline. After any error, banister reads the member
      list before it retries.
    why: >-
      Only voters make the cluster tolerate more failures. From now on the new member counts toward quorum, so its
      failure matters. With 4 voters quorum is 3, so etcd can lose 1, as with 3 voters; with 5 voters it can lose 2.
      Some versions promote a learner that has never started, so banister checks this first.
    runbook: >-
      The runbook was written for an etcd version without learners, where new members vote from the start, so it has no
      such step. Since etcd 3.4, learners make joining safe.
    verify: The member is a healthy voter that is in sync with the leader.
    undo:
      short: removes the new voter
      until: any time while the other voters keep quorum and no apiserver uses this member
      cost: removes the voter; to join again, it needs an empty data directory
  zh:
    title: 将 {host} 提升为 voter
    what: >-
      把新成员从 learner 提升为 voter。它必须已经启动并追上 leader。如果因落后太多而被 etcd 拒绝，banister 会重试到超时为止。出现任何错误后，都先读取成员列表再重试。
    why: >-
      只有 voter 能提高集群的容错能力。从此新成员计入 quorum，它的故障会影响集群。4 个 voter 的 quorum 是 3，可容忍 1 个故障，与 3 个 voter 相同；5 个 voter 可容忍 2 个故障。有些版本会提升从未启动过的 learner，因此 banister 先检查这一点。
    runbook: >-
      手册针对没有 learner 的版本，新成员一加入就有投票权，因此没有这一步。从 etcd 3.4 起，learner 使加入过程更安全。
    verify: 该成员是正常的 voter，且已与 leader 同步。
    undo:
      short: 移除新 voter
      until: 只要其余 voter 保有 quorum，且没有 apiserver 使用该成员，随时可以
      cost: 移除该 voter；再次加入时需要空的数据目录
  questions:
    promote-voters:
      answer: voters-after
      again: true
      en:
        ask: How many voters does the cluster have after the promotion of {host}?
        why: >-
          {right}, and quorum is {quorum_after}.
      zh:
        ask: 提升 {host} 之后，集群有几个 voter？
        why: >-
          {right} 个，quorum 为 {quorum_after}。
    promote-quorum:
      answer: quorum-after
      again: true
      en:
        ask: How many voters are needed for quorum after the promotion of {host}?
        why: >-
          More than half of {voters_after}: {right}.
      zh:
        ask: 提升 {host} 之后，quorum 是多少？
        why: >-
          超过 {voters_after} 个的一半，即 {right} 个。
    promote-margin:
      answer: margin-after
      again: true
      en:
        ask: How many voters can fail after the promotion of {host} without losing quorum?
        why: >-
          {right} of {voters_after}. An even number of voters tolerates no more failures than the odd number below it,
          so add masters until the number is odd.
      zh:
        ask: 提升 {host} 之后，可以有几个 voter 出故障而不失去 quorum？
        why: >-
          {voters_after} 个中的 {right} 个。偶数个 voter 的容错能力与少一个时相同，因此应继续添加 master，直到数量为奇数。
    promote-risk:
      answer: risk
      en:
        ask: What kind of step is a promotion?
        why: >-
          {right}. A voter cannot become a learner again: rolling back removes the member.
      zh:
        ask: 提升（promote）属于哪一类步骤？
        why: >-
          {right}。voter 不能变回 learner，回滚会移除该成员。
    promote-when:
      answer: fixed
      en:
        ask: When does etcd accept the promotion of a learner?
        choices:
          - When it has at least 90% of the leader's log
          - When it has been a member for one election timeout
          - When an apiserver has connected to it
        why: >-
          Before that, it would vote without having the data. Old versions promote a learner that has never started, so
          this step checks that first.
      zh:
        ask: etcd 什么时候接受提升 learner？
        choices:
          - 日志达到 leader 的 90% 时
          - 加入时间超过一个选举超时周期后
          - 有 apiserver 连接它之后
        why: >-
          在此之前提升，它会在没有数据的情况下投票。旧版本会提升从未启动过的 learner，因此这一步先检查这一点。

etcd.conf:
  expected_seconds: 3
  en:
    title: List all members in etcd.conf
    what: >-
      Updates --initial-cluster in every master's etcd.conf to the full member list. The rest of the file stays the
      same. Does not restart etcd.
    why: >-
      etcd ignores this option once it has data, so nothing changes now. But if you rebuild a host from this file later,
      it needs the right list.
    runbook: >-
      Chapter 2 makes this change before the join, and restarts etcd on the existing masters for it. The change is
      right, but the restart is not needed: etcd reads the option only when it creates its data directory. One peer URL
      in the runbook's list has port 2378 instead of 2380, and would get into every file.
    verify: Each file lists the current members, and all of them are healthy.
    undo:
      short: restores the old files
      until: any time
      cost: none; restores the old files without a restart
  zh:
    title: 在 etcd.conf 中列出全部成员
    what: >-
      把每台 master 的 etcd.conf 中的 --initial-cluster 更新为完整的成员列表。文件其余内容不变。不重启 etcd。
    why: >-
      etcd 已有数据时会忽略这个参数，因此现在没有变化。但以后用这个文件重建主机时，列表必须正确。
    runbook: >-
      第 2 章在加入成员之前修改这个文件，并为此重启现有 master 上的 etcd。修改正确，但无需重启：etcd 只在创建数据目录时读取这个参数。手册的列表中有一个 peer URL 的端口误写成 2378（应为 2380），照抄会写入每个文件。
    verify: 每个文件都列出当前成员，且所有成员均正常。
    undo:
      short: 恢复旧文件
      until: 随时可以
      cost: 无；恢复旧文件，不重启
  questions:
    conf-restart:
      answer: restarts
      again: true
      en:
        ask: Every etcd.conf gets the full list of members. What must restart?
        choices:
          - nothing
        why: >-
          The answer is {right}. A member reads --initial-cluster only if its data directory is empty, so you need the
          right list when you rebuild a host.
      zh:
        ask: 每个 etcd.conf 都将写入完整的成员列表。需要重启什么？
        choices:
          - 什么都不重启
        why: >-
          答案：{right}。成员只在数据目录为空时读取 --initial-cluster，因此重建主机时才需要正确的列表。
    conf-file:
      answer: changed-file
      en:
        ask: Which file does this step change?
        why: >-
          {right}, and only the list of members in it.
      zh:
        ask: 这一步会修改哪个文件？
        why: >-
          {right}，而且只修改其中的成员列表。

kube.packages:
  expected_seconds: 30
  en: &packages-en
    title: Install packages on {host}
    what: >-
      Installs the same versions of the container runtime, kubelet and kubectl as on the existing masters. Uses yum, dnf
      or apt, or copies the binaries if they were not installed from a package there. Binaries that already have the
      right version are kept. Nothing is started.
    why: >-
      kubelet must not be newer than the apiserver, and it is safest to run the same versions on all masters. A package
      manager installs the latest version unless one is specified. Set `packages` in the cluster file to use one
      installation method for all binaries.
    runbook: >-
      Chapter 3 does not pin versions. Its commands installed the right ones when it was written, but no longer do.
    verify: The binaries have the same versions as on the existing hosts.
    undo:
      short: removes the new packages
      until: kubelet starts on this host
      cost: removes new packages and copied files; packages whose version changed keep the new version
  zh: &packages-zh
    title: 在 {host} 上安装软件包
    what: >-
      安装容器运行时、kubelet 和 kubectl，版本与现有 master 完全相同。用 yum、dnf 或 apt 安装；在现有 master 上不属于任何软件包的二进制文件，直接复制。版本已经正确的二进制文件不变。不启动任何服务。
    why: >-
      kubelet 的版本不得高于 apiserver，所有 master 版本相同最稳妥。不指定版本时，包管理器会安装最新版本。集群文件中的 `packages` 可以为所有二进制文件指定同一种安装方式。
    runbook: >-
      第 3 章安装时不指定版本。编写手册时装上的版本正确，现在则不然。
    verify: 二进制文件的版本与现有主机一致。
    undo:
      short: 删除新安装的软件包
      until: 该主机启动 kubelet 之前
      cost: 删除新装的软件包和复制的文件；原来是其他版本的软件包保留新版本
  questions:
    packages-version: &packages-question
      answer: fixed
      en:
        ask: Which version of kubelet does {host} get?
        choices:
          - Exactly the version of the existing masters
          - The newest one in the package repository
          - One minor version newer, to prepare the next upgrade
        why: >-
          kubelet must not be newer than the apiserver. Unless you specify a version, a package manager installs the
          newest one.
      zh:
        ask: "{host} 上安装哪个版本的 kubelet？"
        choices:
          - 与现有 master 完全相同的版本
          - 软件源中的最新版本
          - 高一个次版本，为下次升级做准备
        why: >-
          kubelet 的版本不得高于 apiserver。不指定版本时，包管理器会安装最新版本。

kube.trees:
  expected_seconds: 15
  en: &trees-en
    title: Copy Kubernetes to {host}
    what: >-
      Copies the Kubernetes, Calico and CNI directories from an existing master through this machine. Leaves out files
      that belong to one node or mention the existing master; the next steps create them. Compares each copy with its
      source before it replaces the old directory, which is kept. Writes Calico's node name without a newline.
    why: >-
      It is safer to leave files out than to delete them later: with another node's client certificate, kubelet acts as
      that node, and it starts all manifests that it finds. If the connection breaks, no half-copied directory is
      installed. The masters need no SSH keys for each other, because all data passes through this machine.
    runbook: >-
      Chapter 3 copies all of /var/lib/kubelet with scp, which nests the directory if the target exists. Then it deletes
      parts of the copy, once with a wrong path: device-plugins is in /var/lib/kubelet. It leaves Calico's node name
      empty, because an editor would add a newline. As in the runbook, the certificates follow before the start.
    verify: Each file has the owner, mode and checksum of its source.
    undo:
      short: removes the new files
      until: kubelet starts on this host
      cost: none; removes the copies and restores the old directories
  zh: &trees-zh
    title: 复制 Kubernetes 目录到 {host}
    what: >-
      把 Kubernetes、Calico 和 CNI 目录从现有 master 经本机复制到新 master。不复制只属于某个节点或提到现有 master 的文件，这些文件由后续步骤创建。每个目录先与源目录比对，再替换旧目录，旧目录保留。写入 Calico 的节点名时不带换行符。
    why: >-
      不复制比复制后再删除更安全：使用其他节点的客户端证书时，kubelet 会冒用该节点的身份；它还会启动目录中的所有清单。连接中断时，不会装上只复制了一半的目录。所有数据都经过本机，因此 master 之间不需要 SSH 密钥。
    runbook: >-
      第 3 章用 scp 复制整个 /var/lib/kubelet，目标已存在时会多出一层目录。随后又删除其中一部分，有一处路径写错：device-plugins 在 /var/lib/kubelet 中。Calico 的节点名留空，因为编辑器会加上换行符。证书与手册一样，在启动之前复制。
    verify: 每个文件的属主、权限和校验和都与源文件一致。
    undo:
      short: 删除新文件
      until: 该主机启动 kubelet 之前
      cost: 无；删除复制的目录，恢复旧目录
  questions:
    trees-leave-out: &trees-question
      answer: fixed
      en:
        ask: Which of these must not be copied from an existing master to {host}?
        choices:
          - kubelet's client certificate
          - The cluster's CA certificate
          - Calico's CNI configuration
        why: >-
          With another node's certificate, kubelet acts as that node. It is safer to leave such files out than to delete
          them later.
      zh:
        ask: 下面哪一项不能从现有 master 复制到 {host}？
        choices:
          - kubelet 的客户端证书
          - 集群的 CA 证书
          - Calico 的 CNI 配置
        why: >-
          使用其他节点的证书时，kubelet 会冒用该节点的身份。不复制这类文件，比复制后再删除更安全。
    trees-nodename:
      answer: fixed
      en:
        ask: This step writes Calico's node name for {host} to a file. What must not be in it?
        choices:
          - A newline after the name
          - A hyphen within the name
          - A digit at the end of the name
        why: >-
          Calico uses the whole file as the name. Editors add a newline at the end, and no node has such a name.
      zh:
        ask: 这一步为 {host} 写入 Calico 的节点名文件。其中不能有什么？
        choices:
          - 名称后的换行符
          - 名称中间的连字符
          - 名称末尾的数字
        why: >-
          Calico 把整个文件内容当作节点名。编辑器会在末尾加上换行符，而没有节点叫这样的名称。

etcd.packages:
  expected_seconds: 30
  en: *packages-en
  zh: *packages-zh
  questions:
    early-packages: *packages-question

etcd.trees:
  expected_seconds: 15
  en: *trees-en
  zh: *trees-zh
  questions:
    early-trees: *trees-question

kube.units:
  expected_seconds: 20
  en:
    title: Set up the units on {host}
    what: >-
      Creates the control plane and kube-proxy units from those on the existing masters, using this node's name and
      address. Copies their binaries and creates their log directories. Nothing is started.
    why: >-
      In this cluster, these components are started by systemd rather than kubelet. All masters must run the same
      binaries with the same flags, because a client can reach any of them.
    runbook: >-
      The runbook has no such step: its control plane runs in static pods.
    verify: The binaries and units match those of the source master.
    undo:
      short: removes the new files
      until: the control plane starts on this host
      cost: none; removes the new files and restores the old ones
  zh:
    title: 在 {host} 上配置 unit
    what: >-
      按现有 master 创建控制平面和 kube-proxy 的 unit，使用本节点的名称和地址。复制它们的二进制文件，并创建日志目录。不启动任何服务。
    why: >-
      在这个集群中，这些组件由 systemd 而不是 kubelet 启动。客户端可能连接到任意一台 master，因此所有 master 必须以相同的参数运行相同的二进制文件。
    runbook: >-
      手册中没有这一步：它的控制平面以静态 Pod 运行。
    verify: 二进制文件和 unit 与源 master 一致。
    undo:
      short: 删除新文件
      until: 该主机启动控制平面之前
      cost: 无；删除新文件，恢复旧文件
  questions:
    units-own:
      answer: fixed
      en:
        ask: Which flag of the apiserver differs on {host}?
        choices:
          - --advertise-address
          - --service-account-key-file
          - --service-cluster-ip-range
        why: >-
          Each apiserver announces its own address. Keys and networks must be the same on all masters.
      zh:
        ask: "{host} 上 apiserver 的哪个参数与其他 master 不同？"
        choices:
          - --advertise-address
          - --service-account-key-file
          - --service-cluster-ip-range
        why: >-
          每个 apiserver 通告自己的地址。密钥和网段在所有 master 上必须相同。

kube.addresses:
  expected_seconds: 5
  en:
    title: Set addresses on {host}
    what: >-
      Creates manifests, kubeconfigs and Calico's settings with the new master's own address. Every etcd member list is
      updated to include all members. The diff hides keys and tokens. Then searches the copied files for the existing
      master's address and name, and stops if either appears in an unexpected place.
    why: >-
      Values are changed individually, because the existing master's address must stay in the etcd member lists. A
      missed address causes no immediate error, but makes the new master fail when the existing one goes down.
    runbook: >-
      Chapter 3 searches for the address, but leaves the edits to you. Its kubeconfig has a server without a scheme;
      banister keeps the form of each file. The runbook changes the etcd members only for the new master's apiserver,
      and skips Calico. banister also lists all members in Calico's files on the new master, and a later step updates
      the running Calico.
    verify: The files are as planned, with no stray mention of the source master.
    undo:
      short: removes the new files
      until: kubelet starts on this host
      cost: none; removes the new files and restores the old ones
  zh:
    title: 设置 {host} 上的地址
    what: >-
      创建清单、kubeconfig 和 Calico 设置，使用新 master 自己的地址。各处的 etcd 成员列表都写入全部成员。diff 中隐藏密钥和 token。然后在复制的文件中查找现有 master 的地址和名称，如有无法解释的残留，步骤停止。
    why: >-
      只逐个修改相关的值，因为 etcd 成员列表中必须保留现有 master 的地址。遗漏的地址现在不会报错，要到那台 master 停机时，新 master 才会出故障。
    runbook: >-
      第 3 章只查找地址，修改由你完成。手册中 kubeconfig 的 server 没有协议前缀；banister 保持每个文件原有的写法。手册只修改新 master 上 apiserver 的 etcd 成员列表，并跳过 Calico。banister 还在新 master 的 Calico 文件中列出全部成员，并在后续步骤中更新运行中的 Calico。
    verify: 文件与计划一致，且没有误留源 master 的名称或地址。
    undo:
      short: 删除新文件
      until: 该主机启动 kubelet 之前
      cost: 无；删除新文件，恢复旧文件
  questions:
    addresses-servers:
      answer: etcd-servers
      en:
        ask: How many etcd members will the apiserver on {host} be configured with?
        why: >-
          {right}. An apiserver uses only the members in its --etcd-servers flag, so the flag must list them all.
      zh:
        ask: "{host} 上的 apiserver 将配置几个 etcd 成员？"
        why: >-
          {right} 个。apiserver 只使用 --etcd-servers 参数中的成员，因此必须全部列出。
    addresses-keep:
      answer: fixed
      en:
        ask: "{host} gets files from an existing master. Where must that master's address stay?"
        choices:
          - In the list of etcd members
          - In --advertise-address
          - In kubelet's kubeconfig
        why: >-
          The existing master is still a member. If you replaced its address everywhere, it would disappear from that
          list, too.
      zh:
        ask: "{host} 的文件来自一台现有 master。那台 master 的地址必须保留在哪里？"
        choices:
          - etcd 成员列表中
          - --advertise-address 中
          - kubelet 的 kubeconfig 中
        why: >-
          现有 master 仍是成员。如果全部替换它的地址，成员列表中也就没有它了。

kube.kubelet:
  expected_seconds: 4
  en:
    title: Set up kubelet on {host}
    what: >-
      Creates kubelet's unit, drop-ins and environment file from those on the existing masters, using this node's name
      and address. Issues a certificate if each kubelet has its own. Reloads systemd, but does not start kubelet yet.
    why: >-
      kubelet must register with the name of its own node, which must match the host and its certificates. If two
      kubelets use the same name, each one overwrites the other's node.
    runbook: >-
      Chapter 3 prints a unit file to type in. banister copies the one that the existing masters really use, because it
      has changed since.
    verify: kubelet's unit is loaded, and its files are correct for this node.
    undo:
      short: removes the new files
      until: kubelet starts on this host
      cost: none; removes the new files and restores the old ones
  zh:
    title: 在 {host} 上配置 kubelet
    what: >-
      按现有 master 创建 kubelet 的 unit、drop-in 和环境变量文件，使用本节点的名称和地址。如果每个 kubelet 都有自己的证书，则签发一份。重新加载 systemd，但不启动 kubelet。
    why: >-
      kubelet 必须以本节点的名称注册，并与主机和证书一致。两个 kubelet 使用同一名称时，会互相覆盖对方的节点。
    runbook: >-
      第 3 章给出一份需要手工输入的 unit 文件。现有 master 实际使用的文件后来改过，因此 banister 复制的是后者。
    verify: kubelet 的 unit 已加载，且其文件适用于本节点。
    undo:
      short: 删除新文件
      until: 该主机启动 kubelet 之前
      cost: 无；删除新文件，恢复旧文件
  questions:
    kubelet-restart:
      answer: restarts
      en:
        ask: "{host} gets kubelet's unit. What starts now?"
        choices:
          - nothing
        why: >-
          The answer is {right}. The control plane on {host} cannot run before its etcd member is a voter and the
          certificates are there, so kubelet starts later.
      zh:
        ask: "{host} 将获得 kubelet 的 unit。现在启动什么？"
        choices:
          - 什么都不启动
        why: >-
          答案：{right}。{host} 的 etcd 成员成为 voter 且证书就绪之前，控制平面无法运行，因此 kubelet 稍后才启动。
    kubelet-name:
      answer: fixed
      en:
        ask: What happens if kubelet on {host} registers with the name of another node?
        choices:
          - The two kubelets overwrite the same Node
          - The API rejects the second kubelet's updates
          - The API adds a number to the second name
        why: >-
          The last one to write wins. The API accepts both, as long as their credentials are valid for that name.
      zh:
        ask: 如果 {host} 上的 kubelet 用其他节点的名称注册，会怎样？
        choices:
          - 两者修改同一个节点，互相覆盖
          - API 拒绝后一个 kubelet 的更新
          - API 在后一个名称后加上编号
        why: >-
          以最后写入的为准。只要双方的凭据对该名称有效，API 都会接受。

apiserver.openssl:
  expected_seconds: 2
  en:
    title: Add addresses to openssl.conf
    what: >-
      Adds the new masters' addresses to the SANs in openssl.conf, each with the next free number. Nothing else in the
      file changes, and nothing is signed yet.
    why: >-
      The next apiserver certificate may be issued from this file, so it must list the same SANs as the current one. The
      existing numbers stay, so the diff shows only additions.
    runbook: >-
      Chapter 4 appends the lines with echo, so a second run adds them again. Its numbers skip IP.2, which does no harm,
      so banister keeps them.
    verify: The file lists the address of every master.
    undo:
      short: restores the old files
      until: any time
      cost: none; restores the old file
  zh:
    title: 在 openssl.conf 中添加新地址
    what: >-
      把新 master 的地址添加到 openssl.conf 的 SAN 中，依次使用空闲的编号。文件其余内容不变，此时不签发证书。
    why: >-
      以后可能用这个文件签发 apiserver 证书，因此其中的 SAN 必须与当前证书一致。现有编号不变，diff 中只有新增的行。
    runbook: >-
      第 4 章用 echo 追加，重复执行会重复追加。手册的编号跳过了 IP.2，这没有影响，因此 banister 保持不变。
    verify: 该文件列出了每台 master 的地址。
    undo:
      short: 恢复旧文件
      until: 随时可以
      cost: 无；恢复旧文件
  questions:
    openssl-append:
      answer: fixed
      en:
        ask: The new addresses get the next free numbers. Why do the old ones keep theirs?
        choices:
          - So that the diff shows only additions
          - Because clients look up SANs by number
          - Because the numbers are part of the certificate
        why: >-
          openssl only requires the numbers to be unique. A diff that contains only additions is easy to review.
      zh:
        ask: 新地址依次使用空闲的编号。为什么现有地址的编号不变？
        choices:
          - 这样 diff 中只有新增的行
          - 因为客户端按编号查找 SAN
          - 因为编号会写入证书
        why: >-
          openssl 只要求编号不重复。只有新增行的 diff 便于审核。

apiserver.cert:
  expected_seconds: 3
  en:
    title: Sign the apiserver certificate
    what: >-
      Issues a new apiserver certificate that contains the new masters' addresses. The CA, the key and the subject stay
      the same. Before it signs, you see which SANs are kept, added and removed. No apiserver uses the new certificate
      yet.
    why: >-
      Clients that connect to a new master look for its address in this certificate. With the same key, nothing else has
      to change. With a new CA, existing and new masters would reject each other's certificates: two clusters on one
      database.
    runbook: >-
      Chapter 4 deletes the private key, but the next command needs it. It signs for 36135 days (99 years). banister
      keeps the current lifetime, and warns if it is over 825 days.
    verify: The certificate has all SANs, and matches the CA and the key in use.
    undo:
      short: restores the old certificate
      until: an apiserver uses the new certificate
      cost: none; restores the old certificate
  zh:
    title: 签发 apiserver 证书
    what: >-
      签发新的 apiserver 证书，加入新 master 的地址。CA、密钥和主体不变。签发前显示保留、新增和删除的 SAN。此时还没有 apiserver 使用新证书。
    why: >-
      连接新 master 的客户端会在这张证书中查找它的地址。密钥不变，其他内容就无需修改。如果更换 CA，现有 master 和新 master 会互相拒绝对方的证书，成为共用一个数据库的两个集群。
    runbook: >-
      第 4 章删除了私钥，但下一条命令还要用它。手册签发的有效期为 36135 天（99 年）。banister 沿用当前的有效期，超过 825 天时给出警告。
    verify: 证书包含所有 SAN，且与 CA 和当前密钥匹配。
    undo:
      short: 恢复旧证书
      until: apiserver 使用新证书之前
      cost: 无；恢复旧证书
  questions:
    cert-added:
      answer: added-san
      en:
        ask: Which of these SANs is missing from {file}?
        why: >-
          {right}. Clients that connect to a new master look for its address in this certificate.
      zh:
        ask: "{file} 缺少下面哪个 SAN？"
        why: >-
          {right}。连接新 master 的客户端会在这张证书中查找它的地址。
    cert-key:
      answer: fixed
      en:
        ask: What changes in the apiserver's certificate?
        choices:
          - Its SANs, but not its key or CA
          - Its SANs and its private key
          - Its SANs and its issuing CA
        why: >-
          A new key would have to reach every master at the same time. With a new CA, existing and new masters would
          reject each other's certificates.
      zh:
        ask: apiserver 的证书中，哪些内容会改变？
        choices:
          - SAN 改变，密钥和 CA 不变
          - SAN 和密钥改变，CA 不变
          - SAN 和 CA 改变，密钥不变
        why: >-
          如果更换密钥，必须同时送到每台 master。如果更换 CA，现有 master 和新 master 会互相拒绝对方的证书。

apiserver.rollout:
  expected_seconds: 10
  en:
    interrupts: one apiserver at a time
    title: Update apiserver on {host}
    what: >-
      Installs the new certificate and a manifest that lists all etcd members, then waits for the apiserver to restart.
      Both files change together, so it restarts only once. The next master is updated only after this apiserver runs
      with the new flags, passes /readyz and serves a certificate with every master's address.
    why: >-
      An apiserver reads its etcd member list only at startup; before version 1.17, the same applies to its certificate.
      The other apiservers keep serving, so at worst a client has to retry a request. banister checks the new process,
      because copying a file does not prove that the apiserver uses it.
    runbook: >-
      Chapter 4 replaces the certificate on one master and restarts nothing, and the existing apiservers never get the
      new etcd members. Do not leave a backup in the manifests directory: kubelet would start it as a second pod.
    verify: The apiserver uses the new flags and certificate, and is ready.
    undo:
      short: restores the old files, and restarts the apiserver
      until: the workers' proxies list the new masters
      cost: restarts this apiserver once more
  zh:
    interrupts: 每次一个 apiserver
    title: 更新 {host} 上的 apiserver
    what: >-
      安装新证书和包含全部 etcd 成员的清单，然后等待 apiserver 重启。两个文件一起更换，因此只重启一次。apiserver 以新参数运行、/readyz 正常、证书包含每台 master 的地址后，才处理下一台 master。
    why: >-
      apiserver 只在启动时读取 etcd 成员列表，1.17 之前的版本也只在启动时读取证书。其他 apiserver 继续服务，客户端最多需要重试一次请求。banister 检查新进程，因为文件复制成功并不表示 apiserver 已经使用它。
    runbook: >-
      第 4 章只更换一台 master 的证书，没有重启任何服务，现有 apiserver 也一直没有新的 etcd 成员。不要把备份留在 manifests 目录中：kubelet 会把它当作第二个 Pod 启动。
    verify: apiserver 已使用新的参数和证书，且已就绪。
    undo:
      short: 恢复旧文件并重启 apiserver
      until: worker 的代理列出新 master 之前
      cost: 这个 apiserver 再重启一次
  questions:
    rollout-clients:
      answer: fixed
      en:
        ask: The apiserver on {host} restarts. What do clients notice?
        choices:
          - At most, they have to retry a request
          - Reads work, but writes fail until it is back
          - All requests fail until it is back
        why: >-
          The other apiservers keep serving, each with access to all data. That is why only one may restart at a time.
      zh:
        ask: "{host} 上的 apiserver 重启。客户端会察觉到什么？"
        choices:
          - 最多需要重试一次请求
          - 读取正常，写入在它恢复之前失败
          - 在它恢复之前全部不可用
        why: >-
          其他 apiserver 继续服务，而且都能访问全部数据。因此一次只能重启一个。
    rollout-servers:
      answer: etcd-servers
      again: true
      en:
        ask: How many etcd members is the apiserver on {host} configured with after this step?
        why: >-
          {right}. Existing apiservers need the new members, too. If one is missing from the list, you notice it only
          when all the listed ones are down.
      zh:
        ask: 这一步之后，{host} 上的 apiserver 配置了几个 etcd 成员？
        why: >-
          {right} 个。现有 apiserver 也需要新成员。如果列表中漏掉一个，要到列出的成员全部停机时才会发现。
    rollout-backup:
      answer: fixed
      en:
        ask: Where must you not keep the old manifest?
        choices:
          - Next to the new one, as a .bak file
          - In /root/backup, under its original name
          - On your own machine, in a Git repository
        why: >-
          kubelet reads every file in the manifests directory whose name does not start with a dot. The copy would be a
          second pod, and could replace the new one.
      zh:
        ask: 旧清单不能放在哪里？
        choices:
          - 原目录中，加上 .bak 后缀
          - /root/backup 中，保留原文件名
          - 你自己机器上的 Git 仓库中
        why: >-
          kubelet 会读取 manifests 目录中所有不以点开头的文件。这份副本会成为第二个 Pod，还可能取代新的。
    rollout-next:
      answer: next-step
      again: true
      en:
        ask: Which step comes after this one?
        why: >-
          "{right}". Only one apiserver changes at a time. The next step waits until this one is healthy and runs with
          its new flags.
      zh:
        ask: 这一步之后是哪一步？
        why: >-
          “{right}”。一次只改动一个 apiserver。它以新参数健康运行后，才开始下一步。

kube.pki:
  expected_seconds: 5
  en:
    title: Copy certificates to {host}
    what: >-
      Copies the cluster's certificates and keys to the new master, including the new apiserver certificate. Only their
      owner can read the keys. Then compares on all masters the files that must be the same: the CA, the service account
      keys, the front-proxy CA and, if there is one, the encryption config.
    why: >-
      All masters must sign and verify with the same keys. If the service account keys differ, only some clients get 401
      errors, and only from some masters, which can take days to diagnose.
    runbook: >-
      Chapter 5 copies the directory with scp and compares nothing. The FAQ at its end describes the result of a new CA:
      two clusters on one database.
    verify: The files match their sources, and all masters share the same keys.
    undo:
      short: removes the new files
      until: kubelet starts on this host
      cost: none; removes the copied files
  zh:
    title: 复制证书到 {host}
    what: >-
      把集群的证书和密钥复制到新 master，包括新的 apiserver 证书。只有属主能读取密钥。然后在所有 master 上比对必须相同的文件：CA、service account 密钥、front-proxy CA，以及加密配置（如有）。
    why: >-
      所有 master 必须用相同的密钥签名和校验。service account 密钥不同时，只有部分客户端在访问部分 master 时收到 401，排查可能耗时数天。
    runbook: >-
      第 5 章用 scp 复制目录，不作任何比对。手册末尾的 FAQ 说明了更换 CA 的后果：两个集群共用一个数据库。
    verify: 文件与源文件一致，且所有 master 的共用密钥相同。
    undo:
      short: 删除新文件
      until: 该主机启动 kubelet 之前
      cost: 无；删除复制的文件
  questions:
    pki-differ:
      answer: fixed
      en:
        ask: What happens if {host} has different service account keys?
        choices:
          - Pods get intermittent 401 errors
          - The new apiserver refuses to start
          - etcd rejects the new apiserver
        why: >-
          This master rejects the tokens that another one has signed. If clients use several masters, only some requests
          fail, and clients with certificates never notice it.
      zh:
        ask: 如果 {host} 的 service account 密钥不同，会怎样？
        choices:
          - Pod 间歇性收到 401 错误
          - 新的 apiserver 无法启动
          - etcd 拒绝新的 apiserver
        why: >-
          这台 master 会拒绝其他 master 签发的 token。客户端访问多台 master 时，只有部分请求失败；使用证书的客户端不受影响。

kube.start:
  expected_seconds: 30
  en:
    interrupts: API on the new masters
    title: Start the new masters
    what: >-
      Enables and starts the container runtime and kubelet on all new masters in parallel. Cordons each node as soon as
      it registers. Then waits until each control plane listens on the same ports as on the existing masters, its
      apiserver is healthy and its node is Ready.
    why: >-
      The etcd members had to become voters first, because a learner rejects an apiserver's reads. No client uses the
      new masters yet, so they can start in parallel. Without the cordon, the scheduler could place ordinary pods there
      before the node has its taints.
    runbook: >-
      Chapter 5 ends a line with systemctl kubelet; the word enable is missing, so kubelet does not start after a
      reboot. The runbook starts one master after the other, and only checks the list of nodes.
    verify: Each new apiserver is ready, and so is its node if it has one.
    undo:
      short: stops the new masters, and deletes their nodes
      until: the workers' proxies list the new masters
      cost: stops kubelet and all pods on the new masters and removes their nodes; the other masters keep serving
  zh:
    interrupts: 新 master 上的 API
    title: 启动新 master
    what: >-
      在所有新 master 上并行启用并启动容器运行时和 kubelet。节点一注册就设为不可调度（cordon）。然后等待每台的控制平面监听与现有 master 相同的端口、apiserver 健康、节点 Ready。
    why: >-
      learner 会拒绝 apiserver 的读取请求，因此 etcd 成员必须先成为 voter。此时还没有客户端使用新 master，可以并行启动。如果不设为不可调度，节点打上污点之前可能会有普通 Pod 调度上去。
    runbook: >-
      第 5 章有一行以 systemctl kubelet 结尾，漏写了 enable，因此主机重启后 kubelet 不会启动。手册逐台启动 master，并且只检查节点列表。
    verify: 每个新的 apiserver 及其节点（如有）均已就绪。
    undo:
      short: 停止新 master 并删除其节点
      until: worker 的代理列出新 master 之前
      cost: 停止新 master 上的 kubelet 和所有 Pod，并删除这些节点；其他 master 继续服务
  questions:
    start-after:
      answer: fixed
      en:
        ask: Why do the new masters start only after their etcd members have become voters?
        choices:
          - A learner rejects an apiserver's reads
          - An apiserver needs an odd number of voters
          - etcd issues their certificates on promotion
        why: >-
          An apiserver connected to a learner waits for etcd, times out and restarts.
      zh:
        ask: 为什么 etcd 成员成为 voter 之后，才启动新 master？
        choices:
          - learner 会拒绝 apiserver 的读取请求
          - apiserver 要求 voter 数为奇数
          - etcd 在提升时才签发证书
        why: >-
          如果只有 learner，apiserver 会等待 etcd，超时后退出，然后再次启动。
    start-cordon:
      answer: fixed
      en:
        ask: Each new node is cordoned as soon as it registers. Why?
        choices:
          - To keep workloads off it until it is tainted
          - To keep its static pods from starting too early
          - To keep API requests away from its apiserver
        why: >-
          Without taints, the scheduler treats the node as a free worker, and pods that have started there stay.
      zh:
        ask: 新节点一注册就设为不可调度（cordon）。为什么？
        choices:
          - 防止设置污点前有业务 Pod 调度上来
          - 防止它的静态 Pod 过早启动
          - 防止 API 请求被转发到它的 apiserver
        why: >-
          没有污点时，调度器会把它当作空闲的 worker，而已经启动的 Pod 不会离开。

kube.node:
  expected_seconds: 2
  en:
    title: Label and taint {host}
    what: >-
      Gives the new node the labels and taints that all existing masters share, and cordons or uncordons it like them.
      Labels that belong to a single node, such as its hostname, stay the same.
    why: >-
      Without taints, ordinary pods run on the new master, too, and compete with etcd for the disk. With the same labels
      and taints, all masters behave alike.
    runbook: >-
      Chapter 5 shows the new masters cordoned and with the master role, but not the commands for this.
    verify: The node has the labels and taints of the existing masters.
    undo:
      short: removes the added labels and taints
      until: any time
      cost: none; removes the added labels and taints and restores the cordon
  zh:
    title: 为 {host} 设置 label 和 taint
    what: >-
      为新节点设置所有现有 master 共有的标签和污点，是否可调度也与它们一致。主机名等只属于单个节点的标签不变。
    why: >-
      没有污点时，普通 Pod 也会在新 master 上运行，与 etcd 争用磁盘。标签和污点相同，各台 master 的行为才一致。
    runbook: >-
      第 5 章中新 master 已设为不可调度并带有 master 角色，但没有给出相应的命令。
    verify: 该节点的标签和污点与现有 master 一致。
    undo:
      short: 删除新增的标签和污点
      until: 随时可以
      cost: 无；删除添加的标签和污点，恢复原来的可调度状态
  questions:
    node-risk:
      answer: risk
      en:
        ask: "{host} gets the labels and taints of the existing masters. What kind of step is this?"
        why: >-
          {right}. You can remove labels and taints again, and no running pod moves because of them.
      zh:
        ask: "{host} 将获得现有 master 的标签和污点。这属于哪一类步骤？"
        why: >-
          {right}。标签和污点可以再删除，运行中的 Pod 也不会因此迁移。

kube.token:
  expected_seconds: 3
  en:
    title: Test tokens on all apiservers
    what: >-
      Sends service account tokens to every apiserver, old and new, and checks that each one accepts them. Uses
      tokens from Secrets and, if the cluster can issue them, a new one from each master. Verifies every connection
      with the cluster's CA, and sends no other credentials. Nothing is changed.
    why: >-
      Every master must accept the tokens that another one has signed. If keys or CAs differ, this test fails at once.
      Without it, you would see intermittent 401 errors later, which are hard to trace.
    runbook: >-
      Chapter 5 has the same test, but the command has no closing quote, and -k turns certificate checks off, so a wrong
      certificate goes unnoticed. It tests only the new masters, with a single token.
    verify: Every apiserver accepts every tested service account token.
    undo:
      short: "not needed: it only checks"
      until: nothing to undo
      cost: none
  zh:
    title: 在所有 apiserver 上测试 token
    what: >-
      向新旧每个 apiserver 发送 service account token，检查是否都接受。使用 Secret 中的 token；如果集群支持签发，再加上每台 master 新签发的一个。每个连接都用集群的 CA 校验，不发送其他凭据。不作任何改动。
    why: >-
      任何一台 master 签发的 token，所有 master 都必须接受。如果密钥或 CA 不同，这项测试会立即失败。不做测试，以后会出现间歇性的 401，很难排查。
    runbook: >-
      第 5 章有同样的测试，但命令缺少右引号，而且 -k 关闭了证书校验，证书错误不会被发现。手册只测试新 master，且只用一个 token。
    verify: 每个 apiserver 都接受所有被测的 ServiceAccount 令牌。
    undo:
      short: 不需要：只做检查
      until: 无需回滚
      cost: 无

calico.secret:
  expected_seconds: 2
  en:
    interrupts: new pod networking
    title: Update Calico's etcd certificates
    what: >-
      Renews the client certificate in Calico's Secret if it is due, keeping the subject and key. If the etcd client
      certificate on the masters has the same subject and key, that certificate is copied instead. The Secret is first
      saved on an existing master, in a file that only root can read.
    why: >-
      Calico connects to etcd with the certificate in this Secret. Every Calico pod can read the key, so the Secret must
      never contain another client's key. This step runs before the new masters start, so their Calico pods do not need
      a restart.
    runbook: >-
      Chapter 5 saves the Secret to one directory, and continues with a copy from another. One backup and one change are
      enough. If a manifest file also contains this Secret, update it, too: kubectl apply would restore the old
      certificate.
    verify: The Secret is read back, and contains the new certificate.
    undo:
      short: restores the old Secret
      until: any time
      cost: restores the old Secret, and restarts pods whose etcd endpoints differ from the ConfigMap
  zh:
    interrupts: 新 Pod 的网络
    title: 更新 Calico 的 etcd 证书
    what: >-
      为 Calico Secret 中即将到期的客户端证书续期，主体和密钥不变。如果 Calico 与 master 上的 etcd client 证书共用主体和密钥，则复制那张证书。先把 Secret 保存到一台现有 master 上只有 root 能读取的文件。
    why: >-
      Calico 用这个 Secret 中的证书连接 etcd。它的每个 Pod 都能读取密钥，所以其他客户端的密钥绝不能写入其中。这一步在启动新 master 之前完成，它们的 Calico Pod 就无需重启。
    runbook: >-
      第 5 章把 Secret 保存到一个目录，却用另一个目录中的副本继续操作。一次备份、一次修改就够了。如果某个清单文件也包含这个 Secret，一并更新：否则 kubectl apply 会恢复旧证书。
    verify: 重新读取 Secret，确认其中是新证书。
    undo:
      short: 恢复旧 Secret
      until: 随时可以
      cost: 恢复旧 Secret，并重启 etcd 端点与 ConfigMap 不一致的 Pod
  questions:
    secret-first:
      answer: first-action
      en:
        ask: Which action comes first in this step?
        why: >-
          "{right}". Without a copy of the old Secret, you could not roll back the change.
      zh:
        ask: 这一步的第一个操作是什么？
        why: >-
          “{right}”。没有旧 Secret 的副本，就无法回滚。

calico.endpoints:
  expected_seconds: 3
  en: &endpoints-en
    interrupts: new pod networking
    title: List all etcd members in Calico
    what: >-
      Adds the new members to Calico's list of etcd endpoints. Changes the ConfigMap, its manifest on each master, and
      the settings of calicoctl and the CNI plugin there, and saves the old versions first. Running pods use the old
      list until they restart.
    why: >-
      With the old list, Calico cannot reach etcd when all the existing masters are down, for example after you have
      replaced them. If a manifest kept the old list, the next kubectl apply would restore it.
    runbook: >-
      The runbook says that you can skip this. That is true only while the existing masters run.
    verify: Calico's ConfigMap and files list the planned etcd members.
    undo:
      short: restores Calico's old list of members
      until: any time
      cost: none; restores the old ConfigMap and files
  zh: &endpoints-zh
    interrupts: 新 Pod 的网络
    title: 在 Calico 中列出全部 etcd 成员
    what: >-
      在 Calico 的 etcd 端点列表中添加新成员。修改 ConfigMap、每台 master 上对应的清单，以及 calicoctl 和 CNI 插件的设置，并先保存旧版本。运行中的 Pod 在重启前继续使用旧列表。
    why: >-
      使用旧列表时，如果现有 master 都没有响应（例如以后全部更换），Calico 就无法连接 etcd。如果清单仍是旧列表，下一次 kubectl apply 会把它恢复。
    runbook: >-
      手册说可以跳过。这只在现有 master 仍在运行时成立。
    verify: Calico 的 ConfigMap 和文件列出了计划中的 etcd 成员。
    undo:
      short: 恢复 Calico 原来的成员列表
      until: 随时可以
      cost: 无；恢复旧的 ConfigMap 和文件
  questions:
    endpoints-running: &endpoints-question
      answer: fixed
      en:
        ask: Calico's ConfigMap gets the new etcd members. Which list do running pods use?
        choices:
          - The old one, until they restart
          - The new one, within a minute
          - Both, the old one first
        why: >-
          Calico's pods read the Secret and the ConfigMap only at startup. A later step restarts them.
      zh:
        ask: Calico 的 ConfigMap 中添加了新的 etcd 成员。运行中的 Pod 使用哪个列表？
        choices:
          - 旧列表，直到重启
          - 新列表，一分钟内生效
          - 两个都用，先用旧列表
        why: >-
          Calico Pod 只在启动时读取 Secret 和 ConfigMap。后面有一步会重启它们。

calico.pods:
  expected_seconds: 20
  with_workers: { pod_batch: 5 }
  en: &agents-en
    interrupts: new pod networking
    title: Restart Calico's pods
    what: >-
      Restarts the Calico pods that still use the old list of etcd members or the old Secret. Deletes one pod first,
      then larger batches up to --max-unavailable, and waits until the new ones are Ready. Stops at the first failure.
    why: >-
      A Calico pod reads the Secret and the ConfigMap only at startup. During its restart, existing connections on that
      node keep working, and new pods wait a few seconds longer for their network. banister checks on each node which
      list the pod really uses.
    runbook: >-
      Chapter 5 applies the Secret and stops there, so the change takes effect at some later restart, when you do not
      expect it.
    verify: Calico's pods are Ready, and use the endpoints in the ConfigMap.
    undo:
      short: rolling back Calico's settings restarts the pods
      until: any time
      cost: none by itself; the pods restart again when you roll back the Secret and the ConfigMap
  zh: &agents-zh
    interrupts: 新 Pod 的网络
    title: 重启 Calico 的 Pod
    what: >-
      重启仍在使用旧 etcd 成员列表或旧 Secret 的 Calico Pod。先删除一个，之后逐批增加，上限为 --max-unavailable，并等新 Pod Ready 后再继续。出现第一个失败就停止。
    why: >-
      Calico Pod 只在启动时读取 Secret 和 ConfigMap。重启期间，该节点上的已有连接不受影响，新 Pod 要多等几秒才有网络。banister 在每个节点上检查 Pod 实际使用的列表。
    runbook: >-
      第 5 章 apply Secret 后就结束了，改动要到以后某次重启时才生效，那时你可能毫无准备。
    verify: Calico 的 Pod 均已就绪，并使用 ConfigMap 中的端点。
    undo:
      short: 回滚 Calico 配置时会再次重启 Pod
      until: 随时可以
      cost: 本身没有影响；回滚 Secret 和 ConfigMap 时，Pod 会再重启一次
  questions:
    pods-one: &agents-question
      answer: fixed
      en:
        ask: What would happen if all of Calico's pods restarted at once?
        choices:
          - New pods on all nodes would wait for networking
          - Running pods would lose all their connections
          - Running pods would be given new IP addresses
        why: >-
          Existing connections keep working during the restart, but new pods on that node have to wait. Restarting in
          batches limits how many nodes are affected.
      zh:
        ask: 如果同时重启 Calico 的所有 Pod，会怎样？
        choices:
          - 所有节点上的新 Pod 都暂时没有网络
          - 所有运行中 Pod 的已有连接都会立即断开
          - 运行中的 Pod 会重新分配 IP
        why: >-
          重启期间已有连接正常，但该节点上的新 Pod 必须等待。分批重启可以限制受影响的节点数。

workers.nginx:
  expected_seconds: 30
  with_workers: { host_batch: 2 }
  en:
    interrupts: API from some workers
    title: Add masters to workers' proxies
    what: >-
      Adds the new masters to the nginx or haproxy configuration on every worker. nginx validates the file before the
      proxy container restarts. banister updates a few workers at a time, and continues only if the API responds through
      each proxy. At the first failure, it rolls back that worker and stops.
    why: >-
      Workers reach the API only through this proxy, which does not list the new masters yet. The container must restart
      because it still has the old file mounted, so a reload would have no effect. Deploying an untested file to every
      worker could disconnect all nodes at once.
    runbook: >-
      Chapter 6 edits the file and restarts the proxy on every worker, without a test and without waiting. It is the
      only step of the runbook that changes all nodes.
    verify: Each proxy uses the new file, and the API responds through it.
    undo:
      short: restores each proxy's old list
      until: any time
      cost: restarts the proxies once more, a few at a time
  zh:
    interrupts: 部分 worker 对 API 的访问
    title: 向 worker 代理添加新 master
    what: >-
      在每台 worker 上，把新 master 添加到 nginx 或 haproxy 的配置文件。先由 nginx 检查文件，再重启代理的容器。每批处理几台 worker，API 经每个代理都有响应后才继续。出现第一个失败时，恢复那台 worker 并停止。
    why: >-
      worker 只通过这个代理访问 API，而代理还没有新 master 的地址。容器必须重启，因为容器中仍是旧文件，reload 读到的还是它。如果在所有 worker 上同时使用未经检查的文件，可能导致所有节点同时失联。
    runbook: >-
      第 6 章在每台 worker 上修改文件并重启代理，不检查也不等待。这是手册中唯一改动所有节点的步骤。
    verify: 每个代理都已使用新文件，且可通过它访问 API。
    undo:
      short: 恢复各代理原来的列表
      until: 随时可以
      cost: 代理分批再重启一次
  questions:
    nginx-restart:
      answer: restarts
      en:
        ask: nginx.conf on the workers gets the new masters. What must restart?
        choices:
          - nothing
        why: >-
          {right}. The container has the old nginx.conf until it restarts.
      zh:
        ask: worker 上的 nginx.conf 添加了新 master。需要重启什么？
        choices:
          - 什么都不重启
        why: >-
          {right}。在它重启之前，容器中仍是旧的 nginx.conf。
    nginx-reload:
      answer: fixed
      en:
        ask: Why is `nginx -s reload` in the container not enough?
        choices:
          - The container still sees the old file
          - A reload ignores changes to upstream servers
          - A reload closes all the worker's connections
        why: >-
          The container has mounted the file itself, not its directory. A replaced file on the host is a new inode, and
          the container sees it only after a restart.
      zh:
        ask: 为什么在容器中执行 `nginx -s reload` 还不够？
        choices:
          - 容器中看到的仍是旧文件
          - reload 不会应用 upstream 的变更
          - 它会断开该 worker 的所有连接
        why: >-
          容器挂载的是文件本身，而不是目录。在主机上替换文件会产生新的 inode，容器重启后才能看到。
    nginx-servers:
      answer: proxy-servers
      en:
        ask: How many masters does a worker's proxy use after this step?
        why: >-
          {right}. Before this step, a worker cannot reach the API if the existing masters are down, even if all new
          ones run.
      zh:
        ask: 这一步之后，每台 worker 的代理使用几台 master？
        why: >-
          {right} 台。在这一步之前，现有 master 全部停机时，即使新 master 都在运行，worker 也无法访问 API。
    nginx-hosts:
      answer: hosts-touched
      en:
        ask: How many hosts does this step change?
        why: >-
          {right}: all workers. That is why the step works in small batches and stops at the first failure.
      zh:
        ask: 这一步会改动几台主机？
        why: >-
          {right} 台，即所有 worker。因此这一步分小批进行，出现第一个失败就停止。

verify.final:
  expected_seconds: 5
  en:
    title: Verify the whole cluster
    what: >-
      Checks every etcd member, apiserver and worker once more. This covers etcd's failure tolerance, each apiserver's
      health and certificate, and API access through each worker's proxy. Nothing is changed or stopped.
    why: >-
      Each step has verified only its own result. This one checks the whole cluster, and the report shows the results to
      the next person on call.
    runbook: >-
      The runbook ends with the list of nodes. Ready nodes say little about etcd, certificates or the connections
      between hosts.
    verify: etcd, the apiservers and the nodes pass all checks of this step.
    undo:
      short: "not needed: it only checks"
      until: nothing to undo
      cost: none
  zh:
    title: 验证整个集群
    what: >-
      再次检查每个 etcd 成员、apiserver 和 worker。内容包括可容忍的 voter 故障数、每个 apiserver 的健康状态和证书，以及经每台 worker 的代理访问 API。不作改动，也不停止任何服务。
    why: >-
      每个步骤只验证了自己的结果。这一步检查整个集群，结果写入报告，供下一位值班人员查阅。
    runbook: >-
      手册以查看节点列表结束。节点 Ready 并不能说明 etcd、证书和主机间的连接是否正常。
    verify: etcd、apiserver 和节点均通过本步骤的各项检查。
    undo:
      short: 不需要：只做检查
      until: 无需回滚
      cost: 无

certs.renew:
  expected_seconds: 5
  with_workers: { host_batch: 1 }
  en:
    interrupts: one control plane process at a time
    title: Renew certificates in place
    what: >-
      Renews each certificate that is due, using the CA that issued it, and replaces it on its host. The key, subject
      and SANs stay the same; only the validity period changes. This works even if etcd and the API are down.
    why: >-
      Keeping the key means that only one file changes, so the certificate and key always match. Components accept both
      old and new certificates, so hosts can be updated in any order. etcd and the apiserver reload the files
      automatically.
    runbook: >-
      The runbook does not cover certificate renewal. `kubeadm certs renew` leaves out kubelets and workers, and does
      not restart any component.
    verify: The certificates are read again, and are valid for long enough.
    undo:
      short: restores the old certificates that are still valid
      until: the old certificates expire
      cost: the old certificates are in use again
  zh:
    interrupts: 每次一个控制平面进程
    title: 原地续期证书
    what: >-
      用原 CA 为每张需要续期的证书重新签名，并在所在主机上替换。密钥、主体和 SAN 不变，只更新有效期。etcd 和 API 不可用时也能执行。
    why: >-
      密钥不变，就只替换一个文件，证书和密钥始终匹配。新旧证书互相信任，所以主机的先后顺序无关紧要。etcd 和 apiserver 会自行读取新文件。
    runbook: >-
      手册没有证书续期的步骤。`kubeadm certs renew` 不处理 kubelet 和 worker，也不重启任何组件。
    verify: 重新读取证书，确认剩余有效期足够。
    undo:
      short: 恢复仍然有效的旧证书
      until: 在旧证书过期之前
      cost: 重新使用旧证书
  questions:
    renew-key:
      answer: fixed
      en:
        ask: Why does each certificate keep its key?
        choices:
          - So that the certificate and key always match
          - Because a new key would require a new CA
          - Because etcd derives member IDs from the keys
        why: >-
          With a new key, two files change. A component that reads them between the two changes cannot start.
      zh:
        ask: 为什么证书要保留原来的密钥？
        choices:
          - 这样证书和密钥始终匹配
          - 换新密钥需要新的 CA
          - etcd 的成员 ID 由密钥生成
        why: >-
          换新密钥要改两个文件。如果组件在两次修改之间读取，就无法启动。

certs.nodes:
  expected_seconds: 20
  with_workers: { host_batch: 10 }
  en:
    interrupts: kubectl logs and exec
    title: Restart kubelets, wait for nodes
    what: >-
      Restarts the kubelets that started before their certificates were renewed: one at a time, or in parallel if the
      API is down. Also restarts any apiserver that cannot reload the new files, and other static pods that mount them,
      such as kube-vip. Then waits until the API responds and each node reports its status again.
    why: >-
      A kubelet reads its certificate only at startup, and exits if it has expired. Static pods cannot start without a
      kubelet. Pods keep running while kubelet restarts.
    runbook: >-
      The runbook does not cover certificate renewal. `kubeadm certs renew` leaves out the kubelets.
    verify: No kubelet still needs a restart, and the nodes are Ready.
    undo:
      short: restores self-signed certificates, and restarts kubelets
      until: any time
      cost: restores self-signed certificates, and restarts the kubelets again
  zh:
    interrupts: kubectl logs 和 exec
    title: 重启 kubelet 并等待节点
    what: >-
      重启在证书续期前启动的 kubelet：逐个重启，API 不可用时则并行重启。只有 apiserver 无法自行读取新文件时才重启它；挂载这些文件的其他静态 Pod（如 kube-vip）也会重启。然后等待 API 响应、各节点重新上报。
    why: >-
      kubelet 只在启动时读取证书，证书过期则退出。没有 kubelet，静态 Pod 就无法启动。重启期间 Pod 继续运行。
    runbook: >-
      手册没有证书续期的步骤。`kubeadm certs renew` 不处理 kubelet。
    verify: 没有仍需重启的 kubelet，且节点均已就绪。
    undo:
      short: 恢复自签名证书并重启 kubelet
      until: 随时可以
      cost: 恢复自签名证书，并再次重启 kubelet
  questions:
    renew-kubelet:
      answer: fixed
      en:
        ask: What happens to the pods of a node while its kubelet restarts?
        choices:
          - They keep running
          - They restart, too
          - They move to other nodes
        why: >-
          The container runtime runs them. After `systemctl restart kubelet`, `crictl ps` shows the same containers.
      zh:
        ask: kubelet 重启时，该节点上的 Pod 会怎样？
        choices:
          - 继续运行
          - 也会重启
          - 迁移到其他节点
        why: >-
          它们由容器运行时运行。执行 `systemctl restart kubelet` 后，`crictl ps` 显示的仍是相同的容器。

certs.verify:
  expected_seconds: 2
  en:
    title: Check for missed certificates
    what: >-
      Reads all certificates again, and compares the hosts with the nodes that the API lists. Nothing is changed.
    why: >-
      Certificates that were skipped because their host was down or their CA key was missing cause failures later.
      banister lists them and exits with code 4.
    runbook: >-
      The runbook does not cover certificate renewal. `kubeadm certs renew` reports success even if it has skipped
      certificates.
    verify: A new check finds no certificate that the renewal has missed.
    undo:
      short: "not needed: it only checks"
      until: nothing to undo
      cost: none
  zh:
    title: 检查是否有遗漏
    what: >-
      重新读取所有证书，并把主机与 API 中的节点对比。不作改动。
    why: >-
      因主机关机或缺少 CA 私钥而未续期的证书，日后会引发故障。banister 会列出这些证书，并返回退出码 4。
    runbook: >-
      手册没有证书续期的步骤。`kubeadm certs renew` 即使跳过了证书也报告成功。
    verify: 重新检查，确认续期没有遗漏证书。
    undo:
      short: 不需要：只做检查
      until: 无需回滚
      cost: 无

certs.restart:
  expected_seconds: 45
  with_workers: { host_batch: 10 }
  en:
    interrupts: the controllers and the scheduler
    title: Restart controllers, check ports
    what: >-
      Restarts the apiservers that have run for 11 months one at a time, and then the controller-managers and schedulers
      that started before the renewal. Then checks the certificate served on each etcd and API port, and reads a pod log
      from each node through each apiserver.
    why: >-
      These components read their certificates only at startup. The controller-managers come last, because they would
      evict the pods of nodes that are not Ready.
    runbook: >-
      The runbook does not cover certificate renewal. A common mistake is to renew the files without restarting the
      processes, which then fail weeks later.
    verify: The components have restarted, and serve their new certificates.
    undo:
      short: "not needed: it only restarts"
      until: any time
      cost: nothing to undo
  zh:
    interrupts: 控制器和 scheduler
    title: 重启控制器并检查端口
    what: >-
      逐个重启已运行 11 个月的 apiserver，再重启在证书续期前启动的 controller-manager 和 scheduler。然后检查 etcd 和 API 的每个端口提供的证书，并通过每个 apiserver 读取各节点上一个 Pod 的日志。
    why: >-
      这些组件只在启动时读取证书。controller-manager 放在最后，否则它会驱逐未 Ready 节点上的 Pod。
    runbook: >-
      手册没有证书续期的步骤。常见的情况是文件已更新，进程却还是旧的，几周后才出现故障。
    verify: 各组件已重启，并使用新证书。
    undo:
      short: 不需要：只做重启
      until: 随时可以
      cost: 无需回滚
  questions:
    renew-last:
      answer: fixed
      en:
        ask: Why do the controller-managers start last?
        choices:
          - They evict pods from nodes that are not Ready
          - They must first sign etcd's new certificates
          - They would overwrite the renewed certificates
        why: >-
          The kubelets must report their status first. Otherwise, the pods on their nodes are evicted after a few
          minutes.
      zh:
        ask: 为什么最后才启动 controller-manager？
        choices:
          - 它会驱逐未 Ready 节点上的 Pod
          - 它要先为 etcd 签发新证书
          - 它会覆盖刚续期的证书
        why: >-
          kubelet 必须先恢复上报。否则几分钟后，这些节点上的 Pod 会被迁走。

kubeadm.files:
  expected_seconds: 5
  en:
    title: Create the files of {host}
    what: >-
      Copies the CA certificates and keys, the service account key, and all files that the static pods and kubelet read
      (except logs) from an existing master. kubeadm creates the certificates and kubeconfigs. The manifests are copied
      from the existing master, with the new name and address. Nothing starts yet.
    why: >-
      All masters sign with the same CA keys. If one of these files is missing, kubeadm creates a new CA without a warning,
      and the new master can't join. The copy goes through this machine's memory, so no Secret in the cluster holds the keys.
    runbook: >-
      The runbook does not cover kubeadm clusters. `kubeadm join --control-plane` leaves out files such as an audit
      policy, and any manual changes to the manifests.
    verify: The files match their sources, and the manifests are in place.
    undo:
      short: removes the new files
      until: any time
      cost: deletes the certificates, keys and manifests that this step created
  zh:
    title: 创建 {host} 的文件
    what: >-
      从现有 master 复制 CA 证书和密钥、service account 密钥，以及它的 Pod 和 kubelet 读取的所有文件（不含日志）。kubeadm 创建证书和 kubeconfig。清单取自现有 master，只替换名称和地址。此时不启动任何组件。
    why: >-
      所有 master 用相同的 CA 密钥签名。缺少其中任何一个文件时，kubeadm 会不加提示地创建新的 CA，新 master 就无法加入。文件只经过本机内存，集群中不会有保存这些密钥的 Secret。
    runbook: >-
      手册只涉及不用 kubeadm 的 master。`kubeadm join --control-plane` 会漏掉审计策略之类的文件，以及对清单的所有手动修改。
    verify: 文件与源文件一致，且清单已就位。
    undo:
      short: 删除新文件
      until: 随时可以
      cost: 删除这一步创建的证书、密钥和清单
  questions:
    kubeadm-ca:
      answer: fixed
      en:
        ask: What happens if the CA certificate and key are missing on the new master?
        choices:
          - kubeadm silently creates a new CA
          - kubeadm copies them from another master
          - kubeadm restores them from cluster-info
        why: >-
          The new master's certificates would come from a different CA, and no other master would accept them. That is
          why banister checks all shared files first.
      zh:
        ask: 如果新 master 上缺少 CA 证书和密钥，会发生什么？
        choices:
          - kubeadm 直接创建新的 CA
          - kubeadm 从另一台 master 复制
          - kubeadm 从 cluster-info 中恢复
        why: >-
          这样新 master 的证书来自另一个 CA，其他 master 都不接受。所以 banister 先检查所有共用文件。

host.accounts:
  expected_seconds: 3
  en:
    title: Create accounts on {host}
    what: >-
      Creates the users and groups that own the copied files. They are system accounts that cannot log in.
    why: >-
      The same ID can belong to a different account on each host. Files therefore get their owners by name, and these
      accounts must exist first.
    runbook: >-
      The runbook creates only the etcd user.
    verify: The owners of all files to be copied exist on the host.
    undo:
      short: removes these users and groups
      until: the host becomes a master
      cost: removes these users and groups
  zh:
    title: 在 {host} 上创建账号
    what: >-
      创建所复制文件的属主和属组。它们是无法登录的系统账号。
    why: >-
      同一个 ID 在不同主机上可能属于不同的账号。因此文件属主按名称映射，这些账号必须先存在。
    runbook: >-
      手册只创建 etcd 用户。
    verify: 待复制文件的属主在该主机上均已存在。
    undo:
      short: 删除这些用户和用户组
      until: 该主机成为 master 之前
      cost: 删除这些用户和用户组
  questions:
    host-accounts:
      answer: fixed
      en:
        ask: Why is the owner of a copied file set by name rather than by ID?
        choices:
          - User IDs can differ between hosts
          - kubelet rejects files with numeric owners
          - chown accepts only user names
        why: >-
          The same ID can belong to a different user on the new host, and whoever owns the manifests directory can start
          any static pod.
      zh:
        ask: 为什么按名称设置所复制文件的属主？
        choices:
          - 各主机的用户 ID 可能不同
          - kubelet 不接受属主为数字的文件
          - chown 只接受用户名
        why: >-
          同一个 ID 在新主机上可能属于其他用户，而清单目录的属主可以启动任意静态 Pod。

host.lookups:
  expected_seconds: 3
  en:
    title: Add host names on {host}
    what: >-
      Adds the names of registries, endpoints and webhooks to /etc/hosts. Their addresses come from the same file on an
      existing master.
    why: >-
      The copied settings use these names. Without them, the new host could not pull images or call webhooks.
    runbook: >-
      The runbook assumes that all names resolve.
    verify: Each added name resolves on the host.
    undo:
      short: restores /etc/hosts
      until: the host becomes a master
      cost: restores /etc/hosts
  zh:
    title: 在 {host} 上添加域名解析
    what: >-
      把镜像仓库、访问端点和 webhook 的域名加入 /etc/hosts。地址取自现有 master 上的同一文件。
    why: >-
      复制的配置会用到这些域名。缺少它们时，新主机无法拉取镜像或调用 webhook。
    runbook: >-
      手册假定所有域名都能解析。
    verify: 添加的每个名称都能在该主机上解析。
    undo:
      short: 恢复 /etc/hosts
      until: 该主机成为 master 之前
      cost: 恢复 /etc/hosts
  questions:
    host-lookups:
      answer: fixed
      en:
        ask: Which names are copied from /etc/hosts?
        choices:
          - Those used in the configuration
          - All the names in the file
          - Only those of the workers
        why: >-
          The other entries may apply only to the existing master.
      zh:
        ask: 会从 /etc/hosts 复制哪些域名？
        choices:
          - 配置中用到的域名
          - 文件中的全部域名
          - 只有 worker 的域名
        why: >-
          其他记录可能只适用于现有 master 自身。

host.inputs:
  expected_seconds: 3
  en:
    title: Copy extra files to {host}
    what: >-
      Copies the files that the control plane reads outside of its usual directories. Directories for logs are created
      empty.
    why: >-
      An apiserver does not start if a file such as its audit policy is missing. These files are copied before etcd changes,
      so a failure does not affect the cluster.
    runbook: >-
      The runbook copies only the usual directories.
    verify: The files match those of the source master.
    undo:
      short: removes or restores these files
      until: the host becomes a master
      cost: removes or restores these files
  zh:
    title: 向 {host} 复制额外文件
    what: >-
      复制控制平面在常规目录之外读取的文件。日志目录只创建空目录。
    why: >-
      缺少审计策略等文件时，apiserver 无法启动。这些文件在变更 etcd 之前复制，因此失败不会影响集群。
    runbook: >-
      手册只复制常规目录。
    verify: 文件与源 master 一致。
    undo:
      short: 删除或恢复这些文件
      until: 该主机成为 master 之前
      cost: 删除或恢复这些文件
  questions:
    host-inputs:
      answer: fixed
      en:
        ask: What is copied if the audit policy and the audit log share a directory?
        choices:
          - Only the policy
          - The policy and the log
          - Only the empty directory
        why: >-
          The apiserver reads the policy, and each master writes its own log.
      zh:
        ask: 审计策略和审计日志在同一目录时，会复制什么？
        choices:
          - 只复制策略
          - 两个文件都复制
          - 只创建空目录
        why: >-
          apiserver 读取策略，而每个 master 各自写日志。

kubeadm.images:
  expected_seconds: 60
  en:
    title: Pull images on {host}
    what: >-
      Pulls the missing images of the static pods, kube-proxy and the sandbox. They are the same as on the existing masters.
    why: >-
      A new master cannot start without its images. This step runs first, so that a failed pull stops the change before
      any keys are copied or any member is added or removed.
    runbook: >-
      The runbook lets kubelet pull them at its first start.
    verify: The container runtime has all images.
    undo:
      short: removes these images
      until: the host becomes a master
      cost: removes these images
  zh:
    title: 在 {host} 上拉取镜像
    what: >-
      拉取静态 Pod、kube-proxy 和 sandbox 缺少的镜像。它们与现有 master 上的相同。
    why: >-
      缺少镜像时，新 master 无法启动。这一步最先执行，因此即使拉取失败，也还没有复制密钥或增删成员。
    runbook: >-
      手册让 kubelet 在首次启动时拉取镜像。
    verify: 容器运行时已有全部镜像。
    undo:
      short: 删除这些镜像
      until: 该主机成为 master 之前
      cost: 删除这些镜像
  questions:
    kubeadm-images:
      answer: fixed
      en:
        ask: Why are the images pulled before all other changes?
        choices:
          - A failed pull then leaves the cluster unchanged
          - kubelet cannot pull the images of static pods
          - A node cannot pull images once it has been cordoned
        why: >-
          A failure after the removal of a member would leave etcd with fewer voters.
      zh:
        ask: 为什么先拉取镜像，再做其他更改？
        choices:
          - 即使拉取失败，集群也保持原样
          - kubelet 不能为静态 Pod 拉取镜像
          - 节点禁止调度后无法拉取镜像
        why: >-
          如果在移除成员之后才失败，etcd 的 voter 就会变少。

kubeadm.settings:
  expected_seconds: 5
  en:
    interrupts: API on the new masters
    title: Complete the setup of {host}
    what: >-
      Replaces the kubelet configuration that kubeadm generated with that of the existing masters, and restarts kubelet.
      Adds the SANs shared by all masters to the apiserver certificate. Waits for the sockets of static pods that the
      apiserver depends on, such as a KMS plugin.
    why: >-
      kubeadm reads only its ConfigMaps, so it misses manual changes. A failure is still harmless at this point, because
      etcd has not changed.
    runbook: >-
      The runbook copies kubelet's files from an existing master.
    verify: kubelet has the settings of the source master.
    undo:
      short: restores kubeadm's files, and restarts kubelet
      until: any time
      cost: restores the files of kubeadm, and restarts kubelet on the new master
  zh:
    interrupts: 新 master 上的 API
    title: 补全 {host} 的配置
    what: >-
      用现有 master 的 kubelet 配置覆盖 kubeadm 写入的配置，并重启 kubelet。把所有 master 都有的 SAN 加入 apiserver 证书。等待 apiserver 所需的静态 Pod（例如 KMS 插件）创建套接字。
    why: >-
      kubeadm 只读取自己的 ConfigMap，不会带上手动修改的内容。此时 etcd 尚未变更，失败不会影响集群。
    runbook: >-
      手册从现有 master 复制 kubelet 的文件。
    verify: kubelet 的配置与源 master 一致。
    undo:
      short: 恢复 kubeadm 的文件并重启 kubelet
      until: 随时可以
      cost: 恢复 kubeadm 写入的文件，并重启新 master 上的 kubelet
  questions:
    kubeadm-by-hand:
      answer: fixed
      en:
        ask: You have edited kubelet's config.yaml on all masters. Which settings does `kubeadm join` give a new master?
        choices:
          - Those in the ConfigMap, without your edit
          - Those on the first master, including your edit
          - Those in the ConfigMap, merged with your edit
        why: >-
          kubeadm never reads the files of other hosts. `kubeadm upgrade` also replaces the edited file.
      zh:
        ask: 你在所有 master 上修改了 kubelet 的 config.yaml。`kubeadm join` 会给新 master 什么配置？
        choices:
          - ConfigMap 中的配置，不含你的修改
          - 第一台 master 的配置，包含你的修改
          - ConfigMap 与你的修改合并后的配置
        why: >-
          kubeadm 从不读取其他主机的文件。`kubeadm upgrade` 也会替换修改过的文件。

kubeadm.pods:
  expected_seconds: 3
  en:
    interrupts: static pods on the new master
    title: Add static pods to {host}
    what: >-
      Writes the manifests of additional static pods that run on all masters, such as kube-vip, using the new master's
      name and address. The files they need have already been copied.
    why: >-
      These pods can take over the virtual IP. They therefore start only after the new apiserver is ready.
    runbook: >-
      The runbook has no additional static pods, and `kubeadm join` does not copy them.
    verify: The host has the same static pods as the existing masters.
    undo:
      short: stops these pods
      until: any time
      cost: stops these pods; if one holds the virtual IP, another master takes it
  zh:
    interrupts: 新 master 上的静态 Pod
    title: 为 {host} 添加静态 Pod
    what: >-
      写入所有 master 都有的其他静态 Pod（例如 kube-vip）的清单，并换成新 master 的名称和地址。它们的文件已经就位。
    why: >-
      这类 Pod 可能接管虚拟 IP，所以要等新的 apiserver 就绪后才启动。
    runbook: >-
      手册中没有其他静态 Pod，`kubeadm join` 也不会复制它们。
    verify: 该主机的静态 Pod 与现有 master 一致。
    undo:
      short: 停止这些 Pod
      until: 随时可以
      cost: 停止这些 Pod；如果其中一个持有虚拟 IP，会由另一台 master 接管
  questions:
    kubeadm-virtual-ip:
      answer: fixed
      en:
        ask: Why does kube-vip start last on a new master?
        choices:
          - It could claim the virtual IP too early
          - It cannot be scheduled until the node is labeled
          - kubelet starts only one static pod at a time
        why: >-
          All clients connect to the master with the virtual IP. Without an apiserver there, they lose the API.
      zh:
        ask: 为什么 kube-vip 在新 master 上最后启动？
        choices:
          - 它可能过早接管虚拟 IP
          - 节点有标签后它才能被调度
          - kubelet 一次只能启动一个静态 Pod
        why: >-
          所有客户端都连接持有虚拟 IP 的 master。那里没有 apiserver 时，客户端就无法访问 API。

kubeadm.kubelet:
  expected_seconds: 10
  en:
    interrupts: API on the new masters
    title: Start kubelet on {host}
    what: >-
      kubeadm writes kubelet's configuration and starts it. kubelet registers its node and starts the control plane's pods.
      The apiserver waits until etcd runs on this host.
    why: >-
      etcd is a static pod, and only kubelet starts static pods. So kubelet must run before etcd can join.
    runbook: >-
      The runbook starts kubelet last, because its etcd is a systemd unit.
    verify: kubelet is running.
    undo:
      short: stops kubelet and its pods, and deletes the node
      until: any time
      cost: stops kubelet and all its pods on the new master, and deletes the node
  zh:
    interrupts: 新 master 上的 API
    title: 启动 {host} 的 kubelet
    what: >-
      kubeadm 写入 kubelet 的配置并启动它。kubelet 注册节点，并启动控制平面的 Pod。apiserver 会等到本机的 etcd 运行。
    why: >-
      etcd 是静态 Pod，只有 kubelet 能启动静态 Pod。所以必须先运行 kubelet，etcd 才能加入。
    runbook: >-
      手册最后才启动 kubelet，因为那里的 etcd 是 systemd unit。
    verify: kubelet 正在运行。
    undo:
      short: 停止 kubelet 及其 Pod，并删除节点
      until: 随时可以
      cost: 停止新 master 上的 kubelet 及其所有 Pod，并删除节点
  questions:
    kubeadm-kubelet:
      answer: fixed
      en:
        ask: Why does kubelet start before etcd here?
        choices:
          - kubelet runs etcd as a static pod
          - kubelet issues etcd's certificates
          - etcd admits only Ready nodes
        why: >-
          Without a running kubelet, there is no etcd and no apiserver on such a master.
      zh:
        ask: 这里为什么先启动 kubelet，再启动 etcd？
        choices:
          - etcd 是 kubelet 运行的静态 Pod
          - etcd 的证书由 kubelet 签发
          - etcd 只允许已就绪的节点加入集群
        why: >-
          没有运行中的 kubelet，这样的 master 上就没有 etcd 和 apiserver。

kubeadm.etcd:
  expected_seconds: 15
  en:
    title: Join {host} to etcd
    what: >-
      Adds the new master to etcd as a learner, and promotes it to voter when it has caught up. Its manifest is copied
      from an existing master, with its own name and addresses. Then waits until the new voter is healthy.
    why: >-
      A learner has no vote, so quorum stays the same while it copies the database. Members join one at a time. No other
      master changes: each apiserver uses only the etcd on its own host.
    runbook: >-
      The runbook adds the member by hand and restarts etcd on the existing masters, which is not needed.
    verify: The member is a healthy voter that is in sync with the leader.
    undo:
      short: removes the new member
      until: any time while the remaining voters keep quorum
      cost: removes the member; its copy of the data moves to the backup
  zh:
    title: 将 {host} 加入 etcd
    what: >-
      把新 master 以 learner 身份加入 etcd，追上后提升为 voter。它的清单取自现有 master，只替换名称和地址。然后等待新 voter 健康。
    why: >-
      learner 没有投票权，复制数据库期间 quorum 不变。一次只加入一个成员。其他 master 不变：每个 apiserver 只使用本机的 etcd。
    runbook: >-
      手册要求手动添加成员，还重启现有 master 上的 etcd，这没有必要。
    verify: 该成员是正常的 voter，且已与 leader 同步。
    undo:
      short: 移除新成员
      until: 只要其余 voter 保持 quorum，随时可以
      cost: 移除该成员，其数据副本移到备份目录
  questions:
    kubeadm-quorum:
      answer: quorum-after
      again: true
      en:
        ask: How many voters must agree after this step?
        why: >-
          {right}. That is more than half of the {voters_after} voters.
      zh:
        ask: 这一步之后，必须有多少个 voter 达成一致？
        why: >-
          {right} 个，即 {voters_after} 个 voter 的半数以上。

kubeadm.ready:
  expected_seconds: 20
  en:
    interrupts: API on the new masters
    title: Wait until {host} is ready
    what: >-
      Waits until the apiserver is healthy, the control plane listens on its ports and the node is Ready. Gives the node
      the same role as the other masters, and deletes kubelet's bootstrap credentials.
    why: >-
      The apiserver takes some time to become ready after its etcd starts. A load balancer must not send it any traffic
      until then.
    runbook: >-
      The runbook sets the label and taint manually, and checks only the node.
    verify: The apiserver passes /readyz, and the node is Ready.
    undo:
      short: rolling back earlier steps deletes the node
      until: any time
      cost: none; the node is deleted when the earlier steps are rolled back
  zh:
    interrupts: 新 master 上的 API
    title: 等待 {host} 提供服务
    what: >-
      等待 apiserver 健康、控制平面监听端口并且节点 Ready。为节点设置与其他 master 相同的角色，并删除 kubelet 首次启动所用的凭据。
    why: >-
      etcd 启动后，apiserver 还要过一段时间才响应。在此之前，负载均衡器不能把客户端转发到这里。
    runbook: >-
      手册要求手动设置标签和污点，并且只检查节点。
    verify: apiserver 通过 /readyz 检查，且节点已就绪。
    undo:
      short: 回滚之前的步骤时会删除该节点
      until: 随时可以
      cost: 无；回滚前面的步骤时会删除节点
  questions:
    kubeadm-balancer:
      answer: fixed
      en:
        ask: When may the load balancer send clients to the new master?
        choices:
          - When its apiserver is healthy
          - As soon as kubelet runs
          - As soon as its etcd is a learner
        why: >-
          Until then, clients that reach the new master get errors.
      zh:
        ask: 负载均衡器什么时候可以把客户端转发到新 master？
        choices:
          - 它的 apiserver 健康之后
          - kubelet 一运行就可以
          - 它的 etcd 成为 learner 就可以
        why: >-
          在此之前，访问新 master 的客户端会收到错误。

restore.prepare:
  expected_seconds: 8
  en:
    title: Restore and test a copy
    what: >-
      Restores the source next to etcd's data, with a new cluster token and a higher revision. Starts a temporary etcd
      on the restored copy and counts its keys. The source is not modified.
    why: >-
      This detects a damaged snapshot or a full disk before anything is stopped. The new token produces a new cluster
      ID, so old members cannot join. The higher revision makes all clients relist their objects.
    runbook: >-
      The runbook saves a snapshot, but does not explain how to restore it.
    verify: A temporary etcd starts on the restored copy, at the new revision.
    undo:
      short: removes the restored copy
      until: any time
      cost: none
  zh:
    title: 恢复并测试一份副本
    what: >-
      将数据源恢复到 etcd 现有数据旁的目录，使用新的集群 token 并提高 revision。用恢复出的副本启动临时 etcd，统计键的数量。数据源不会被修改。
    why: >-
      快照损坏或磁盘已满会在任何组件停止之前暴露。新的 token 产生新的集群 ID，旧成员无法加入。提高 revision 后，所有客户端都会重新读取对象。
    runbook: >-
      手册只保存快照，没有恢复步骤。
    verify: 临时 etcd 能在恢复出的副本上以新的 revision 启动。
    undo:
      short: 删除恢复出的副本
      until: 随时
      cost: 无
  questions:
    restore-source:
      answer: fixed
      en:
        ask: Only one of three members has survived. Which data do you restore?
        choices:
          - A copy of that member's data
          - Last night's snapshot
          - The apiserver's watch cache
        why: >-
          The surviving member has every write that reached it. A snapshot is missing all changes made after it was
          taken.
      zh:
        ask: "三个成员只剩一个。用哪份数据恢复？"
        choices:
          - 该成员数据的副本
          - 昨晚创建的快照
          - apiserver 的 watch 缓存
        why: >-
          该成员保存了它收到的所有写入。快照不含创建之后的任何变更。

restore.etcd:
  expected_seconds: 10
  en:
    title: Replace etcd's data
    what: >-
      Stops all apiservers, then all etcd members, and starts one member on the restored data. The old data is kept next
      to it. The other masters stay stopped, even after a reboot.
    why: >-
      A running apiserver would mix the newer data in its cache with the restored data. Old members that are still
      running could form a second cluster. All of them must therefore be stopped before the restored etcd starts.
    runbook: >-
      The runbook saves a snapshot, but does not explain how to restore it.
    interrupts: the API
    verify: etcd has the new cluster ID and revision, and the snapshot's keys.
    undo:
      short: restores the old data, until the API starts
      until: the first apiserver starts
      cost: the cluster returns to its previous state, even if it had no quorum
  zh:
    title: 替换 etcd 的数据
    what: >-
      先停止所有 apiserver，再停止所有 etcd，然后用恢复的数据启动一个 etcd。旧数据保留在旁边。其他 master 保持停止，重启后也一样。
    why: >-
      运行中的 apiserver 缓存了较新的数据，会与恢复的数据混在一起。仍在运行的旧成员可能组成第二个集群。所以恢复的 etcd 启动时，其他组件都不能运行。
    runbook: >-
      手册只保存快照，没有恢复步骤。
    interrupts: API
    verify: etcd 使用新的集群 ID 和 revision，且键数与快照一致。
    undo:
      short: API 启动前，可以换回旧数据
      until: 第一个 apiserver 启动之前
      cost: 集群回到原来的状态，原来没有 quorum 则仍然没有
  questions:
    restore-first:
      answer: fixed
      en:
        ask: "What must stop before etcd's data is replaced?"
        choices:
          - All apiservers, then each etcd
          - Only the etcd that gets the data
          - All pods on the workers
        why: >-
          A running apiserver mixes its cache with the restored data. Pods need no API to keep running.
      zh:
        ask: "替换 etcd 的数据之前，必须停止什么？"
        choices:
          - 所有 apiserver，然后是所有 etcd
          - 只停接收数据的 etcd
          - worker 上的所有 Pod
        why: >-
          运行中的 apiserver 会把缓存与恢复的数据混在一起。Pod 不依赖 API 也能继续运行。

restore.fence:
  permanent: true
  expected_seconds: 5
  en:
    title: Stop the old members
    what: >-
      Stops the control plane and etcd on masters that have data from before the restore. Their data stays on their disks.
    why: >-
      The restored etcd rejects old members. However, several old members can form their own quorum, and their
      apiservers would then serve the old data.
    runbook: >-
      The runbook saves a snapshot, but does not explain how to restore it.
    interrupts: the API on the old masters
    verify: No reachable master can start with the old data.
    undo:
      short: "not possible: the restored data is in use"
      until: not possible once the API has started
      cost: you must restore again from a different source
  zh:
    title: 停止旧成员
    what: >-
      在仍有恢复前数据的 master 上停止控制平面和 etcd。数据保留在各自的磁盘上。
    why: >-
      恢复的 etcd 会拒绝旧成员。但多个旧成员可能自己形成 quorum，它们的 apiserver 就会提供旧数据。
    runbook: >-
      手册只保存快照，没有恢复步骤。
    interrupts: 旧 master 上的 API
    verify: 所有可连接的 master 都无法再用旧数据启动。
    undo:
      short: 无法回滚：恢复的数据已在使用
      until: API 首次启动后无法回滚
      cost: 从其他数据源重新恢复
  questions:
    two-return:
      answer: fixed
      en:
        ask: Two of the three old members come back online. What can happen?
        choices:
          - They form a quorum with the old data
          - They sync the restored data from the leader
          - They outvote and overwrite the restored member
        why: >-
          The new cluster ID keeps them out of the restored etcd, but they can still communicate with each other.
      zh:
        ask: 三个旧成员中有两个重新上线，可能发生什么？
        choices:
          - 它们用旧数据自己形成 quorum
          - 它们从 leader 同步恢复后的数据
          - 它们凭多数票覆盖恢复后的数据
        why: >-
          新的集群 ID 使它们无法加入恢复的 etcd，但它们彼此仍能通信。

restore.api:
  permanent: true
  expected_seconds: 10
  en:
    title: Start the API on {host}
    what: >-
      Starts the first apiserver, connected only to the restored etcd member. Then writes and reads an object through
      it.
    why: >-
      With the old member list, the apiserver would also use any old member that came back online. Once the apiserver is
      ready, clients write to the restored data, so a rollback would lose their changes.
    runbook: >-
      The runbook saves a snapshot, but does not explain how to restore it.
    interrupts: pods not in the restored data
    after_failure: No apiserver has become ready on the restored data, so `banister undo` can still return to the previous data.
    verify: The API responds on this host.
    undo:
      short: only if the apiserver never becomes ready
      until: the apiserver first becomes ready
      cost: stops the apiserver; `banister undo` then returns to the previous data
  zh:
    title: 在 {host} 上启动 API
    what: >-
      启动第一个 apiserver，使其只连接恢复后的 etcd 成员。然后通过它写入并读取一个对象。
    why: >-
      使用旧列表的 apiserver 也会连接重新上线的旧成员。它就绪后，客户端会写入恢复的数据，回滚会丢失这些写入。
    runbook: >-
      手册只保存快照，没有恢复步骤。
    interrupts: 恢复的数据中没有的 Pod
    after_failure: 还没有 apiserver 在恢复的数据上就绪过，因此仍可用 `banister undo` 回到之前的数据。
    verify: 该主机上的 API 正常响应。
    undo:
      short: 仅当 apiserver 从未就绪时
      until: apiserver 首次就绪之前
      cost: 停止 apiserver；随后可用 `banister undo` 回到之前的数据
  questions:
    restore-returns:
      answer: fixed
      en:
        ask: Both lost masters boot again with their data intact. What happens?
        choices:
          - They form a second cluster with the old data
          - They rejoin and copy the restored data
          - They overwrite the restored data with their own
        why: >-
          The restored etcd has a different cluster ID and rejects them. However, two of the three old voters are enough
          for quorum.
      zh:
        ask: 两台失效的 master 重新启动且磁盘数据完好，会怎样？
        choices:
          - 它们用旧数据组成第二个集群
          - 它们自动加入并同步恢复后的数据
          - 它们会覆盖恢复的数据
        why: >-
          恢复的 etcd 使用另一个集群 ID，会拒绝它们。但三个旧 voter 中的两个就能形成 quorum。

restore.controllers:
  permanent: true
  expected_seconds: 20
  en:
    title: Start controllers on {host}
    what: >-
      Starts controller-manager and scheduler. On the first master, it waits for the kubelets to report first.
    why: >-
      The controller-manager evicts pods from nodes that have not reported for 5 minutes. In the restored data, every
      node's last heartbeat is long out of date.
    runbook: >-
      The runbook saves a snapshot, but does not explain how to restore it.
    interrupts: pods on offline nodes
    verify: The controller-manager and the scheduler are running.
    undo:
      short: "not possible: the restored data is in use"
      until: not possible once the API has started
      cost: you must restore again from a different source
  zh:
    title: 在 {host} 上启动控制器
    what: >-
      启动 controller-manager 和 scheduler。在第一台 master 上，先等待 kubelet 上报。
    why: >-
      节点 5 分钟没有上报，controller-manager 就会驱逐其上的 Pod。在恢复的数据中，所有节点都已很久没有上报。
    runbook: >-
      手册只保存快照，没有恢复步骤。
    interrupts: 未上报节点上的 Pod
    verify: controller-manager 和 scheduler 正在运行。
    undo:
      short: 无法回滚：恢复的数据已在使用
      until: API 首次启动后无法回滚
      cost: 从其他数据源重新恢复
  questions:
    restore-ready:
      answer: fixed
      en:
        ask: "All restored nodes are Ready. Do their kubelets reach the API?"
        choices:
          - Only a renewed Lease shows that
          - Yes, that is what Ready means
          - No, each must join again
        why: >-
          The status comes from the restored data. A kubelet that reaches the API renews its Lease every 10 s.
      zh:
        ask: "恢复出的节点都是 Ready。它们的 kubelet 连上 API 了吗？"
        choices:
          - 只有续约后的 Lease 能说明
          - 连上了，Ready 就是这个意思
          - 没有，每个节点都要重新加入
        why: >-
          这个状态来自恢复的数据。连上 API 的 kubelet 每 10 秒续约一次 Lease。

restore.rejoin:
  permanent: true
  expected_seconds: 15
  en:
    title: Rejoin {host} to etcd
    what: >-
      Moves the master's old data aside, and adds the master to the restored etcd as a learner. Promotes it to voter
      once it has caught up.
    why: >-
      Each member copies its data from the leader, so all members are consistent. A learner has no vote, so quorum is
      not at risk if it fails to start.
    runbook: >-
      The runbook saves a snapshot, but does not explain how to restore it.
    verify: The member is a healthy voter that is in sync with the leader.
    undo:
      short: "not possible: the restored data is in use"
      until: not possible once the API has started
      cost: you must restore again from a different source
  zh:
    title: 让 {host} 重新加入 etcd
    what: >-
      移走该 master 的旧数据，把它作为 learner 加入恢复的 etcd。追上进度后提升为 voter。
    why: >-
      每个成员都从 leader 获取数据，所以数据完全相同。learner 没有投票权，启动失败不会导致失去 quorum。
    runbook: >-
      手册只保存快照，没有恢复步骤。
    verify: 该成员是正常的 voter，且已与 leader 同步。
    undo:
      short: 无法回滚：恢复的数据已在使用
      until: API 首次启动后无法回滚
      cost: 从其他数据源重新恢复
  questions:
    rejoin-data:
      answer: fixed
      en:
        ask: Where does this member get its data?
        choices:
          - From the restored cluster's leader
          - From its own previous data directory
          - From a local copy of the snapshot file
        why: >-
          Its old directory has the old cluster ID, so it starts with an empty one.
      zh:
        ask: 该成员从哪里获得数据？
        choices:
          - 恢复后集群的 leader
          - 它自己原来的数据目录
          - 复制到该主机的快照文件
        why: >-
          旧目录中是旧的集群 ID，所以它从空目录启动。

restore.further-api:
  permanent: true
  expected_seconds: 10
  en:
    title: Start the API on {host}
    what: >-
      Starts the apiserver on a master that has rejoined etcd. Then writes and reads an object through it.
    why: >-
      A learner rejects an apiserver's reads. The apiserver therefore starts only after its member has become a voter.
    runbook: >-
      The runbook saves a snapshot, but does not explain how to restore it.
    interrupts: the first requests to this apiserver
    verify: The API responds on this host.
    undo:
      short: "not possible: the restored data is in use"
      until: not possible once the API has started
      cost: you must restore again from a different source
  zh:
    title: 在 {host} 上启动 API
    what: >-
      启动重新加入的 master 上的 apiserver。然后通过它写入并读取一个对象。
    why: >-
      learner 会拒绝 apiserver 的读请求。所以等它的成员成为 voter 后才启动 apiserver。
    runbook: >-
      手册只保存快照，没有恢复步骤。
    interrupts: 发往该 apiserver 的最初几个请求
    verify: 该主机上的 API 正常响应。
    undo:
      short: 无法回滚：恢复的数据已在使用
      until: API 首次启动后无法回滚
      cost: 从其他数据源重新恢复
  questions:
    api-after-vote:
      answer: fixed
      en:
        ask: Why does this apiserver start only now?
        choices:
          - A learner would reject its requests
          - Its certificate was not yet valid
          - It had to wait for the leader's Lease
        why: >-
          Only a voter serves writes and consistent reads.
      zh:
        ask: 为什么该 apiserver 现在才启动？
        choices:
          - learner 会拒绝它的请求
          - 它的证书此前尚未生效
          - 它要等 leader 的 Lease 过期
        why: >-
          只有 voter 才处理写入和一致性读取。

restore.verify:
  expected_seconds: 20
  en:
    title: Verify the restored cluster
    what: >-
      Compares the hashes of all members, and reads Secrets through each apiserver. Waits until controllers and kubelets
      renew their Leases.
    why: >-
      A restored node appears Ready even if its kubelet cannot reach the API. Only a renewed Lease proves that the
      kubelet is connected.
    runbook: >-
      The runbook saves a snapshot, but does not explain how to restore it.
    verify: etcd, the apiservers and the nodes pass all checks of this step.
    undo:
      short: "not needed: it only reads"
      until: nothing to undo
      cost: none
  zh:
    title: 验证恢复后的集群
    what: >-
      比较所有成员的哈希，并通过每个 apiserver 读取 Secret。等待控制器和 kubelet 续约 Lease。
    why: >-
      即使 kubelet 无法连接 API，恢复出的节点也显示为 Ready。只有新的 Lease 才能说明它已连上。
    runbook: >-
      手册只保存快照，没有恢复步骤。
    verify: etcd、apiserver 和节点均通过本步骤的各项检查。
    undo:
      short: 不需要：只读取
      until: 没有可回滚的内容
      cost: 无

master.remove:
  permanent: true
  expected_seconds: 5
  en:
    title: Remove dead master {host}
    what: >-
      Removes the etcd member of the dead master, and then its node. Nothing changes on the other masters.
      Kubernetes starts the node's pods elsewhere.
    why: >-
      A voter that is down still counts toward quorum, so etcd could lose quorum if a new master failed to start. The
      dead member is therefore removed before any new master joins.
    runbook: >-
      The runbook does not cover removing a master. Deleting the node alone leaves the etcd member behind.
    verify: Its member and Node are gone, and the remaining members are healthy.
    undo:
      short: "not possible: the host can only join as a new master"
      until: not possible, because the member ID is removed permanently
      cost: add the host again as a new master
  zh:
    title: 移除已失效的 master {host}
    what: >-
      先移除失效 master 的 etcd 成员，再删除它的节点。其他 master 不变。Kubernetes 会在别处启动该节点上的 Pod。
    why: >-
      停机的 voter 仍计入 quorum。此时如果新 master 启动失败，就可能失去 quorum。所以先移除失效成员，再加入新 master。
    runbook: >-
      手册没有移除 master 的步骤。只删除节点会留下 etcd 成员。
    verify: 其成员和 Node 已移除，其余成员均正常。
    undo:
      short: 无法回滚：该主机只能作为新 master 加入
      until: 无法回滚，因为成员 ID 已被永久移除
      cost: 把该主机重新作为新 master 加入
  questions:
    remove-first:
      answer: fixed
      en:
        ask: Why is the dead member removed before the new master joins?
        choices:
          - Otherwise a failed join could break quorum
          - The new member must reuse the old member ID
          - etcd does not allow an even number of members
        why: >-
          If one of three voters is dead and a fourth is added but fails to start, only two of four are running. That is
          not a majority.
      zh:
        ask: 为什么先移除失效成员，再加入新 master？
        choices:
          - 否则加入失败时可能失去 quorum
          - 新成员必须沿用失效成员的成员 ID
          - etcd 不允许成员数为偶数
        why: >-
          三个 voter 中有一个失效时，如果第四个没有启动，就只剩四个中的两个，未超过半数。

balancer.lists:
  expected_seconds: 10
  en:
    title: Add the masters to the balancers
    what: >-
      Adds the new masters to haproxy's servers and keepalived's peers, one host at a time. Each service validates its
      new configuration and reloads it without closing connections.
    why: >-
      A new master receives no requests until haproxy lists it. The other hosts must list it as a keepalived peer before
      it starts, or it will claim the virtual IP as well.
    runbook: >-
      The runbook uses a proxy on each worker instead of a virtual IP.
    verify: The lists are correct, and each virtual IP still works.
    undo:
      short: restores the load balancers' old lists
      until: any time
      cost: the new masters get no requests
  zh:
    title: 把新 master 加入负载均衡
    what: >-
      逐台把新 master 加入 haproxy 的 server 和 keepalived 的 peer。各服务先校验新配置，再重新加载，不会关闭连接。
    why: >-
      haproxy 列出新 master 之前，它收不到请求。它的 keepalived 启动前必须已是其他 master 的 peer，否则它也会抢占虚拟 IP。
    runbook: >-
      手册没有虚拟 IP，而是在每台 worker 上运行代理。
    verify: 列表正确，且每个虚拟 IP 仍然可用。
    undo:
      short: 恢复负载均衡器原来的列表
      until: 随时可以
      cost: 新 master 收不到请求
  questions:
    balancer-peers-first:
      answer: fixed
      en:
        ask: What happens if keepalived starts on a host that the others do not yet list as a peer?
        choices:
          - It claims the virtual IP as well
          - It stays on standby until it is listed
          - The others add it as a peer automatically
        why: >-
          With `unicast_peer`, the holder sends its advertisements only to the hosts in its list.
      zh:
        ask: 如果 keepalived 在成为其他主机的 peer 之前启动，会发生什么？
        choices:
          - 它也会抢占虚拟 IP
          - 它保持备用状态，直到被列入
          - 其他主机会自动把它加为 peer
        why: >-
          使用 `unicast_peer` 时，持有者只向列表中的主机发送通告。

balancer.start:
  expected_seconds: 20
  en:
    interrupts: connections to the virtual IP
    title: Start the balancers on {host}
    what: >-
      Copies the haproxy and keepalived files and scripts to the new master, using its own address, and starts both. If
      two hosts then hold the virtual IP, stops the new keepalived.
    why: >-
      The new master must be able to serve the virtual IP when the others fail or leave. It gets the lowest priority, so
      the address does not move now.
    runbook: >-
      The runbook uses a proxy on each worker instead of a virtual IP.
    verify: The load balancers are running, and the API responds through them.
    undo:
      short: stops the balancers on the new master
      until: any time
      cost: the new master cannot hold the virtual IP
  zh:
    interrupts: 到虚拟 IP 的连接
    title: 在 {host} 上启动负载均衡
    what: >-
      把 haproxy 和 keepalived 的文件及脚本写到新 master，换成它自己的地址，然后启动两者。如果之后有两台主机持有虚拟 IP，则停止新的 keepalived。
    why: >-
      其他 master 故障或移除时，新 master 必须能承载虚拟 IP。它的优先级最低，因此地址现在不会漂移。
    runbook: >-
      手册没有虚拟 IP，而是在每台 worker 上运行代理。
    verify: 负载均衡器正在运行，且可通过它访问 API。
    undo:
      short: 停止新 master 上的负载均衡器
      until: 随时可以
      cost: 新 master 无法持有虚拟 IP
  questions:
    balancer-priority:
      answer: fixed
      en:
        ask: Why does the new keepalived get the lowest priority?
        choices:
          - Moving the virtual IP breaks open connections
          - The etcd leader must have the highest priority
          - The lowest priority wins the VRRP election
        why: >-
          A keepalived with a higher priority takes the address as soon as it starts.
      zh:
        ask: 为什么新的 keepalived 优先级最低？
        choices:
          - 虚拟 IP 漂移会中断已有连接
          - etcd leader 的优先级必须最高
          - VRRP 选举中优先级低者胜出
        why: >-
          优先级更高的 keepalived 一启动就会抢占地址。

leave.dead-balancers:
  expected_seconds: 10
  en:
    title: Remove dead masters from balancers
    what: >-
      Removes the dead masters from haproxy's servers and keepalived's peers, one host at a time. Each service validates
      its new configuration and reloads it without closing connections.
    why: >-
      A new master may reuse the address of a dead one. It must not receive requests before its apiserver is ready.
    runbook: >-
      The runbook uses a proxy on each worker instead of a virtual IP.
    verify: The lists are correct, and each virtual IP still works.
    undo:
      short: restores the load balancers' old lists
      until: a member is removed
      cost: haproxy tries the dead masters again
  zh:
    title: 从负载均衡摘除故障 master
    what: >-
      逐台把不再服务的 master 从 haproxy 的 server 和 keepalived 的 peer 中摘除。各服务先校验新配置，再重新加载，不会关闭连接。
    why: >-
      新 master 可能沿用故障 master 的地址。它的 apiserver 就绪之前不能收到请求。
    runbook: >-
      手册没有虚拟 IP，而是在每台 worker 上运行代理。
    verify: 列表正确，且每个虚拟 IP 仍然可用。
    undo:
      short: 恢复负载均衡器原来的列表
      until: 成员被移除之前
      cost: haproxy 会再次尝试故障 master
  questions:
    balancer-dead:
      answer: fixed
      en:
        ask: Why remove a dead master from haproxy if its health check fails anyway?
        choices:
          - Another host may reuse its address
          - haproxy cannot reload while a server is down
          - etcd counts the listed servers toward quorum
        why: >-
          A new master may reuse the address. Also, after a reload, haproxy sends requests to every server until its
          first health check fails.
      zh:
        ask: 故障 master 的健康检查本来就会失败，为什么还要从 haproxy 列表中摘除？
        choices:
          - 它的地址可能被其他主机使用
          - 有 server 故障时 haproxy 无法重新加载
          - etcd 按这个列表计算 quorum
        why: >-
          新 master 可能沿用该地址。另外，haproxy 重新加载后，在首次健康检查失败之前会向每个 server 发送请求。

leave.balancers:
  expected_seconds: 10
  en:
    title: Remove old masters from haproxy
    what: >-
      Removes the old masters from haproxy's servers, one host at a time. haproxy validates its new configuration and
      reloads it without closing connections.
    why: >-
      haproxy takes a few seconds to detect a stopped apiserver. Until then, requests sent to that apiserver fail.
    runbook: >-
      The runbook uses a proxy on each worker instead of a virtual IP.
    verify: The lists are correct, and each virtual IP still works.
    undo:
      short: restores the load balancers' old lists
      until: the master is removed
      cost: the old masters get requests again
  zh:
    title: 从 haproxy 摘除旧 master
    what: >-
      逐台把将被移除的 master 从 haproxy 的 server 中摘除。haproxy 先测试新文件，再重新加载，不会关闭连接。
    why: >-
      haproxy 要过几秒才会发现 apiserver 已停止。在此之前，发往它的请求会失败。
    runbook: >-
      手册没有虚拟 IP，而是在每台 worker 上运行代理。
    verify: 列表正确，且每个虚拟 IP 仍然可用。
    undo:
      short: 恢复负载均衡器原来的列表
      until: master 被移除之前
      cost: 旧 master 会再次收到请求
  questions:
    balancer-reload:
      answer: fixed
      en:
        ask: What happens to open connections when haproxy reloads?
        choices:
          - The old process keeps serving them
          - They are closed, and clients reconnect
          - They are handed over to the new process
        why: >-
          Only new connections use the new list.
      zh:
        ask: haproxy 重新加载时，已有连接会怎样？
        choices:
          - 旧进程继续处理，直到连接结束
          - 立即关闭，由客户端重连
          - 全部转交给新进程处理
        why: >-
          只有新连接使用新列表。

leave.virtual-ip:
  expected_seconds: 15
  en:
    interrupts: connections to the virtual IP
    title: Stop the balancers on {host}
    what: >-
      Stops keepalived or kube-vip, and verifies that the API responds through the virtual IP on another master. If it
      does not, starts the stopped service again. Then stops haproxy, and removes this master from the other masters'
      peer lists.
    why: >-
      If a master holds the virtual IP without serving requests, no client can reach the API. New connections wait while
      the address moves, so no request is cut off.
    runbook: >-
      The runbook uses a proxy on each worker instead of a virtual IP.
    verify: The host runs no load balancer, and each virtual IP still works.
    undo:
      short: starts the balancers again
      until: the master is removed
      cost: the virtual IP can move back to this master
  zh:
    interrupts: 到虚拟 IP 的连接
    title: 停止 {host} 上的负载均衡
    what: >-
      停止 keepalived 或 kube-vip，并验证 API 能通过另一台 master 上的虚拟 IP 响应。如果不能，则重新启动该服务。然后停止 haproxy，并把这台 master 从其他 master 的 peer 中摘除。
    why: >-
      持有虚拟 IP 却不提供服务的 master 会使所有客户端无法访问 API。地址漂移期间新连接会等待，因此请求不会被中途切断。
    runbook: >-
      手册没有虚拟 IP，而是在每台 worker 上运行代理。
    verify: 该主机不再运行负载均衡器，且每个虚拟 IP 仍然可用。
    undo:
      short: 重新启动负载均衡器
      until: master 被移除之前
      cost: 虚拟 IP 可能漂移回这台 master
  questions:
    balancer-peers-last:
      answer: fixed
      en:
        ask: When is an old master removed from the keepalived peer lists?
        choices:
          - After its keepalived has stopped
          - Before its keepalived stops
          - Before its node is drained
        why: >-
          A keepalived that gets no advertisements takes the virtual IP.
      zh:
        ask: 旧 master 何时从 peer 列表中摘除？
        choices:
          - 它的 keepalived 停止之后
          - 它的 keepalived 停止之前
          - 腾空它的节点之前
        why: >-
          收不到通告的 keepalived 会抢占虚拟 IP。

balancer.update:
  expected_seconds: 60
  en:
    title: Update load balancer for {host}
    what: >-
      You must update the load balancer yourself, because banister cannot. banister connects through it, and continues
      once the expected masters respond.
    why: >-
      Clients connect only to the API endpoint. A new master receives no requests until you add it to the load balancer,
      and an old one keeps receiving them until you remove it.
    runbook: >-
      The runbook has a proxy on each worker instead.
    verify: Test connections show which masters are behind the API endpoint.
    undo:
      short: revert your load balancer manually
      until: any time, manually
      cost: you must revert the load balancer change
  zh:
    title: 为 {host} 更新负载均衡器
    what: >-
      banister 无法修改负载均衡器，需要你来修改。banister 经由它建立连接，确认响应的 master 正确后继续。
    why: >-
      客户端只知道 API 端点。新 master 列入之前收不到请求，旧 master 摘除之前仍会收到请求。
    runbook: >-
      手册使用的是每台 worker 上的代理。
    verify: 通过测试连接确认 API 端点后面有哪些 master。
    undo:
      short: 手动还原负载均衡器的配置
      until: 随时可以，需手动操作
      cost: 再次修改负载均衡器
  questions:
    balancer-which:
      answer: fixed
      en:
        ask: How does banister know which master is responding behind the endpoint?
        choices:
          - From the certificate that the master serves
          - From the load balancer's statistics page
          - From the source IP address of the response
        why: >-
          `openssl s_client -connect ENDPOINT` shows the certificate of the master that got the connection.
      zh:
        ask: banister 如何知道端点后面是哪台 master 在响应？
        choices:
          - 根据 master 出示的证书
          - 根据负载均衡器的统计页面
          - 根据响应报文的源 IP 地址
        why: >-
          `openssl s_client -connect ENDPOINT` 会显示接到该连接的 master 的证书。

master.drain:
  expected_seconds: 30
  en:
    interrupts: pods on this master
    title: Drain {host}
    what: >-
      Cordons the node and evicts its pods, respecting their disruption budgets. Static pods and DaemonSet pods are not
      evicted.
    why: >-
      A master's kubelet uses the apiserver and etcd on the same host. Evictions cannot complete once those have
      stopped.
    runbook: >-
      The runbook does not cover removing a master.
    verify: No pods are left to evict from the node.
    undo:
      short: uncordons the node; evicted pods do not return
      until: the master is removed
      cost: the node becomes schedulable again; evicted pods do not return
  zh:
    interrupts: 这台 master 上的 Pod
    title: 腾空 {host}
    what: >-
      禁止调度到该节点，并在干扰预算允许的范围内驱逐其上的 Pod。静态 Pod 和 DaemonSet 的 Pod 保留。
    why: >-
      master 的 kubelet 使用本机的 apiserver 和 etcd。它们停止后，驱逐就无法完成。
    runbook: >-
      手册没有移除 master 的步骤。
    verify: 该节点上已没有需要迁移的 Pod。
    undo:
      short: 恢复节点调度；已驱逐的 Pod 不会迁回
      until: 在该 master 被移除之前
      cost: 节点重新接受 Pod；已驱逐的不会迁回
  questions:
    drain-stays:
      answer: fixed
      en:
        ask: Which pods stay on a drained node?
        choices:
          - Static pods and DaemonSet pods
          - All pods in the kube-system namespace
          - Pods that belong to StatefulSets
        why: >-
          They belong to this node. `kubectl drain --ignore-daemonsets` leaves them, too.
      zh:
        ask: 腾空后，哪些 Pod 仍留在节点上？
        choices:
          - 静态 Pod 和 DaemonSet 的 Pod
          - kube-system 中的所有 Pod
          - StatefulSet 的 Pod
        why: >-
          它们属于该节点。`kubectl drain --ignore-daemonsets` 同样会保留它们。

master.retire:
  permanent: true
  expected_seconds: 10
  en:
    title: Remove and clean {host}
    what: >-
      Moves etcd leadership off this host and removes its member. Then stops etcd and kubelet, deletes the CA keys,
      moves the other files to the backup directory and deletes the node.
    why: >-
      A kubelet that is left running would register the node again. The member is removed while it is still running,
      because etcd may need its vote to commit the removal.
    runbook: >-
      The runbook does not cover removing a master. `kubeadm reset` deletes the data even if the member could not be
      removed.
    verify: It runs no etcd or apiserver, and the remaining members are healthy.
    undo:
      short: "not possible: the host can only join as a new master"
      until: not possible, because the member ID is removed permanently
      cost: add the host again as a new master
  zh:
    title: 移除并清理 {host}
    what: >-
      转移 etcd 的 leader 并移除成员。然后停止 etcd 和 kubelet，删除 CA 私钥，把其他文件移到备份目录并删除节点。
    why: >-
      仍在运行的 kubelet 会重新注册节点。成员要在运行时移除，因为 etcd 可能需要它的投票。
    runbook: >-
      手册没有移除 master 的步骤。`kubeadm reset` 即使移除成员失败也会删除数据。
    verify: 该主机不再运行 etcd 和 apiserver，其余成员均正常。
    undo:
      short: 无法回滚：该主机只能作为新 master 加入
      until: 无法回滚，因为成员 ID 已被永久移除
      cost: 把该主机重新作为新 master 加入
  questions:
    retire-running:
      answer: fixed
      en:
        ask: Why is the member removed while it is still running?
        choices:
          - etcd may need its vote for the removal
          - It must copy its data to the others
          - A member can only be removed by itself
        why: >-
          With two voters, quorum is two. If one stops first, `etcdctl member remove` fails.
      zh:
        ask: 为什么要在成员仍在运行时移除它？
        choices:
          - etcd 完成这次变更可能需要它的投票
          - 它必须把数据复制给其他成员
          - 移除请求只能由该成员自己发起
        why: >-
          两个 voter 的 quorum 为 2。如果先停止一个，`etcdctl member remove` 就会失败。

master.wipe:
  permanent: true
  expected_seconds: 2
  en:
    interrupts: the removed host's keys and data, permanently
    title: Delete the keys on {host}
    what: >-
      Deletes all of banister's rollback copies from the removed host, including its etcd data and the keys of a CA
      rotation. Other files with credentials for the cluster are listed, and are not deleted.
    why: >-
      The copies contain keys that still work, and the etcd data contains every Secret. This step runs only after the
      remaining cluster is verified, and never deletes the last copy of a CA key.
    runbook: >-
      The runbook does not cover removing a master.
    verify: No rollback copies are left on the host.
    undo:
      short: "none: the copies are deleted"
      until: not possible
      cost: none; the remaining masters have their own keys and data
  zh:
    interrupts: 已移除主机上的密钥和数据（永久）
    title: 删除 {host} 上的密钥
    what: >-
      删除已移除主机上 banister 的所有回滚副本，包括其 etcd 数据和 CA 轮换的密钥。其他包含集群凭据的文件只列出，不删除。
    why: >-
      这些副本包含仍然有效的密钥，etcd 数据则包含所有 Secret。这一步只在其余集群通过验证后执行，且不会删除 CA 私钥的最后一份副本。
    runbook: >-
      手册没有移除 master 的步骤。
    verify: 该主机上已没有回滚副本。
    undo:
      short: 无：副本已删除
      until: 无法回滚
      cost: 无；其余 master 有各自的密钥和数据
  questions:
    wipe-keys:
      answer: fixed
      en:
        ask: Why are the keys on a removed master still a risk?
        choices:
          - The cluster still accepts them
          - Its kubelet would renew them daily
          - etcd would add it again
        why: >-
          Kubernetes cannot revoke a certificate, and removing a master changes neither the CAs nor the service account key.
      zh:
        ask: 为什么已移除的 master 上的密钥仍有风险？
        choices:
          - 集群仍然接受这些密钥
          - 它的 kubelet 会每天续期这些密钥
          - etcd 会重新添加它
        why: >-
          Kubernetes 无法吊销证书，而移除 master 既不会更换 CA，也不会更换服务账号密钥。

kubeadm.endpoint:
  expected_seconds: 30
  with_workers: { host_batch: 10 }
  en:
    interrupts: kubectl logs and exec
    title: Set controlPlaneEndpoint
    what: >-
      Points all nodes to the new endpoint. The endpoint is first added to each apiserver's certificate. Then the
      kubeconfigs are updated, and the kubelets restart in batches. The cluster-info, kube-proxy and kubeadm-config
      ConfigMaps are updated last.
    why: >-
      An endpoint that points to a single master fails when that master does, and kubeadm cannot add masters without an
      endpoint. The certificates are updated first, because clients would otherwise reject the new name.
    runbook: >-
      The runbook has a proxy on each worker instead. kubeadm has no command for this.
    verify: The ConfigMaps and the kubeconfigs have the new endpoint.
    undo:
      short: restores the old address; kubelets and kube-proxy restart
      until: the old address no longer points to a master
      cost: kubelets and kube-proxy restart; the SAN stays
  zh:
    interrupts: kubectl logs 和 exec
    title: 设置 controlPlaneEndpoint
    what: >-
      为所有节点设置新的端点。先把它加入每个 apiserver 的证书。然后写入 kubeconfig，并分批重启对应的 kubelet。最后修改 ConfigMap cluster-info、kube-proxy 和 kubeadm-config。
    why: >-
      只指向一台 master 的端点会随它一起失效；没有端点时，kubeadm 也拒绝加入更多 master。必须先改证书，否则客户端会拒绝新名称。
    runbook: >-
      手册使用的是每台 worker 上的代理。kubeadm 没有对应的命令。
    verify: ConfigMap 和 kubeconfig 均已使用新端点。
    undo:
      short: 恢复旧地址；kubelet 和 kube-proxy 会重启
      until: 只要旧地址仍指向 master
      cost: kubelet 和 kube-proxy 会重启；SAN 保留
  questions:
    endpoint-first:
      answer: fixed
      en:
        ask: Where must you add the new endpoint name first?
        choices:
          - In the certificate of each apiserver
          - In the kubeconfigs of the workers
          - In the member list of etcd
        why: >-
          A client rejects a certificate that does not contain the name it connected to.
      zh:
        ask: 新名称必须最先写在哪里？
        choices:
          - 每个 apiserver 的证书
          - worker 的 kubeconfig
          - etcd 的成员列表
        why: >-
          证书中没有客户端所连接的名称时，客户端会拒绝它。

kubeadm.kube-proxy:
  expected_seconds: 20
  with_workers: { pod_batch: 5 }
  en:
    interrupts: Service updates
    title: Restart kube-proxy
    what: >-
      Replaces the kube-proxy pods that still use an old API address. Starts with one pod, then continues in larger
      batches up to --max-unavailable. On nodes where banister can log in, it waits until the new process reports a
      response from the endpoint.
    why: >-
      kube-proxy reads its ConfigMap and /etc/hosts only at startup. If it cannot reach the API, its pod stays Ready,
      but Services on that node route to pods that no longer exist. `kubectl rollout restart` would hang on a dead node.
    runbook: >-
      The runbook has a proxy on each worker instead.
    verify: Each replaced kube-proxy pod is Ready.
    undo:
      short: "not needed: it only restarts"
      until: not needed
      cost: none; rolling back the endpoint restarts the pods again
  zh:
    interrupts: Service 的更新
    title: 重启 kube-proxy
    what: >-
      替换仍使用旧 API 地址的 kube-proxy Pod。先单独替换第一个，之后逐批增加，上限为 --max-unavailable。在能登录的节点上，banister 会等到新进程报告收到端点的响应。
    why: >-
      kube-proxy 只在启动时读取 ConfigMap 和 /etc/hosts。无法连接 API 时，它的 Pod 仍是 Ready，但该节点上的 Service 会指向已不存在的 Pod。`kubectl rollout restart` 会一直等待失效节点上的 Pod。
    runbook: >-
      手册使用的是每台 worker 上的代理。
    verify: 替换后的每个 kube-proxy Pod 均已就绪。
    undo:
      short: 不需要：只做重启
      until: 不需要
      cost: 无；回滚端点时会再次重启这些 Pod
  questions:
    kube-proxy-without-api:
      answer: fixed
      en:
        ask: kube-proxy cannot reach the API. What happens to the Services on its node?
        choices:
          - They keep their old rules
          - They stop forwarding traffic
          - kubelet takes over updating them
        why: >-
          The rules remain in the kernel, so the problem becomes visible only when pods move.
      zh:
        ask: kube-proxy 无法连接 API。该节点上的 Service 会怎样？
        choices:
          - 继续按旧规则转发
          - 立即停止转发流量
          - 改由 kubelet 更新规则
        why: >-
          规则在内核中，会一直保留。因此只有 Pod 迁移后故障才会显现。

kubeadm.bypass:
  expected_seconds: 2
  en:
    title: Join through an existing master
    what: >-
      Points the cluster-info ConfigMap to an existing master. A later step changes it back to the endpoint.
    why: >-
      The endpoint is the new master's address, so it does not respond until that master has joined. However, kubeadm
      always connects to the server in cluster-info, regardless of the address it is given.
    runbook: >-
      The runbook does not use kubeadm.
    verify: cluster-info points to an existing master.
    undo:
      short: restores the old endpoint
      until: any time
      cost: no node can join
  zh:
    title: 通过现有 master 加入
    what: >-
      把一台现有 master 的地址写入 ConfigMap cluster-info。之后的步骤会在其中恢复端点。
    why: >-
      端点就是新 master 的地址，加入完成后才会响应。但无论给 kubeadm 什么地址，它都会连接 cluster-info 中的服务器。
    runbook: >-
      手册不使用 kubeadm。
    verify: cluster-info 指向一台现有 master。
    undo:
      short: 恢复原来的端点
      until: 随时
      cost: 节点无法加入
  questions:
    join-finds-api:
      answer: fixed
      en:
        ask: Where does `kubeadm join` find the address that kubelet will use?
        choices:
          - In the cluster-info ConfigMap
          - In the etcd member list
          - In the kubernetes Service
        why: >-
          kubeadm uses the address on its command line only to fetch this ConfigMap.
      zh:
        ask: "`kubeadm join` 从哪里得到 kubelet 要使用的地址？"
        choices:
          - ConfigMap cluster-info
          - etcd 的成员列表
          - Service kubernetes
        why: >-
          命令行上的地址只用来读取这个 ConfigMap。

kubeadm.endpoint-back:
  expected_seconds: 30
  with_workers: { host_batch: 10 }
  en:
    interrupts: kubectl logs and exec on new masters
    title: Use the old endpoint again
    what: >-
      Restores the endpoint in cluster-info, and writes it to the new masters' kubeconfigs. Then waits until the
      disconnected nodes renew their Leases and are Ready. Nothing is changed on those nodes.
    why: >-
      The new master has the old address and a certificate from the same CA. Kubelets and kube-proxy therefore trust it
      and reconnect automatically.
    runbook: >-
      The runbook does not cover replacing a master.
    verify: The original endpoint responds, and is in use again.
    undo:
      short: uses the address of an existing master again
      until: any time
      cost: kubelet on a new master can restart
  zh:
    interrupts: 新 master 上的 kubectl logs 和 exec
    title: 恢复使用原端点
    what: >-
      在 cluster-info 中恢复端点，并写入新 master 的 kubeconfig。然后等待此前无法连接 API 的节点续约 Lease 并变为 Ready。不会修改这些节点。
    why: >-
      新 master 使用原地址，证书也来自同一个 CA。因此 kubelet 和 kube-proxy 会接受它，并自行重新连接。
    runbook: >-
      手册没有替换 master 的步骤。
    verify: 原端点正常响应，并已重新启用。
    undo:
      short: 重新使用现有 master 的地址
      until: 随时
      cost: 新 master 上的 kubelet 可能重启
  questions:
    workers-return:
      answer: fixed
      en:
        ask: A new master has the address of the dead endpoint. What must you change on the workers?
        choices:
          - Nothing
          - The CA in their kubeconfigs
          - Their client certificates
        why: >-
          They trust the CA and the address, not a particular machine.
      zh:
        ask: 新 master 使用了失效端点的地址。需要在 worker 上修改什么？
        choices:
          - 什么都不用改
          - kubeconfig 中的 CA
          - 它们的客户端证书
        why: >-
          它们信任的是 CA 和地址，而不是某一台机器。

master.stop:
  expected_seconds: 35
  en:
    interrupts: its apiserver
    title: Stop control plane on {host}
    what: >-
      Moves the apiserver, controller-manager and scheduler manifests to the backup directory. Then waits until the
      apiserver has exited.
    why: >-
      An apiserver that has lost its etcd still accepts requests, but returns errors. It is therefore stopped before its
      etcd member is removed.
    runbook: >-
      The runbook does not cover removing a master.
    verify: No control plane runs on the host.
    undo:
      short: starts its control plane again
      until: the member is removed
      cost: its control plane starts again
  zh:
    interrupts: 该 apiserver
    title: 停止 {host} 的控制平面
    what: >-
      把 apiserver、controller-manager 和 scheduler 的清单移到备份目录。然后等待 apiserver 退出。
    why: >-
      apiserver 无法连接 etcd 时仍会接受请求，但只能返回错误。所以在移除成员之前先停止它。
    runbook: >-
      手册没有移除 master 的步骤。
    verify: 该主机不再运行控制平面。
    undo:
      short: 重新启动其控制平面
      until: 移除成员之前
      cost: 该主机的控制平面重新启动
  questions:
    master-stop:
      answer: fixed
      en:
        ask: Why is the apiserver stopped before its etcd member is removed?
        choices:
          - It would accept requests but return errors
          - etcd cannot remove a member that has clients
          - It would add the member back automatically
        why: >-
          A load balancer skips a closed port, but not an apiserver that returns errors.
      zh:
        ask: 为什么先停止 apiserver，再移除它的 etcd 成员？
        choices:
          - 否则它仍接受请求，但只返回错误
          - etcd 无法移除仍有客户端的成员
          - 否则它会自动重新添加该成员
        why: >-
          负载均衡器会跳过关闭的端口，但不会跳过返回错误的 apiserver。

leave.kubeconfigs:
  expected_seconds: 2
  en:
    title: Update kubeconfigs
    what: >-
      Updates the kubeconfigs that point to a removed master. Masters are pointed to their own address, and workers to
      their local proxy. If no node depends on kubeadm's endpoint, the endpoint is moved to another master.
    why: >-
      Kubeconfigs copied from the first master often still contain its address. They stop working when that master is
      removed.
    runbook: >-
      The runbook does not cover removing a master.
    verify: No kubeconfig on the masters points to a removed master.
    undo:
      short: restores the old files
      until: the member is removed
      cost: none
  zh:
    title: 更新 kubeconfig
    what: >-
      修改指向被移除 master 的 kubeconfig。master 改用自己的地址，worker 改用自己的代理。如果没有节点依赖 kubeadm 的端点，它会移到另一台 master。
    why: >-
      从第一台 master 复制的 kubeconfig 常带有它的地址。该 master 移除后，kubectl 就无法使用。
    runbook: >-
      手册没有移除 master 的步骤。
    verify: master 上没有 kubeconfig 指向已移除的 master。
    undo:
      short: 恢复旧文件
      until: 移除成员之前
      cost: 无
  questions:
    leave-kubeconfigs:
      answer: fixed
      en:
        ask: The kubeconfig on your laptop has the address of the removed master. What happens?
        choices:
          - kubectl fails until you change the address
          - kubectl fails over to one of the other masters
          - banister updates the address for you
        why: >-
          A kubeconfig has one address for a cluster, and banister changes only those on its hosts.
      zh:
        ask: 你电脑上的 kubeconfig 用的是被移除 master 的地址。会发生什么？
        choices:
          - 修改地址前 kubectl 无法使用
          - kubectl 会自动切换到其他 master
          - banister 会自动修改该地址
        why: >-
          kubeconfig 中每个集群只有一个地址，banister 只修改集群主机上的文件。

leave.proxies:
  expected_seconds: 30
  with_workers: { host_batch: 2 }
  en: &proxies-en
    interrupts: API from some workers
    title: Take old masters out of proxies
    what: >-
      Removes the old masters from nginx.conf on every worker, a few workers at a time. nginx validates each file first.
      If the old master is still running, nginx is reloaded. If it is dead, nginx is restarted to close hung
      connections.
    why: >-
      nginx keeps retrying a dead master. Each attempt delays a client.
    runbook: >-
      The runbook does not cover removing a master.
    verify: Each proxy uses the new file, and the API responds through it.
    undo:
      short: restores each proxy's old list
      until: the member is removed
      cost: each proxy restarts again
  zh: &proxies-zh
    interrupts: 部分 worker 的 API
    title: 从代理中删除旧 master
    what: >-
      分批从每台 worker 的 nginx.conf 中删除被移除的 master。nginx 会先测试每个文件。移除运行中的 master 时，它重新加载文件。移除已失效的 master 时，它会重启，以结束挂起的连接。
    why: >-
      nginx 会反复尝试已失效的 master。每次都有客户端要等待。
    runbook: >-
      手册没有移除 master 的步骤。
    verify: 每个代理都已使用新文件，且可通过它访问 API。
    undo:
      short: 恢复各代理原来的列表
      until: 移除成员之前
      cost: 每个代理再重启一次
  questions:
    leave-proxies: &proxies-question
      answer: fixed
      en:
        ask: What happens if a dead master stays in the proxy?
        choices:
          - Some connections are delayed
          - All requests from the worker fail
          - nginx deletes it from the file
        why: >-
          nginx skips a dead server only for a few seconds, then tries it again.
      zh:
        ask: 已失效的 master 留在代理中会怎样？
        choices:
          - 部分连接会出现延迟
          - 该 worker 的所有请求都失败
          - nginx 会把它从文件中删除
        why: >-
          nginx 只在几秒内跳过失效的服务器，之后会再次尝试。

leave.apiserver:
  expected_seconds: 10
  en: &apiserver-en
    interrupts: one apiserver at a time
    title: New etcd list on {host}
    what: >-
      Deletes the removed masters from --etcd-servers, then waits for the apiserver to restart. Its certificate is not
      changed.
    why: >-
      Up to version 1.15, an apiserver cannot start if the first etcd member in its list is down. Later versions keep
      retrying the old address.
    runbook: >-
      The runbook does not cover removing a master.
    verify: The apiserver runs with the new etcd list, and passes /readyz.
    undo:
      short: restores the old files, and restarts the apiserver
      until: the member is removed
      cost: this apiserver restarts again
  zh: &apiserver-zh
    interrupts: 每次一个 apiserver
    title: 更新 {host} 的 etcd 列表
    what: >-
      从 --etcd-servers 中删除被移除的 master，然后等待 apiserver 重启。证书不变。
    why: >-
      1.15 及更早的版本中，列表里第一个 etcd 失效时 apiserver 无法启动。之后的版本会不断尝试旧地址。
    runbook: >-
      手册没有移除 master 的步骤。
    verify: apiserver 已使用新的 etcd 列表，并通过 /readyz 检查。
    undo:
      short: 恢复旧文件并重启 apiserver
      until: 移除成员之前
      cost: 该 apiserver 再重启一次
  questions:
    leave-apiserver: &apiserver-question
      answer: fixed
      en:
        ask: How does an apiserver learn that an etcd member is gone?
        choices:
          - From its flags, when it restarts
          - From an update that etcd pushes to it
          - From the cluster's Node objects
        why: >-
          An apiserver reads its list of etcd members only at startup.
      zh:
        ask: apiserver 如何得知某个 etcd 成员已不存在？
        choices:
          - 重启时从启动参数读取
          - 由 etcd 推送新的成员列表
          - 从集群的 Node 列表读取
        why: >-
          apiserver 只在启动时读取 etcd 成员列表。

leave.calico:
  expected_seconds: 3
  en: &calico-en
    interrupts: new pod networking
    title: Take old members out of Calico
    what: >-
      Deletes the removed masters from Calico's ConfigMap, and from its files on each node. Running pods use the old
      list until they restart.
    why: >-
      Calico connects directly to etcd. It keeps retrying every address in its list.
    runbook: >-
      The runbook does not cover removing a master.
    verify: Calico's ConfigMap and files list the planned etcd members.
    undo:
      short: restores Calico's old list of members
      until: the member is removed
      cost: none
  zh: &calico-zh
    interrupts: 新 Pod 的网络
    title: 从 Calico 中删除旧成员
    what: >-
      从 Calico 的 ConfigMap 及其在每个节点上的文件中删除被移除的 master。运行中的 Pod 在重启之前仍使用旧列表。
    why: >-
      Calico 直接连接 etcd。它会不断尝试列表中的每个地址。
    runbook: >-
      手册没有移除 master 的步骤。
    verify: Calico 的 ConfigMap 和文件列出了计划中的 etcd 成员。
    undo:
      short: 恢复 Calico 原来的成员列表
      until: 移除成员之前
      cost: 无
  questions:
    leave-calico: &calico-question
      answer: fixed
      en:
        ask: Why does Calico's manifest change, too?
        choices:
          - Reapplying it would restore the old list
          - kubelet reads it every time a Calico pod starts
          - Calico's controllers watch the file for changes
        why: >-
          The manifest contains the ConfigMap.
      zh:
        ask: 为什么还要修改 Calico 的清单？
        choices:
          - 下次 kubectl apply 会恢复旧列表
          - kubelet 每次启动都会读取它
          - Calico 控制器会监视该文件的变化
        why: >-
          清单中包含该 ConfigMap。

leave.calico-pods:
  expected_seconds: 30
  with_workers: { pod_batch: 5 }
  en: &calico-pods-en
    interrupts: new pod networking
    title: Restart Calico with the new list
    what: >-
      Restarts Calico's pods in batches that double in size. Each batch must be Ready before the next one restarts.
    why: >-
      A pod reads the etcd member list only at startup. Until it restarts, it keeps trying to reach the removed masters.
    runbook: >-
      The runbook does not cover removing a master.
    verify: Calico's pods are Ready, and use the endpoints in the ConfigMap.
    undo:
      short: rolling back Calico's settings restarts the pods
      until: the member is removed
      cost: Calico's pods restart again
  zh: &calico-pods-zh
    interrupts: 新 Pod 的网络
    title: 用新列表重启 Calico
    what: >-
      重启 Calico 的 Pod，逐批增加。每个 Pod 就绪之后才重启下一批。
    why: >-
      Pod 只在启动时读取 etcd 成员列表。在此之前它会不断尝试被移除的 master。
    runbook: >-
      手册没有移除 master 的步骤。
    verify: Calico 的 Pod 均已就绪，并使用 ConfigMap 中的端点。
    undo:
      short: 回滚 Calico 配置时会再次重启 Pod
      until: 移除成员之前
      cost: Calico 的 Pod 再重启一次
  questions:
    leave-calico-pods: &calico-pods-question
      answer: fixed
      en:
        ask: What is delayed while the Calico pod on a node restarts?
        choices:
          - Networking for new pods on that node
          - Traffic of running pods on that node
          - Heartbeats from that node's kubelet
        why: >-
          The routes of running pods stay in the kernel.
      zh:
        ask: 某节点上的 Calico Pod 重启期间，哪一项会受到影响？
        choices:
          - 该节点上新 Pod 的网络
          - 该节点上已有 Pod 的流量
          - 该节点 kubelet 的心跳上报
        why: >-
          运行中的 Pod 的路由保留在内核中。

leave.etcd-conf:
  expected_seconds: 2
  en:
    title: Take old members out of etcd.conf
    what: >-
      Deletes the removed masters from --initial-cluster on each master. etcd does not restart.
    why: >-
      etcd ignores this list once it has data. However, the list must be correct when you rebuild a member.
    runbook: >-
      The runbook does not cover removing a master.
    verify: Each file lists the current members, and all of them are healthy.
    undo:
      short: restores the old files
      until: the member is removed
      cost: none
  zh:
    title: 从 etcd.conf 中删除旧成员
    what: >-
      从每台 master 的 --initial-cluster 中删除被移除的 master。etcd 不会重启。
    why: >-
      etcd 有数据时会忽略该列表。但重建成员时需要正确的列表。
    runbook: >-
      手册没有移除 master 的步骤。
    verify: 每个文件都列出当前成员，且所有成员均正常。
    undo:
      short: 恢复旧文件
      until: 移除成员之前
      cost: 无
  questions:
    leave-etcd-conf:
      answer: fixed
      en:
        ask: Does an old name in --initial-cluster bring a removed member back?
        choices:
          - No, membership is stored in etcd's data
          - Yes, the next time that etcd restarts
          - Yes, at the next leader election
        why: >-
          etcd reads this list only if its data directory is empty.
      zh:
        ask: --initial-cluster 中的旧名称会使已移除的成员重新加入吗？
        choices:
          - 不会，成员信息保存在数据中
          - 会，在 etcd 下次重启时
          - 会，在下次选举 leader 时
        why: >-
          etcd 只在数据目录为空时读取该列表。

leave.dead-proxies:
  expected_seconds: 30
  with_workers: { host_batch: 2 }
  en: *proxies-en
  zh: *proxies-zh
  questions:
    dead-proxies: *proxies-question

leave.dead-apiserver:
  expected_seconds: 10
  en: *apiserver-en
  zh: *apiserver-zh
  questions:
    dead-apiserver: *apiserver-question

leave.dead-calico:
  expected_seconds: 3
  en: *calico-en
  zh: *calico-zh
  questions:
    dead-calico: *calico-question

leave.dead-calico-pods:
  expected_seconds: 30
  with_workers: { pod_batch: 5 }
  en: *calico-pods-en
  zh: *calico-pods-zh
  questions:
    dead-calico-pods: *calico-pods-question

leave.etcd-pod:
  expected_seconds: 60
  en:
    interrupts: one apiserver at a time
    title: Restart etcd on {host}
    what: >-
      Writes the current members to --initial-cluster in etcd's manifest. Then waits until kubelet has restarted etcd,
      and the apiserver is healthy again.
    why: >-
      etcd ignores this flag once it has data. However, an outdated list would mislead anyone who has to rebuild a
      member.
    runbook: >-
      The runbook does not cover removing a master.
    verify: etcd runs with the new member list, and is healthy.
    undo:
      short: "not needed: the members stay the same"
      until: not needed
      cost: the old manifest stays in the backup directory
  zh:
    interrupts: 每次一个 apiserver
    title: 重启 {host} 上的 etcd
    what: >-
      把当前成员写入 etcd 清单的 --initial-cluster。然后等待 kubelet 重启 etcd，直到 apiserver 恢复健康。
    why: >-
      etcd 有数据时会忽略这个参数。但旧列表会误导需要重建成员的人。
    runbook: >-
      手册没有移除 master 的步骤。
    verify: etcd 已使用新的成员列表，且状态正常。
    undo:
      short: 不需要：成员不变
      until: 不需要
      cost: 旧清单保留在备份目录中
  questions:
    leave-etcd-pod:
      answer: fixed
      en:
        ask: Why does etcd restart, although it ignores this flag?
        choices:
          - kubelet recreates a pod whose manifest changes
          - etcd must rejoin after every membership change
          - A removal takes effect only after members restart
        why: >-
          kubelet does not interpret the flags. It recreates the pod whenever the manifest changes.
      zh:
        ask: etcd 会忽略这个参数，为什么还要重启？
        choices:
          - 清单变化时 kubelet 会重建 Pod
          - 每次成员变更后 etcd 都要重新加入
          - 移除成员要重启后才生效
        why: >-
          kubelet 不知道参数的含义。任何改动都会产生新的 Pod。

backup.external:
  expected_seconds: 10
  en:
    title: Snapshot the external etcd
    what: >-
      Saves a snapshot to this machine through the etcd API, with mode 0600. Verifies it against the SHA-256 checksum
      that etcd sends at the end of the stream.
    why: >-
      The next steps change the cluster. Using the API requires no login or tools on the etcd hosts.
    runbook: The runbook has no such step.
    verify: The snapshot matches the checksum that etcd sends with it.
    undo:
      short: "not needed: it only adds a backup"
      until: nothing to undo
      cost: none
  zh:
    title: 为外部 etcd 创建快照
    what: >-
      通过 etcd 的 API 把快照保存到本机，权限为 0600。与 etcd 在末尾发送的 SHA-256 比对。
    why: >-
      后续步骤会变更集群。使用 API 无需登录 etcd 主机，也不需要其上的工具。
    runbook: 手册中没有这一步。
    verify: 快照与 etcd 随附的校验和一致。
    undo:
      short: 不需要：只新增备份
      until: 无需回滚
      cost: 无
  questions:
    backup-external:
      answer: fixed
      en:
        ask: etcd runs on dedicated hosts. Where is the cluster's data stored?
        choices:
          - Only on the etcd hosts
          - Only on the masters
          - On both the etcd hosts and the masters
        why: >-
          The apiserver is stateless. With external etcd, a master holds only keys and configuration.
      zh:
        ask: etcd 运行在独立的主机上。集群的数据在哪里？
        choices:
          - 只在 etcd 主机上
          - 只在 master 上
          - etcd 主机和 master 上各有一份
        why: >-
          apiserver 不存储数据。这样的 master 只有密钥和配置。

kubeadm.programs:
  expected_seconds: 15
  en:
    title: Copy binaries to {host}
    what: >-
      Copies kubeadm, kubelet with its unit, kubectl and crictl from an existing master. A host without CNI
      plugins gets those, too. Creates the users that own the directories.
    why: >-
      These binaries were not installed from packages on the existing masters. Copying them keeps the versions and paths
      the same.
    runbook: The runbook has no such step.
    verify: The binaries and units match those of the source master.
    undo:
      short: removes the binaries and the users
      until: kubelet runs on this host
      cost: none
  zh:
    title: 向 {host} 复制二进制文件
    what: >-
      从现有 master 复制 kubeadm、kubelet 及其 unit、kubectl 和 crictl。主机缺少 CNI 插件时一并复制，并创建相关目录的属主用户。
    why: >-
      master 上的这些二进制文件不是由软件包安装的。副本的版本和路径都相同。
    runbook: 手册中没有这一步。
    verify: 二进制文件和 unit 与源 master 一致。
    undo:
      short: 删除二进制文件和用户
      until: kubelet 在这台主机上运行之前
      cost: 无
  questions:
    kubeadm-programs:
      answer: fixed
      en:
        ask: Why not install the newest kubelet instead?
        choices:
          - kubelet must not be newer than the apiserver
          - kubelet must match the minor version of etcd
          - A newer kubelet would upgrade the control plane
        why: >-
          Kubernetes supports kubelets that are older than the apiserver, but not newer ones.
      zh:
        ask: 为什么不直接安装最新的 kubelet？
        choices:
          - kubelet 不能比 apiserver 新
          - kubelet 的次版本必须与 etcd 一致
          - 新版 kubelet 会自动升级控制平面
        why: >-
          Kubernetes 支持比 apiserver 旧的 kubelet，不支持更新的。

etcd.kubelet:
  expected_seconds: 5
  en:
    title: "Start kubelet on {host}"
    what: >-
      Copies the kubelet configuration from another etcd host, and starts kubelet. It does not connect to an apiserver,
      so the host does not become a node.
    why: >-
      etcd runs as a static pod on the other hosts. Static pods require kubelet.
    runbook: The runbook has no such step.
    verify: kubelet is running.
    undo:
      short: stops kubelet, and restores its files
      until: the host joins etcd
      cost: none
  zh:
    title: "启动 {host} 的 kubelet"
    what: >-
      从另一台 etcd 主机复制 kubelet 的配置并启动它。它不连接 API，所以这台主机不会成为节点。
    why: >-
      其他主机上的 etcd 是静态 Pod。只有 kubelet 能启动它。
    runbook: 手册中没有这一步。
    verify: kubelet 正在运行。
    undo:
      short: 停止 kubelet 并恢复其文件
      until: 这台主机成为成员之前
      cost: 无
  questions:
    etcd-kubelet:
      answer: fixed
      en:
        ask: "Does this host appear in `kubectl get nodes`?"
        choices:
          - No, its kubelet has no kubeconfig
          - Yes, every kubelet registers a Node
          - Yes, but it stays NotReady
        why: >-
          A kubelet without a kubeconfig only runs the manifests on its own host.
      zh:
        ask: "这台主机会出现在 `kubectl get nodes` 中吗？"
        choices:
          - 不会，它的 kubelet 没有 kubeconfig
          - 会，每个 kubelet 都会注册 Node
          - 会，但状态一直是 NotReady
        why: >-
          没有 kubeconfig 的 kubelet 只运行本机的清单。

etcd.own-certs:
  expected_seconds: 8
  en:
    title: "Certificates for {host}"
    what: >-
      Issues this host's own etcd certificates, with new keys. Copies the files that all members share.
    why: >-
      Each certificate needs only the address of its own host, so the other members keep their certificates and do not
      restart. A file named after the first master may be in use by all apiservers, so it is copied as well.
    runbook: The runbook has no such step.
    verify: The host has its own certificates, and the files that members share.
    undo:
      short: removes the certificates and keys
      until: the host joins etcd
      cost: none
  zh:
    title: "为 {host} 签发证书"
    what: >-
      使用新密钥和该主机的名称，签发其专用的 etcd 证书。复制所有成员共用的文件。
    why: >-
      证书只需要包含所在主机的地址。所以其他成员保留原证书，也不重启。所有 apiserver 可能都在使用以第一台 master 命名的文件，所以也会复制它。
    runbook: 手册中没有这一步。
    verify: 该主机已有自己的证书以及各成员共用的文件。
    undo:
      short: 删除证书和密钥
      until: 这台主机成为成员之前
      cost: 无
  questions:
    etcd-own-certs:
      answer: fixed
      en:
        ask: Do the other members' certificates need the new address?
        choices:
          - No, each needs only its own address
          - Yes, or they reject the new member
          - Only the leader's certificate does
        why: >-
          A member checks only that its peer's certificate is signed by the CA and contains that peer's address.
      zh:
        ask: 其他成员的证书必须加上新地址吗？
        choices:
          - 不必，各自只需要自己的地址
          - 必须，否则会拒绝新成员
          - 只有 leader 的证书需要
        why: >-
          成员检查对方的 CA，以及对方的证书是否包含对方的地址。

etcd.share-certs:
  expected_seconds: 3
  en:
    title: Copy new certificates to members
    what: >-
      Copies the certificates and keys of the new members to all others. Nothing restarts.
    why: >-
      In this cluster, every member stores the certificates of all members. If the installer finds any missing, it
      reissues all certificates and restarts etcd.
    runbook: The runbook has no such step.
    verify: Each member has the certificates of all members.
    undo:
      short: removes the copies
      until: any time
      cost: none
  zh:
    title: 向成员复制新证书
    what: >-
      把新成员的证书和密钥复制到其他所有成员。不重启任何组件。
    why: >-
      在这个集群中，每个成员都有全部成员的文件。安装工具发现缺少文件时会重新签发所有证书，并重启 etcd。
    runbook: 手册中没有这一步。
    verify: 每个成员都有全部成员的证书。
    undo:
      short: 删除副本
      until: 随时可以
      cost: 无
  questions:
    etcd-share-certs:
      answer: fixed
      en:
        ask: What are these copies needed for?
        choices:
          - The next run of the installer
          - Authenticating the new member
          - Electing a new etcd leader
        why: >-
          etcd needs only the CA to accept a member.
      zh:
        ask: 这些副本有什么用途？
        choices:
          - 供安装工具下次运行时使用
          - 供 etcd 认证新成员
          - 供 etcd 选举 leader
        why: >-
          etcd 只需要 CA 就能接受成员。

hosts.names:
  expected_seconds: 2
  en: &names-en
    title: Update /etc/hosts
    what: >-
      Updates the marked block in /etc/hosts on all hosts, adding new hosts and deleting removed ones. New hosts receive
      the whole block. Other lines are not changed.
    why: >-
      The hosts in this cluster resolve each other's names through this block. An apiserver may need it to reach a
      node's kubelet.
    runbook: The runbook has no such step.
    verify: /etc/hosts is up to date on all reachable hosts.
    undo:
      short: restores the old files
      until: any time
      cost: none
  zh: &names-zh
    title: 更新 /etc/hosts
    what: >-
      在所有主机的 /etc/hosts 标记块中加入新主机，并删除被移除的主机。新主机上会写入完整的标记块。其他行保持不变。
    why: >-
      这个集群的主机通过该块互相解析。apiserver 可能需要它来找到节点的 kubelet。
    runbook: 手册中没有这一步。
    verify: 所有可连接主机的 /etc/hosts 均已更新。
    undo:
      short: 恢复旧文件
      until: 随时可以
      cost: 无
  questions:
    hosts-names: &names-question
      answer: fixed
      en:
        ask: An apiserver cannot resolve the name of a node. What can fail?
        choices:
          - kubectl logs for pods on that node
          - Scheduling new pods onto that node
          - Heartbeats from that node's kubelet
        why: >-
          For logs, the apiserver connects to kubelet. By default, it uses the name of the node.
      zh:
        ask: apiserver 无法解析某个节点的名称。什么可能失败？
        choices:
          - 查看该节点上 Pod 的日志
          - 向该节点调度新的 Pod
          - 该节点 kubelet 的心跳上报
        why: >-
          获取日志时 apiserver 会连接 kubelet。默认使用节点的名称。

leave.names:
  expected_seconds: 2
  en: *names-en
  zh: *names-zh
  questions:
    leave-names: *names-question

kubeadm.lists:
  expected_seconds: 3
  en:
    title: Update kubeadm's settings
    what: >-
      Writes the current etcd members and masters to the kubeadm-config ConfigMap. Also updates kubeadm's files on the
      hosts. Nothing restarts.
    why: >-
      kubeadm does not manage this etcd, and reads its members only from these settings. The next upgrade writes that
      list to each apiserver's manifest.
    runbook: The runbook has no such step.
    verify: kubeadm's settings list the current members and masters.
    undo:
      short: restores the ConfigMap and the files
      until: any time
      cost: none
  zh:
    title: 更新 kubeadm 的配置
    what: >-
      把当前的 etcd 成员和 master 写入 ConfigMap kubeadm-config。主机上 kubeadm 的文件也同样更新。不重启任何组件。
    why: >-
      这个 etcd 不由 kubeadm 运行，kubeadm 只从这些配置得知其成员。下次升级会把它们写入每个 apiserver。
    runbook: 手册中没有这一步。
    verify: kubeadm 的配置列出了当前的成员和 master。
    undo:
      short: 恢复 ConfigMap 和文件
      until: 随时可以
      cost: 无
  questions:
    kubeadm-lists:
      answer: fixed
      en:
        ask: When would an outdated list in kubeadm-config cause problems?
        choices:
          - At the next upgrade or join
          - At the next apiserver restart
          - At the next etcd restart
        why: >-
          No running component reads these settings. kubeadm generates the manifests from them.
      zh:
        ask: kubeadm-config 中的旧列表什么时候会造成问题？
        choices:
          - 下次升级或加入节点时
          - apiserver 下次重启时
          - etcd 下次重启时
        why: >-
          运行中的组件不读取这些配置。kubeadm 根据它们生成清单。

kube.proxy:
  expected_seconds: 3
  en:
    title: "Start the proxy on {host}"
    what: >-
      Copies nginx and its unit from an existing master, configures it with all masters, and starts it. It accepts only
      local connections.
    why: >-
      kubelet, the scheduler and the controller-manager of each master reach the API through this proxy. It must
      run before they start.
    runbook: The runbook has no such step.
    verify: The proxy is running, and lists the masters.
    undo:
      short: stops the proxy, and removes its files
      until: kubelet runs on this host
      cost: none
  zh:
    title: "启动 {host} 的代理"
    what: >-
      从现有 master 复制 nginx 及其 unit，配置全部 master 的地址后启动。代理只接受本机连接。
    why: >-
      每台 master 的 kubelet、scheduler 和 controller-manager 都通过这个代理访问 API。它必须先于它们运行。
    runbook: 手册中没有这一步。
    verify: 代理正在运行，并列出了各台 master。
    undo:
      short: 停止代理并删除其文件
      until: kubelet 在这台主机上运行之前
      cost: 无
  questions:
    kube-proxy:
      answer: fixed
      en:
        ask: The API responds through this proxy. Is the apiserver on this host healthy?
        choices:
          - You cannot tell from this test
          - Yes, or the request would have failed
          - No, the proxy is only a fallback
        why: >-
          The proxy can forward to any master. To test an apiserver, connect directly to its host's address.
      zh:
        ask: API 通过这个代理有响应。这台主机上的 apiserver 正常吗？
        choices:
          - 仅凭这一点无法确定
          - 正常，否则请求会失败
          - 不正常，故障时才会用到代理
        why: >-
          代理可以选择任何一台 master。要在主机自己的地址上测试 apiserver。

leave.calico-reach:
  expected_seconds: 30
  en:
    interrupts: new pod networking
    title: Update Calico's can-reach address
    what: >-
      Changes `can-reach` in Calico's DaemonSet from a removed master to a remaining one. Kubernetes then performs a
      rolling update of the pods.
    why: >-
      Calico detects a node's address from the interface that routes to this master. The old address could later be
      reassigned to a different network.
    runbook: The runbook has no such step.
    verify: Calico's DaemonSet no longer names a removed master.
    undo:
      short: "not needed: the new value stays valid"
      until: nothing to undo
      cost: none
  zh:
    interrupts: 新 Pod 的网络
    title: 更新 Calico 的 can-reach 地址
    what: >-
      把 Calico DaemonSet 的 `can-reach` 中被移除的 master 换成保留的 master。随后 Kubernetes 依次替换其 Pod。
    why: >-
      Calico 使用通向这台 master 的网卡的地址。旧地址以后可能被移到其他网络。
    runbook: 手册中没有这一步。
    verify: Calico 的 DaemonSet 不再引用已移除的 master。
    undo:
      short: 不需要：新值仍然正确
      until: 无需回滚
      cost: 无
  questions:
    leave-calico-reach:
      answer: fixed
      en:
        ask: "What does Calico do with the address in `can-reach`?"
        choices:
          - It looks up the route to that address
          - It stores its data at that address
          - It uses that address as a gateway
        why: >-
          The route shows which of the node's interfaces is on the cluster network.
      zh:
        ask: "Calico 如何使用 `can-reach` 中的地址？"
        choices:
          - 查找到该地址的路由
          - 把数据存储到该地址
          - 把该地址用作网关
        why: >-
          路由表明节点的哪块网卡属于集群的网络。

members.apiserver:
  expected_seconds: 40
  en:
    interrupts: one apiserver
    title: "Update apiserver on {host}"
    what: >-
      Writes the current members to --etcd-servers of one apiserver, which restarts. Waits until it is healthy. Its
      certificate is not changed.
    why: >-
      An apiserver uses only the members in this flag. With an outdated list, it may be unable to reach etcd even though
      etcd has quorum.
    runbook: The runbook has no such step.
    verify: The apiserver runs with the new etcd list, and passes /readyz.
    undo:
      short: restores the old list
      until: any time
      cost: the apiserver restarts again
  zh:
    interrupts: 一个 apiserver
    title: "更新 {host} 的 apiserver"
    what: >-
      把当前成员写入一个 apiserver 的 --etcd-servers，它会重启。等待它恢复健康。证书保持不变。
    why: >-
      apiserver 只使用该参数中的成员。列表过时后，即使 etcd 有 quorum，它也可能无法连接。
    runbook: 手册中没有这一步。
    verify: apiserver 已使用新的 etcd 列表，并通过 /readyz 检查。
    undo:
      short: 恢复旧列表
      until: 随时可以
      cost: apiserver 再次重启
  questions:
    members-apiserver:
      answer: fixed
      en:
        ask: Does an apiserver discover a new etcd member automatically?
        choices:
          - No, it uses only --etcd-servers
          - Yes, it asks the etcd leader
          - Yes, it watches kubeadm-config
        why: >-
          It reads --etcd-servers at startup, and never asks etcd for the members.
      zh:
        ask: apiserver 会自动发现新的 etcd 成员吗？
        choices:
          - 不会，它只使用启动参数
          - 会，从 leader 得知
          - 会，从 kubeadm-config 得知
        why: >-
          它在启动时读取 --etcd-servers，从不向 etcd 查询成员。

leave.dead-members:
  expected_seconds: 40
  en: *apiserver-en
  zh: *apiserver-zh
  questions:
    leave-dead-members: *apiserver-question

members.calico:
  expected_seconds: 3
  en: *endpoints-en
  zh: *endpoints-zh
  questions:
    members-calico: *endpoints-question

members.calico-pods:
  expected_seconds: 30
  with_workers: { pod_batch: 5 }
  en: *agents-en
  zh: *agents-zh
  questions:
    members-calico-pods: *agents-question

kubeadm.own-api:
  expected_seconds: 3
  en:
    title: Point {host} to its own API
    what: >-
      Points the new master's kubeconfigs to its own address. Restarts any of its components that were using a different
      master.
    why: >-
      kubeadm writes its endpoint to these files, and in this cluster the endpoint is a single master. The new master
      must keep working if that master fails.
    runbook: The runbook has no such step.
    verify: The host's kubeconfigs depend on no other master.
    undo:
      short: restores the old files
      until: any time
      cost: the same components restart
  zh:
    title: "让 {host} 使用自己的 API"
    what: >-
      把新 master 的地址写入它的 kubeconfig。重启其中使用了其他 master 的组件。
    why: >-
      kubeadm 会把端点写入这些文件，而本集群的端点只指向一台 master。那台 master 故障时，新 master 必须仍能工作。
    runbook: 手册中没有这一步。
    verify: 该主机的 kubeconfig 不依赖其他 master。
    undo:
      short: 恢复旧文件
      until: 随时可以
      cost: 相同的组件会重启
  questions:
    kubeadm-own-api:
      answer: fixed
      en:
        ask: The kubelet of a master uses the API of another master. What happens when that one fails?
        choices:
          - Both nodes become NotReady
          - kubelet fails over to a third master
          - Only the failed node becomes NotReady
        why: >-
          A kubeconfig has one address, and kubelet tries no other.
      zh:
        ask: 一台 master 的 kubelet 使用另一台 master 的 API。那台故障时会怎样？
        choices:
          - 两个节点都变为 NotReady
          - kubelet 会切换到第三台 master
          - 只有故障节点变为 NotReady
        why: >-
          kubeconfig 只有一个地址，kubelet 不会尝试其他地址。

leave.calico-controllers:
  expected_seconds: 10
  en:
    interrupts: network policy updates
    title: Restart Calico's controllers
    what: >-
      Restarts the Deployment calico-kube-controllers, as `kubectl rollout restart` does. Waits until its new pod
      is Ready.
    why: >-
      The controller reads the etcd member list only at startup. After a few masters have been replaced, none of the
      members in its list would exist.
    runbook: The runbook has no such step.
    verify: No Calico controller runs with the old member list.
    undo:
      short: "not needed: it only restarts a pod"
      until: nothing to undo
      cost: none
  zh:
    interrupts: 网络策略的变更
    title: 重启 Calico 的控制器
    what: >-
      像 `kubectl rollout restart` 一样重启 Deployment calico-kube-controllers。等待新 Pod 就绪。
    why: >-
      控制器只在启动时读取 etcd 成员列表。多次替换 master 后，列表中的成员可能都已不存在。
    runbook: 手册中没有这一步。
    verify: 没有 Calico 控制器仍在使用旧的成员列表。
    undo:
      short: 不需要：只重启一个 Pod
      until: 无需回滚
      cost: 无
  questions:
    leave-calico-controllers:
      answer: fixed
      en:
        ask: A pod reads an environment variable from a ConfigMap. When does it see a new value?
        choices:
          - The next time it starts
          - Within about a minute
          - As soon as the ConfigMap is saved
        why: >-
          The environment of a process never changes. Only mounted files do.
      zh:
        ask: Pod 的环境变量来自 ConfigMap。它什么时候看到新值？
        choices:
          - 下次启动时
          - 大约一分钟之内
          - ConfigMap 保存后立即生效
        why: >-
          进程的环境变量不会改变。只有挂载的文件会更新。

repair.files:
  expected_seconds: 5
  en:
    title: Repair the files of {host}
    what: >-
      Replaces missing and faulty files. Each one is issued from the CA, copied from a healthy master, or taken from a
      backup. The old files are kept as rollback copies.
    why: >-
      A running component may still have the correct contents in memory, but would fail the next time it starts. The
      files are therefore repaired before anything is restarted.
    runbook: The runbook has no such step.
    interrupts: a static pod that gets a new manifest
    verify: Each file has the planned checksum, owner and mode.
    undo:
      short: restores the replaced files
      until: one of the files changes again
      cost: restores the faulty files; files that had been missing are kept
  zh:
    title: 修复 {host} 的文件
    what: >-
      替换缺失或有问题的文件：用 CA 重新签发、从正常的 master 复制，或从备份中取回。旧文件会保留为回滚副本。
    why: >-
      正在运行的组件在内存中可能还有正确的内容，但下次启动会失败。因此要先修复文件，再重启。
    runbook: 手册中没有这一步。
    interrupts: 清单被替换的静态 Pod
    verify: 每个文件的校验和、属主和权限都与计划一致。
    undo:
      short: 恢复被替换的文件
      until: 这些文件再次变更之前
      cost: 恢复有问题的文件；原先缺失的文件会保留
  questions:
    repair-latent:
      answer: fixed
      en:
        ask: The apiserver's key was deleted, but the API still works. Why?
        choices:
          - The process has the key in memory
          - etcd keeps a copy of the key for it
          - kubelet writes the key again when needed
        why: It read the key at startup. Its next start would fail.
      zh:
        ask: apiserver 的私钥已被删除，但 API 仍然可用。为什么？
        choices:
          - 进程的内存中还有私钥
          - etcd 为它保存了私钥的副本
          - kubelet 会在需要时重新写入私钥
        why: 它在启动时读取了私钥，下次启动就会失败。

repair.moves:
  expected_seconds: 5
  en:
    title: Move or copy files on {host}
    what: >-
      Moves duplicate manifests and damaged checkpoints to the rollback copies, and copies missing CNI plugins from another
      node. Nothing is deleted.
    why: >-
      kubelet reads every file among the manifests, and does not start with a damaged checkpoint. Without its CNI plugin, a
      node cannot create pods.
    runbook: The runbook has no such step.
    interrupts: a static pod that loses a manifest
    verify: Each moved file is gone, and each copy has the checksum of its source.
    undo:
      short: moves manifests back, removes copies
      until: one of the files changes again
      cost: the fault returns; a damaged checkpoint stays among the rollback copies
  zh:
    title: 移动或复制 {host} 上的文件
    what: >-
      把重复的清单和损坏的检查点移入回滚副本，并从其他节点复制缺失的 CNI 插件。不会删除任何文件。
    why: >-
      kubelet 会读取清单目录中的每个文件，检查点损坏时则无法启动。缺少 CNI 插件的节点无法创建 Pod。
    runbook: 手册中没有这一步。
    interrupts: 清单被移走的静态 Pod
    verify: 被移动的文件已不在原处，每个副本的校验和与来源一致。
    undo:
      short: 移回清单，删除复制的文件
      until: 这些文件再次变更之前
      cost: 故障会重现；损坏的检查点仍留在回滚副本中
  questions:
    repair-duplicate:
      answer: fixed
      en:
        ask: Which files in the manifests directory does kubelet ignore?
        choices:
          - Those that begin with a dot
          - Those that end in .bak or .orig
          - Those that root does not own
        why: The ending does not matter, so a backup copy is a second manifest.
      zh:
        ask: kubelet 会忽略清单目录中的哪些文件？
        choices:
          - 名称以点开头的文件
          - 以 .bak 或 .orig 结尾的文件
          - 属主不是 root 的文件
        why: 后缀不起作用，因此备份副本就是第二份清单。

repair.objects:
  expected_seconds: 5
  en:
    title: Restore API objects
    what: >-
      Creates missing objects of the control plane and its add-ons again, and reverts edits that explain a fault. It then
      deletes the pods of such an add-on that would not recover by themselves.
    why: >-
      A component keeps its permissions and some of its configuration in the API. Without them, it fails even if all of its
      files are intact.
    runbook: The runbook has no such step.
    interrupts: pods of an add-on that is reverted
    verify: Each object exists and has the restored content.
    undo:
      short: deletes new objects, restores edited ones
      until: one of the objects changes again
      cost: the fault returns
  zh:
    title: 恢复 API 对象
    what: >-
      重新创建控制平面及其插件缺失的对象，并回滚导致故障的修改。随后删除这些插件中无法自行恢复的 Pod。
    why: >-
      即使文件全部完好，组件缺少权限或配置时也无法工作。
    runbook: 手册中没有这一步。
    interrupts: 被还原的插件的 Pod
    verify: 每个对象都存在，且内容已恢复。
    undo:
      short: 删除新建的对象，还原被修改的对象
      until: 这些对象再次变更之前
      cost: 故障会重现
  questions:
    repair-configmap:
      answer: fixed
      en:
        ask: The ConfigMap of kube-proxy was deleted. When does kube-proxy fail?
        choices:
          - At the next start of its pod
          - Immediately
          - Never
        why: A running pod keeps the files of its volume, but kubelet cannot mount them for a new one.
      zh:
        ask: kube-proxy 的 ConfigMap 被删除了。kube-proxy 何时会失败？
        choices:
          - 其 Pod 下次启动时
          - 立即
          - 永远不会
        why: 运行中的 Pod 会保留卷中的文件，但 kubelet 无法为新 Pod 挂载它们。

repair.pods:
  expected_seconds: 5
  en:
    title: Restart the network plugin
    what: >-
      Deletes the pod of the network plugin on each node that has lost its network configuration, a plugin binary or a route.
      Its DaemonSet then starts a new one.
    why: >-
      A network plugin installs its files and its routes when its pod starts. A pod that keeps running may not notice that
      they are gone.
    runbook: The runbook has no such step.
    interrupts: the pod network of these nodes, briefly
    verify: The pods are deleted, and the next check tests the network.
    undo:
      short: "not needed: a new pod starts"
      until: nothing to undo
      cost: none
  zh:
    title: 重启网络插件
    what: >-
      在丢失了网络配置、插件二进制文件或路由的节点上删除网络插件的 Pod，随后其 DaemonSet 会启动新的 Pod。
    why: >-
      网络插件在 Pod 启动时安装文件和路由。持续运行的 Pod 可能发现不了它们已经丢失。
    runbook: 手册中没有这一步。
    interrupts: 这些节点的 Pod 网络（短暂中断）
    verify: 这些 Pod 已删除，下一次检查会测试网络。
    undo:
      short: 无需回滚：会启动新的 Pod
      until: 无需回滚
      cost: 无
  questions:
    repair-network-pod:
      answer: fixed
      en:
        ask: The directory /etc/cni/net.d of a node is empty. Which pods can still start there?
        choices:
          - Those with hostNetwork
          - Only the static pods
          - Those that had run there before
        why: Such a pod needs no address of its own, which is how the network plugin itself can start.
      zh:
        ask: 某个节点的 /etc/cni/net.d 目录为空。哪些 Pod 仍能在该节点上启动？
        choices:
          - 使用 hostNetwork 的 Pod
          - 只有静态 Pod
          - 以前曾经在这个节点上运行过的 Pod
        why: 这类 Pod 不需要自己的地址，网络插件本身也正是这样启动的。

repair.services:
  expected_seconds: 20
  en:
    title: Start the components of {host}
    what: >-
      Starts the components that are down, and restarts those that have loaded a faulty file or do not respond. It also
      enables the units that would not start at boot.
    why: >-
      After repeated failures, systemd gives up and kubelet waits for up to five minutes. Most components read their
      files only at startup.
    runbook: The runbook has no such step.
    interrupts: the components that restart
    verify: Running processes are listed, and the next check tests them.
    undo:
      short: "not needed: it only starts components"
      until: nothing to undo
      cost: none
  zh:
    title: 启动 {host} 的组件
    what: >-
      启动已停止的组件，并重启已加载错误文件或没有响应的组件。同时启用不会开机启动的 unit。
    why: >-
      多次失败后，systemd 会放弃，kubelet 最长会等待五分钟。多数组件只在启动时读取文件。
    runbook: 手册中没有这一步。
    interrupts: 被重启的组件
    verify: 本步骤列出正在运行的进程，随后的检查会验证它们。
    undo:
      short: 不需要：只启动组件
      until: 无需回滚
      cost: 无
  questions:
    repair-back-off:
      answer: fixed
      en:
        ask: What happens to running pods when kubelet restarts?
        choices:
          - They keep running
          - They restart with it
          - They move to other nodes
        why: The container runtime keeps them running.
      zh:
        ask: kubelet 重启时，正在运行的 Pod 会怎样？
        choices:
          - 继续运行
          - 随之重启
          - 迁移到其他节点
        why: 容器运行时会让它们继续运行。

repair.remove-member:
  expected_seconds: 10
  permanent: true
  en:
    title: Remove {host} from etcd
    what: >-
      Stops etcd on this host and removes its member. Its data stays on the disk, and the next step adds the host again.
    why: >-
      A member that has lost its data must get a new ID, or it could forget writes that it has acknowledged. The other
      members have all the data.
    runbook: The runbook has no such step.
    interrupts: the API on this host
    verify: etcd no longer lists the old member.
    undo:
      short: "none: the next step adds it again"
      until: never
      cost: the host can only join as a new member
  zh:
    title: 将 {host} 移出 etcd
    what: >-
      停止该主机上的 etcd 并移除其成员。数据仍留在磁盘上，下一步会重新加入该主机。
    why: >-
      丢失数据的成员必须使用新的 ID，否则可能遗忘已确认的写入。其他成员拥有全部数据。
    runbook: 手册中没有这一步。
    interrupts: 该主机上的 API
    verify: etcd 的成员列表中不再有旧成员。
    undo:
      short: 无：下一步会重新加入
      until: 不能回滚
      cost: 该主机只能作为新成员加入
  questions:
    repair-new-id:
      answer: fixed
      en:
        ask: Why must a member that has lost its data be removed before it rejoins?
        choices:
          - It needs a new member ID
          - Its certificates have to be replaced
          - The leader has to be elected again
        why: The leader expects the old member to have the writes that it has acknowledged.
      zh:
        ask: 为什么要先移除没有数据的成员，再启动它？
        choices:
          - 它需要新的成员 ID
          - 需要替换它的证书
          - 需要重新选举 leader
        why: leader 认为旧成员拥有它已确认的写入。

repair.rejoin:
  expected_seconds: 30
  en:
    title: Rejoin {host} to etcd
    what: >-
      Moves the old data aside, adds the host as a new member, and starts etcd there. It gets the data from the leader.
    why: >-
      The other members have quorum and all the data, so nothing is lost and no restore is needed. The API stays
      available on the other masters.
    runbook: The runbook has no such step.
    verify: The member catches up with the leader and is a healthy voter.
    undo:
      short: "none: the old data stays on the host"
      until: never
      cost: etcd rejects the removed member and its data
  zh:
    title: 将 {host} 重新加入 etcd
    what: >-
      移走并保留旧数据，将该主机作为新成员加入并启动 etcd。它会从 leader 获取数据。
    why: >-
      其他成员具备 quorum 和全部数据，因此不会丢失数据，也无需恢复。其他 master 上的 API 保持可用。
    runbook: 手册中没有这一步。
    verify: 该成员已追上 leader，并且是正常的 voter。
    undo:
      short: 无：旧数据保留在主机上
      until: 不能回滚
      cost: etcd 会拒绝已移除的成员及其数据
  questions:
    repair-no-loss:
      answer: fixed
      en:
        ask: Which writes are lost when one damaged member rejoins?
        choices:
          - None of the committed writes
          - Those since the last backup
          - Those that arrived through this master
        why: The healthy members have every committed write.
      zh:
        ask: 一个损坏的成员重新加入时，会丢失哪些写入？
        choices:
          - 已提交的写入都不会丢失
          - 上次备份之后的写入
          - 经由该 master 的写入
        why: 正常的成员拥有所有已提交的写入。

repair.verify:
  expected_seconds: 20
  en:
    title: Check the cluster again
    what: >-
      Repeats the check while components are still starting. It changes nothing.
    why: >-
      One fault can hide another, so the repair ends only when a fresh check finds that the cluster works. A running
      process alone does not prove that.
    runbook: The runbook has no such step.
    verify: The check finds no component that is still starting.
    undo:
      short: "not needed: it only reads"
      until: nothing to undo
      cost: none
  zh:
    title: 重新检查集群
    what: >-
      在组件启动期间反复检查。不做任何变更。
    why: >-
      一个故障可能掩盖另一个故障，因此只有重新检查确认集群正常后，修复才结束。仅凭进程在运行并不能证明这一点。
    runbook: 手册中没有这一步。
    verify: 检查未发现仍在启动的组件。
    undo:
      short: 不需要：只读取
      until: 无需回滚
      cost: 无

verify.canary:
  expected_seconds: 10
  en:
    title: Start a test pod
    what: >-
      Creates the Deployment banister-canary in kube-system, waits for its pod, reads its log, and deletes it again. The
      pod runs the sandbox image that its node already has, without any privileges.
    why: >-
      Running processes do not prove that the cluster works. This pod needs the API, the controllers, the scheduler, a
      kubelet, the container runtime and the network plugin.
    runbook: The runbook has no such step.
    verify: The pod starts with a pod network address, and its log can be read.
    undo:
      short: deletes the test pod if the run was killed
      until: until the step ends, which deletes the pod itself
      cost: none
  zh:
    title: 启动测试 Pod
    what: >-
      在 kube-system 中创建 Deployment banister-canary，等待其 Pod 启动，读取日志，然后将其删除。该 Pod 使用节点上已有的沙箱镜像，没有任何特权。
    why: >-
      进程在运行并不能证明集群正常。这个 Pod 需要 API、控制器、调度器、kubelet、容器运行时和网络插件都正常工作。
    runbook: 手册中没有这一步。
    verify: Pod 启动并获得 Pod 网络地址，且日志可读。
    undo:
      short: 如果任务被强制终止，则删除测试 Pod
      until: 该步骤结束之前；结束时会自行删除 Pod
      cost: 无
  questions:
    canary-deployment:
      answer: fixed
      en:
        ask: Why does the test create a Deployment instead of a bare pod?
        choices:
          - It also needs the controller-manager
          - A bare pod gets no network address
          - A bare pod has no log
        why: Only the controllers turn a Deployment into a pod.
      zh:
        ask: 为什么测试创建的是 Deployment，而不是单独的 Pod？
        choices:
          - 它还需要 controller-manager
          - 单独的 Pod 没有网络地址
          - 单独的 Pod 没有日志
        why: 只有控制器才会把 Deployment 变成 Pod。

restore.masters:
  expected_seconds: 60
  en:
    title: Start the masters
    what: >-
      Starts the apiservers on the restored external etcd, waits for the kubelets, and then starts the controllers. Lost
      etcd hosts are removed from --etcd-servers.
    why: >-
      An apiserver that kept running would mix its cache with the restored data. That is why all apiservers were stopped
      before the restore.
    runbook: The runbook has no such step.
    interrupts: pods not in the restored data
    verify: Every apiserver is ready, and the controllers run.
    undo:
      short: "none: the restored data is in use"
      until: the restored data is in use
      cost: clients may have written to the restored data
  zh:
    title: 启动 master
    what: >-
      基于恢复后的外部 etcd 启动 apiserver，等待 kubelet 上报，再启动控制器。已丢失的 etcd 主机会从 --etcd-servers 中移除。
    why: >-
      如果 apiserver 一直运行，其缓存会与恢复的数据混在一起。因此恢复之前已将它们全部停止。
    runbook: 手册中没有这一步。
    interrupts: 恢复的数据中不存在的 Pod
    verify: 每个 apiserver 均已就绪，控制器正在运行。
    undo:
      short: 无：恢复的数据已投入使用
      until: 恢复的数据投入使用之前
      cost: 客户端可能已写入恢复后的数据
  questions:
    external-cache:
      answer: fixed
      en:
        ask: Why do the masters stop while an external etcd is restored?
        choices:
          - Their caches contain the old data
          - Their certificates become invalid
          - They count toward etcd's quorum
        why: A running apiserver would mix its cache with the restored data.
      zh:
        ask: 恢复外部 etcd 时，为什么要停止 master？
        choices:
          - 其缓存中仍是恢复前的数据
          - 其证书会在恢复后失效
          - 它们参与 etcd 的 quorum
        why: 运行中的 apiserver 会把缓存与恢复的数据混在一起。

change.record:
  expected_seconds: 2
  en:
    interrupts: the components that later steps restart
    title: Record the start of the change
    what: >-
      Records on each master that the change has begun, and which components have to restart. In a CA rotation, it also
      stores each new key on the hosts that have the old one, readable only by root. This step restarts nothing, but the next ones do.
    why: >-
      Once the files are replaced, they no longer show which restarts are still needed. With this record, you can
      continue an interrupted run, even from a different jump host. The step counts as disruptive because the change
      cannot finish without those restarts.
    runbook: >-
      The runbook has no procedure for changing CAs or addresses.
    verify: All reachable masters have the same record.
    undo:
      short: restores the previous record (CA extension only)
      until: the old certificates expire (CA extension only)
      cost: >-
        none; to reverse a rotation, use `--round back`; to reverse an address change, restore the old addresses and run
        `banister repair`
  zh:
    interrupts: 后续步骤要重启的组件
    title: 记录变更开始
    what: >-
      在每台 master 上记录变更已开始，以及需要重启的组件。轮换 CA 时，还会把每个新密钥保存到已有对应旧密钥的主机上，只有 root 能读取。这一步不重启任何组件，但后续步骤会重启。
    why: >-
      文件替换后，就无法再从文件判断还有哪些组件需要重启。有了这份记录，即使换一台跳板机也能继续中断的任务。变更必须经过重启才能完成，因此这一步按会中断服务的步骤处理。
    runbook: >-
      手册没有变更 CA 或地址的步骤。
    verify: 所有可达 master 上的记录一致。
    undo:
      short: 恢复之前的记录（仅限 CA 延期）
      until: 旧证书过期之前（仅限 CA 延期）
      cost: 无；回滚轮换需使用 `--round back`；回滚地址变更需先恢复旧地址，再运行 `banister repair`
  questions:
    change-record:
      answer: fixed
      en:
        ask: Why is the progress recorded on the masters?
        choices:
          - So that any jump host can continue the change
          - So that kubelet knows which pods it has to restart
          - So that kubeadm can roll it back
        why: >-
          banister reads the record over SSH, so it needs neither the API nor the machine on which the change began.
      zh:
        ask: 为什么把进度记录在 master 上？
        choices:
          - 以便从任意跳板机继续变更
          - 以便 kubelet 知道要重启哪些 Pod
          - 以便 kubeadm 回滚
        why: >-
          banister 通过 SSH 读取记录，既不依赖 API，也不依赖发起变更的机器。

change.files:
  expected_seconds: 5
  with_workers: { host_batch: 1 }
  en:
    interrupts: static pods whose manifests change
    title: Update certificates and settings
    what: >-
      Replaces the certificates, keys, kubeconfigs and settings that the change affects on all reachable hosts. Keeps a
      rollback copy of each file. A static pod restarts if its manifest changes, and a proxy reloads if its
      configuration changes.
    why: >-
      The same CA or address appears in many files, and a missed copy may not cause a failure until the next reboot. If
      a file has changed since the plan was made, banister stops instead of overwriting it.
    runbook: >-
      The runbook considers replacing the CA, but gives up because it is unclear which files must change. It does not
      cover address changes.
    verify: Each file has the checksum of its planned content.
    undo:
      short: restores the old files, and restarts the components
      until: the old certificates expire (CA extension only)
      cost: >-
        the affected components restart again; to reverse a rotation, use `--round back`; to reverse an address change,
        restore the old addresses and run `banister repair`
  zh:
    interrupts: manifest 有变更的静态 Pod
    title: 更新证书和配置
    what: >-
      在所有可达主机上替换此次变更涉及的证书、密钥、kubeconfig 和配置。每个文件都保留回滚副本。manifest 有变更的静态 Pod 会重启，配置有变更的代理会重新加载。
    why: >-
      同一个 CA 或地址会出现在许多文件中，遗漏的副本可能到下次重启主机时才引发故障。如果文件在生成计划后被修改过，banister 会停止，不会覆盖它。
    runbook: >-
      手册考虑过更换 CA，但因不清楚要替换哪些文件而放弃。手册不涉及地址变更。
    verify: 每个文件的校验和都与计划写入的内容一致。
    undo:
      short: 恢复旧文件并重启组件
      until: 旧证书过期之前（仅限 CA 延期）
      cost: 受影响的组件会再次重启；回滚轮换需使用 `--round back`；回滚地址变更需先恢复旧地址，再运行 `banister repair`
  questions:
    change-files:
      answer: fixed
      en:
        ask: What happens if someone edits one of these files after the plan was made?
        choices:
          - banister stops
          - banister merges both changes
          - banister overwrites the edit
        why: >-
          banister compares the checksums first. Run it again to get a plan that is based on the edited file.
      zh:
        ask: 如果生成计划后有人修改了其中一个文件，会怎样？
        choices:
          - banister 会停止
          - banister 会合并两处修改
          - banister 会覆盖该修改
        why: >-
          banister 会先比对校验和。重新运行即可根据修改后的文件生成计划。

change.restart:
  expected_seconds: 90
  with_workers: { host_batch: 10 }
  en:
    interrupts: one master at a time
    title: Restart the affected components
    what: >-
      Restarts the components that still use the old files, and starts the affected ones that are down. etcd and the
      apiservers restart one host at a time, or together if etcd has no quorum. The workers' kubelets follow, then the
      controller-managers and schedulers. Application pods keep running.
    why: >-
      Many components read their CAs, keys and addresses only at startup. Open connections keep working, so a missed
      restart can go unnoticed for weeks. The kubelets restart before the controller-managers, which would evict pods
      from nodes that are not Ready.
    runbook: >-
      The runbook has no such step. A common mistake is to skip etcd, which reloads its certificates but not its CAs.
    verify: Each affected component runs as a new process.
    undo:
      short: "not needed: it only restarts"
      until: nothing to undo
      cost: none
  zh:
    interrupts: 每次一台 master
    title: 重启受影响的组件
    what: >-
      重启仍在使用旧文件的组件，并启动受影响且已停止的组件。etcd 和 apiserver 逐台重启；etcd 没有 quorum（多数派）时则同时重启。随后是 worker 的 kubelet，再后是 controller-manager 和 scheduler。应用 Pod 继续运行。
    why: >-
      许多组件只在启动时读取 CA、密钥和地址。已建立的连接仍然可用，因此漏掉的重启可能几周都不会被发现。kubelet 先于 controller-manager 重启，否则后者会驱逐未 Ready 节点上的 Pod。
    runbook: >-
      手册没有这一步。常见的错误是漏掉 etcd：它会重新加载证书，但不会重新加载 CA。
    verify: 每个受影响的组件都以新进程运行。
    undo:
      short: 不需要：只做重启
      until: 无需回滚
      cost: 无
  questions:
    change-restart:
      answer: fixed
      en:
        ask: Which files does etcd read only at startup?
        choices:
          - The CA certificates that it trusts
          - Its server certificate and key
          - Its peer certificate and key
        why: >-
          etcd reads its own certificates and keys at each TLS handshake, but a changed CA needs a restart.
      zh:
        ask: etcd 只在启动时读取哪些文件？
        choices:
          - 它所信任的各个 CA 的证书
          - 服务端证书和密钥
          - peer 证书和密钥
        why: >-
          etcd 在每次 TLS 握手时读取自己的证书和密钥，但 CA 变更后必须重启。

change.tokens:
  expected_seconds: 20
  with_workers: { host_batch: 10 }
  en:
    interrupts: kubectl logs and exec, briefly
    title: Refresh the tokens of running pods
    what: >-
      Restarts kubelet on each node, so that it requests new service account tokens for its pods. The pods keep running.
    why: >-
      The key that signs tokens has changed, but kubelet can take up to a day to refresh a token by itself. This step
      follows the restart of all apiservers, so none of them still signs with the previous key.
    runbook: >-
      The runbook does not cover rotating the service account key.
    verify: Each kubelet has restarted after the apiservers.
    undo:
      short: "not needed: it only restarts"
      until: nothing to undo
      cost: none
  zh:
    interrupts: kubectl logs 和 exec（短暂）
    title: 刷新运行中 Pod 的 token
    what: >-
      重启每个节点的 kubelet，让它为 Pod 申请新的 service account token。Pod 继续运行。
    why: >-
      签发 token 的密钥已变更，但 kubelet 自行刷新 token 最长需要一天。这一步在所有 apiserver 重启之后执行，因此不会再有 apiserver 用之前的密钥签发。
    runbook: >-
      手册不涉及 service account 密钥的轮换。
    verify: 每个 kubelet 都已在 apiserver 之后重启。
    undo:
      short: 不需要：只做重启
      until: 无需回滚
      cost: 无
  questions:
    change-tokens:
      answer: fixed
      en:
        ask: What happens to running pods when their kubelet restarts?
        choices:
          - They keep running, and get new tokens
          - They are evicted, and start on other nodes
          - They restart with their old tokens
        why: >-
          kubelet replaces the token files inside the running pods. A program that reads its token only once still needs
          a restart.
      zh:
        ask: kubelet 重启时，运行中的 Pod 会怎样？
        choices:
          - 继续运行，并获得新 token
          - 被驱逐，然后在其他节点上启动
          - 带着旧 token 重启
        why: >-
          kubelet 会替换运行中 Pod 的 token 文件。只读取一次 token 的程序仍需重启。

change.objects:
  expected_seconds: 10
  en:
    interrupts: copies of tokens (only in a key rotation)
    title: Update ConfigMaps and Secrets
    what: >-
      Updates outdated CAs, certificates and addresses in the ConfigMaps and Secrets of kubeadm, kube-proxy and Calico.
      The last round of a rotation replaces the tokens in Secrets, and deletes the bootstrap tokens. Deletes kubeadm-certs and
      extension-apiserver-authentication if the change makes them obsolete; the apiservers recreate the latter.
    why: >-
      Pods and joining nodes get their CAs and addresses from these objects, so the objects must match the files on the
      hosts. Kubernetes does not replace a stored token when the signing key changes. Copies of a replaced token stop
      working immediately, including those outside the cluster.
    runbook: >-
      The runbook has no such step. A common mistake is to forget cluster-info, so that the next `kubeadm join` fails.
    verify: The objects have the current CAs, tokens and addresses.
    undo:
      short: restores the edited objects (CA extension only)
      until: the old certificates expire (CA extension only)
      cost: deleted objects and replaced tokens are not restored
  zh:
    interrupts: token 的副本（仅限密钥轮换）
    title: 更新 ConfigMap 和 Secret
    what: >-
      更新 kubeadm、kube-proxy 和 Calico 的 ConfigMap 与 Secret 中过时的 CA、证书和地址。轮换的最后一轮还会替换 Secret 中保存的 token，并删除 bootstrap token。kubeadm-certs 和 extension-apiserver-authentication 因变更而过时的，会被删除；后者由 apiserver 重新创建。
    why: >-
      Pod 和新加入的节点从这些对象获取 CA 和地址，因此对象必须与主机上的文件一致。签名密钥变更时，Kubernetes 不会自动替换已保存的 token。token 被替换后，其副本立即失效，集群外的副本也不例外。
    runbook: >-
      手册没有这一步。常见的错误是漏掉 cluster-info，导致下一次 `kubeadm join` 失败。
    verify: 各对象中的 CA、token 和地址均为当前值。
    undo:
      short: 恢复修改过的对象（仅限 CA 延期）
      until: 旧证书过期之前（仅限 CA 延期）
      cost: 已删除的对象和已替换的 token 不会恢复
  questions:
    change-objects:
      answer: fixed
      en:
        ask: >-
          A CI job uses a copy of a token from a Secret. When does the copy stop working if that token is replaced?
        choices:
          - Immediately
          - After about an hour
          - When the apiservers restart
        why: >-
          The apiserver compares such a token with the one in its Secret. Give the new token to the job.
      zh:
        ask: CI 任务使用某个 Secret 中 token 的副本。该 token 被替换后，副本何时失效？
        choices:
          - 立即失效
          - 约一小时后
          - apiserver 重启时
        why: >-
          apiserver 会把这类 token 与 Secret 中的值比对。需要把新 token 提供给该任务。

change.pods:
  expected_seconds: 60
  with_workers: { pod: 5 }
  en:
    interrupts: pods of the affected workloads
    title: Restart the affected workloads
    what: >-
      Records which containers may still use an old CA, token or address, and starts a rolling restart of the workloads
      that can lose a pod without an outage. Applications restart only in a rotation, or after the CA has expired.
      Single replicas, pods with local data and CSI node plugins restart only if you have selected them.
    why: >-
      Many programs read the CA, their token and the API address only at startup. A CA rotation waits until the
      workloads that were Ready are Ready again. Any other rolling update is listed if it makes no progress for two
      minutes.
    runbook: >-
      The runbook has no such step. By hand, you would run `kubectl rollout restart` for each workload.
    verify: The workloads have restarted, or the unfinished ones are listed.
    undo:
      short: "not needed: it only restarts"
      until: nothing to undo
      cost: none
  zh:
    interrupts: 受影响工作负载的 Pod
    title: 重启受影响的工作负载
    what: >-
      记录可能仍在使用旧 CA、token 或地址的容器，并滚动重启少一个 Pod 也不会中断服务的工作负载。只有轮换 CA 或 CA 已过期时才重启应用。单副本、带本地数据的 Pod 和 CSI 节点插件只在你指定后才重启。
    why: >-
      许多程序只在启动时读取 CA、token 和 API 地址。轮换 CA 时，会等待原本 Ready 的工作负载全部恢复 Ready。其他滚动更新如果两分钟内没有进展，则只会被列出。
    runbook: >-
      手册没有这一步。手动操作时，需要对每个工作负载执行 `kubectl rollout restart`。
    verify: 工作负载已重启，或已列出未完成的工作负载。
    undo:
      short: 不需要：只做重启
      until: 无需回滚
      cost: 无
  questions:
    change-pods:
      answer: fixed
      en:
        ask: Why can a pod need a restart after its ca.crt has been updated?
        choices:
          - Many programs read the file only at startup
          - kubelet locks the file until then
          - The update revokes the pod's token
        why: >-
          kubelet updates the file in the running pod, but the program can still have the old CA in memory.
      zh:
        ask: 为什么 Pod 的 ca.crt 更新后，可能仍需重启？
        choices:
          - 许多程序只在启动时读取该文件
          - kubelet 会锁定该文件
          - 更新会吊销 Pod 的 token
        why: >-
          kubelet 会更新运行中 Pod 的文件，但程序内存中可能仍是旧 CA。

change.verify:
  expected_seconds: 10
  en:
    title: Verify the changed cluster
    what: >-
      Checks on new connections that etcd, the apiservers and the nodes are healthy. In a CA rotation, it also checks
      tokens and APIServices, and that retired keys are no longer trusted. After an address change, it checks that the
      Nodes and the `kubernetes` Service have no old address.
    why: >-
      Certificates are checked only when a connection is opened. Existing connections can therefore hide a mistake until
      the next restart.
    runbook: >-
      The runbook has no such step. A successful `kubectl get nodes` tests only one apiserver.
    verify: etcd, the apiservers and the nodes are healthy.
    undo:
      short: "not needed: it only checks"
      until: nothing to undo
      cost: none
  zh:
    title: 验证变更后的集群
    what: >-
      通过新连接检查 etcd、apiserver 和节点是否正常。轮换 CA 时，还会检查 token 和 APIService，并确认已停用的密钥不再受信任。地址变更后，检查 Node 和 `kubernetes` Service 中是否还有旧地址。
    why: >-
      证书只在建立连接时校验。因此已建立的连接可能掩盖错误，直到下次重启才暴露。
    runbook: >-
      手册没有这一步。`kubectl get nodes` 执行成功只能验证一个 apiserver。
    verify: etcd、apiserver 和节点均正常。
    undo:
      short: 不需要：只做检查
      until: 无需回滚
      cost: 无

change.inherit:
  expected_seconds: 1
  en:
    title: Copy the history to {host}
    what: >-
      Copies the record of the cluster's former CAs and addresses to the new master. It contains no secrets.
    why: >-
      A restore needs this record to recognize a backup from before a CA rotation or an address change. Without
      the copy, it would be lost once all masters have been replaced.
    runbook: >-
      The runbook has no such step.
    verify: The record matches that of an existing master.
    undo:
      short: removes or restores the record
      until: the host becomes a master
      cost: removes or restores the record
  zh:
    title: 向 {host} 复制历史记录
    what: >-
      把集群以前的 CA 和地址的记录复制到新 master。记录中不含机密。
    why: >-
      恢复时要靠这份记录识别 CA 轮换或地址变更之前的备份。如果不复制，所有 master 都替换后记录就会丢失。
    runbook: >-
      手册没有这一步。
    verify: 记录与现有 master 上的一致。
    undo:
      short: 删除或恢复该记录
      until: 该主机成为 master 之前
      cost: 删除或恢复该记录
  questions:
    change-inherit:
      answer: fixed
      en:
        ask: Why does a new master get a record of the former CAs?
        choices:
          - To recognize older backups
          - To keep trusting old certificates
          - To sign with the old keys
        why: >-
          A backup from before a rotation has different CAs, so it would seem to belong to a different cluster.
      zh:
        ask: 新 master 为什么需要旧 CA 的记录？
        choices:
          - 用于识别较早的备份
          - 用于继续信任旧证书
          - 用于以旧密钥签名
        why: >-
          轮换之前的备份使用不同的 CA，没有记录就会被当成其他集群的备份。

change.finish:
  expected_seconds: 3
  en:
    title: Finish the change
    what: >-
      Marks a recorded change as finished on the masters, and saves the current admin kubeconfig on this machine.
      Deletes the temporary files and copies of keys that are no longer needed, and lists what you have to update yourself.
      If no change is recorded as unfinished, it changes nothing.
    why: >-
      Until this step, `banister check` reports the change as unfinished. Kubeconfigs outside the cluster are not
      updated, so yours may still have an old CA, certificate or address.
    runbook: >-
      The runbook has no such step.
    verify: The record on the masters no longer lists the change as unfinished.
    undo:
      short: "not needed: it only records the result and cleans up"
      until: nothing to undo
      cost: none; the saved kubeconfig stays on this machine
  zh:
    title: 完成变更
    what: >-
      在 master 上把已记录的变更标记为完成，并将当前的管理员 kubeconfig 保存到本机。删除不再需要的临时文件和密钥副本，并列出需要你自行更新的内容。如果没有未完成的变更记录，则不作改动。
    why: >-
      在这一步之前，`banister check` 会报告变更未完成。集群外的 kubeconfig 不会被更新，因此你的 kubeconfig 中可能仍是旧的 CA、证书或地址。
    runbook: >-
      手册没有这一步。
    verify: master 上的记录不再显示此变更未完成。
    undo:
      short: 不需要：只记录结果并清理
      until: 无需回滚
      cost: 无；已保存的 kubeconfig 仍留在本机
  questions:
    change-finish:
      answer: fixed
      en:
        ask: Which kubeconfigs do you have to update yourself?
        choices:
          - Those on laptops and in CI
          - Those of the controller-managers
          - Those of the kubelets
        why: >-
          banister updates the files on the cluster's hosts. It cannot find copies on other machines.
      zh:
        ask: 哪些 kubeconfig 需要你自行更新？
        choices:
          - 个人电脑和 CI 中的
          - controller-manager 使用的
          - kubelet 使用的
        why: >-
          banister 会更新集群主机上的文件，但无法找到其他机器上的副本。

move.data:
  expected_seconds: 5
  en:
    title: Copy the data of stopped members
    what: >-
      Copies the data of each stopped etcd member to the rollback directory on its host. The original data stays in
      place.
    why: >-
      A stopped member cannot provide a snapshot, so banister copies its files before it starts at the new address. Do
      not put one member's copy back after it has run with the others, because it would lose writes that it has
      acknowledged.
    runbook: >-
      The runbook does not cover address changes.
    verify: Each stopped member has a copy of its data, with checksums.
    undo:
      short: "not needed: it only adds a copy"
      until: nothing to undo
      cost: none
  zh:
    title: 复制已停止成员的数据
    what: >-
      把每个已停止的 etcd 成员的数据复制到所在主机的回滚目录。原数据保持不变。
    why: >-
      已停止的成员无法提供快照，因此 banister 在它以新地址启动前复制其文件。成员与其他成员一起运行过之后，不要单独恢复它的副本，否则它会丢失已确认的写入。
    runbook: >-
      手册不涉及地址变更。
    verify: 每个已停止的成员都有带校验和的数据副本。
    undo:
      short: 不需要：只新增副本
      until: 无需回滚
      cost: 无
  questions:
    move-data:
      answer: fixed
      en:
        ask: Why does banister copy files instead of taking a snapshot?
        choices:
          - A snapshot needs a running member
          - A snapshot does not include the Secrets
          - A snapshot works only at the old address
        why: >-
          Snapshots are requested through etcd's API. A stopped member's files do not change, so a plain copy is
          consistent.
      zh:
        ask: 为什么 banister 复制文件，而不是创建快照？
        choices:
          - 快照需要成员在运行
          - 快照中不包含任何 Secret
          - 快照只能在旧地址上使用
        why: >-
          快照要通过 etcd 的 API 获取。已停止成员的文件不会变化，因此直接复制即可保证一致。

move.redirect:
  expected_seconds: 2
  en:
    title: Redirect the old peer addresses
    what: >-
      Adds temporary NAT rules on each etcd host that redirect the old peer addresses to the new ones. The rules apply
      only to etcd's peer port.
    why: >-
      The members connect to the peer URLs stored in etcd's data, and changing those requires quorum. With the
      redirects, they regain quorum at the old URLs. No restore is needed, so they keep their IDs and their data.
    runbook: >-
      The runbook does not cover address changes.
    verify: Each etcd host has a rule for each member that has moved.
    undo:
      short: "not needed: a later step removes the rules"
      until: nothing to undo
      cost: none
  zh:
    title: 重定向旧的 peer 地址
    what: >-
      在每台 etcd 主机上添加临时 NAT 规则，把旧的 peer 地址重定向到新地址。规则只作用于 etcd 的 peer 端口。
    why: >-
      成员按 etcd 数据中保存的 peer URL 互相连接，而修改这些 URL 需要 quorum（多数派）。有了重定向，成员就能通过旧 URL 重新形成 quorum。无需从备份恢复，成员 ID 和数据都保持不变。
    runbook: >-
      手册不涉及地址变更。
    verify: 每台 etcd 主机上都有各个旧 peer 地址的规则。
    undo:
      short: 不需要：后续步骤会删除这些规则
      until: 无需回滚
      cost: 无
  questions:
    move-redirect:
      answer: fixed
      en:
        ask: Why can banister not update the peer URLs first?
        choices:
          - Updating a member requires quorum
          - Only learners can be updated
          - The API must be running
        why: >-
          A majority must agree to the update, so the members first have to reach each other at the old URLs.
      zh:
        ask: 为什么 banister 不能先更新 peer URL？
        choices:
          - 更新成员信息需要 quorum
          - 只能更新 learner
          - 必须先启动 API
        why: >-
          更新需要多数成员同意，因此成员必须先能通过旧 URL 互相连接。

move.members:
  expected_seconds: 3
  en:
    interrupts: peer connections to the moved members
    title: Update the peer URLs in etcd
    what: >-
      Sets the peer URL of each moved member to its new address, as `etcdctl member update` does. The members keep their
      IDs and their data, and the number of voters stays the same.
    why: >-
      Peer URLs are stored in etcd's data, so editing flags does not change them. A member with an old URL can look
      healthy because it still connects to the others. The outage comes later, when they move too or a new member joins.
    runbook: >-
      The runbook does not cover address changes.
    verify: No peer URL in the member list has an old address.
    undo:
      short: restore the old addresses, and run the repair again
      until: the old addresses are given to other hosts
      cost: the moved masters are unavailable until that repair has finished
  zh:
    interrupts: 与地址已变更成员的 peer 连接
    title: 更新 etcd 的 peer URL
    what: >-
      把地址已变更成员的 peer URL 改为新地址，相当于 `etcdctl member update`。成员 ID、数据和 voter 数量都不变。
    why: >-
      peer URL 保存在 etcd 的数据中，修改启动参数不会改变它。使用旧 URL 的成员仍会主动连接其他成员，因此可能看起来正常。等到其他成员也变更地址或有新成员加入时，才会出现故障。
    runbook: >-
      手册不涉及地址变更。
    verify: 成员列表中的 peer URL 都不含旧地址。
    undo:
      short: 恢复旧地址，然后重新运行修复
      until: 旧地址分配给其他主机之前
      cost: 修复完成前，地址有变更的 master 不可用
  questions:
    move-members:
      answer: fixed
      en:
        ask: Where does an existing member get the peer URLs of the others?
        choices:
          - From the member list in its data
          - From its --initial-cluster flag, at startup
          - From the Node objects
        why: >-
          etcd ignores --initial-cluster once it has data. Only a member update changes a stored peer URL.
      zh:
        ask: 现有成员从哪里获取其他成员的 peer URL？
        choices:
          - 自身数据中的成员列表
          - 启动参数 --initial-cluster
          - Node 对象
        why: >-
          etcd 有数据后就会忽略 --initial-cluster。只有 member update 才能修改已保存的 peer URL。

move.direct:
  expected_seconds: 2
  en:
    title: Remove the temporary redirects
    what: >-
      Removes the temporary NAT rules from each etcd host. The members now connect directly to the new addresses.
    why: >-
      The peer URLs have been updated, so the rules are no longer needed. A leftover rule would misdirect traffic if a
      member later got one of the old addresses.
    runbook: >-
      The runbook does not cover address changes.
    verify: No etcd host redirects an old address.
    undo:
      short: restore the old addresses, and run the repair again
      until: nothing to undo
      cost: none
  zh:
    title: 删除临时重定向
    what: >-
      删除每台 etcd 主机上的临时 NAT 规则。成员现在直接连接新地址。
    why: >-
      peer URL 已更新，不再需要这些规则。如果日后有成员使用某个旧地址，残留的规则会把流量转发到错误的主机。
    runbook: >-
      手册不涉及地址变更。
    verify: 所有 etcd 主机都不再重定向旧地址。
    undo:
      short: 恢复旧地址，然后重新运行修复
      until: 无需回滚
      cost: 无
  questions:
    move-direct:
      answer: fixed
      en:
        ask: Why is it safe to remove the redirects now?
        choices:
          - The peer URLs have been updated
          - kube-proxy has taken over the NAT rules
          - The members need them only for elections
        why: >-
          The member list has the new addresses, so no member connects to an old one.
      zh:
        ask: 为什么现在可以安全地删除重定向？
        choices:
          - peer URL 已更新
          - kube-proxy 已接管这些规则
          - 成员只在选举时需要重定向
        why: >-
          成员列表中已是新地址，不会再有成员连接旧地址。

move.sans:
  expected_seconds: 3
  en:
    title: Remove old addresses from SANs
    what: >-
      Reissues etcd's peer certificates without the old addresses. The keys stay the same, and nothing restarts.
    why: >-
      The certificates needed both addresses while the members connected through the redirects. An old address may later
      belong to a different host, so they should no longer be valid for it. etcd reads the new files at the next TLS
      handshake.
    runbook: >-
      The runbook does not cover address changes.
    verify: Each file has the checksum of its new certificate.
    undo:
      short: restore the old addresses, and run the repair again
      until: the old addresses are given to other hosts
      cost: the moved masters are unavailable until that repair has finished
  zh:
    title: 从 SAN 中移除旧地址
    what: >-
      重新签发 etcd 的 peer 证书，去掉旧地址。密钥不变，也不重启任何组件。
    why: >-
      成员通过重定向连接期间，证书必须同时包含新旧地址。旧地址日后可能分配给其他主机，因此证书不应再对它有效。etcd 会在下一次 TLS 握手时读取新文件。
    runbook: >-
      手册不涉及地址变更。
    verify: 每个文件的校验和都与新证书一致。
    undo:
      short: 恢复旧地址，然后重新运行修复
      until: 旧地址分配给其他主机之前
      cost: 修复完成前，地址有变更的 master 不可用
  questions:
    move-sans:
      answer: fixed
      en:
        ask: Why did the peer certificates need the old addresses until now?
        choices:
          - A member verifies the address that it connects to
          - The member ID is derived from the SANs
          - The NAT rules read the certificates
        why: >-
          A redirect is invisible to TLS, so the certificate had to match the address in the old peer URL.
      zh:
        ask: 为什么此前 peer 证书必须包含旧地址？
        choices:
          - 成员会校验自己所连接的地址
          - 成员 ID 由 SAN 生成
          - NAT 规则会读取证书
        why: >-
          重定向对 TLS 是透明的，因此证书必须匹配旧 peer URL 中的地址。

san.certs:
  expected_seconds: 3
  en:
    title: Reissue the apiserver certificates
    what: >-
      Reissues the apiserver certificate of each master with the requested names added or removed. The key and all other
      names stay the same. If a master lists the names in an OpenSSL configuration, that file is updated too.
    why: >-
      A client rejects a certificate that lacks the name it connects to. banister starts from each master's current
      certificate, so names that were added by hand are kept. Most apiservers reload the file without a restart.
    runbook: >-
      The runbook changes the SANs only to add masters. `kubeadm certs renew` ignores new entries in certSANs.
    verify: Each file has the checksum of its planned content.
    undo:
      short: restores the old certificates
      until: the cluster uses an added name, or the old certificates expire
      cost: clients that use an added name can no longer connect
  zh:
    title: 重新签发 apiserver 证书
    what: >-
      重新签发每台 master 的 apiserver 证书，添加或移除指定的名称。密钥和其他名称不变。如果 master 上的 OpenSSL 配置列出了这些名称，也会一并更新。
    why: >-
      如果证书缺少客户端所连接的名称，客户端会拒绝它。banister 以每台 master 的当前证书为基础，因此手动添加过的名称会保留。多数 apiserver 无需重启就会重新加载该文件。
    runbook: >-
      手册只在添加 master 时修改 SAN。`kubeadm certs renew` 会忽略 certSANs 中的新条目。
    verify: 每个文件的校验和都与计划写入的内容一致。
    undo:
      short: 恢复旧证书
      until: 集群开始使用新增名称或旧证书过期之前
      cost: 使用新增名称的客户端将无法连接
  questions:
    san-certs:
      answer: fixed
      en:
        ask: Do existing kubeconfigs need to change after you add a SAN?
        choices:
          - No, because the CA stays the same
          - Yes, they embed the server certificate
          - Yes, they need a new key
        why: >-
          Clients trust the CA rather than one certificate, and the new certificate still has the existing names.
      zh:
        ask: 添加 SAN 后，现有的 kubeconfig 需要修改吗？
        choices:
          - 不需要，因为 CA 没有变
          - 需要，其中内嵌了服务端证书
          - 需要，要换新密钥
        why: >-
          客户端信任的是 CA，而不是某一张证书，且新证书仍包含现有名称。

san.restart:
  expected_seconds: 30
  en:
    interrupts: one apiserver at a time
    title: Restart apiserver on {host}
    what: >-
      Restarts this apiserver if it still serves the old certificate. Application pods keep running.
    why: >-
      An apiserver does not reload its certificate before Kubernetes 1.17, or if its pod mounts the file instead of the
      directory. banister also plans this restart if it cannot read the version.
    runbook: >-
      The runbook changes the SANs only to add masters.
    verify: The apiserver serves the certificate that is in its file.
    undo:
      short: restores the old certificate, and restarts the apiserver
      until: the cluster uses an added name, or the old certificates expire
      cost: this apiserver is unavailable again for about 30 s
  zh:
    interrupts: 每次一个 apiserver
    title: 重启 {host} 的 apiserver
    what: >-
      如果此 apiserver 仍在提供旧证书，则重启它。应用 Pod 继续运行。
    why: >-
      如果 Kubernetes 版本低于 1.17，或 Pod 挂载的是单个文件而不是目录，apiserver 就不会重新加载证书。无法读取版本时，banister 也会安排重启。
    runbook: >-
      手册只在添加 master 时修改 SAN。
    verify: apiserver 提供的证书与文件一致。
    undo:
      short: 恢复旧证书并重启 apiserver
      until: 集群开始使用新增名称或旧证书过期之前
      cost: 此 apiserver 会再次不可用约 30 秒
  questions:
    san-restart:
      answer: fixed
      en:
        ask: When does a recent apiserver need a restart to serve a new certificate?
        choices:
          - If its pod mounts only that file
          - If the added name is an IP address
          - If it runs behind a load balancer
        why: >-
          A mount of a single file still points to the old file after that has been replaced on the host.
      zh:
        ask: 较新版本的 apiserver 在什么情况下需要重启才能使用新证书？
        choices:
          - Pod 只挂载该文件时
          - 新增的名称是 IP 地址时
          - 位于负载均衡器之后时
        why: >-
          主机上的文件被替换后，单文件挂载仍然指向旧文件。

san.settings:
  expected_seconds: 2
  en:
    title: Update certSANs in kubeadm-config
    what: >-
      Adds or removes the same names in `apiServer.certSANs` of the ConfigMap kubeadm-config. Nothing restarts.
    why: >-
      kubeadm creates the certificate of a new master from this list. Without the change, the next master would serve
      different names than the existing ones.
    runbook: >-
      The runbook does not cover kubeadm clusters.
    verify: certSANs has the added names, and none of the removed ones.
    undo:
      short: restores the old ConfigMap
      until: the cluster uses an added name
      cost: masters that join later get the previous names
  zh:
    title: 更新 kubeadm-config 的 certSANs
    what: >-
      在 ConfigMap kubeadm-config 的 `apiServer.certSANs` 中添加或移除相同的名称。不重启任何组件。
    why: >-
      kubeadm 根据此列表为新 master 生成证书。如果不修改，下一台 master 的证书名称就会与现有 master 不一致。
    runbook: >-
      手册不涉及 kubeadm 集群。
    verify: certSANs 包含新增的名称，且不含已移除的名称。
    undo:
      short: 恢复旧的 ConfigMap
      until: 集群开始使用新增名称之前
      cost: 之后加入的 master 将使用变更前的名称
  questions:
    san-settings:
      answer: fixed
      en:
        ask: When does a new entry in certSANs take effect?
        choices:
          - When kubeadm sets up the next master
          - When an apiserver restarts
          - When kubeadm renews certificates
        why: >-
          kubeadm reads the list when it creates a certificate. A renewal copies the names from the existing
          certificate.
      zh:
        ask: certSANs 中的新条目何时生效？
        choices:
          - kubeadm 部署下一台 master 时
          - apiserver 重启时
          - kubeadm 续期证书时
        why: >-
          kubeadm 在创建证书时读取此列表。续期则沿用现有证书中的名称。

san.verify:
  expected_seconds: 5
  en:
    title: Verify the served certificates
    what: >-
      Connects to each apiserver directly, and waits until it serves the new certificate. Nothing is changed.
    why: >-
      A test through a load balancer can miss the one master that still serves the old certificate. Older apiservers
      take up to a minute to reload the file.
    runbook: >-
      The runbook changes the SANs only to add masters.
    verify: Each apiserver serves the certificate that is in its file.
    undo:
      short: "not needed: it only checks"
      until: nothing to undo
      cost: none
  zh:
    title: 验证 apiserver 提供的证书
    what: >-
      直接连接每个 apiserver，等待它提供新证书。不作改动。
    why: >-
      通过负载均衡器测试，可能漏掉仍在提供旧证书的那台 master。较旧版本的 apiserver 最长需要一分钟才会重新加载文件。
    runbook: >-
      手册只在添加 master 时修改 SAN。
    verify: 每个 apiserver 提供的证书都与文件一致。
    undo:
      short: 不需要：只做检查
      until: 无需回滚
      cost: 无

config.adopted:
  expected_seconds: 2
  en:
    title: Compare the files with kubeadm
    what: >-
      Compares the manifests and kubelet's configuration on all nodes with kubeadm's ConfigMaps and patches. Nothing
      changes.
    why: >-
      An upgrade generates these files again. Only what kubeadm knows is still there afterward.
    runbook: >-
      The runbook does not cover this.
    verify: kubeadm's settings match the files.
    undo:
      short: nothing to roll back
      until: nothing to roll back
      cost: none
  zh:
    title: 对比文件与 kubeadm 配置
    what: >-
      将所有节点的清单和 kubelet 配置与 kubeadm 的 ConfigMap 及补丁对比。不做任何变更。
    why: >-
      升级会重新生成这些文件。只有 kubeadm 已知的配置才会保留。
    runbook: >-
      手册不涉及此操作。
    verify: kubeadm 的配置与文件一致。
    undo:
      short: 无需回滚
      until: 无需回滚
      cost: 无

config.apply:
  expected_seconds: 90
  en:
    title: Change the settings host by host
    what: >-
      Starts a rollback timer on one host, writes its files and restarts the component. It confirms the change only
      after the component has proven that it works, and then continues with the next host. Workers follow in growing
      batches.
    why: >-
      A setting can pass every check and still break a component. If that happens, only one host is affected. Its
      timer restores the old files even if the connection drops or banister is killed.
    runbook: >-
      The runbook does not cover this.
    verify: Each component runs with the new settings, and does its job.
    interrupts: one host's components at a time
    undo:
      short: restores the files, and restarts
      until: someone edits these files again
      cost: the components restart once more
  zh:
    title: 逐台主机修改配置
    what: >-
      先在一台主机上启动回滚定时器，再写入文件并重启组件。组件通过验证后才确认变更，然后继续下一台主机。worker 按逐渐增大的批次处理。
    why: >-
      即使通过了所有检查，配置仍可能导致组件故障。此时只会影响一台主机。即使连接中断或 banister 被终止，定时器也会恢复旧文件。
    runbook: >-
      手册不涉及此操作。
    verify: 每个组件都以新配置运行且工作正常。
    interrupts: 每次一台主机的组件
    undo:
      short: 恢复文件并重启
      until: 这些文件再次被修改之前
      cost: 组件会再重启一次
  questions:
    timer-without-banister:
      answer: fixed
      en:
        ask: Your connection drops while a master restarts with a bad flag. What happens?
        choices:
          - A timer on that master restores the old files
          - The master stays down until you reconnect
          - The other masters get the same bad flag
        why: >-
          The timer runs on the host, and only a successful test stops it.
      zh:
        ask: master 带着错误的参数重启时，你的连接断开了。会发生什么？
        choices:
          - 该 master 上的定时器会恢复旧文件
          - 该 master 会一直停机，直到你重新连接
          - 其他 master 也会得到这个错误参数
        why: >-
          定时器在主机上运行，只有测试通过才会停止它。

config.kube-proxy:
  expected_seconds: 30
  en:
    title: Change kube-proxy's settings
    what: >-
      Updates the ConfigMap kube-proxy. It then replaces one of its pods, and the others in growing batches.
    why: >-
      kube-proxy reads its configuration only when it starts. A node keeps its rules during the restart, so existing
      connections continue.
    runbook: >-
      The runbook does not cover this.
    verify: Each kube-proxy pod has started with the new settings.
    interrupts: Service changes reach each node a few seconds late
    undo:
      short: restores the ConfigMap and pods
      until: someone edits the ConfigMap again
      cost: the pods restart once more
  zh:
    title: 修改 kube-proxy 配置
    what: >-
      更新 ConfigMap kube-proxy。随后先替换一个 Pod，再按逐渐增大的批次替换其余 Pod。
    why: >-
      kube-proxy 只在启动时读取配置。重启期间节点上的规则保持不变，现有连接不受影响。
    runbook: >-
      手册不涉及此操作。
    verify: 每个 kube-proxy Pod 都已用新配置启动。
    interrupts: Service 的变更会延迟几秒到达各节点
    undo:
      short: 恢复 ConfigMap 并重启 Pod
      until: ConfigMap 再次被修改之前
      cost: Pod 会再重启一次
  questions:
    proxy-reads-at-start:
      answer: fixed
      en:
        ask: Why does banister replace kube-proxy's pods after it edits the ConfigMap?
        choices:
          - kube-proxy reads its settings only at start
          - The old pods would delete their rules
          - Kubernetes rejects the edit otherwise
        why: >-
          A running kube-proxy keeps the settings that it started with.
      zh:
        ask: banister 修改 ConfigMap 后为什么要替换 kube-proxy 的 Pod？
        choices:
          - kube-proxy 只在启动时读取配置
          - 旧 Pod 会删除自己的规则
          - 否则 Kubernetes 会拒绝这次修改
        why: >-
          运行中的 kube-proxy 会一直使用启动时的配置。

config.patches:
  expected_seconds: 2
  en:
    title: Write patches for kubeadm
    what: >-
      Writes the edits that no ConfigMap can hold to files in /etc/kubernetes/patches. Nothing restarts.
    why: >-
      kubeadm's ConfigMaps have one value for all hosts, and no place for resources or additional containers. A patch
      can repeat those edits. kubeadm uses it only if the upgrade gets `--patches`.
    runbook: >-
      The runbook does not cover this.
    verify: Each host has the patches for its own edits.
    undo:
      short: restores the old patches
      until: someone edits these files again
      cost: the next upgrade loses the edits
  zh:
    title: 为 kubeadm 写入补丁
    what: >-
      将 ConfigMap 无法保存的修改写入 /etc/kubernetes/patches 下的文件。不重启任何组件。
    why: >-
      kubeadm 的 ConfigMap 对所有主机只有一个值，也无法保存资源限制或附加容器。补丁可以重现这些修改。只有升级时指定 `--patches`，kubeadm 才会使用补丁。
    runbook: >-
      手册不涉及此操作。
    verify: 每台主机都有对应其自身修改的补丁。
    undo:
      short: 恢复旧补丁
      until: 这些文件再次被修改之前
      cost: 下次升级会丢失这些修改
  questions:
    patches-need-option:
      answer: fixed
      en:
        ask: When does an upgrade use the files in /etc/kubernetes/patches?
        choices:
          - Only if kubeadm gets the option --patches
          - Always, because of the directory's name
          - Only on the first master that it upgrades
        why: >-
          kubeadm does not look for patches unless it is told where they are.
      zh:
        ask: 升级何时会使用 /etc/kubernetes/patches 中的文件？
        choices:
          - 仅当 kubeadm 带有 --patches 选项时
          - 总是使用，因为目录名如此
          - 仅在第一台升级的 master 上
        why: >-
          除非指明位置，否则 kubeadm 不会查找补丁。

config.store:
  expected_seconds: 2
  en:
    title: Store the settings for kubeadm
    what: >-
      Writes the settings to the ConfigMaps kubeadm-config and kubelet-config. Nothing restarts.
    why: >-
      kubeadm generates the files of a new node and of an upgrade from these ConfigMaps. A setting that is only on the
      hosts would disappear without a warning.
    runbook: >-
      The runbook does not cover this.
    verify: The ConfigMaps have the settings.
    undo:
      short: restores the old ConfigMaps
      until: someone edits them again
      cost: the next upgrade loses the settings
  zh:
    title: 为 kubeadm 保存配置
    what: >-
      将配置写入 ConfigMap kubeadm-config 和 kubelet-config。不重启任何组件。
    why: >-
      kubeadm 根据这些 ConfigMap 生成新节点和升级所用的文件。只存在于主机上的配置会在毫无提示的情况下丢失。
    runbook: >-
      手册不涉及此操作。
    verify: ConfigMap 中包含这些配置。
    undo:
      short: 恢复旧的 ConfigMap
      until: 它们再次被修改之前
      cost: 下次升级会丢失这些配置
  questions:
    upgrade-regenerates:
      answer: fixed
      en:
        ask: What happens in an upgrade to a flag that is only in the manifests?
        choices:
          - It disappears without a warning
          - kubeadm copies it to the new manifest
          - kubeadm stops and asks about it
        why: >-
          kubeadm generates each manifest from its ConfigMap, and not from the old file.
      zh:
        ask: 只写在清单中的参数在升级时会怎样？
        choices:
          - 它会在毫无提示的情况下丢失
          - kubeadm 会把它复制到新清单
          - kubeadm 会停下来询问
        why: >-
          kubeadm 根据 ConfigMap 生成清单，而不是根据旧文件。

config.verify:
  expected_seconds: 3
  en:
    title: Verify the settings
    what: >-
      Repeats the checks of all hosts together. Nothing changes.
    why: >-
      A file shows only what a component should do. The arguments of its process and its responses show what it does.
    runbook: >-
      The runbook does not cover this.
    verify: The settings are in effect on all hosts.
    undo:
      short: nothing to roll back
      until: nothing to roll back
      cost: none
  zh:
    title: 验证配置
    what: >-
      对所有主机再次执行检查。不做任何变更。
    why: >-
      文件只能说明组件应当如何运行。进程参数和响应才能说明它实际如何运行。
    runbook: >-
      手册不涉及此操作。
    verify: 配置已在所有主机上生效。
    undo:
      short: 无需回滚
      until: 无需回滚
      cost: 无

encryption.add-key:
  expected_seconds: 90
  en:
    title: Add the new key for reading
    what: >-
      Adds the new key as the last provider on each master, and restarts its apiserver. Nothing is encrypted with the
      key yet.
    why: >-
      An apiserver writes with its first provider, and reads with all of them. Every apiserver must be able to read
      the new key before any of them writes with it.
    runbook: >-
      The runbook does not cover this.
    verify: Every apiserver has restarted with the new key.
    interrupts: one apiserver at a time
    undo:
      short: "none: run again to continue"
      until: never; a failed master is rolled back by its timer
      cost: none
  zh:
    title: 添加新密钥用于读取
    what: >-
      在每台 master 上把新密钥添加为最后一个 provider，并重启其 apiserver。此时还不会用该密钥加密任何数据。
    why: >-
      apiserver 用第一个 provider 写入，用所有 provider 读取。必须等所有 apiserver 都能读取新密钥后，才能有 apiserver 用它写入。
    runbook: >-
      手册不涉及此操作。
    verify: 每个 apiserver 都已带着新密钥重启。
    interrupts: 每次一个 apiserver
    undo:
      short: 无：重新运行即可继续
      until: 不可回滚；失败的 master 由其定时器回滚
      cost: 无
  questions:
    read-before-write:
      answer: fixed
      en:
        ask: Why is the new key added as the last provider?
        choices:
          - All apiservers must read it before any writes with it
          - The last provider is the one that encrypts new data
          - etcd accepts a new key only at the end of the list
        why: >-
          An apiserver writes with its first provider. The others could not read those Secrets yet.
      zh:
        ask: 为什么把新密钥添加为最后一个 provider？
        choices:
          - 必须所有 apiserver 都能读取后才能用它写入
          - 最后一个 provider 用于加密新数据
          - etcd 只接受位于列表末尾的新密钥
        why: >-
          apiserver 用第一个 provider 写入，而其他 apiserver 此时还无法读取这些 Secret。

encryption.drop-keys:
  expected_seconds: 90
  en:
    title: Remove the old key
    what: >-
      Reads all Secrets from etcd itself, to prove that the new key decrypts each one. It then removes all other
      providers on each master, and restarts its apiserver.
    why: >-
      One Secret under a missing key makes every list of Secrets fail. The API cannot show which key a Secret has, so
      only etcd can prove that the old one is unused.
    runbook: >-
      The runbook does not cover this.
    verify: The new key is the only provider of every apiserver.
    interrupts: one apiserver at a time
    undo:
      short: "none: run again to continue"
      until: never; a failed master is rolled back by its timer
      cost: none
  zh:
    title: 移除旧密钥
    what: >-
      直接从 etcd 读取所有 Secret，证明新密钥能解密每一个。随后在每台 master 上移除其他所有 provider，并重启其 apiserver。
    why: >-
      只要有一个 Secret 的密钥缺失，所有列出 Secret 的请求都会失败。API 无法显示 Secret 所用的密钥，只有 etcd 能证明旧密钥已不再使用。
    runbook: >-
      手册不涉及此操作。
    verify: 新密钥是每个 apiserver 唯一的 provider。
    interrupts: 每次一个 apiserver
    undo:
      short: 无：重新运行即可继续
      until: 不可回滚；失败的 master 由其定时器回滚
      cost: 无
  questions:
    proof-from-etcd:
      answer: fixed
      en:
        ask: What proves that no Secret needs the old key?
        choices:
          - Reading the stored values from etcd itself
          - Listing all Secrets through the apiserver
          - Waiting until all apiservers are ready
        why: >-
          The apiserver decrypts with any of its keys, and does not say which one it has used.
      zh:
        ask: 什么能证明已没有 Secret 需要旧密钥？
        choices:
          - 直接从 etcd 读取存储的值
          - 通过 apiserver 列出所有 Secret
          - 等待所有 apiserver 就绪
        why: >-
          apiserver 会用任一密钥解密，且不会说明用了哪一个。

encryption.rewrite:
  expected_seconds: 20
  en:
    title: Encrypt the stored Secrets
    what: >-
      Sends an empty patch for each Secret that does not have the new key, which makes the apiserver store it again.
      It then compacts etcd's history.
    why: >-
      A new key applies only to later writes. An empty patch changes no content, and cannot overwrite the change of
      another client. etcd's history would still have the old values.
    runbook: >-
      The runbook does not cover this.
    verify: etcd stores every Secret with the new key.
    interrupts: nothing, but watchers receive an update for each Secret
    undo:
      short: "none: the content stays the same"
      until: never
      cost: none
  zh:
    title: 加密已存储的 Secret
    what: >-
      对每个尚未使用新密钥的 Secret 发送空补丁，使 apiserver 重新存储它。随后压缩 etcd 的历史。
    why: >-
      新密钥只对之后的写入生效。空补丁不改变内容，也不会覆盖其他客户端的修改。否则 etcd 的历史中仍会保留旧值。
    runbook: >-
      手册不涉及此操作。
    verify: etcd 中的每个 Secret 都使用新密钥。
    interrupts: 无，但监听方会收到每个 Secret 的更新事件
    undo:
      short: 无：内容保持不变
      until: 不可回滚
      cost: 无
  questions:
    empty-patch:
      answer: fixed
      en:
        ask: Why does banister send an empty patch instead of saving a copy of each Secret?
        choices:
          - It cannot overwrite another client's change
          - It makes etcd encrypt the value by itself
          - It hides the write from the audit log
        why: >-
          The apiserver applies the patch to the current content, and stores that with the new key.
      zh:
        ask: banister 为什么发送空补丁，而不是保存每个 Secret 的副本？
        choices:
          - 它不会覆盖其他客户端的修改
          - 它让 etcd 自行加密该值
          - 它让这次写入不出现在审计日志中
        why: >-
          apiserver 把补丁应用于当前内容，再用新密钥存储。

encryption.store:
  expected_seconds: 2
  en:
    title: Store the flag for kubeadm
    what: >-
      Adds the flag for the encryption config and its mount to the ConfigMap kubeadm-config. Nothing restarts.
    why: >-
      An upgrade generates the apiserver's manifest from this ConfigMap. Without the flag, the upgraded apiserver
      could not read any Secret.
    runbook: >-
      The runbook does not cover this.
    verify: kubeadm-config has the flag and its mount.
    undo:
      short: "none: the apiservers need it"
      until: never
      cost: none
  zh:
    title: 为 kubeadm 保存该参数
    what: >-
      把加密配置的参数及其挂载写入 ConfigMap kubeadm-config。不重启任何组件。
    why: >-
      升级时会根据此 ConfigMap 生成 apiserver 的清单。缺少该参数，升级后的 apiserver 将无法读取任何 Secret。
    runbook: >-
      手册不涉及此操作。
    verify: kubeadm-config 包含该参数及其挂载。
    undo:
      short: 无：apiserver 需要它
      until: 不可回滚
      cost: 无
  questions:
    flag-in-upgrade:
      answer: fixed
      en:
        ask: What would an upgrade do if kubeadm-config lacked the encryption flag?
        choices:
          - Start an apiserver that cannot read the Secrets
          - Decrypt all Secrets before the first restart
          - Keep the flag from the current manifest
        why: >-
          The new manifest would not name the file that has the key.
      zh:
        ask: 如果 kubeadm-config 缺少加密参数，升级会怎样？
        choices:
          - 启动一个无法读取 Secret 的 apiserver
          - 在首次重启前解密所有 Secret
          - 保留当前清单中的参数
        why: >-
          新清单不会指向保存密钥的文件。

encryption.use-key:
  expected_seconds: 90
  en:
    title: Write with the new key
    what: >-
      Makes the new key the first provider on each master, and restarts its apiserver. The old key stays for reading.
    why: >-
      From now on, each write uses the new key. The other apiservers can read it since the previous round, so they may
      restart one at a time.
    runbook: >-
      The runbook does not cover this.
    verify: Every apiserver has restarted with the new key first.
    interrupts: one apiserver at a time
    undo:
      short: "none: run again to continue"
      until: never; a failed master is rolled back by its timer
      cost: none
  zh:
    title: 使用新密钥写入
    what: >-
      在每台 master 上把新密钥设为第一个 provider，并重启其 apiserver。旧密钥保留用于读取。
    why: >-
      从此所有写入都使用新密钥。其他 apiserver 自上一轮起已能读取它，因此可以逐个重启。
    runbook: >-
      手册不涉及此操作。
    verify: 每个 apiserver 都已重启，且新密钥排在首位。
    interrupts: 每次一个 apiserver
    undo:
      short: 无：重新运行即可继续
      until: 不可回滚；失败的 master 由其定时器回滚
      cost: 无
  questions:
    old-secrets-keep-key:
      answer: fixed
      en:
        ask: After this step, which key protects a Secret that nobody has changed?
        choices:
          - The one that it was last written with, if any
          - The new key, as soon as the apiserver restarts
          - Both keys, until the old one is removed
        why: >-
          A key applies only to later writes, so the next step writes each Secret again.
      zh:
        ask: 此步骤之后，未被修改过的 Secret 由哪个密钥保护？
        choices:
          - 上次写入时使用的密钥（如果有）
          - apiserver 重启后即为新密钥
          - 两个密钥，直到旧密钥被移除
        why: >-
          密钥只对之后的写入生效，因此下一步会重新写入每个 Secret。

encryption.verify:
  expected_seconds: 5
  en:
    title: Verify the encryption
    what: >-
      Reads all Secrets through each apiserver, and checks the key of each one in etcd. Nothing changes.
    why: >-
      An apiserver can be ready and still fail to decrypt a Secret. Only reading all of them shows that none was left
      behind.
    runbook: >-
      The runbook does not cover this.
    verify: Every apiserver reads all Secrets, which have the new key.
    undo:
      short: nothing to roll back
      until: nothing to roll back
      cost: none
  zh:
    title: 验证加密
    what: >-
      通过每个 apiserver 读取所有 Secret，并在 etcd 中检查每个 Secret 的密钥。不做任何变更。
    why: >-
      apiserver 即使已就绪，也可能无法解密某个 Secret。只有全部读取一遍才能确认没有遗漏。
    runbook: >-
      手册不涉及此操作。
    verify: 每个 apiserver 都能读取所有 Secret，且均为新密钥。
    undo:
      short: 无需回滚
      until: 无需回滚
      cost: 无

reboot.begin:
  expected_seconds: 2
  en:
    title: Record the planned reboots
    what: >-
      Writes a small record of these reboots to each master. It holds the start time and a checksum of the selected
      hosts and the command. Nothing restarts.
    why: >-
      Rebooting a whole cluster takes a long time, and the run can be interrupted. With this record, the same command
      continues from any machine for seven days, and skips the hosts that have already rebooted.
    runbook: >-
      The runbook does not cover this.
    verify: Each master has the record of these reboots.
    undo:
      short: "not needed: it only adds a record"
      until: nothing to roll back
      cost: none
  zh:
    title: 记录计划中的重启
    what: >-
      在每台 master 上写入本轮重启的记录，包含开始时间，以及所选主机和命令的校验和。不重启任何组件。
    why: >-
      重启整个集群耗时较长，任务可能中断。有了该记录，七天内在任意机器上执行同一条命令都能继续，并跳过已重启的主机。
    runbook: >-
      手册不涉及此操作。
    verify: 每台 master 都有本轮重启的记录。
    undo:
      short: 不需要：只新增一条记录
      until: 无需回滚
      cost: 无
  questions:
    continue-reboots:
      answer: fixed
      en:
        ask: The run is interrupted, and you repeat the same command an hour later. What happens?
        choices:
          - It skips the hosts that have rebooted
          - It reboots all hosts again from the start
          - It refuses until you delete the record
        why: >-
          The masters record which round of reboots is in progress, and each host records the round in which it last
          rebooted.
      zh:
        ask: 任务中断一小时后，你再次执行同一条命令。会发生什么？
        choices:
          - 跳过已经重启的主机
          - 从头再次重启所有主机
          - 拒绝执行，直到你删除记录
        why: >-
          master 记录了正在进行的是哪一轮重启，每台主机也记录了自己最近在哪一轮重启过。

reboot.finish:
  expected_seconds: 2
  en:
    title: Finish the reboots
    what: >-
      Removes the record of these reboots from the masters. Nothing restarts.
    why: >-
      While the record exists, the same command skips the hosts that have already rebooted. Removing it lets the next
      run reboot them again.
    runbook: >-
      The runbook does not cover this.
    verify: No master has the record of these reboots any more.
    undo:
      short: "not needed: it only removes a record"
      until: nothing to roll back
      cost: none
  zh:
    title: 完成本轮重启
    what: >-
      从各台 master 上删除本轮重启的记录。不重启任何组件。
    why: >-
      只要记录存在，同一条命令就会跳过已重启的主机。删除记录后，下一次任务才会再次重启这些主机。
    runbook: >-
      手册不涉及此操作。
    verify: 所有 master 上都已没有本轮重启的记录。
    undo:
      short: 不需要：只删除一条记录
      until: 无需回滚
      cost: 无
  questions:
    remove-reboot-record:
      answer: fixed
      en:
        ask: Why is the record of the reboots removed at the end?
        choices:
          - So that the next run reboots the hosts again
          - So that the scheduler can use the nodes again
          - So that etcd can elect a new leader
        why: >-
          While the record exists, the same command continues these reboots instead of starting new ones.
      zh:
        ask: 为什么最后要删除重启记录？
        choices:
          - 让下一次任务再次重启这些主机
          - 让调度器能够重新使用这些节点
          - 让 etcd 能选出新 leader
        why: >-
          只要记录存在，同一条命令就会继续本轮重启，而不是开始新的一轮。

reboot.master:
  expected_seconds: 180
  permanent: true
  en:
    title: Reboot {host}
    what: >-
      Drains the host, runs your command if you gave one, and reboots it, which cannot be rolled back. Before the
      reboot, it checks that the host would come back, moves etcd's leadership away, and stops the components in order.
      The node is uncordoned only after its components work again, and an earlier cordon is kept.
    why: >-
      Only one master or etcd host is down at a time, so etcd keeps quorum if it has at least three voters. The
      apiserver stops before etcd, because it needs etcd to remove itself from the `kubernetes` Service. If your command
      or the check fails, the host does not reboot and gets its earlier cordon state back. If the host does not come
      back, it stays cordoned and the run stops.
    runbook: >-
      The runbook does not cover this.
    verify: The host has rebooted, and its components and its Node work again.
    interrupts: this host; the API too if it has no redundancy
    undo:
      short: "not possible: reboots and patches are permanent"
      until: not possible, because reboots and patches cannot be rolled back
      cost: you have to remove unwanted patches by hand
  zh:
    title: 重启 {host}
    what: >-
      腾空该主机，执行你指定的命令（如有），然后重启；此操作无法回滚。重启前先检查主机能否恢复运行，转移 etcd leader，再按顺序停止各组件。组件恢复正常后才恢复节点调度，原本不可调度的节点保持不变。
    why: >-
      每次只有一台 master 或 etcd 主机停机，因此只要至少有三个 voter，etcd 就能保持 quorum。apiserver 先于 etcd 停止，因为它需要通过 etcd 把自己从 `kubernetes` Service 中移除。如果命令或检查失败，主机不会重启，并恢复原来的调度状态。如果主机重启后没有恢复，它会保持不可调度，任务随即停止。
    runbook: >-
      手册不涉及此操作。
    verify: 主机已重启，其组件和 Node 均恢复正常。
    interrupts: 该主机；没有冗余时还包括 API
    undo:
      short: 无法回滚：重启和补丁都是永久的
      until: 无法回滚，因为重启和补丁都不可恢复
      cost: 不需要的补丁只能手动卸载
  questions:
    apiserver-stops-first:
      answer: fixed
      en:
        ask: Why does the apiserver stop before etcd on this host?
        choices:
          - It needs etcd to remove itself from the Service
          - It would otherwise corrupt the data of etcd
          - etcd cannot stop while a client is still connected
        why: >-
          During a clean shutdown, the apiserver removes its address from the endpoints of the `kubernetes` Service.
          That is a write to etcd.
      zh:
        ask: 为什么该主机上的 apiserver 先于 etcd 停止？
        choices:
          - 它要通过 etcd 把自己移出 Service
          - 否则它会损坏 etcd 的数据
          - 只要还有客户端连接，etcd 就无法停止
        why: >-
          正常停止时，apiserver 会把自己的地址从 `kubernetes` Service 的端点中移除，这需要写入 etcd。

reboot.worker:
  expected_seconds: 120
  permanent: true
  en:
    title: Reboot worker {host}
    what: >-
      Drains the first worker, runs your command if you gave one, and reboots it, which cannot be rolled back. Pods that
      have local data, no controller or no other node stay on it. After the reboot, it tests the Node and starts a test
      pod there. It then uncordons the node, unless it was cordoned before, and waits for the evicted workloads.
    why: >-
      One worker goes first and alone, so that a harmful patch is found before it reaches a master. Your command runs
      after the drain, because installing packages can restart services. If the command or the check of the next boot
      fails, the host does not reboot. If the host does not come back, it stays cordoned and the run stops.
    runbook: >-
      The runbook does not cover this.
    verify: The host has rebooted, and its Node and workloads are ready again.
    interrupts: the pods of this worker
    undo:
      short: "not possible: reboots and patches are permanent"
      until: not possible, because reboots and patches cannot be rolled back
      cost: you have to remove unwanted patches by hand
  zh:
    title: 重启 worker {host}
    what: >-
      腾空第一台 worker，执行你指定的命令（如有），然后重启；此操作无法回滚。有本地数据、没有控制器或没有其他节点可用的 Pod 会留在该节点上。重启后测试 Node，并在其上启动一个测试 Pod。随后恢复节点调度（原本不可调度的除外），并等待被驱逐的工作负载就绪。
    why: >-
      先单独处理一台 worker，可以在有问题的补丁影响 master 之前发现它。安装软件包可能重启服务，所以命令在腾空之后才执行。如果命令或开机检查失败，主机不会重启。如果主机重启后没有恢复，它会保持不可调度，任务随即停止。
    runbook: >-
      手册不涉及此操作。
    verify: 主机已重启，其 Node 和工作负载均重新就绪。
    interrupts: 该 worker 上的 Pod
    undo:
      short: 无法回滚：重启和补丁都是永久的
      until: 无法回滚，因为重启和补丁都不可恢复
      cost: 不需要的补丁只能手动卸载
  questions:
    worker-reboots-first:
      answer: fixed
      en:
        ask: Why does one worker reboot before the masters?
        choices:
          - A harmful patch then affects only one worker
          - The masters need its pods to keep quorum
          - A worker must have a newer kernel than a master
        why: >-
          Patches cannot be rolled back. If this worker fails its tests, the run stops before any master is patched.
      zh:
        ask: 为什么先重启一台 worker，再重启 master？
        choices:
          - 有问题的补丁只会影响一台 worker
          - master 靠它的 Pod 保持 quorum
          - worker 的内核版本必须比 master 的更新
        why: >-
          补丁无法回滚。如果这台 worker 未通过测试，任务会在给任何 master 安装补丁之前停止。

reboot.workers:
  expected_seconds: 240
  permanent: true
  with_workers: { host_batch: 120 }
  en:
    title: Reboot the other workers
    what: >-
      Drains and reboots the other workers in batches, which cannot be rolled back. If you gave a command, it runs on
      each host between the drain and the reboot. Each node is tested and gets its earlier cordon state back. The next
      batch starts only when the evicted workloads are ready again.
    why: >-
      Batches save time in a large cluster, and limit how many nodes are down together. Two nodes are not in the same
      batch if pods of the same workload or disruption budget have to stay on both. If a host does not come back, it
      stays cordoned and no further batch starts.
    runbook: >-
      The runbook does not cover this.
    verify: Each host has rebooted, and its Node and workloads are ready again.
    interrupts: the pods of one batch of workers at a time
    undo:
      short: "not possible: reboots and patches are permanent"
      until: not possible, because reboots and patches cannot be rolled back
      cost: you have to remove unwanted patches by hand
  zh:
    title: 重启其余 worker
    what: >-
      分批腾空并重启其余 worker；此操作无法回滚。如果指定了命令，会在每台主机腾空之后、重启之前执行。每个节点通过测试后恢复原来的调度状态。被驱逐的工作负载重新就绪后，才开始下一批。
    why: >-
      分批处理既能在大集群中节省时间，又能限制同时停机的节点数。如果同一工作负载或干扰预算的 Pod 必须留在两个节点上，这两个节点不会分到同一批。如果某台主机重启后没有恢复，它会保持不可调度，后续批次不再开始。
    runbook: >-
      手册不涉及此操作。
    verify: 每台主机都已重启，其 Node 和工作负载均重新就绪。
    interrupts: 每次一批 worker 上的 Pod
    undo:
      short: 无法回滚：重启和补丁都是永久的
      until: 无法回滚，因为重启和补丁都不可恢复
      cost: 不需要的补丁只能手动卸载
  questions:
    worker-stays-down:
      answer: fixed
      en:
        ask: A worker does not come back from its reboot. What happens?
        choices:
          - It stays cordoned, and no further batch starts
          - Its Node is deleted, and the run continues
          - It is skipped, and the next batch starts
        why: >-
          The same cause could affect the other hosts. Fix the worker, and repeat the command to continue.
      zh:
        ask: 一台 worker 重启后没有恢复。会发生什么？
        choices:
          - 它保持不可调度，后续批次不再开始
          - 删除它的 Node，任务继续执行
          - 跳过它，开始下一批
        why: >-
          同样的原因可能影响其他主机。修复该 worker 后，再次执行同一条命令即可继续。

upgrade.addons:
  expected_seconds: 45
  with_workers: { pod: 5 }
  en:
    title: Upgrade kube-proxy and CoreDNS
    what: >-
      Sets the new images of kube-proxy and CoreDNS, and restores the old image of an add-on whose rollout fails. Their
      configuration stays as it is. If CoreDNS lacks the permission to read EndpointSlices, its ClusterRole gets it.
      With --keep-coredns, CoreDNS is left unchanged.
    why: >-
      kube-proxy must not be newer than any apiserver, so an upgrade changes it after the control plane. Changing only
      the images keeps your edits of these workloads and of the Corefile. A later return to the old version also changes
      kube-proxy back, but does not downgrade CoreDNS.
    runbook: >-
      The runbook does not cover this.
    verify: The add-ons have their new images, and their pods are replaced.
    interrupts: updates of Service rules, for a few seconds on each node
    undo:
      short: run `banister upgrade` with the old version
      until: any time after a patch upgrade; after a minor upgrade, only with the backup from before it
      cost: kube-proxy restarts again; a return to the older minor version loses all writes since the backup
  zh:
    title: 升级 kube-proxy 和 CoreDNS
    what: >-
      为 kube-proxy 和 CoreDNS 设置新镜像；某个插件滚动更新失败时，恢复它的旧镜像。它们的配置保持不变。如果 CoreDNS 没有读取 EndpointSlice 的权限，则为其 ClusterRole 添加该权限。使用 --keep-coredns 时不改动 CoreDNS。
    why: >-
      kube-proxy 的版本不能高于任何 apiserver，所以在控制平面之后升级。只修改镜像可以保留你对这些工作负载和 Corefile 的改动。日后回滚到旧版本时，kube-proxy 也会回滚，但不会降级 CoreDNS。
    runbook: >-
      手册不涉及此操作。
    verify: 插件已使用新镜像，其 Pod 已替换。
    interrupts: 每个节点的 Service 规则更新会延迟几秒
    undo:
      short: 指定旧版本执行 `banister upgrade`
      until: 补丁版本升级后随时可以；次版本升级后必须使用升级前的备份
      cost: kube-proxy 会再重启一次；回滚到旧的次版本会丢失备份之后的所有写入
  questions:
    coredns-rejects-corefile:
      answer: fixed
      en:
        ask: The new CoreDNS does not start with your Corefile. What does banister do?
        choices:
          - It restores the old image, and stops
          - It replaces the Corefile with the default
          - It restores the backup of etcd, and stops
        why: >-
          banister does not edit the Corefile. Adapt it to the new version, or add --keep-coredns.
      zh:
        ask: 新版 CoreDNS 无法使用你的 Corefile 启动。banister 会怎么做？
        choices:
          - 恢复旧镜像并停止任务
          - 用默认配置替换 Corefile
          - 恢复 etcd 备份并停止任务
        why: >-
          banister 不会修改 Corefile。按新版本调整它，或添加 --keep-coredns。

upgrade.apiserver:
  expected_seconds: 60
  en:
    title: Upgrade apiserver on {host}
    what: >-
      Restarts this master's apiserver in the new version, and rolls it back if it fails its checks. A static pod keeps
      its manifest, with the new image and the changes to kubeadm's defaults, while a systemd unit gets the new binary.
      Once an apiserver of a new minor version has started, returning to the old one requires the backup and loses all
      later writes.
    why: >-
      No other Kubernetes component may be newer than an apiserver, so an upgrade changes the apiservers before them.
      Only one restarts at a time, and all others must be ready first. Starting from the existing manifest keeps your
      manual edits, which `kubeadm upgrade` would discard. The rollback timer runs on the host, so it works even if
      banister is killed.
    runbook: >-
      The runbook does not cover this.
    verify: The apiserver runs in the new version, and passes its checks.
    interrupts: this apiserver; the whole API if it is the only one
    undo:
      short: run `banister upgrade` with the old version
      until: any time after a patch upgrade; after a minor upgrade, only with the backup from before it
      cost: the components restart again; a return to the older minor version loses all writes since the backup
  zh:
    title: 升级 {host} 的 apiserver
    what: >-
      以新版本重启该 master 的 apiserver，未通过检查则回滚。静态 Pod 沿用现有清单，只更换镜像并合入 kubeadm 默认值的变化；systemd 单元则更换二进制文件。新的次版本的 apiserver 一旦启动，回滚到旧版本就必须使用备份，并会丢失之后的所有写入。
    why: >-
      其他 Kubernetes 组件的版本都不能高于 apiserver，所以先升级 apiserver。每次只重启一个，且其余 apiserver 必须已就绪。沿用现有清单可以保留手动修改，而 `kubeadm upgrade` 会丢弃这些修改。回滚定时器在主机上运行，即使 banister 被终止也会生效。
    runbook: >-
      手册不涉及此操作。
    verify: apiserver 以新版本运行，并通过检查。
    interrupts: 该 apiserver；如果只有一个，则是整个 API
    undo:
      short: 指定旧版本执行 `banister upgrade`
      until: 补丁版本升级后随时可以；次版本升级后必须使用升级前的备份
      cost: 组件会再重启一次；回滚到旧的次版本会丢失备份之后的所有写入
  questions:
    minor-way-back:
      answer: fixed
      en:
        ask: An apiserver of the new minor version has started. What does a return to the old one need?
        choices:
          - The old version and the earlier backup
          - Only the old image in its manifest
          - The old version and new certificates
        why: >-
          The new apiserver can store objects in a form that the old one cannot read. Restoring the backup loses all
          later writes.
      zh:
        ask: 新的次版本的 apiserver 已经启动。回滚到旧版本需要什么？
        choices:
          - 旧版本和升级前的备份
          - 只需在清单中改回旧镜像
          - 旧版本和新证书
        why: >-
          新的 apiserver 可能以旧版本无法读取的格式存储对象。恢复备份会丢失之后的所有写入。

upgrade.controllers:
  expected_seconds: 120
  en:
    title: Upgrade controllers and scheduler
    what: >-
      Restarts the controller-manager and the scheduler in the new version, one master at a time, and rolls back a host
      that fails its checks. Static pods keep their manifests, with the new image and the changes to kubeadm's defaults.
      Systemd units get the new binaries.
    why: >-
      These components must not be newer than any apiserver that they can reach, so an upgrade changes them after all
      apiservers. While one master restarts them, another one can take over their Leases. The rollback timer runs on the
      host, so it works even if banister is killed.
    runbook: >-
      The runbook does not cover this.
    verify: Both components run in the new version on every master.
    interrupts: scheduling and controllers, until a new leader is elected
    undo:
      short: run `banister upgrade` with the old version
      until: any time after a patch upgrade; after a minor upgrade, only with the backup from before it
      cost: the components restart again; a return to the older minor version loses all writes since the backup
  zh:
    title: 升级控制器和调度器
    what: >-
      逐台 master 以新版本重启 controller-manager 和 scheduler，未通过检查的主机会回滚。静态 Pod 沿用现有清单，只更换镜像并合入 kubeadm 默认值的变化。systemd 单元则更换二进制文件。
    why: >-
      这些组件的版本不能高于它们可能访问的任何 apiserver，所以在所有 apiserver 之后升级。一台 master 重启这些组件时，其他 master 可以接管 Lease。回滚定时器在主机上运行，即使 banister 被终止也会生效。
    runbook: >-
      手册不涉及此操作。
    verify: 每台 master 上的这两个组件都以新版本运行。
    interrupts: 调度和控制器，直到选出新的 leader
    undo:
      short: 指定旧版本执行 `banister upgrade`
      until: 补丁版本升级后随时可以；次版本升级后必须使用升级前的备份
      cost: 组件会再重启一次；回滚到旧的次版本会丢失备份之后的所有写入
  questions:
    controllers-after-apiservers:
      answer: fixed
      en:
        ask: Why are the controllers upgraded only after all apiservers?
        choices:
          - They must not be newer than an apiserver
          - They download their images through the API
          - They hold the lock on the data in etcd
        why: >-
          A newer controller could use an API that an older apiserver does not serve.
      zh:
        ask: 为什么所有 apiserver 都升级后才升级控制器？
        choices:
          - 它们的版本不能高于 apiserver
          - 它们需要通过 API 下载自己的镜像
          - 它们持有 etcd 的数据锁
        why: >-
          较新的控制器可能用到旧版 apiserver 不提供的 API。

upgrade.etcd:
  expected_seconds: 45
  en:
    title: Upgrade etcd on {host}
    what: >-
      Restarts this etcd member in the new version, and waits until it has caught up. If it is the leader, the
      leadership moves to another member first. A member that fails its checks gets its old version back, unless it is
      the last one to reach a new minor version. After that member, the old etcd can no longer read the data, so a rollback
      needs the backup.
    why: >-
      Members restart one at a time, so etcd keeps quorum if it has at least three voters. etcd keeps its old data
      format until all members run the new minor version. The last member therefore has no rollback timer, because the
      old binary might not start any more.
    runbook: >-
      The runbook does not cover this.
    verify: The member runs in the new version, and is a voter that is in sync.
    interrupts: this member; the whole API with fewer than three voters
    undo:
      short: only with the backup, once all have a new minor version
      until: the last member starts in a new minor version; until then, a failing member is rolled back automatically
      cost: restoring the backup loses all later writes
  zh:
    title: 升级 {host} 的 etcd
    what: >-
      以新版本重启该 etcd 成员，并等待它完成同步。如果它是 leader，先把 leader 转移给其他成员。未通过检查的成员会恢复旧版本，但最后一个升级到新的次版本的成员除外。该成员升级后，旧版 etcd 无法再读取数据，只能通过备份回滚。
    why: >-
      成员逐个重启，因此只要至少有三个 voter，etcd 就能保持 quorum。在所有成员都运行新的次版本之前，etcd 会保持旧的数据格式。最后一个成员没有回滚定时器，因为旧的二进制文件届时可能无法启动。
    runbook: >-
      手册不涉及此操作。
    verify: 该成员以新版本运行，是 voter 且已完成同步。
    interrupts: 该成员；voter 少于三个时是整个 API
    undo:
      short: 所有成员都升级到新的次版本后，只能通过备份回滚
      until: 最后一个成员以新的次版本启动之前；在此之前，失败的成员会自动回滚
      cost: 恢复备份会丢失之后的所有写入
  questions:
    etcd-format-changes:
      answer: fixed
      en:
        ask: When can the old minor version of etcd no longer read the data?
        choices:
          - Once all members run the new one
          - Once the first member runs the new one
          - Once the apiservers have been upgraded
        why: >-
          etcd raises its cluster version, and changes its data format, only when every member has the new minor
          version.
      zh:
        ask: 旧的次版本的 etcd 从何时起无法再读取数据？
        choices:
          - 所有成员都运行新版本之后
          - 第一个成员运行新版本之后
          - 所有 apiserver 都完成升级之后
        why: >-
          只有所有成员都运行新的次版本后，etcd 才会提升集群版本并改变数据格式。

upgrade.etcd-patch:
  expected_seconds: 45
  en:
    title: Patch etcd on {host}
    what: >-
      Restarts this etcd member in a newer patch release of its current minor version, and restores the old one if it
      fails its checks. If it is the leader, the leadership moves to another member first. The step ends when the member
      has caught up.
    why: >-
      etcd supports an upgrade to the next minor version only from a recent patch release. From an older one, removed
      members can reappear, and voters can become learners again. A patch release does not change the data format, so a
      timer on the host can safely roll it back.
    runbook: >-
      The runbook does not cover this.
    verify: The member runs the patch release, and is a voter that is in sync.
    interrupts: this member; the whole API with fewer than three voters
    undo:
      short: automatic if the member fails its checks
      until: the member has passed its checks; afterward it keeps the patch release
      cost: the member restarts once more
  zh:
    title: 更新 {host} 的 etcd 补丁
    what: >-
      以当前次版本中较新的补丁版本重启该 etcd 成员，未通过检查则恢复旧版本。如果它是 leader，先把 leader 转移给其他成员。成员完成同步后，此步骤结束。
    why: >-
      etcd 只支持从较新的补丁版本升级到下一个次版本。从较旧的版本升级时，已移除的成员可能重新出现，voter 也可能变回 learner。补丁版本不改变数据格式，因此主机上的定时器可以安全地回滚。
    runbook: >-
      手册不涉及此操作。
    verify: 该成员以补丁版本运行，是 voter 且已完成同步。
    interrupts: 该成员；voter 少于三个时是整个 API
    undo:
      short: 成员未通过检查时自动回滚
      until: 成员通过检查之前；此后保留该补丁版本
      cost: 该成员会再重启一次
  questions:
    etcd-patch-first:
      answer: fixed
      en:
        ask: Why does etcd get a patch release before the next minor version?
        choices:
          - Otherwise removed members could reappear
          - Otherwise the certificates would be invalid
          - Otherwise the backup could not be read
        why: >-
          etcd 3.6 reads its members from a different store than 3.5. Recent patch releases correct that store first.
      zh:
        ask: 为什么 etcd 要先升级补丁版本，再升级到下一个次版本？
        choices:
          - 否则已移除的成员可能重新出现
          - 否则各成员的证书都会随之失效
          - 否则无法读取备份
        why: >-
          etcd 3.6 读取成员列表的存储与 3.5 不同。较新的补丁版本会先修正该存储。

upgrade.fetch:
  expected_seconds: 60
  with_workers: { host_batch: 10 }
  en:
    title: Download the new binaries
    what: >-
      Saves the new binaries in a separate directory on each host that needs them, and installs nothing. They come from
      the directory of --from, from the host itself, or from its package repository. The version of each binary is
      checked.
    why: >-
      All files must be on all hosts before the first restart, so that a failed download cannot interrupt the upgrade
      halfway. The running components do not use this directory, so you can still stop here without any effect on the
      cluster.
    runbook: >-
      The runbook does not cover this.
    verify: Each host has the new binaries that it needs.
    undo:
      short: "not needed: nothing is installed yet"
      until: nothing to roll back
      cost: none, but the downloaded files stay on the hosts
  zh:
    title: 下载新的二进制文件
    what: >-
      把新的二进制文件保存到各主机的单独目录中，不安装任何内容。文件来自 --from 指定的目录、主机本身或其软件包仓库。每个二进制文件的版本都会经过检查。
    why: >-
      首次重启前，所有文件都必须已在所有主机上，以免下载失败使升级中途停止。运行中的组件不使用该目录，因此此时停止不会对集群产生任何影响。
    runbook: >-
      手册不涉及此操作。
    verify: 每台主机都已有所需的新二进制文件。
    undo:
      short: 不需要：尚未安装任何内容
      until: 无需回滚
      cost: 无，但下载的文件会留在主机上
  questions:
    stop-after-download:
      answer: fixed
      en:
        ask: You stop the upgrade after the download. Which version does the cluster run?
        choices:
          - The old one, even after a reboot
          - The new one, after the next reboot
          - The new one, but only on the masters
        why: >-
          The new binaries are in a separate directory. Only later steps install them.
      zh:
        ask: 你在下载完成后停止了升级。集群运行的是哪个版本？
        choices:
          - 旧版本，即使重启主机也不变
          - 下次重启主机后是新版本
          - 只有 master 是新版本
        why: >-
          新的二进制文件位于单独的目录中，后续步骤才会安装。

upgrade.images:
  expected_seconds: 60
  with_workers: { host_batch: 10 }
  en:
    title: Download the new images
    what: >-
      Brings the new images of the static pods and the add-ons to each host that lacks them, and restarts nothing. An
      image is imported if the directory of --from has it, and is pulled otherwise.
    why: >-
      If a pod had to pull its image during the restart, a slow or unreachable registry would prolong the outage. The
      add-ons can run on any node, so every node gets their images.
    runbook: >-
      The runbook does not cover this.
    verify: Each host has the new images that it needs.
    undo:
      short: "not needed: it only adds images"
      until: nothing to roll back
      cost: none, but the images stay on the hosts
  zh:
    title: 下载新镜像
    what: >-
      为缺少镜像的主机准备静态 Pod 和插件的新镜像，不重启任何组件。--from 指定的目录中有该镜像时导入，否则从镜像仓库拉取。
    why: >-
      如果 Pod 在重启时才拉取镜像，镜像仓库缓慢或不可达就会延长中断时间。插件可能在任何节点上运行，所以每个节点都需要它们的镜像。
    runbook: >-
      手册不涉及此操作。
    verify: 每台主机都已有所需的新镜像。
    undo:
      short: 不需要：只新增镜像
      until: 无需回滚
      cost: 无，但镜像会留在主机上
  questions:
    images-before-restart:
      answer: fixed
      en:
        ask: Why are the images downloaded before anything restarts?
        choices:
          - A failed pull would leave a component down
          - kubelet cannot pull images for static pods
          - The backup has to contain the new images
        why: >-
          kubelet stops the old static pod before it starts the new one. Without the image, the component stays down.
      zh:
        ask: 为什么要在重启任何组件之前下载镜像？
        choices:
          - 拉取失败会使组件一直停机
          - kubelet 无法为静态 Pod 拉取镜像
          - 备份必须包含新镜像
        why: >-
          kubelet 先停止旧的静态 Pod，再启动新的。缺少镜像时，该组件会一直停机。

upgrade.kubelet:
  expected_seconds: 60
  en:
    title: Upgrade kubelet on {host}
    what: >-
      Drains the node and installs the new kubelet, and restores the old one if the Node does not become ready. kubeadm
      and kubectl are replaced too, where the release includes them. kubelet's configuration file stays as it is, but
      obsolete flags are removed from kubeadm-flags.env. The node then gets its earlier cordon state back.
    why: >-
      A kubelet must not be newer than any apiserver, so an upgrade changes the kubelets last. A new kubelet can restart
      the containers on its node, which is why the node is drained first. The masters and one worker go one at a time,
      so that a problem appears before it affects the other workers.
    runbook: >-
      The runbook does not cover this.
    verify: The Node is Ready with the new kubelet, and its workloads are ready.
    interrupts: the evicted pods, and logs and exec on this node
    undo:
      short: run `banister upgrade` with the old version
      until: any time after a patch upgrade; after a minor upgrade, only with the backup from before it
      cost: the nodes are drained again; a return to the older minor version loses all writes since the backup
  zh:
    title: 升级 {host} 的 kubelet
    what: >-
      腾空节点并安装新的 kubelet；如果 Node 未能就绪，则恢复旧版本。如果新版本的文件中包含 kubeadm 和 kubectl，也一并替换。kubelet 的配置文件保持不变，但会从 kubeadm-flags.env 中删除已废弃的参数。随后恢复节点原来的调度状态。
    why: >-
      kubelet 的版本不能高于任何 apiserver，所以最后升级。新的 kubelet 可能重启节点上的容器，因此先腾空节点。各台 master 和第一台 worker 逐台处理，以便在影响其余 worker 之前发现问题。
    runbook: >-
      手册不涉及此操作。
    verify: Node 以新的 kubelet 就绪，其工作负载也已就绪。
    interrupts: 被驱逐的 Pod，以及该节点的 logs 和 exec
    undo:
      short: 指定旧版本执行 `banister upgrade`
      until: 补丁版本升级后随时可以；次版本升级后必须使用升级前的备份
      cost: 节点会再次被腾空；回滚到旧的次版本会丢失备份之后的所有写入
  questions:
    drain-before-kubelet:
      answer: fixed
      en:
        ask: Why is the node drained before it gets the new kubelet?
        choices:
          - The new kubelet can restart its containers
          - The host has to reboot to load the new kubelet
          - The new kubelet deletes all local volumes
        why: >-
          After the drain, the pods that can move already run on other nodes, so such a restart does not affect them.
      zh:
        ask: 为什么安装新的 kubelet 之前要腾空节点？
        choices:
          - 新的 kubelet 可能重启容器
          - 主机必须重启才能加载新的 kubelet
          - 新的 kubelet 会删除所有本地卷
        why: >-
          腾空后，可迁移的 Pod 已在其他节点上运行，不会受到容器重启的影响。

upgrade.proxy:
  expected_seconds: 45
  with_workers: { host_batch: 10 }
  en:
    title: Upgrade kube-proxy on the hosts
    what: >-
      Restarts kube-proxy in the new version where it runs as a systemd unit or a static pod, and rolls back a host that
      fails its checks. Masters are upgraded one at a time, and workers in batches. Its configuration stays as it is.
    why: >-
      kube-proxy must not be newer than any apiserver, so an upgrade changes it after the control plane. Its rules stay
      in the kernel during the restart, so existing Services keep working. The rollback timer runs on the host, so it
      works even if banister is killed.
    runbook: >-
      The runbook does not cover this.
    verify: kube-proxy runs in the new version on each of these hosts.
    interrupts: updates of Service rules, for a few seconds on each node
    undo:
      short: run `banister upgrade` with the old version
      until: any time after a patch upgrade; after a minor upgrade, only with the backup from before it
      cost: kube-proxy restarts again; a return to the older minor version loses all writes since the backup
  zh:
    title: 升级主机上的 kube-proxy
    what: >-
      以新版本重启作为 systemd 单元或静态 Pod 运行的 kube-proxy，未通过检查的主机会回滚。master 逐台升级，worker 分批升级。其配置保持不变。
    why: >-
      kube-proxy 的版本不能高于任何 apiserver，所以在控制平面之后升级。重启期间，它的规则仍保留在内核中，现有 Service 可继续使用。回滚定时器在主机上运行，即使 banister 被终止也会生效。
    runbook: >-
      手册不涉及此操作。
    verify: 这些主机上的 kube-proxy 都以新版本运行。
    interrupts: 每个节点的 Service 规则更新会延迟几秒
    undo:
      short: 指定旧版本执行 `banister upgrade`
      until: 补丁版本升级后随时可以；次版本升级后必须使用升级前的备份
      cost: kube-proxy 会再重启一次；回滚到旧的次版本会丢失备份之后的所有写入
  questions:
    proxy-rules-stay:
      answer: fixed
      en:
        ask: What happens to the traffic of Services while kube-proxy restarts?
        choices:
          - It keeps following the existing rules
          - It is dropped until kube-proxy is back
          - It is sent through the apiserver
        why: >-
          The kernel forwards the traffic, and kube-proxy only writes the rules. Changes of Services arrive a few
          seconds late.
      zh:
        ask: kube-proxy 重启期间，Service 的流量会怎样？
        choices:
          - 继续按现有规则转发
          - 被丢弃，直到 kube-proxy 恢复
          - 改由 apiserver 转发
        why: >-
          流量由内核转发，kube-proxy 只负责写入规则。Service 的变更会晚几秒生效。

upgrade.settings:
  expected_seconds: 5
  en:
    title: Store the version for kubeadm
    what: >-
      Writes the new version to the ConfigMap kubeadm-config, and restarts nothing. If you chose a version with --etcd
      and kubeadm manages etcd, its image tag is stored too. Missing ClusterRoleBindings that the new kubeadm relies on
      are created.
    why: >-
      kubeadm reads this ConfigMap when a master joins, and at the next upgrade. With the old version in it, a new
      master would get the old control plane. Newer versions of kubeadm also issue credentials that have no permissions
      without these bindings.
    runbook: >-
      The runbook does not cover this.
    verify: kubeadm-config has the new version.
    undo:
      short: run `banister upgrade` with the old version
      until: any time after a patch upgrade; after a minor upgrade, only with the backup from before it
      cost: the whole cluster returns to the old version; for a minor version, that loses all writes since the backup
  zh:
    title: 为 kubeadm 保存新版本号
    what: >-
      把新版本号写入 ConfigMap kubeadm-config，不重启任何组件。如果用 --etcd 指定了版本，且 etcd 由 kubeadm 管理，还会保存其镜像标签。新版 kubeadm 依赖的 ClusterRoleBinding 如有缺失，也会创建。
    why: >-
      master 加入集群和下次升级时，kubeadm 都会读取该 ConfigMap。如果其中仍是旧版本，新 master 就会运行旧版控制平面。此外，较新的 kubeadm 签发的凭据缺少这些绑定就没有权限。
    runbook: >-
      手册不涉及此操作。
    verify: kubeadm-config 中已是新版本号。
    undo:
      short: 指定旧版本执行 `banister upgrade`
      until: 补丁版本升级后随时可以；次版本升级后必须使用升级前的备份
      cost: 整个集群回滚到旧版本；回滚到旧的次版本会丢失备份之后的所有写入
  questions:
    version-for-kubeadm:
      answer: fixed
      en:
        ask: What would happen if kubeadm-config kept the old version?
        choices:
          - A master that joins would get the old version
          - The apiservers would return to the old version
          - The kubelets would refuse to start
        why: >-
          kubeadm generates the manifests of a new master from this ConfigMap. Running components do not read it.
      zh:
        ask: 如果 kubeadm-config 中仍是旧版本，会发生什么？
        choices:
          - 新加入的 master 会运行旧版本
          - 所有 apiserver 都会回到旧版本
          - kubelet 会拒绝启动
        why: >-
          kubeadm 根据该 ConfigMap 生成新 master 的清单。运行中的组件不会读取它。

upgrade.trial:
  expected_seconds: 15
  en:
    title: Test the new binaries
    what: >-
      Runs each new binary with its planned flags, in a way that makes it exit before it starts working. The new kubelet
      also validates its configuration file. Nothing is installed or restarted.
    why: >-
      A new version refuses to start with a flag that it has removed. This test finds that while the old version is
      still running. It cannot find every wrong setting, so the later steps also check each component after its restart.
      Binaries that cannot be tested are reported.
    runbook: >-
      The runbook does not cover this.
    verify: No new binary rejects its settings.
    undo:
      short: nothing to roll back
      until: nothing to roll back
      cost: none
  zh:
    title: 测试新的二进制文件
    what: >-
      使用计划中的参数运行每个新的二进制文件，并让它在开始工作之前退出。新的 kubelet 还会校验其配置文件。不安装也不重启任何组件。
    why: >-
      新版本遇到已移除的参数会拒绝启动。此测试能在旧版本仍在运行时发现这类问题。它无法发现所有错误配置，因此后续步骤还会在重启后检查每个组件。无法测试的二进制文件会在结果中列出。
    runbook: >-
      手册不涉及此操作。
    verify: 所有新的二进制文件都没有拒绝其配置。
    undo:
      short: 无需回滚
      until: 无需回滚
      cost: 无

upgrade.verify:
  expected_seconds: 10
  en:
    title: Verify the upgrade
    what: >-
      Reads the running version of the control plane components and of the upgraded kubelets. It also reads Secrets
      through each apiserver, and checks that every etcd member is a healthy voter. Nothing changes.
    why: >-
      A new file on disk does not prove that the process has restarted. An apiserver can also be ready and still fail to
      decrypt Secrets. If an installer such as kubespray owns the versions, this step shows the command that upgrades
      the cluster.
    runbook: >-
      The runbook does not cover this.
    verify: The new version runs, and each apiserver reads a Secret.
    undo:
      short: nothing to roll back
      until: nothing to roll back
      cost: none
  zh:
    title: 验证升级结果
    what: >-
      读取控制平面组件和已升级的 kubelet 正在运行的版本。同时通过每个 apiserver 读取 Secret，并检查每个 etcd 成员都是正常的 voter。不做任何变更。
    why: >-
      磁盘上有新文件并不能证明进程已经重启。apiserver 即使已就绪，也可能无法解密 Secret。如果版本由 kubespray 等安装工具管理，此步骤会显示用于升级集群的命令。
    runbook: >-
      手册不涉及此操作。
    verify: 新版本正在运行，且每个 apiserver 都能读取 Secret。
    undo:
      short: 无需回滚
      until: 无需回滚
      cost: 无

upgrade.workers:
  expected_seconds: 120
  with_workers: { host_batch: 60 }
  en:
    title: Upgrade the other kubelets
    what: >-
      Drains the other workers in batches and installs the new kubelet, and restores the old one on a host whose Node
      does not become ready. kubelet's configuration file stays as it is. Each node is tested and gets its earlier
      cordon state back. The next batch starts only when the evicted workloads are ready again.
    why: >-
      The new kubelet has already passed its tests on the first worker. Batches save time in a large cluster, and limit
      how many nodes are drained together. If a host fails, no further batch starts, and the remaining workers keep
      running their old kubelet.
    runbook: >-
      The runbook does not cover this.
    verify: Each Node is Ready with the new kubelet, and its workloads are ready.
    interrupts: evicted pods, logs and exec, one batch at a time
    undo:
      short: run `banister upgrade` with the old version
      until: any time after a patch upgrade; after a minor upgrade, only with the backup from before it
      cost: the nodes are drained again; a return to the older minor version loses all writes since the backup
  zh:
    title: 升级其余 kubelet
    what: >-
      分批腾空其余 worker 并安装新的 kubelet；Node 未能就绪的主机会恢复旧版本。kubelet 的配置文件保持不变。每个节点通过测试后恢复原来的调度状态。被驱逐的工作负载重新就绪后，才开始下一批。
    why: >-
      新的 kubelet 已在第一台 worker 上通过测试。分批处理既能在大集群中节省时间，又能限制同时腾空的节点数。如果某台主机失败，后续批次不再开始，其余 worker 继续运行旧的 kubelet。
    runbook: >-
      手册不涉及此操作。
    verify: 每个 Node 都以新的 kubelet 就绪，其工作负载也已就绪。
    interrupts: 每次一批 worker 上被驱逐的 Pod，以及 logs 和 exec
    undo:
      short: 指定旧版本执行 `banister upgrade`
      until: 补丁版本升级后随时可以；次版本升级后必须使用升级前的备份
      cost: 节点会再次被腾空；回滚到旧的次版本会丢失备份之后的所有写入
  questions:
    old-kubelets-work:
      answer: fixed
      en:
        ask: The run stops while some workers still have the old kubelet. What happens to them?
        choices:
          - They keep working with the new apiservers
          - They become NotReady after a few minutes
          - They upgrade themselves at their next reboot
        why: >-
          Kubernetes supports kubelets that are somewhat older than the apiservers. Repeat the command to upgrade the
          rest.
      zh:
        ask: 任务停止时，部分 worker 仍运行旧的 kubelet。它们会怎样？
        choices:
          - 继续与新的 apiserver 正常协作
          - 几分钟后变为 NotReady
          - 下次重启时自行升级
        why: >-
          Kubernetes 允许 kubelet 的版本在一定范围内低于 apiserver。再次执行同一条命令即可升级其余节点。

recover.protect:
  expected_seconds: 1
  en:
    title: Protect the volumes
    what: >-
      Sets the reclaim policy Retain for each volume whose claim returns. The policy stays that way after the recovery.
    why: >-
      With the policy Delete, Kubernetes destroys a volume as soon as its claim is gone. A backup of etcd has no volume
      data, so this step comes first.
    runbook: >-
      The runbook does not cover this.
    verify: Each of these volumes has the reclaim policy Retain.
    undo:
      short: "none: the old policy could destroy the data"
      until: nothing to roll back
      cost: none
  zh:
    title: 保护存储卷
    what: >-
      将每个待恢复 PVC 对应的卷的回收策略设为 Retain。恢复结束后该策略保持不变。
    why: >-
      回收策略为 Delete 时，PVC 一旦删除，Kubernetes 就会销毁对应的卷。etcd 备份不包含卷中的数据，因此先执行这一步。
    runbook: >-
      手册未涉及此内容。
    verify: 这些卷的回收策略均为 Retain。
    undo:
      short: "无：原策略可能销毁数据"
      until: 无需回滚
      cost: 无
  questions:
    recover-retain:
      answer: fixed
      en:
        ask: What does a backup of etcd contain of a PersistentVolume?
        choices:
          - Only its object, without the data
          - Its object and its data
          - Only its data
        why: >-
          Once a provisioner has deleted the volume, its data is gone. The reclaim policy Retain prevents that.
      zh:
        ask: etcd 备份包含 PersistentVolume 的哪些内容？
        choices:
          - 只有对象，没有数据
          - 对象和数据
          - 只有数据
        why: >-
          供应器删除卷之后，数据就丢失了。回收策略 Retain 可以防止这种情况。

recover.await:
  expected_seconds: 30
  en:
    title: Wait for the deletion to end
    what: >-
      Waits until the objects that are being deleted are gone. It changes nothing.
    why: >-
      Kubernetes cannot cancel a deletion, and a terminating namespace accepts no new objects. banister does not remove
      finalizers, because their controllers may still have work to do.
    runbook: >-
      The runbook does not cover this.
    verify: None of the objects is terminating.
    undo:
      short: "not needed: it only waits"
      until: nothing to roll back
      cost: none
  zh:
    title: 等待删除结束
    what: >-
      等待正在删除的对象消失。不做任何变更。
    why: >-
      Kubernetes 无法取消删除，处于 Terminating 状态的命名空间也不接受新对象。banister 不会移除 finalizer，因为相应的控制器可能还有工作要做。
    runbook: >-
      手册未涉及此内容。
    verify: 没有对象处于 Terminating 状态。
    undo:
      short: "不需要：只等待"
      until: 无需回滚
      cost: 无
  questions:
    recover-terminating:
      answer: fixed
      en:
        ask: Can you cancel the deletion of a terminating namespace?
        choices:
          - No, it must end before the namespace is created again
          - Yes, by removing its deletionTimestamp
          - Yes, by restarting the controller-manager
        why: >-
          The API never lets a client remove a deletionTimestamp.
      zh:
        ask: 能否取消 Terminating 状态的命名空间的删除？
        choices:
          - 不能，必须等删除结束后再重新创建
          - 能，移除它的 deletionTimestamp
          - 能，重启 controller-manager
        why: >-
          API 不允许客户端移除 deletionTimestamp。

recover.create:
  expected_seconds: 3
  en:
    title: Create the missing objects
    what: >-
      Creates the missing objects through the API, and leaves all others as they are. Each volume is first reserved for
      the claim that returns. Secrets, claims and network policies come before the workloads, and custom resources after
      them.
    why: >-
      Writing to etcd directly would bypass validation and the allocation of addresses. Each object gets a new UID, so it
      is created without its owners: the garbage collector would delete an object that names an old UID. An operator that
      finds its Secrets and claims does not generate new passwords or empty volumes.
    runbook: >-
      The runbook does not cover this.
    verify: The API has each of the objects.
    undo:
      short: "none: deleting them again could destroy data"
      until: nothing to roll back
      cost: You can delete the objects with kubectl.
  zh:
    title: 创建缺失的对象
    what: >-
      通过 API 创建缺失的对象，其他对象保持不变。每个卷会先预留给待恢复的 PVC。Secret、PVC 和网络策略先于工作负载创建，自定义资源最后创建。
    why: >-
      直接写入 etcd 会绕过校验和地址分配。每个对象都会获得新的 UID，因此创建时不带属主引用：垃圾回收器会删除引用旧 UID 的对象。Operator 能找到原有的 Secret 和 PVC，就不会生成新密码或空卷。
    runbook: >-
      手册未涉及此内容。
    verify: API 中已有每个对象。
    undo:
      short: "无：再次删除可能销毁数据"
      until: 无需回滚
      cost: 可以用 kubectl 删除这些对象。
  questions:
    recover-later-writes:
      answer: fixed
      en:
        ask: What happens to objects that were written after the deletion?
        choices:
          - They stay as they are
          - They return to their state in the backup
          - They are deleted
        why: >-
          A recovery only creates what is missing. A restore of etcd would lose every later write.
      zh:
        ask: 删除之后写入的对象会怎样？
        choices:
          - 保持不变
          - 回到备份中的状态
          - 被删除
        why: >-
          找回只创建缺失的对象。恢复 etcd 则会丢失之后的所有写入。

recover.connect:
  expected_seconds: 2
  en:
    title: Connect objects to their owners
    what: >-
      Gives the recovered objects their owner references, with the new UIDs of the owners. Objects that were under
      server-side apply get their field managers back.
    why: >-
      An operator manages and cleans up only the objects that it owns. Without the old field managers, the next
      server-side apply would report conflicts.
    runbook: >-
      The runbook does not cover this.
    verify: Each reference names the current UID of its owner.
    undo:
      short: "not needed: it changes only recovered objects"
      until: nothing to roll back
      cost: none
  zh:
    title: 恢复对象的属主引用
    what: >-
      为已恢复的对象补上属主引用，并使用属主的新 UID。原先由服务端应用管理的对象会恢复其字段管理器。
    why: >-
      Operator 只管理和清理属于它的对象。缺少原有的字段管理器时，下一次服务端应用会报告冲突。
    runbook: >-
      手册未涉及此内容。
    verify: 每个引用都指向属主当前的 UID。
    undo:
      short: "不需要：只修改已恢复的对象"
      until: 无需回滚
      cost: 无
  questions:
    recover-old-uid:
      answer: fixed
      en:
        ask: What happens to an object whose owner reference names a UID that no longer exists?
        choices:
          - The garbage collector deletes it
          - The API corrects the UID
          - It stays without an owner
        why: >-
          A recovered owner has a new UID, so its dependents must name that one.
      zh:
        ask: 如果对象的属主引用指向已不存在的 UID，会怎样？
        choices:
          - 垃圾回收器会删除它
          - API 会更正 UID
          - 它会保留，但没有属主
        why: >-
          找回的属主有新的 UID，因此其从属对象必须引用新 UID。

recover.replace:
  expected_seconds: 2
  en:
    title: Replace changed objects
    what: >-
      Gives objects that exist the content that they had in the source. Their UIDs, owners and finalizers stay.
    why: >-
      An object can have been edited by mistake, or created again with different content. The diff comes from a dry run in
      the API, and hides the values of Secrets. An object that changes after its diff was shown is not replaced.
    runbook: >-
      The runbook does not cover this.
    interrupts: workloads whose pod template changes
    verify: Each object has the content that its diff has shown.
    undo:
      short: "none: recover again from the snapshot in the plan"
      until: nothing to roll back
      cost: The changes that were made after this step are lost.
  zh:
    title: 替换已变更的对象
    what: >-
      将现有对象的内容恢复为数据来源中的版本。UID、属主和 finalizer 保持不变。
    why: >-
      对象可能被误改，或以不同内容重新创建。差异来自 API 的试运行，其中不显示 Secret 的值。显示差异之后又发生变化的对象不会被替换。
    runbook: >-
      手册未涉及此内容。
    interrupts: Pod 模板发生变化的工作负载
    verify: 每个对象的内容都与差异中显示的一致。
    undo:
      short: "无：可从计划中的快照再次恢复"
      until: 无需回滚
      cost: 这一步之后的变更会丢失。
  questions:
    recover-template:
      answer: fixed
      en:
        ask: What happens when a Deployment gets its old pod template back?
        choices:
          - Its pods are replaced by a rollout
          - Its pods keep running unchanged
          - It gets a new UID
        why: >-
          Every change of the pod template starts a rollout, so read the diff first.
      zh:
        ask: Deployment 恢复为旧的 Pod 模板后会怎样？
        choices:
          - 它的 Pod 会被滚动替换
          - 它的 Pod 保持不变
          - 它会获得新的 UID
        why: >-
          Pod 模板的任何变化都会触发滚动更新，因此要先查看差异。

recover.verify:
  expected_seconds: 15
  en:
    title: Wait for the applications
    what: >-
      Waits until each recovered claim is bound to its old volume, and each workload has as many ready pods as before. It
      changes nothing.
    why: >-
      An object in the API does not prove that its application runs. A workload that had unready pods before its deletion
      is not expected to do better now.
    runbook: >-
      The runbook does not cover this.
    verify: The claims are bound, and the workloads are as ready as before.
    undo:
      short: "not needed: it only waits"
      until: nothing to roll back
      cost: none
  zh:
    title: 等待应用就绪
    what: >-
      等待每个已恢复的 PVC 绑定到原来的卷，并且每个工作负载的就绪 Pod 数与之前相同。不做任何变更。
    why: >-
      API 中存在对象并不能证明应用在运行。删除前就有未就绪 Pod 的工作负载，不要求现在全部就绪。
    runbook: >-
      手册未涉及此内容。
    verify: PVC 已绑定，工作负载的就绪情况与之前相同。
    undo:
      short: "不需要：只等待"
      until: 无需回滚
      cost: 无
  questions:
    recover-proof:
      answer: fixed
      en:
        ask: The API has accepted a recovered Deployment. Does its application run?
        choices:
          - That is unknown until its pods are ready
          - Yes, the API has tested it
          - Only after kubelet has restarted
        why: >-
          Its pods can still lack an image, a Secret or a volume.
      zh:
        ask: API 已接受找回的 Deployment。它的应用在运行吗？
        choices:
          - Pod 就绪之前无法确定
          - 是，API 已经测试过
          - 要等 kubelet 重启之后
        why: >-
          它的 Pod 仍可能缺少镜像、Secret 或卷。

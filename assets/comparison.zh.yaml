# master 对比表的各行。键与 comparison.en.yaml 相同。
#
# label    最多 20 列（汉字占两列）
# symptom  值不同的后果，一两句话；留空则不比较该行

system:
  label: 操作系统
  symptom: 不同系统的 TLS、systemd 和防火墙默认值不同；在一台 master 上可行的步骤，在另一台上可能失败。
clock:
  label: 时钟偏差
  symptom: 新证书可能被视为尚未生效，租约可能提前过期，各主机的日志时间也不一致。
etcd-version:
  label: etcd 程序
  symptom: 下次重启后，etcd 会运行这个版本。成员之间相差超过一个次版本就无法协同工作；learner 要求所有成员不低于 3.4。
etcd-unit:
  label: etcd unit
  symptom: unit 停止时，etcd 会少一个可用的 voter；unit 未启用时，主机重启后 etcd 不会启动。
etcd-restarts:
  label: etcd 重启次数
  symptom: 成员重启期间，etcd 会少一个可用的 voter。检查该成员的 journal。
ca:
  label: etcd CA
  symptom: 成员互相拒绝对方的证书，部分成员会拒绝新成员；日志中出现 "bad certificate"。
ca-key:
  label: etcd CA 私钥
  symptom: ""
server:
  label: server 密钥
  symptom: 每台主机有自己的 server 证书。只要每张证书都包含全部地址就没有问题；不要把一台主机的证书复制到其他主机。
peer:
  label: peer 密钥
  symptom: 每台主机有自己的 peer 证书。只要每张证书都包含全部地址就没有问题；不要把一台主机的证书复制到其他主机。
client:
  label: client 密钥
  symptom: 这台 master 上的客户端使用不同的证书。其中一张过期时，只有部分 master 上的客户端会失败。
signed:
  label: 由 etcd CA 签发
  symptom: 成员下次重启后，会拒绝由其他 CA 签发的证书。
data:
  label: 数据目录
  symptom: 正在运行的 master 上目录为空，说明 etcd 的数据在别处；新 master 上目录非空，说明有旧数据，集群会拒绝它。
flag:
  label: ""
  symptom: 在一台 master 上可行的操作，在另一台上可能失败。新 master 的这项设置复制自第一台 master。
kubelet:
  label: kubelet
  symptom: kubelet 不能比 apiserver 新；重启后，这台 master 上的 Pod 可能无法启动。
apiserver:
  label: apiserver
  symptom: apiserver 之间相差超过一个次版本时，读写对象的方式不同；字段可能随应答的 master 时有时无。
controller-manager:
  label: controller-manager
  symptom: 只有 leader 负责调谐对象；其他版本的实例成为 leader 后，行为可能改变。
scheduler:
  label: scheduler
  symptom: 只有 leader 负责调度 Pod；其他版本的实例成为 leader 后，调度结果可能改变。
kube-ca:
  label: 集群 CA
  symptom: kubelet 或 kubectl 通过一台 master 正常，换一台就得到 401 或 "certificate signed by unknown authority"。
account-check:
  label: token 校验密钥
  symptom: 同一个 service account token，有的 apiserver 接受，有的拒绝；Pod 会间歇性遇到 401。
account-sign:
  label: token 签名密钥
  symptom: 这台 master 任 leader 时签发的 token 会被其他 apiserver 拒绝；leader 变更后，Pod 会遇到 401。
front-proxy:
  label: front-proxy CA
  symptom: 聚合 API（例如 metrics）只有通过部分 master 时才报 401 或 403；kubectl top 间歇性失败。
signing-key:
  label: 集群 CA 私钥
  symptom: 这台 master 任 leader 时，会用另一个 CA 签发证书；此后续期的 kubelet 会被拒绝。
encryption:
  label: 静态加密配置
  symptom: 通过一台 master 写入的 Secret，换一台就无法读取，报错 "unable to transform key from storage"，Pod 无法启动。
manifests:
  label: manifests
  symptom: kubelet 会运行这里所有不以点开头的文件；多一个文件就多一个 Pod，少一个就缺一个组件。
manifest-file:
  label: ""
  symptom: 只有部分 master 的 kubelet 运行此文件。留在这里的备份会成为第二个 Pod，并可能取代正确的 Pod。
manifest-twice:
  label: 重复定义
  symptom: 两个文件定义了同一个 Pod。第二个 Pod 可能带着旧参数取代第一个。把多余的文件移出该目录。

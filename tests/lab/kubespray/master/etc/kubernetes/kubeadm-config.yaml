apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
bootstrapTokens:
- token: "@TOKEN@"
certificateKey: "@CERTIFICATE_KEY@"
localAPIEndpoint:
  advertiseAddress: "@ADDRESS@"
  bindPort: 6443
nodeRegistration:
  name: "@HOST@"
  criSocket: unix:///var/run/containerd/containerd.sock
  taints:
  - key: node-role.kubernetes.io/control-plane
    effect: NoSchedule
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
clusterName: cluster.local
kubernetesVersion: v@VERSION@
controlPlaneEndpoint: "@ADDRESS@:6443"
certificatesDir: /etc/kubernetes/ssl
etcd:
  external:
      endpoints:
@ENDPOINTS@
      caFile: /etc/ssl/etcd/ssl/ca.pem
      certFile: /etc/ssl/etcd/ssl/node-@HOST@.pem
      keyFile: /etc/ssl/etcd/ssl/node-@HOST@-key.pem
dns:
  disabled: true
networking:
  serviceSubnet: "10.233.0.0/18"
  podSubnet: "10.244.0.0/16"
apiServer:
  extraArgs:
  - name: bind-address
    value: "::"
  - name: anonymous-auth
    value: "True"
  - name: authorization-mode
    value: "Node,RBAC"
  - name: profiling
    value: "False"
  - name: endpoint-reconciler-type
    value: "lease"
  - name: kubelet-preferred-address-types
    value: "InternalDNS,InternalIP,Hostname,ExternalDNS,ExternalIP"
  certSANs:
  - "kubernetes"
  - "kubernetes.default"
  - "kubernetes.default.svc"
  - "kubernetes.default.svc.cluster.local"
  - "10.233.0.1"
  - "localhost"
  - "127.0.0.1"
  - "::1"
@SANS@
controllerManager:
  extraArgs:
  - name: bind-address
    value: "::"
  - name: profiling
    value: "False"
scheduler:
  extraArgs:
  - name: bind-address
    value: "::"
  - name: config
    value: "/etc/kubernetes/kubescheduler-config.yaml"
  extraVolumes:
  - name: kubescheduler-config
    readOnly: true
    hostPath: /etc/kubernetes/kubescheduler-config.yaml
    mountPath: /etc/kubernetes/kubescheduler-config.yaml
---
apiVersion: kubeproxy.config.k8s.io/v1alpha1
kind: KubeProxyConfiguration
hostnameOverride: "@HOST@"
mode: iptables
@PROXY_IN_LAB@
---
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
failCgroupV1: false

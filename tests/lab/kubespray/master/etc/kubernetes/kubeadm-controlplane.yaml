apiVersion: kubeadm.k8s.io/v1beta4
kind: JoinConfiguration
discovery:
  tlsBootstrapToken: @TOKEN@
  bootstrapToken:
    token: @TOKEN@
    apiServerEndpoint: "@FIRST@:6443"
    unsafeSkipCAVerification: true
controlPlane:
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

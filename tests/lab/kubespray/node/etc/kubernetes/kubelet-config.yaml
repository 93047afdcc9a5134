apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
address: "@ADDRESS@"
healthzBindAddress: "127.0.0.1"
authentication:
  x509:
    clientCAFile: /etc/kubernetes/ssl/ca.crt
rotateCertificates: true
staticPodPath: /etc/kubernetes/manifests
cgroupDriver: systemd
containerRuntimeEndpoint : unix:///var/run/containerd/containerd.sock
clusterDomain: cluster.local
resolvConf: "/etc/resolv.conf"
@KUBELET_IN_LAB@

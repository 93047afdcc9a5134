kind: KubeProxyConfiguration
apiVersion: kubeproxy.config.k8s.io/v1alpha1
hostnameOverride: "@HOST@"
clientConnection:
  kubeconfig: "/etc/kubernetes/kube-proxy.kubeconfig"
clusterCIDR: "172.20.0.0/16"
mode: "nftables"
@PROXY_IN_LAB@

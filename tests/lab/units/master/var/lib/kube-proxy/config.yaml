apiVersion: kubeproxy.config.k8s.io/v1alpha1
kind: KubeProxyConfiguration
clientConnection:
  kubeconfig: /var/lib/kube-proxy/kubeconfig
hostnameOverride: @HOST@
mode: iptables
oomScoreAdj: 0
conntrack:
  maxPerCore: 0
  min: 0

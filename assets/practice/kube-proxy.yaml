# kube-proxy as kubeadm installs it, for the scenarios with `kube_proxy: true`.
kind: ConfigMap
metadata: { name: kube-proxy, namespace: kube-system }
data:
  config.conf: |
    apiVersion: kubeproxy.config.k8s.io/v1alpha1
    clientConnection:
      kubeconfig: /var/lib/kube-proxy/kubeconfig.conf
    kind: KubeProxyConfiguration
    metricsBindAddress: ""
    mode: ""
  kubeconfig.conf: |
    apiVersion: v1
    kind: Config
    clusters:
    - cluster:
        certificate-authority: /var/run/secrets/kubernetes.io/serviceaccount/ca.crt
        server: https://api.example.com:6443
      name: default
---
kind: ServiceAccount
metadata: { name: kube-proxy, namespace: kube-system }
---
kind: ClusterRoleBinding
metadata: { name: "kubeadm:node-proxier" }
roleRef: { kind: ClusterRole, name: "system:node-proxier" }
subjects: [{ kind: ServiceAccount, name: kube-proxy, namespace: kube-system }]
---
kind: DaemonSet
metadata: { name: kube-proxy, namespace: kube-system, labels: { k8s-app: kube-proxy } }
spec:
  selector: { matchLabels: { k8s-app: kube-proxy } }
  template:
    metadata: { labels: { k8s-app: kube-proxy } }
    spec:
      serviceAccountName: kube-proxy
      hostNetwork: true
      tolerations: [{ operator: Exists }]
      containers: [{ name: kube-proxy, image: "registry.k8s.io/kube-proxy:v1.36.3" }]

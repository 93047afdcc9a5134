apiVersion: kubeadm.k8s.io/v1beta4
kind: InitConfiguration
nodeRegistration:
  name: @HOST@
localAPIEndpoint:
  advertiseAddress: @ADDRESS@
---
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: v@VERSION@
etcd:
  local:
    imageTag: @ETCD_VERSION@-0
    serverCertSANs: ["@ADDRESS@"]
    peerCertSANs: ["@ADDRESS@"]
    extraArgs:
    - name: name
      value: "@HOST@"
    - name: initial-cluster
      value: "@PEERS@"
    - name: initial-cluster-state
      value: "new"
    - name: listen-peer-urls
      value: "https://@ADDRESS@:2380"
    - name: initial-advertise-peer-urls
      value: "https://@ADDRESS@:2380"
    - name: listen-client-urls
      value: "https://@ADDRESS@:2379"
    - name: advertise-client-urls
      value: "https://@ADDRESS@:2379"

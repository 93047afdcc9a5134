# Calico's objects with stand-ins. install-cni writes the files on the host, as the real one does; the other containers only wait.
apiVersion: v1
kind: ConfigMap
metadata: { name: calico-config, namespace: kube-system }
data:
  etcd_endpoints: "@ETCD@"
  etcd_ca: /calico-secrets/etcd-ca
  etcd_cert: /calico-secrets/etcd-cert
  etcd_key: /calico-secrets/etcd-key
  cni_network_config: |-
    {
      "cniVersion": "0.3.1",
      "name": "k8s-pod-network",
      "plugins": [
        {
          "type": "calico",
          "mtu": __CNI_MTU__,
          "etcd_endpoints": "@ETCD@",
          "etcd_ca_cert_file": "/etc/kubernetes/ssl/ca.pem",
          "etcd_cert_file": "/etc/calico/ssl/calico.pem",
          "etcd_key_file": "/etc/calico/ssl/calico-key.pem",
          "ipam": { "type": "calico-ipam" }
        }
      ]
    }
---
apiVersion: apps/v1
kind: DaemonSet
metadata: { name: calico-node, namespace: kube-system, labels: { k8s-app: calico-node } }
spec:
  selector: { matchLabels: { k8s-app: calico-node } }
  template:
    metadata: { labels: { k8s-app: calico-node } }
    spec:
      hostNetwork: true
      terminationGracePeriodSeconds: 0
      tolerations: [{ operator: Exists }]
      initContainers:
      - name: install-cni
        image: lab/calico:3
        command:
        - sh
        - -ec
        - |
          cd /host/etc/cni/net.d
          busybox mkdir -p calico-tls
          busybox cp -L /calico-secrets/etcd-* calico-tls/
          echo "${CNI_NETWORK_CONFIG/__CNI_MTU__/0}" >10-calico.conflist
          printf %s "$NODENAME" >/var/lib/calico/nodename
        env:
        - name: CNI_NETWORK_CONFIG
          valueFrom: { configMapKeyRef: { name: calico-config, key: cni_network_config } }
        - name: NODENAME
          valueFrom: { fieldRef: { fieldPath: spec.nodeName } }
        volumeMounts:
        - { name: etcd-certs, mountPath: /calico-secrets }
        - { name: cni-net-dir, mountPath: /host/etc/cni/net.d }
        - { name: var-lib-calico, mountPath: /var/lib/calico }
      containers:
      - name: calico-node
        image: lab/calico:3
        command: [/pause, calico-node]
        env:
        - name: ETCD_ENDPOINTS
          valueFrom: { configMapKeyRef: { name: calico-config, key: etcd_endpoints } }
        - name: ETCD_CA_CERT_FILE
          valueFrom: { configMapKeyRef: { name: calico-config, key: etcd_ca } }
        - name: ETCD_CERT_FILE
          valueFrom: { configMapKeyRef: { name: calico-config, key: etcd_cert } }
        - name: ETCD_KEY_FILE
          valueFrom: { configMapKeyRef: { name: calico-config, key: etcd_key } }
        - { name: IP_AUTODETECTION_METHOD, value: can-reach=@FIRST@ }
        volumeMounts:
        - { name: etcd-certs, mountPath: /calico-secrets }
      volumes:
      - { name: etcd-certs, secret: { secretName: calico-etcd-secrets, defaultMode: 0400 } }
      - { name: cni-net-dir, hostPath: { path: /etc/cni/net.d } }
      - { name: var-lib-calico, hostPath: { path: /var/lib/calico, type: DirectoryOrCreate } }
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: calico-kube-controllers, namespace: kube-system, labels: { k8s-app: calico-kube-controllers } }
spec:
  strategy: { type: Recreate }
  selector: { matchLabels: { k8s-app: calico-kube-controllers } }
  template:
    metadata: { labels: { k8s-app: calico-kube-controllers } }
    spec:
      hostNetwork: true
      containers:
      - name: calico-kube-controllers
        image: lab/calico:3
        command: [/pause, calico-kube-controllers]
        env:
        - name: ETCD_ENDPOINTS
          valueFrom: { configMapKeyRef: { name: calico-config, key: etcd_endpoints } }
        - name: ETCD_CA_CERT_FILE
          valueFrom: { configMapKeyRef: { name: calico-config, key: etcd_ca } }
        - name: ETCD_CERT_FILE
          valueFrom: { configMapKeyRef: { name: calico-config, key: etcd_cert } }
        - name: ETCD_KEY_FILE
          valueFrom: { configMapKeyRef: { name: calico-config, key: etcd_key } }
        volumeMounts:
        - { name: etcd-certs, mountPath: /calico-secrets }
      volumes:
      - { name: etcd-certs, secret: { secretName: calico-etcd-secrets, defaultMode: 0440 } }

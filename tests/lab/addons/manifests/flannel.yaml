apiVersion: v1
kind: Namespace
metadata: { name: kube-flannel }
---
apiVersion: v1
kind: ServiceAccount
metadata: { name: flannel, namespace: kube-flannel }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: { name: flannel }
rules:
- { apiGroups: [""], resources: [pods], verbs: [get] }
- { apiGroups: [""], resources: [nodes], verbs: [get, list, watch] }
- { apiGroups: [""], resources: [nodes/status], verbs: [patch] }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: { name: flannel }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: flannel }
subjects:
- { kind: ServiceAccount, name: flannel, namespace: kube-flannel }
---
apiVersion: v1
kind: ConfigMap
metadata: { name: kube-flannel-cfg, namespace: kube-flannel }
data:
  cni-conf.json: |
    {
      "name": "cbr0",
      "cniVersion": "0.3.1",
      "plugins": [
        { "type": "flannel", "delegate": { "hairpinMode": true, "isDefaultGateway": true } },
        { "type": "portmap", "capabilities": { "portMappings": true } }
      ]
    }
  net-conf.json: |
    { "Network": "@POD_SUBNET@", "Backend": { "Type": "host-gw" } }
---
apiVersion: apps/v1
kind: DaemonSet
metadata: { name: kube-flannel-ds, namespace: kube-flannel }
spec:
  selector:
    matchLabels: { app: flannel }
  template:
    metadata:
      labels: { app: flannel }
    spec:
      hostNetwork: true
      priorityClassName: system-node-critical
      serviceAccountName: flannel
      tolerations:
      - { operator: Exists, effect: NoSchedule }
      initContainers:
      - name: install-cni
        image: "@FLANNEL_IMAGE@"
        command:
        - sh
        - -ec
        - |
          busybox cp -f /flannel /opt/cni/bin/flannel
          busybox cp -f /etc/kube-flannel/cni-conf.json /etc/cni/net.d/10-flannel.conflist
        volumeMounts:
        - { name: cni-plugins, mountPath: /opt/cni/bin }
        - { name: cni-config, mountPath: /etc/cni/net.d }
        - { name: config, mountPath: /etc/kube-flannel }
      containers:
      - name: kube-flannel
        image: "@FLANNEL_IMAGE@"
        args: [--ip-masq, --kube-subnet-mgr]
        env:
        - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
        - { name: POD_NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
        securityContext:
          capabilities: { add: [NET_ADMIN, NET_RAW] }
        volumeMounts:
        - { name: run, mountPath: /run/flannel }
        - { name: config, mountPath: /etc/kube-flannel }
      volumes:
      - { name: run, hostPath: { path: /run/flannel, type: DirectoryOrCreate } }
      - { name: cni-plugins, hostPath: { path: /opt/cni/bin } }
      - { name: cni-config, hostPath: { path: /etc/cni/net.d, type: DirectoryOrCreate } }
      - { name: config, configMap: { name: kube-flannel-cfg } }

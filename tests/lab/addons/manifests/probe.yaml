apiVersion: v1
kind: Namespace
metadata: { name: lab-probe }
---
apiVersion: apps/v1
kind: DaemonSet
metadata: { name: probe, namespace: lab-probe }
spec:
  selector:
    matchLabels: { app: probe }
  template:
    metadata:
      labels: { app: probe }
    spec:
      tolerations:
      - { key: node-role.kubernetes.io/control-plane, effect: NoSchedule }
      containers:
      - name: probe
        image: "@PROBE_IMAGE@"
        args: [serve]
        env:
        - { name: NODE_NAME, valueFrom: { fieldRef: { fieldPath: spec.nodeName } } }

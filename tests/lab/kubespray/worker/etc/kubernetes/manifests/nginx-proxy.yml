apiVersion: v1
kind: Pod
metadata:
  name: nginx-proxy
  namespace: kube-system
  annotations:
    nginx-cfg-checksum: "@CHECKSUM@"
  labels:
    k8s-app: kube-nginx
spec:
  hostNetwork: true
  priorityClassName: system-node-critical
  volumes:
  - name: etc-nginx
    hostPath:
      path: /etc/nginx
  containers:
  - name: nginx-proxy
    image: lab/nginx:1.22
    volumeMounts:
    - name: etc-nginx
      mountPath: /etc/nginx
      readOnly: true
    readinessProbe:
      httpGet: { path: /healthz, port: 8081 }
    livenessProbe:
      httpGet: { path: /healthz, port: 8081 }

apiVersion: v1
kind: Pod
metadata:
  name: cluster-agent
  namespace: kube-system
spec:
  hostNetwork: true
  containers:
  - name: cluster-agent
    image: PAUSE_IMAGE
    command: [/pause, cluster-agent]
    volumeMounts:
    - name: kubeconfig
      mountPath: /etc/kubernetes/admin.conf
      readOnly: true
  volumes:
  - name: kubeconfig
    hostPath:
      path: /etc/kubernetes/admin.conf
      type: File

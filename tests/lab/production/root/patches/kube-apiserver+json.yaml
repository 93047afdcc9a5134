- op: add
  path: /spec/containers/0/command/-
  value: --encryption-provider-config=/etc/kubernetes/enc/enc.yaml
- op: add
  path: /spec/containers/0/volumeMounts/-
  value: { name: enc, mountPath: /etc/kubernetes/enc, readOnly: true }
- op: add
  path: /spec/volumes/-
  value: { name: enc, hostPath: { path: /etc/kubernetes/enc, type: DirectoryOrCreate } }

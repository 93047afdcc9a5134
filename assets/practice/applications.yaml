# Applications that a careless restart or drain harms. The annotations that begin with `practice/` tell the simulated
# controllers how a workload behaves: see src/practice/kube/controllers.rs.
kind: StatefulSet
metadata: { name: database, namespace: apps, annotations: { practice/protected: "" } }
spec:
  replicas: 1
  template:
    metadata: { labels: { app: database } }
    spec: { serviceAccountName: database, volumes: [{ name: data, emptyDir: {} }] }
---
kind: PodDisruptionBudget
metadata: { name: database, namespace: apps }
spec: { minAvailable: 1, selector: { matchLabels: { app: database } } }
---
kind: StatefulSet
metadata: { name: archive, namespace: apps, annotations: { practice/protected: "" } }
spec:
  replicas: 1
  template:
    metadata: { labels: { app: archive } }
    spec: { serviceAccountName: archive, volumes: [{ name: data, persistentVolumeClaim: { claimName: archive } }] }
---
kind: PersistentVolumeClaim
metadata: { name: archive, namespace: apps }
spec: { volumeName: archive }
---
kind: PersistentVolume
metadata: { name: archive }
spec: { local: { path: /srv/archive } }
---
kind: Deployment
metadata: { name: web, namespace: apps }
spec:
  replicas: 3
  template: { metadata: { labels: { app: web } }, spec: { serviceAccountName: web } }
---
kind: PodDisruptionBudget
metadata: { name: web, namespace: apps }
spec: { minAvailable: 2, selector: { matchLabels: { app: web } } }
---
kind: Deployment
metadata: { name: queue, namespace: apps, annotations: { practice/pending: "" } }
spec:
  replicas: 2
  template: { metadata: { labels: { app: queue } }, spec: { serviceAccountName: queue } }
---
kind: DaemonSet
metadata: { name: monitor, namespace: apps, annotations: { practice/unready: "" } }
spec:
  template: { metadata: { labels: { app: monitor } }, spec: { serviceAccountName: monitor } }
---
kind: StatefulSet
metadata:
  name: metrics
  namespace: apps
  ownerReferences: [{ kind: Prometheus, name: metrics, controller: true }]
spec:
  replicas: 2
  template: { metadata: { labels: { app: metrics } }, spec: { serviceAccountName: metrics } }
---
kind: Pod
metadata:
  name: import-x7k2p
  namespace: apps
  annotations: { practice/protected: "" }
  ownerReferences: [{ kind: Job, name: import, controller: true }]
spec: { serviceAccountName: import }
---
kind: Pod
metadata:
  name: canary-b9s4t
  namespace: apps
  ownerReferences: [{ kind: ReplicaSet, name: canary, controller: true }]
spec: { serviceAccountName: canary }
---
kind: Pod
metadata: { name: toolbox, namespace: apps, annotations: { practice/protected: "" } }
spec: { serviceAccountName: toolbox }
---
kind: Secret
type: kubernetes.io/service-account-token
metadata: { name: ci, namespace: apps, annotations: { kubernetes.io/service-account.name: ci } }
data: {}
---
kind: Secret
type: bootstrap.kubernetes.io/token
metadata: { name: bootstrap-token-abcdef, namespace: kube-system }
data: { token-id: YWJjZGVm }
---
kind: ClusterRoleBinding
metadata: { name: ci }
roleRef: { kind: ClusterRole, name: cluster-admin }
subjects: [{ kind: ServiceAccount, name: ci, namespace: apps }]

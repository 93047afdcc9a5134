# A namespace with one object for each trap of a recovery. An owner reference gets its UID when the objects are created.
kind: Namespace
metadata: { name: shop }
---
kind: ServiceAccount
metadata: { name: default, namespace: shop }
imagePullSecrets: [{ name: registry }]
---
apiVersion: example.com/v1
kind: Database
metadata: { name: orders, namespace: shop }
spec: { replicas: 1 }
status: { phase: Provisioned }
---
kind: Secret
metadata:
  name: orders
  namespace: shop
  ownerReferences: [{ apiVersion: example.com/v1, kind: Database, name: orders, controller: true }]
data: { password: b3Blbi1zZXNhbWU= }
---
kind: ConfigMap
metadata: { name: web, namespace: shop }
data: { cache: "on" }
---
kind: Service
metadata: { name: web, namespace: shop }
spec: { type: NodePort, clusterIP: 10.96.4.10, selector: { app: web }, ports: [{ port: 80, nodePort: 30080 }] }
---
kind: PersistentVolume
metadata: { name: orders }
spec: { persistentVolumeReclaimPolicy: Retain, claimRef: { namespace: shop, name: orders } }
---
kind: PersistentVolumeClaim
metadata: { name: orders, namespace: shop, annotations: { pv.kubernetes.io/bind-completed: "yes" } }
spec: { volumeName: orders }
---
kind: PersistentVolume
metadata: { name: thumbnails }
spec: { persistentVolumeReclaimPolicy: Delete, claimRef: { namespace: shop, name: thumbnails } }
---
kind: PersistentVolumeClaim
metadata: { name: thumbnails, namespace: shop }
spec: { volumeName: thumbnails }
---
kind: StatefulSet
metadata:
  name: orders
  namespace: shop
  ownerReferences: [{ apiVersion: example.com/v1, kind: Database, name: orders, controller: true }]
spec:
  replicas: 1
  template:
    metadata: { labels: { app: orders } }
    spec: { volumes: [{ name: data, persistentVolumeClaim: { claimName: orders } }] }
---
kind: Deployment
metadata: { name: web, namespace: shop }
spec:
  replicas: 2
  template:
    metadata: { labels: { app: web } }
    spec: { volumes: [{ name: config, configMap: { name: web } }] }
---
apiVersion: batch/v1
kind: CronJob
metadata: { name: invoices, namespace: shop }
spec: { schedule: "0 3 * * *" }

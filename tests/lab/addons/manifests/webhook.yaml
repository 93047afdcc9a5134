apiVersion: v1
kind: Namespace
metadata: { name: lab-webhook }
---
apiVersion: v1
kind: Namespace
metadata:
  name: lab-validated
  labels: { lab-webhook: enabled }
---
apiVersion: v1
kind: Secret
metadata: { name: webhook-tls, namespace: lab-webhook }
type: kubernetes.io/tls
data:
  tls.crt: "@WEBHOOK_CERTIFICATE@"
  tls.key: "@WEBHOOK_KEY@"
---
apiVersion: apps/v1
kind: Deployment
metadata: { name: webhook, namespace: lab-webhook }
spec:
  selector:
    matchLabels: { app: webhook }
  template:
    metadata:
      labels: { app: webhook }
    spec:
      containers:
      - name: webhook
        image: "@WEBHOOK_IMAGE@"
        volumeMounts:
        - { name: tls, mountPath: /tls }
      volumes:
      - { name: tls, secret: { secretName: webhook-tls } }
---
apiVersion: v1
kind: Service
metadata: { name: webhook, namespace: lab-webhook }
spec:
  selector: { app: webhook }
  ports:
  - { port: 443, targetPort: 8443 }
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: { name: lab-webhook }
webhooks:
- name: verdict.@DOMAIN@
  admissionReviewVersions: [v1]
  failurePolicy: Fail
  sideEffects: None
  timeoutSeconds: 5
  namespaceSelector:
    matchLabels: { lab-webhook: enabled }
  rules:
  - { apiGroups: [""], apiVersions: [v1], resources: [configmaps], operations: [CREATE, UPDATE] }
  clientConfig:
    caBundle: "@WEBHOOK_CA@"
    service: { name: webhook, namespace: lab-webhook, path: /validate }

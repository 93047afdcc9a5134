# The audit policy of `banister config set --preset audit`. The first rule that matches a request applies.
apiVersion: audit.k8s.io/v1
kind: Policy
omitStages: [RequestReceived]
rules:
# These objects can contain credentials, so their contents are never recorded.
- level: Metadata
  resources:
  - group: ""
    resources: [secrets, configmaps, serviceaccounts/token]
  - group: authentication.k8s.io
    resources: [tokenreviews]
# Probes, heartbeats and events would fill the log.
- level: None
  nonResourceURLs: [/healthz*, /livez*, /readyz*, /version, /metrics]
- level: None
  resources:
  - group: coordination.k8s.io
    resources: [leases]
  - group: ""
    resources: [events]
  - group: events.k8s.io
    resources: [events]
- level: None
  verbs: [get, list, watch]
  users: [system:apiserver, system:kube-controller-manager, system:kube-scheduler]
- level: None
  verbs: [get, list, watch]
  userGroups: [system:nodes]
# A change of permissions is recorded with its content.
- level: Request
  verbs: [create, update, patch, delete, deletecollection]
  resources:
  - group: rbac.authorization.k8s.io
- level: Metadata

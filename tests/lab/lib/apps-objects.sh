# shellcheck shell=bash
# The API objects of the applications. cmd_apps_install sets the APPS_ variables.

# app_pod NAME [ARGUMENTS [CONTAINER_FIELDS [POD_FIELDS [VOLUMES]]]]: a pod's specification. Optional parts end with a comma.
# The pods tolerate everything, so Kubernetes itself never evicts them from a node that a story has cut off.
app_pod() {
  local place="nodeSelector: { kubernetes.io/hostname: $APPS_NODE },"
  [[ $1 != agent ]] || place=
  cat <<YAML | tr -d '\n'
{ serviceAccountName: $1, hostNetwork: $APPS_HOST_NETWORK, $place tolerations: [{ operator: Exists }], ${4:-}
 volumes: [${5:-} { name: app, configMap: { name: app, defaultMode: 0755 } }],
 containers: [{ name: app, image: "$APPS_IMAGE", command: [/app/app, $1, "\$(POD_UID)", ${2:-}], ${3:-}
 env: [{ name: POD_UID, valueFrom: { fieldRef: { fieldPath: metadata.uid } } },
 { name: NODE, valueFrom: { fieldRef: { fieldPath: spec.nodeName } } }],
 volumeMounts: [$(app_data_mount "$1") { name: app, mountPath: /app }] }] }
YAML
}

app_data_mount() { [[ " ${APPS_WITH_DATA[*]} " != *" $1 "* ]] || echo '{ name: data, mountPath: /data },'; }

# app_probe PORT: a busy machine must not make a pod unready.
app_probe() { echo "readinessProbe: { tcpSocket: { port: $1 }, periodSeconds: 3, timeoutSeconds: 10, failureThreshold: 20 },"; }

# app_workload KIND NAME FIELDS POD [METADATA]
app_workload() {
  cat <<YAML
---
apiVersion: apps/v1
kind: $1
metadata: { name: $2, namespace: lab-apps, ${5:-} }
spec: { $3 selector: { matchLabels: { app: $2 } }, template: { metadata: { labels: { app: $2 } }, spec: $4 } }
YAML
}

# app_budget NAME LIMIT
app_budget() {
  local policy=policy/v1beta1
  ! since 21 || policy=policy/v1
  cat <<YAML
---
apiVersion: $policy
kind: PodDisruptionBudget
metadata: { name: $1, namespace: lab-apps }
spec: { $2, selector: { matchLabels: { app: $1 } } }
YAML
}

# app_foundations PROGRAM: what the pods need. The program is in a ConfigMap, so that it reaches new masters without an image.
app_foundations() {
  local name
  cat <<YAML
apiVersion: v1
kind: Namespace
metadata: { name: lab-apps }
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: { name: caches.lab.example.com }
spec:
  group: lab.example.com
  scope: Namespaced
  names: { kind: Cache, plural: caches }
  versions: [{ name: v1, served: true, storage: true, schema: { openAPIV3Schema: { type: object } } }]
YAML
  for name in "${APPS_PROTECTED[@]}" shop agent cache outside; do
    printf -- '---\napiVersion: v1\nkind: ServiceAccount\nmetadata: { name: %s, namespace: lab-apps }\n' "$name"
  done
  cat <<YAML
---
apiVersion: v1
kind: ConfigMap
metadata: { name: app, namespace: lab-apps }
binaryData: { app: $(base64 --wrap 0 "$1") }
---
apiVersion: v1
kind: PersistentVolume
metadata: { name: ledger }
spec:
  capacity: { storage: 1Mi }
  accessModes: [ReadWriteOnce]
  claimRef: { name: data-ledger-0, namespace: lab-apps }
  local: { path: $APPS_DIR/volume }
  nodeAffinity:
    required: { nodeSelectorTerms: [matchExpressions: [{ key: kubernetes.io/hostname, operator: In, values: [$APPS_NODE] }]] }
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: data-ledger-0, namespace: lab-apps }
spec: { $APPS_CLAIM }
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: { name: cache, namespace: lab-apps }
rules: [{ apiGroups: [apps], resources: [statefulsets], verbs: [watch, patch] }]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: { name: cache, namespace: lab-apps }
roleRef: { apiGroup: rbac.authorization.k8s.io, kind: Role, name: cache }
subjects: [{ kind: ServiceAccount, name: cache, namespace: lab-apps }]
---
apiVersion: v1
kind: Service
metadata: { name: shop, namespace: lab-apps }
spec: { selector: { app: shop }, ports: [{ port: 80, targetPort: 18080 }] }
---
apiVersion: v1
kind: Secret
type: kubernetes.io/service-account-token
metadata: { name: outside, namespace: lab-apps, annotations: { kubernetes.io/service-account.name: outside } }
---
apiVersion: v1
kind: Secret
type: bootstrap.kubernetes.io/token
metadata: { name: bootstrap-token-labapp, namespace: kube-system }
stringData: { token-id: labapp, token-secret: "$(openssl rand -hex 8)", usage-bootstrap-authentication: "true" }
YAML
}

app_custom_resource() { echo '{ "apiVersion": "lab.example.com/v1", "kind": "Cache", "metadata": { "name": "cache" } }'; }

# app_workloads UID: of the custom resource.
app_workloads() {
  local apart='affinity: { podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution:'
  apart+=' [{ topologyKey: kubernetes.io/hostname, labelSelector: { matchLabels: { app: queue } } }] } },'
  app_workload StatefulSet database 'serviceName: database,' "$(app_pod database '' '' '' '{ name: data, emptyDir: {} },')"
  app_budget database 'maxUnavailable: 0'
  app_workload StatefulSet ledger "serviceName: ledger, volumeClaimTemplates: [{ metadata: { name: data }, spec: { $APPS_CLAIM } }]," \
    "$(app_pod ledger)"
  app_workload Deployment shop 'replicas: 3,' "$(app_pod shop '"18080"' "$(app_probe 18080)")"
  app_budget shop 'minAvailable: 2'
  app_workload Deployment queue 'replicas: 2,' "$(app_pod queue '' '' "$apart")"
  app_workload DaemonSet agent '' "$(app_pod agent "\"18081\", \"\$(NODE)\", $APPS_UNREADY_NODE" "$(app_probe 18081)")"
  app_workload ReplicaSet legacy '' "$(app_pod legacy)"
  app_workload StatefulSet cache 'serviceName: cache, replicas: 2, podManagementPolicy: Parallel,' "$(app_pod cache)" \
    "ownerReferences: [{ apiVersion: lab.example.com/v1, kind: Cache, name: cache, uid: $1, controller: true }]"
  # Each reboot of the host counts against the Job's limit.
  cat <<YAML
---
apiVersion: batch/v1
kind: Job
metadata: { name: import, namespace: lab-apps }
spec: { backoffLimit: 1000, template: { spec: $(app_pod import '' '' 'restartPolicy: OnFailure,') } }
YAML
}

app_bare_pod() { printf 'apiVersion: v1\nkind: Pod\nmetadata: { name: tool }\nspec: %s\n' "$(app_pod tool)"; }

//! The few protobuf fields of Kubernetes that banister reads or edits. Kubernetes never changes the number of a field.

#[derive(Clone, Copy)]
pub(super) enum Type {
    Text,
    Number,
    Flag,
    /// JSON has them in base64.
    Bytes,
    Time,
    /// A message whose first field is JSON.
    Json,
    Message(&'static [Field]),
    List(&'static Type),
    Map(&'static Type),
}

/// The number of a field, its name in JSON, and its type.
pub(super) type Field = (u8, &'static str, Type);

use Type::{Bytes, Flag, Json, List, Map, Message, Number, Text, Time};

const OWNER: &[Field] = &[
    (5, "apiVersion", Text),
    (1, "kind", Text),
    (3, "name", Text),
    (4, "uid", Text),
    (6, "controller", Flag),
    (7, "blockOwnerDeletion", Flag),
];

const MANAGER: &[Field] = &[
    (1, "manager", Text),
    (2, "operation", Text),
    (3, "apiVersion", Text),
    (4, "time", Time),
    (6, "fieldsType", Text),
    (7, "fieldsV1", Json),
    (8, "subresource", Text),
];

const METADATA: Field = (
    1,
    "metadata",
    Message(&[
        (1, "name", Text),
        (2, "generateName", Text),
        (3, "namespace", Text),
        (4, "selfLink", Text),
        (5, "uid", Text),
        (6, "resourceVersion", Text),
        (7, "generation", Number),
        (8, "creationTimestamp", Time),
        (9, "deletionTimestamp", Time),
        (10, "deletionGracePeriodSeconds", Number),
        (11, "labels", Map(&Text)),
        (12, "annotations", Map(&Text)),
        (13, "ownerReferences", List(&Message(OWNER))),
        (14, "finalizers", List(&Text)),
        (15, "clusterName", Text),
        (17, "managedFields", List(&Message(MANAGER))),
    ]),
);

const STATUS: Field = (3, "status", Message(&[]));

const SERVICE: &[Field] = &[
    (1, "ports", List(&Message(&[(5, "nodePort", Number)]))),
    (2, "selector", Map(&Text)),
    (3, "clusterIP", Text),
    (4, "type", Text),
    (12, "healthCheckNodePort", Number),
    (18, "clusterIPs", List(&Text)),
];

const CLAIM: &[Field] = &[(2, "namespace", Text), (3, "name", Text), (4, "uid", Text), (6, "resourceVersion", Text)];

const JOB: &[Field] = &[
    (4, "selector", Message(&[(1, "matchLabels", Map(&Text))])),
    (5, "manualSelector", Flag),
    (6, "template", Message(&[METADATA])),
];

/// The known fields of a kind.
pub(super) fn of(kind: &str) -> &'static [Field] {
    match kind {
        "ConfigMap" => &[METADATA, (2, "data", Map(&Text)), (3, "binaryData", Map(&Bytes)), (4, "immutable", Flag)],
        "Secret" => &[METADATA, (2, "data", Map(&Bytes)), (3, "type", Text), (5, "immutable", Flag)],
        "Service" => &[METADATA, (2, "spec", Message(SERVICE)), STATUS],
        "PersistentVolume" => &[
            METADATA,
            (2, "spec", Message(&[(4, "claimRef", Message(CLAIM)), (5, "persistentVolumeReclaimPolicy", Text)])),
            STATUS,
        ],
        "PersistentVolumeClaim" => &[METADATA, (2, "spec", Message(&[(3, "volumeName", Text)])), STATUS],
        "Pod" => &[
            METADATA,
            (2, "spec", Message(&[(10, "nodeName", Text), (34, "ephemeralContainers", List(&Message(&[])))])),
            (3, "status", Message(&[(1, "phase", Text)])),
        ],
        "PodTemplate" => &[METADATA, (2, "template", Message(&[(2, "spec", Message(&[(10, "nodeName", Text)]))]))],
        "Job" => &[
            METADATA,
            (2, "spec", Message(JOB)),
            (3, "status", Message(&[(1, "conditions", List(&Message(&[(1, "type", Text), (2, "status", Text)])))])),
        ],
        "CronJob" => &[METADATA, (2, "spec", Message(&[(4, "suspend", Flag)])), STATUS],
        "Deployment" => &[METADATA, (3, "status", Message(&[(7, "readyReplicas", Number)]))],
        "StatefulSet" => &[METADATA, (3, "status", Message(&[(3, "readyReplicas", Number)]))],
        "ReplicaSet" | "ReplicationController" => &[METADATA, (3, "status", Message(&[(4, "readyReplicas", Number)]))],
        "DaemonSet" => &[METADATA, (3, "status", Message(&[(4, "numberReady", Number)]))],
        "Namespace"
        | "Ingress"
        | "HorizontalPodAutoscaler"
        | "PodDisruptionBudget"
        | "ResourceQuota"
        | "NetworkPolicy"
        | "FlowSchema"
        | "PriorityLevelConfiguration"
        | "ValidatingAdmissionPolicy"
        | "ServiceCIDR"
        | "ResourceClaim" => &[METADATA, STATUS],
        _ => &[METADATA],
    }
}

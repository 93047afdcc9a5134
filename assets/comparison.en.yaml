# Rows of the master comparison. `flag` is any flag of etcd or a component, `manifest-file` a file in the manifests directory.
#
# label    at most 20 columns
# symptom  consequence of a difference, one or two sentences; if it is empty, the row is not compared

system:
  label: system
  symptom: Defaults for TLS, systemd and firewalls differ between systems, so a step that works on one master can fail on another.
clock:
  label: clock offset
  symptom: New certificates can be rejected as not yet valid, leases can expire early, and log timestamps differ between hosts.
etcd-version:
  label: etcd binary
  symptom: etcd runs this version after its next restart. Members more than one minor version apart do not work together, and learners need 3.4 on all members.
etcd-unit:
  label: etcd unit
  symptom: If the unit is stopped, etcd has one voter down. If it is disabled, etcd does not start after a reboot.
etcd-restarts:
  label: etcd restarts
  symptom: While a member restarts, etcd has one voter down. Check the member's journal.
ca:
  label: etcd CA
  symptom: Members reject each other's certificates, and some of them reject a new member; the log says "bad certificate".
ca-key:
  label: etcd CA key
  symptom: ""
server:
  label: server key
  symptom: Each host has its own server certificate. This works if each certificate contains all addresses; do not copy one host's certificate to the others.
peer:
  label: peer key
  symptom: Each host has its own peer certificate. This works if each certificate contains all addresses; do not copy one host's certificate to the others.
client:
  label: client key
  symptom: Clients on this master use a different certificate. If one of the certificates expires, clients fail on some masters only.
signed:
  label: signed by etcd CA
  symptom: After their next restart, the members reject a certificate signed by a different CA.
data:
  label: data directory
  symptom: If the directory is empty on a running master, etcd stores its data elsewhere. If it is not empty on a new master, the cluster rejects the old data.
flag:
  label: ""
  symptom: What works on one master can fail on another. New masters copy this setting from the first master.
kubelet:
  label: kubelet
  symptom: A kubelet must not be newer than its apiserver; after a restart, pods may not start on that master.
apiserver:
  label: apiserver
  symptom: Apiservers more than one minor version apart read and write objects differently; fields can appear and disappear, depending on which master responds.
controller-manager:
  label: controller-manager
  symptom: Only the leader reconciles objects, so behavior can change when a different version becomes leader.
scheduler:
  label: scheduler
  symptom: Only the leader schedules pods, so placement can change when a different version becomes leader.
kube-ca:
  label: cluster CA
  symptom: A kubelet or kubectl that works through one master gets 401 or "certificate signed by unknown authority" from another.
account-check:
  label: token check key
  symptom: One apiserver accepts a service account token that another one rejects, so pods get intermittent 401 errors.
account-sign:
  label: token signing key
  symptom: The other apiservers reject tokens that were issued while this master was the leader; pods get 401 errors after a leader change.
front-proxy:
  label: front-proxy CA
  symptom: Aggregated APIs, such as metrics, fail with 401 or 403 through some masters only; kubectl top fails intermittently.
signing-key:
  label: cluster CA key
  symptom: While this master is the leader, it signs certificates with a different CA; kubelets that renew theirs are then rejected.
encryption:
  label: encryption config
  symptom: Secrets written through one master cannot be read through another. The error is "unable to transform key from storage", and pods do not start.
manifests:
  label: manifests
  symptom: kubelet runs every file here whose name does not start with a dot. An extra file is an extra pod, and a missing file is a missing component.
manifest-file:
  label: ""
  symptom: kubelet runs this file on some masters only. A backup copy here becomes a second pod, which can replace the right one.
manifest-twice:
  label: duplicate
  symptom: Two files define the same pod. The second pod can replace the first one, with old flags. Move the copy out of the directory.

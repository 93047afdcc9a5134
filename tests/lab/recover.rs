//! `banister recover` and `banister backup --diff`, with the lab's applications. kubectl judges the results.

#![expect(deprecated, reason = "age-keygen makes X25519 keys unless it gets -pq")]

use age::secrecy::ExposeSecret as _;

use crate::{
    hosts::{Lab, text},
    identity::story::Story,
    parts::{self, Part, part},
};

const RECOVER: [&str; 1] = ["recover"];
const WHOLE: [&str; 2] = ["--namespace", "lab-apps"];
const PASSWORD: &str = "b3Blbi1zZXNhbWU=";

/// The kinds that the applications lack.
const MORE: &str = r#"k -n lab-apps apply --server-side --field-manager=deployer -f - <<YAML
apiVersion: v1
kind: ConfigMap
metadata: { name: applied }
data: { switch: "on", number: "1_0", empty: "" }
---
apiVersion: v1
kind: Secret
metadata: { name: password }
stringData: { password: open-sesame }
---
apiVersion: v1
kind: Service
metadata: { name: outside }
spec: { type: NodePort, selector: { app: shop }, ports: [{ protocol: TCP, port: 80, targetPort: 18080 }] }
---
apiVersion: v1
kind: Service
metadata: { name: headless }
spec: { clusterIP: None, selector: { app: cache } }
---
apiVersion: $(k api-versions | grep -x batch/v1beta1 || echo batch/v1)
kind: CronJob
metadata: { name: yearly }
spec: { schedule: "0 0 1 1 *", jobTemplate: { spec: { template: { spec: { restartPolicy: Never, containers: [{ name: a, image: a }] } } } } }
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: { name: shop }
spec: { defaultBackend: { service: { name: shop, port: { number: 80 } } } }
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: open }
spec: { podSelector: {}, ingress: [{}] }
---
apiVersion: v1
kind: ResourceQuota
metadata: { name: quota }
spec: { hard: { pods: "50", secrets: "50" } }
YAML
k -n lab-apps patch serviceaccount default -p '{"imagePullSecrets":[{"name":"registry"}]}'"#;

/// The objects without what must be new: UIDs, versions, times and tokens. An owner counts only if it has the named UID.
const STATE: &str = r#"kinds=cm,secret,sa,svc,pvc,deploy,sts,ds,pdb,role,rolebinding,ing,netpol,quota,cronjob,caches
{ k -n lab-apps get $kinds -o json; k -n lab-apps get pod/tool replicaset/legacy -o json; } | jq -cS --slurp '[.[].items[]] as $all | $all[]
  | select(.metadata.name | test("-token-") | not)
  | { kind, name: .metadata.name, labels: .metadata.labels, rules, subjects, imagePullSecrets, binaryData: (.binaryData.app | length),
      data: (if .type == "kubernetes.io/service-account-token" then .data | keys else .data end),
      spec: (.spec | del(.suspend)?),
      owners: [.metadata.ownerReferences[]? | .uid as $uid | $all[] | select(.metadata.uid == $uid) | .kind] }'
k get pv ledger -o 'jsonpath={.metadata.uid} {.status.phase}'
k -n lab-apps get cm applied -o json $(k get --help | grep -om1 -- --show-managed-fields | sort -u) | jq -c '[.metadata.managedFields[] | [.manager, .operation]]'"#;

fn prepare(story: &Story) {
    story.lab.lab(["apps", "install"]);
    story.lab.wait_for_checks(&["apps", "check"]);
    story.kubectl(MORE);
    story.save("objects", story.kubectl(STATE));
}

fn compact(story: &Story) {
    let status = story.lab.lab(["etcdctl", "put", "/compacted", "yes", "-w", "fields"]);
    let revision = status.lines().find_map(|line| line.strip_prefix("\"Revision\" : ")).expect("a revision");
    story.lab.lab(["etcdctl", "compact", "--physical", revision]);
}

fn running(story: &Story) -> String {
    story.kubectl("k -n lab-apps get pods --field-selector status.phase=Running -L app --no-headers | awk '!/Terminating/ { print $NF }' | grep -x '[a-z]*' | grep -vx import | sort")
}

/// Deletes the namespace with `delete`, and writes another object. After `recover`, both must be there.
fn returns(story: &Story, delete: &str, recover: impl FnOnce()) {
    let pods = running(story);
    story.kubectl("k delete configmap later --ignore-not-found");
    story.kubectl(delete);
    let later = story.kubectl("k create configmap later -o 'jsonpath={.metadata.uid}'");
    recover();
    let (before, after) = (story.load("objects"), story.kubectl(STATE));
    assert_eq!(before.lines().zip(after.lines()).find(|(old, new)| old != new), None);
    assert_eq!(before, after);
    assert_eq!(running(story), pods);
    assert_eq!(story.kubectl("k get configmap later -o 'jsonpath={.metadata.uid}'"), later);
    story.assert_healthy();
}

/// The recovery starts while the namespace is terminating, and is killed before it has connected the owners.
fn from_the_history(story: &Story) {
    returns(story, "k delete namespace lab-apps --wait=false", || {
        let killed =
            story.until(&RECOVER, &WHOLE, |line| line.contains(": action ") && line.contains("create statefulsets"));
        assert!(killed.code.is_none() && !killed.said.contains(PASSWORD), "{}", killed.last());
        killed.saying("in etcd's history").saying("jobs/import");
        // The workloads lose their pods first. The simulator has no history of updates, so only the lab can test this.
        let ran = story.run_with(&RECOVER, &WHOLE).with_code(0).saying("ready pods as before: ");
        assert!(!ran.said.contains("ready pods as before: 0"), "{}", ran.last());
    });
    story.run_with(&RECOVER, &WHOLE).with_code(0).saying("nothing to do");
    story.run_with(&RECOVER, &["job/import", "-n", "lab-apps"]).with_code(0);
    story.kubectl("k -n lab-apps get pods -l app=import,job-name=import -o name; k -n lab-apps get job import -o 'jsonpath={.status.active}' | grep -x 1");
}

fn as_yaml(story: &Story) {
    returns(
        story,
        "k -n lab-apps delete cm/applied secret/password svc/outside svc/headless deploy/shop pod/tool cronjob/yearly ing/shop --wait=false",
        || {
            story.kubectl("! k -n lab-apps get pod tool");
            let out = story
                .operator
                .command(&RECOVER)
                .arg(story.file())
                .args(WHOLE)
                .args(["-o", "yaml"])
                .output()
                .expect("banister");
            assert!(out.status.success(), "{}", text(&out.stderr));
            story.kubectl("! k -n lab-apps get secret password");
            story.kubectl(&format!(
                "k apply --server-side --field-manager=deployer -f - <<'YAML'\n{}YAML",
                text(&out.stdout)
            ));
            story.kubectl("k -n lab-apps rollout status --timeout 8s deploy/shop; k -n lab-apps wait --for condition=Ready pod/tool");
        },
    );
}

/// The definition of the custom resource is deleted too, and etcd has compacted both deletions.
fn from_an_encrypted_backup(story: &Story) {
    let key = age::x25519::Identity::generate();
    story.save("key.txt", key.to_string().expose_secret());
    let identity = story.path("key.txt");
    let identity = ["--identity", identity.to_str().expect("UTF-8")];
    story.run_with(&["backup"], &["--encrypt-to", &key.to_public().to_string()]).with_code(0);
    let diff = || story.run_with(&["backup"], &[&identity[..], &["--diff"]].concat()).with_code(0);
    diff().saying("0 deleted, 0 changed, 0 added");
    returns(
        story,
        "k delete --wait=false --ignore-not-found namespace/lab-apps crd/caches.lab.example.com; ! k get namespace lab-apps",
        || {
            compact(story);
            diff().saying("secrets/password").saying("--namespace lab-apps");
            story.run_with(&RECOVER, &WHOLE).with_code(4).saying("--identity");
            let ran = story.run_with(&RECOVER, &[WHOLE, identity].concat()).with_code(0).saying(".tar.age");
            assert!(!ran.said.contains(PASSWORD));
        },
    );
    returns(story, r#"k -n lab-apps patch secret password -p '{"stringData":{"password":"other"}}'"#, || {
        let arguments = [&identity[..], &["secret/password", "-n", "lab-apps", "--replace"]].concat();
        compact(story);
        let ran = story.run_with(&RECOVER, &arguments).with_code(0);
        assert!(!ran.said.contains(PASSWORD) && !ran.said.contains("b3RoZXI="));
    });
}

const PARTS: [Part; 5] = [
    part("encrypt", |story| drop(story.run(&["encryption", "enable"]).with_code(0))),
    part("prepare", prepare),
    part("history", from_the_history),
    part("yaml", as_yaml),
    part("backup", from_an_encrypted_backup),
];

#[test]
#[ignore = "release tier"]
fn a_namespace_returns_on_kubeadm() {
    let layout = ["--kubeadm", "--kubernetes", "1.34", "--masters", "1", "--bare", "0", "--workers", "1"];
    parts::tell(&PARTS, || Lab::without_applications(&layout));
}

#[test]
#[ignore = "release tier"]
fn a_namespace_returns_on_a_hand_built_cluster() {
    parts::tell(&PARTS[1..], || Lab::without_applications(&["--kube", "--bare", "0", "--workers", "1"]));
}

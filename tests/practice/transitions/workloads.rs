//! What an extension and a rotation do to applications, their tokens and their budgets.

use banister::{
    engine::{Pace, event::Outcome, questions::Style},
    inspect::{Code, Finding, transition::Record},
    practice::kube::applications,
    procedures::{
        Extend, Rotate, RoundChoice, Task, WorkloadChoice,
        offer::{Form, Intent, Next},
    },
};
use base64::{Engine as _, engine::general_purpose::STANDARD};
use serde_json::{Value, json};

use super::{Outage, accepting, cluster, round};
use crate::practice::{renew_limits::put, restore::outage::MASTERS};

const WEB: &str = "/api/v1/namespaces/apps/pods/web-0";
const TOKEN: &str = "/api/v1/namespaces/apps/secrets/ci";

fn object(outage: &Outage, path: &str) -> Value {
    outage.objects(|store| store.objects.get(path).map(|object| object.value.clone())).unwrap_or_default()
}

fn container(outage: &Outage, pod: &str) -> Value {
    object(outage, pod)["status"]["containerStatuses"][0]["containerID"].clone()
}

fn stored_token(outage: &Outage) -> String {
    String::from_utf8(STANDARD.decode(object(outage, TOKEN)["data"]["token"].as_str().unwrap()).unwrap()).unwrap()
}

fn apply(outage: &Outage, objects: impl IntoIterator<Item = Value>) {
    let documents: Vec<_> = objects.into_iter().map(|object| object.to_string()).collect();
    outage.desk.practice.with(|world| applications::apply(world, &documents.join("\n---\n")));
}

fn workload(kind: &str, namespace: &str, name: &str, pod: &Value) -> Value {
    let template = json!({ "metadata": { "labels": { "app": name } }, "spec": pod });
    let mut set =
        json!({ "kind": kind, "metadata": { "name": name, "namespace": namespace }, "spec": { "template": template } });
    if kind != "DaemonSet" {
        set["spec"]["replicas"] = 3.into();
    }
    set
}

fn choosing(choice: Option<RoundChoice>, restart: &[&str], accept: &[&str]) -> Rotate {
    let mut rotate = Rotate { round: choice, ..Rotate::default() };
    rotate.options.restart = restart.iter().map(|name| name.parse().unwrap()).collect();
    rotate.options.accept_old_ca = accept.iter().map(|name| name.parse().unwrap()).collect();
    rotate
}

async fn old_ca_warning(outage: &mut Outage) -> Option<Finding> {
    let findings = Box::pin(outage.session().check()).await.observed.findings.clone();
    findings.into_iter().find(|finding| finding.code == Code::WorkloadOldCa)
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn an_extension_restarts_no_application_and_check_lists_them_with_the_deadline() {
    let mut outage = cluster("ca-expiring");
    let expiry = banister::pki::day(super::certs(&outage, "master01", super::CA)[0].not_after);
    let web = container(&outage, WEB);
    assert_eq!(old_ca_warning(&mut outage).await, None);
    outage.run_all(Extend::default()).await.ends(Outcome::Done).says("statefulset apps/database");
    assert_eq!(container(&outage, WEB), web);

    // A second extension does not give the pods that have missed the first one more time.
    outage.run_all(Extend { days: 5000, ..Extend::default() }).await.ends(Outcome::Done);
    let warning = old_ca_warning(&mut outage).await.unwrap();
    assert!(warning.why.contains(&expiry), "{warning:#?}");
    for name in ["statefulset apps/database", "deployment apps/web", "job apps/import", "pod apps/toolbox"] {
        assert!(warning.what.contains(name), "{name}: {warning:#?}");
    }
    outage.objects(|store| store.remove("/api/v1/namespaces/apps/pods/database-0"));
    assert!(!old_ca_warning(&mut outage).await.unwrap().what.contains("apps/database"));
}

#[tokio::test(start_paused = true)]
async fn the_first_plan_names_what_a_rotation_leaves_alone_and_the_rest_restarts() {
    let mut outage = cluster("kubeadm");
    let own = json!({ "serviceAccountName": "own" });
    let registrar =
        json!({ "volumes": [{ "name": "r", "hostPath": { "path": "/var/lib/kubelet/plugins_registry" } }] });
    let mut wide = workload("Deployment", "apps", "wide", &own);
    wide["spec"]["strategy"] = json!({ "rollingUpdate": { "maxUnavailable": 2 } });
    let budget = json!({
        "kind": "PodDisruptionBudget", "metadata": { "name": "tight", "namespace": "apps" },
        "spec": { "maxUnavailable": 1, "selector": { "matchLabels": { "app": "wide" } } },
    });
    let binding = json!({
        "kind": "RoleBinding", "metadata": { "name": "view", "namespace": "tools" },
        "subjects": [{ "kind": "ServiceAccount", "name": "default" }],
    });
    let bare = json!({ "kind": "Pod", "metadata": { "name": "shell", "namespace": "tools" }, "spec": {} });
    apply(&outage, [workload("DaemonSet", "kube-system", "csi", &registrar), wide, budget, binding, bare]);
    apply(&outage, (0..25).map(|number| workload("Deployment", "aaa", &format!("plain{number}"), &json!({}))));
    let pods = [WEB, "/api/v1/namespaces/apps/pods/metrics-0", "/api/v1/namespaces/apps/pods/wide-0"];
    let before = pods.map(|pod| container(&outage, pod));

    outage.assert_blocked(Rotate::default(), "Run one round at a time").await;
    outage.style = Style::Prompts(Pace::Phase);
    let told = outage.run_all(Rotate::one(RoundChoice::Trust)).await;
    told.says("the old keys still work").says("--round switch");
    told.ends(Outcome::Done)
        .says("statefulset apps/database (a restart loses its local data)")
        .says("statefulset apps/archive (a single replica)")
        .says("daemonset kube-system/csi (a CSI node plugin)")
        .says("deployment apps/queue (some of its pods are not Ready)")
        .says("deployment apps/wide (a restart exceeds the disruption budget tight)")
        .says("job apps/import, pod apps/toolbox, pod tools/shell, replicaset apps/canary");
    assert!(!told.text.contains("plain"), "{}", told.text);
    let after = pods.map(|pod| container(&outage, pod));
    assert!(before[0] != after[0] && before[1] != after[1] && before[2] == after[2], "{before:?} {after:?}");

    let runs = std::fs::read_dir(outage.desk.home.path().join("a/data").join(&outage.file.name)).unwrap();
    let list: String =
        runs.filter_map(|run| std::fs::read_to_string(run.unwrap().path().join("workloads.txt")).ok()).collect();
    assert_eq!(list.matches("aaa/plain").count(), 25, "{list}");
    assert!(list.find("job apps/import").unwrap() < list.find("aaa/plain").unwrap(), "{list}");
}

#[tokio::test(start_paused = true)]
async fn the_plan_warns_of_the_workloads_that_are_left_alone_before_the_first_change() {
    let mut outage = cluster("kubeadm");
    let session = outage.session();
    let task = Task::whole(Rotate::one(RoundChoice::Trust));
    let start = Box::pin(session.start(&task, Box::pin(session.check()).await)).await;
    let steps = start.prepared.unwrap().unwrap().steps;
    let first = steps.iter().find(|step| step.about().kind == "change.record").unwrap();
    let view = first.forecast().await.unwrap().view;
    let warnings = &view.notes[..view.warnings];
    for (advice, name) in [
        ("--restart", "statefulset apps/database (a restart loses its local data)"),
        ("--restart", "statefulset apps/archive (a single replica)"),
        ("replace their pods yourself", "job apps/import"),
        ("replace their pods yourself", "replicaset apps/canary"),
    ] {
        assert!(warnings.iter().any(|one| one.contains(advice) && one.contains(name)), "{name}: {warnings:#?}");
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn drop_waits_for_the_pods_that_a_stalled_or_reverted_rollout_has_left() {
    let mut outage = cluster("kubeadm");
    let own = json!({ "serviceAccountName": "own" });
    let mut agent = workload("DaemonSet", "kube-system", "agent", &own);
    agent["metadata"]["annotations"] = json!({ "practice/unready": "" });
    let mut stubborn = workload("StatefulSet", "apps", "stubborn", &own);
    stubborn["metadata"]["annotations"] = json!({ "practice/reverts-restarts": "" });
    stubborn["metadata"]["ownerReferences"] = json!([{ "kind": "Database", "name": "stubborn", "controller": true }]);
    apply(&outage, [agent, stubborn]);
    for choice in [RoundChoice::Trust, RoundChoice::Switch] {
        outage.run_all(Rotate::one(choice)).await.ends(Outcome::Done);
    }
    let drop = |restart, accept| choosing(Some(RoundChoice::Drop), restart, accept);
    outage.assert_blocked(drop(&[], &[]), "daemonset kube-system/agent (its rolling update has not finished)").await;
    outage.assert_blocked(drop(&["apps/databse"], &["all"]), "which may be apps/database").await;
    outage.assert_blocked(drop(&["apps/import"], &["all"]), "cannot restart job apps/import").await;

    outage.spares_applications = false;
    let accepted = ["apps/database", "apps/queue", "apps/monitor", "apps/import", "apps/canary", "apps/toolbox"];
    let with_agent = [&accepted[..], &["kube-system/agent"]].concat();
    let told = outage.run_all(drop(&["apps/archive"], &with_agent)).await;
    told.ends(Outcome::Refused).says("since the new CAs were published: statefulset apps/stubborn |");
    assert_eq!(outage.desk.practice.with(|world| applications::harm(world)), ["archive has lost its pod"]);

    outage.objects(|store| {
        store.objects.retain(|path, _| !path.contains("/pods/stubborn-") && !path.contains("/pods/agent-"));
    });
    outage.run_all(drop(&[], &accepted)).await.ends(Outcome::Done).says("you have accepted that these workloads");
    assert_eq!(outage.desk.practice.with(|world| applications::harm(world)), ["archive has lost its pod"]);
}

/// Leaves of a paused rotation what release 0.2.0 has stored: no list of containers, and a record with fewer keys.
fn as_paused_by_0_2_0(outage: &Outage) {
    outage.objects(|store| store.remove("/api/v1/namespaces/kube-system/configmaps/banister-restarts"));
    for host in MASTERS {
        let text = outage.desk.practice.read_text(&format!("{host}:{}", Record::PATH)).unwrap();
        let mut record: Value = text.parse().unwrap();
        let pods = record["pods"].as_object_mut().unwrap();
        pods.retain(|key, _| ["stamp", "api_clients", "only_system", "using", "unready"].contains(&key.as_str()));
        // That release marked its restarts with another annotation, so none of them may match the record.
        pods["stamp"] = json!(pods["stamp"].as_i64().unwrap() - 1000);
        put(&outage.desk, host, Record::PATH, &record.to_string());
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn a_rotation_that_0_2_0_has_paused_ends_after_the_restart_that_its_blocker_asks_for() {
    for pause in [RoundChoice::Trust, RoundChoice::Switch] {
        let mut outage = cluster("kubeadm");
        let old = stored_token(&outage);
        for choice in [RoundChoice::Trust, RoundChoice::Switch] {
            outage.run_all(Rotate::one(choice)).await.ends(Outcome::Done);
            if choice == pause {
                as_paused_by_0_2_0(&outage);
            }
        }
        let accepted = ["apps/archive", "apps/queue", "apps/monitor", "apps/import", "apps/canary", "apps/toolbox"];
        let drop = || choosing(Some(RoundChoice::Drop), &[], &accepted);
        outage.run_all(drop()).await.ends(Outcome::Refused).says("statefulset apps/database");
        // The operator restarts the database.
        outage.spares_applications = false;
        outage.objects(|store| store.objects.retain(|path, _| !path.contains("/pods/database-")));
        outage.run_all(drop()).await.ends(Outcome::Done);
        assert_eq!((accepting(&outage, &old), accepting(&outage, &stored_token(&outage))), (0, 3), "{pause:?}");
    }
}

#[test]
fn the_wizard_combines_restarted_and_accepted_workloads() {
    let first = Form::Workloads { rotate: Rotate::one(RoundChoice::Drop).into(), choice: WorkloadChoice::Restart };
    assert!(first.submit("database").unwrap_err().contains("NAMESPACE/NAME"));
    let Ok(Next::Ask { form, .. }) = first.submit("apps/database, apps/queue") else { panic!("no second prompt") };
    let wanted = choosing(Some(RoundChoice::Drop), &["apps/database", "apps/queue"], &["apps/import"]);
    assert_eq!(form.submit("apps/import"), Ok(Next::Plan(Intent::of(wanted))));
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn a_selected_workload_restarts_once_in_a_whole_rotation() {
    let mut outage = cluster("kubeadm");
    outage.spares_applications = false;
    let told = outage.run_all(choosing(None, &["apps/database"], &["all"])).await;
    told.ends(Outcome::Done);
    let restarts = told.operations.iter().filter(|operation| operation.contains("statefulsets/database"));
    assert_eq!(restarts.count(), 1, "{:#?}", told.operations);
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn stored_tokens_work_until_drop_which_also_deletes_the_bootstrap_tokens() {
    let mut outage = cluster("kubeadm");
    let bootstrap = "/api/v1/namespaces/kube-system/secrets/bootstrap-token-abcdef";
    let old = stored_token(&outage);
    outage.style = Style::Prompts(Pace::Phase);
    for choice in [RoundChoice::Trust, RoundChoice::Switch] {
        assert_eq!(outage.run_all(round(choice)).await.ends(Outcome::Done).typed, [""; 0]);
        assert!(stored_token(&outage) == old && accepting(&outage, &old) == 3, "{choice:?}");
    }
    assert!(object(&outage, bootstrap).is_object());
    let told = outage.run_all(round(RoundChoice::Drop)).await;
    told.ends(Outcome::Done).says("bound to cluster-admin: serviceaccount apps/ci");
    assert_eq!(told.typed, [outage.file.name.as_str()]);
    assert_eq!((accepting(&outage, &old), accepting(&outage, &stored_token(&outage))), (0, 3));
    assert_eq!(object(&outage, bootstrap), Value::Null);
    let position = |words: &str| told.operations.iter().rposition(|operation| operation.contains(words)).unwrap();
    assert!(position("restart etcd") < position("secrets/ci"), "{:#?}", told.operations);
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn large_objects_are_searched_for_the_old_ca_in_smaller_pages() {
    let mut outage = cluster("ca-expiring");
    let ca = super::text(&outage, "master01", super::CA);
    let map = |name: String, text: &str| json!({ "metadata": { "name": name, "namespace": "shop" }, "data": { "text": text } });
    outage.objects(|store| {
        let large = (0..20).map(|number| map(format!("dashboard{number}"), &" ".repeat(450_000)));
        for object in large.chain([map("trust".into(), &ca)]) {
            store.create("/api/v1/namespaces/shop/configmaps", object, 0, "");
        }
    });
    outage
        .run_all(Extend::default())
        .await
        .ends(Outcome::Done)
        .says("old CA or a certificate from it: configmap shop/trust");
}

//! What the removal of a running master does to the applications on its node.

use std::sync::Arc;

use banister::{
    cluster::{Evictions, HostName},
    engine::Outcome,
    practice::Scenario,
    procedures::{Masters, Task},
};
use serde_json::{Value, json};

use super::restore::outage::{Outage, Told};

const LEAVING: &str = "master03";

fn removal() -> Outage {
    let mut scenario = Scenario { keys: 3, ..Scenario::find("no-backup").unwrap() };
    scenario.cluster["masters"][2]["remove"] = true.into();
    let mut outage = Outage::of(&scenario);
    outage.has_referee = false;
    outage
}

fn put(outage: &Outage, list: &str, mut object: Value) {
    object["metadata"]["namespace"] = "store".into();
    outage.objects(|store| store.create(list, object, 0, "").unwrap());
}

/// A ready pod of the application that its name begins with.
fn pod(name: &str, node: &str) -> Value {
    let app = name.split('-').next().unwrap();
    json!({
        "metadata": {
            "name": name, "labels": { "app": app },
            "ownerReferences": [{ "kind": "ReplicaSet", "name": app, "controller": true }],
        },
        "spec": { "nodeName": node },
        "status": { "phase": "Running", "conditions": [{ "type": "Ready", "status": "True" }] },
    })
}

fn run_pods(outage: &Outage, pods: impl IntoIterator<Item = Value>) {
    for pod in pods {
        put(outage, "/api/v1/namespaces/store/pods", pod);
    }
}

fn add_budget(outage: &Outage, name: &str, least: u64) {
    let spec = json!({ "minAvailable": least, "selector": { "matchLabels": { "app": "web" } } });
    put(
        outage,
        "/apis/policy/v1/namespaces/store/poddisruptionbudgets",
        json!({ "metadata": { "name": name }, "spec": spec }),
    );
}

fn pods(outage: &Outage) -> Vec<String> {
    let name = |path: &String| path.strip_prefix("/api/v1/namespaces/store/pods/").map(str::to_owned);
    outage.objects(|store| store.objects.keys().filter_map(name).collect())
}

fn choose(outage: &mut Outage, patterns: &[&str]) {
    Arc::make_mut(&mut outage.file).evictions =
        Evictions::Named(patterns.iter().map(|one| one.parse().unwrap()).collect());
}

async fn blocked(outage: &mut Outage) -> Told {
    let told = outage.run(Task::whole(Masters)).await;
    assert_eq!(told.ends(Outcome::Refused).operations, [""; 0]);
    told
}

#[tokio::test(start_paused = true)]
async fn a_budget_that_would_stop_the_drain_blocks_before_the_first_change() {
    let mut unready = pod("web-3", "node02");
    unready["status"]["conditions"] = json!([]);
    let pinned = |name| {
        let mut pod = pod(name, LEAVING);
        pod["spec"]["nodeSelector"] = json!({ "kubernetes.io/hostname": LEAVING });
        pod
    };
    let cases = [
        (pod("web-3", "node02"), &[("guard", 3)][..], "allows no disruption"),
        (unready, &[("guard", 2)], "Only 2 of its 3 pods are healthy"),
        (pod("web-3", "node02"), &[("guard", 1), ("other", 1)], "Budget other also selects this pod"),
        (pinned("web-3"), &[("guard", 2)], "replacement of store/web-3, which cannot run on any remaining node"),
    ];
    for (third, budgets, reason) in cases {
        let mut outage = removal();
        run_pods(&outage, [pod("web-1", LEAVING), pod("web-2", "node01"), third]);
        for (name, least) in budgets {
            add_budget(&outage, name, *least);
        }
        choose(&mut outage, &["store/*"]);
        let told = blocked(&mut outage).await;
        told.says("disruption budget store/guard").says(reason).says("kubectl -n store edit pdb guard");
    }
}

#[tokio::test(start_paused = true)]
async fn data_and_last_replicas_are_evicted_only_by_choice() {
    let mut outage = removal();
    let with_volume = |name, volume: Value| {
        let mut pod = pod(name, LEAVING);
        pod["spec"]["volumes"] = json!([volume]);
        pod
    };
    let mut bare = pod("bare", LEAVING);
    bare["metadata"]["ownerReferences"] = json!([]);
    let claim = json!({ "metadata": { "name": "disk" }, "spec": { "volumeName": "pv" } });
    put(&outage, "/api/v1/namespaces/store/persistentvolumeclaims", claim);
    put(
        &outage,
        "/api/v1/persistentvolumes",
        json!({ "metadata": { "name": "pv" }, "spec": { "local": { "path": "/d" } } }),
    );
    run_pods(
        &outage,
        [
            with_volume("cache-1", json!({ "name": "scratch", "emptyDir": {} })),
            pod("cache-2", "node01"),
            with_volume("db-1", json!({ "name": "data", "persistentVolumeClaim": { "claimName": "disk" } })),
            bare,
            pod("single-1", LEAVING),
            pod("web-1", LEAVING),
            pod("web-2", "node01"),
        ],
    );
    add_budget(&outage, "guard", 1);

    let told = blocked(&mut outage).await;
    told.says("store/cache-1 deletes the data in its temporary volume scratch").says("--evict store/cache-1");
    told.says("store/db-1 leaves the data of its local volume disk").says("store/bare has no controller");
    assert!(!told.says("store/single-1 is the only ready replica").text.contains("web-1"), "{}", told.text);

    choose(&mut outage, &["store/cache-*", "store/bare", "store/single-1"]);
    blocked(&mut outage).await.says("store/db-1");
    choose(&mut outage, &["store/cache-*", "store/bare", "store/single-1", "store/db-1"]);
    outage.finish(Masters).await;
    assert_eq!(pods(&outage), ["cache-2", "web-2"]);
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn the_last_replica_stays_until_another_one_is_ready() {
    let mut outage = removal();
    run_pods(&outage, [pod("web-1", LEAVING), pod("web-2", LEAVING)]);
    outage
        .run(Task::whole(Masters))
        .await
        .ends(Outcome::Failed)
        .says("store/web-2 stays until another replica is ready");
    assert_eq!(pods(&outage), ["web-2"]);
    run_pods(&outage, [pod("web-3", "node01")]);
    outage.finish(Masters).await;
    assert_eq!(pods(&outage), ["web-3"]);
}

#[tokio::test(start_paused = true)]
async fn the_wizard_names_a_loss_and_asks_and_a_later_pod_stops_a_script() {
    let mut outage = removal();
    let session = outage.session();
    let start = Box::pin(session.start(&Task::whole(Masters), Box::pin(session.check()).await)).await;
    let prepared = start.prepared.unwrap().unwrap();
    let mut late = pod("cache-1", LEAVING);
    late["spec"]["volumes"] = json!([{ "name": "scratch", "emptyDir": {} }]);
    run_pods(&outage, [late]);
    let drain = prepared.steps.iter().find(|step| step.about().kind == "master.drain").unwrap();
    assert!(matches!(drain.probe().await.unwrap(), banister::engine::Probe::Blocked(_)));

    Arc::make_mut(&mut outage.file).evictions = Evictions::Prompted;
    let session = outage.session();
    let start = Box::pin(session.start(&Task::whole(Masters), Box::pin(session.check()).await)).await;
    let steps = start.prepared.unwrap().unwrap().steps;
    let view = steps.iter().find(|step| step.about().kind == "master.drain").unwrap().forecast().await.unwrap().view;
    assert!(view.notes[..view.warnings].concat().contains("store/cache-1 deletes the data"), "{view:?}");
    assert_eq!(view.condition.unwrap(), "Evict the pods on master03 despite these losses?");
}

#[tokio::test(start_paused = true)]
async fn data_on_a_node_that_is_not_ready_is_deleted_only_by_choice() {
    let mut outage = removal();
    let mut cache = pod("cache-1", LEAVING);
    cache["spec"]["volumes"] = json!([{ "name": "scratch", "emptyDir": {} }]);
    run_pods(&outage, [cache]);
    outage.desk.practice.with(|world| banister::practice::units::stop(world, &HostName::new(LEAVING), "kubelet"));
    outage.desk.practice.pass(std::time::Duration::from_mins(1));
    let told = blocked(&mut outage).await;
    assert!(told.text.contains("--evict store/cache-1"), "{}", told.text);

    choose(&mut outage, &["store/cache-1"]);
    outage.run(Task::whole(Masters)).await.ends(Outcome::Done);
}

//! `banister recover` and `banister backup --diff`.

use std::collections::BTreeMap;

use banister::{
    engine::Outcome,
    inspect::recover::Request,
    practice::{Scenario, kube::applications},
    procedures::{BackUp, Encrypt, Recover, Task},
    steps::encryption::Wanted,
};
use serde_json::{Value, json};

use super::restore::outage::{Kill, Outage};

const SECRET: &str = "/api/v1/namespaces/shop/secrets/orders";
const MAP: &str = "/api/v1/namespaces/shop/configmaps/web";
const SERVICE: &str = "/api/v1/namespaces/shop/services/web";
const CLAIMS: &str = "/api/v1/namespaces/shop/persistentvolumeclaims";
const DATABASE: &str = "/apis/example.com/v1/namespaces/shop/databases/orders";
const PASSWORD: &str = "b3Blbi1zZXNhbWU=";

pub fn shop() -> Recover {
    Recover(Request { namespace: Some("shop".into()), ..Request::default() })
}

fn named(object: &str) -> Recover {
    Recover(Request { objects: vec![object.parse().unwrap()], ..shop().0 })
}

/// The namespace still exists.
fn cluster() -> Outage {
    let scenario = Scenario { keys: 3, deleted_shop: false, ..Scenario::find("deleted-namespace").unwrap() };
    let mut outage = Outage::of(&scenario);
    outage.has_referee = false;
    outage.desk.practice.with(|world| applications::apply(world, applications::SHOP));
    outage
}

fn delete_shop(outage: &Outage) {
    outage.desk.practice.with(|world| applications::delete_namespace(world, "shop"));
}

fn compact(outage: &Outage) {
    outage
        .desk
        .practice
        .with(|world| world.etcd.clusters.values_mut().for_each(|etcd| etcd.compact(etcd.store.revision)));
}

fn get(outage: &Outage, path: &str) -> Value {
    outage.objects(|store| store.objects.get(path).map(|object| object.value.clone())).unwrap_or_default()
}

fn edit(outage: &Outage, path: &str, pointer: &str, new: &str) {
    let mut object = get(outage, path);
    *object.pointer_mut(pointer).unwrap() = new.into();
    outage.objects(|store| store.put(path, object, 0, ""));
}

/// The UID and the version of each object that has nothing to do with the namespace.
fn others(outage: &Outage) -> BTreeMap<String, Value> {
    outage.objects(|store| {
        let others = store.objects.iter().filter(|(path, _)| path.contains("/configmaps/") && !path.contains("/shop/"));
        others.map(|(path, object)| (path.clone(), object.value["metadata"].clone())).collect()
    })
}

#[track_caller]
fn assert_back(outage: &Outage) {
    let (secret, claim) = (get(outage, SECRET), get(outage, &format!("{CLAIMS}/orders")));
    assert_eq!(secret["data"]["password"], PASSWORD);
    assert_eq!(secret["metadata"]["ownerReferences"][0]["uid"], get(outage, DATABASE)["metadata"]["uid"]);
    assert_eq!(get(outage, "/api/v1/persistentvolumes/orders")["spec"]["claimRef"]["uid"], claim["metadata"]["uid"]);
    assert_eq!(claim["status"]["phase"], "Bound");
    assert_eq!(get(outage, "/apis/apps/v1/namespaces/shop/deployments/web")["status"]["readyReplicas"], 2);
    assert_eq!(get(outage, "/apis/batch/v1/namespaces/shop/cronjobs/invoices")["spec"]["suspend"], true);
}

async fn differences(outage: &mut Outage) -> Vec<String> {
    let session = outage.session();
    let (mut checked, workplace) = (Box::pin(session.look()).await, session.workplace(&Task::whole(shop())));
    let comparison = Box::pin(Recover::compare(&mut checked, &workplace, None, None)).await.unwrap();
    let since = comparison.differences.iter().filter(|one| !one.predates_backup);
    since.map(|one| format!("{:?} {}", one.change, one.id)).collect()
}

#[tokio::test(start_paused = true)]
async fn a_namespace_returns_from_the_history_and_nothing_else_changes() {
    let mut outage = cluster();
    let address = get(&outage, SERVICE)["spec"].clone();
    delete_shop(&outage);
    let later = json!({ "metadata": { "name": "later" } });
    outage.objects(|store| store.put("/api/v1/namespaces/other/configmaps/later", later, 0, ""));
    let before = others(&outage);
    let told = outage.finish(shop()).await;
    told.says("cannot come back: persistentvolumeclaims/thumbnails");
    assert!(!told.text.contains(PASSWORD) && !format!("{:?}", told.plans).contains(PASSWORD));
    assert_back(&outage);
    assert_eq!((get(&outage, SERVICE)["spec"].clone(), others(&outage)), (address, before));
    assert!(get(&outage, &format!("{CLAIMS}/thumbnails"))["spec"]["volumeName"].is_null());
    assert_eq!(outage.run_in_vain(shop()).await.ends(Outcome::Done).operations, [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn a_dry_run_keeps_the_history_beyond_the_next_compaction() {
    let mut outage = cluster();
    delete_shop(&outage);
    let session = outage.session();
    Box::pin(session.start(&Task::whole(shop()), Box::pin(session.check()).await)).await;
    compact(&outage);
    outage.machine = "b";
    outage.assert_blocked(shop(), "not found in etcd's history").await;
    outage.machine = "a";
    outage.finish(shop()).await;
    assert_back(&outage);
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn a_backup_with_encrypted_secrets_serves_after_the_key_was_rotated() {
    let mut outage = cluster();
    outage.finish(Encrypt(Wanted::Enable)).await;
    outage.finish(BackUp::default()).await;
    delete_shop(&outage);
    outage.finish(Encrypt(Wanted::Rotate)).await;
    compact(&outage);
    outage.finish(shop()).await.says(".tar (");
    assert_back(&outage);
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn a_secret_whose_key_is_gone_blocks_the_recovery() {
    let mut outage = cluster();
    outage.finish(Encrypt(Wanted::Enable)).await;
    let snapshot = Some(outage.save_here(&outage.snapshot()));
    delete_shop(&outage);
    outage.finish(Encrypt(Wanted::Rotate)).await;
    outage.assert_blocked(Recover(Request { snapshot, ..shop().0 }), "cannot decrypt or decode: secrets/orders").await;
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn a_killed_recovery_continues_after_each_of_its_changes() {
    for number in 0.. {
        let mut outage = cluster();
        delete_shop(&outage);
        outage.kill = Some(Kill::AfterNumber(number));
        if outage.run(Task::whole(shop())).await.outcome.is_some() {
            return assert!(number > 10);
        }
        compact(&outage);
        outage.finish(shop()).await;
        assert_back(&outage);
    }
}

#[tokio::test(start_paused = true)]
async fn an_address_that_is_taken_changes_and_the_free_node_port_stays() {
    let mut outage = cluster();
    delete_shop(&outage);
    let other = json!({ "metadata": { "name": "other", "uid": "1" }, "spec": { "clusterIP": "10.96.4.10" } });
    outage.objects(|store| store.put("/api/v1/namespaces/other/services/other", other, 0, ""));
    outage.finish(shop()).await.says("services/web (10.96.4.10)");
    let spec = &get(&outage, SERVICE)["spec"];
    assert_eq!((&spec["clusterIP"], &spec["ports"][0]["nodePort"]), (&Value::Null, &json!(30080)));
}

#[tokio::test(start_paused = true)]
async fn a_volume_that_another_claim_has_taken_stays_with_it() {
    let mut outage = cluster();
    delete_shop(&outage);
    edit(&outage, "/api/v1/persistentvolumes/orders", "/spec/claimRef/namespace", "other");
    let volume = get(&outage, "/api/v1/persistentvolumes/orders");
    outage.finish(shop()).await.says("persistentvolumeclaims/orders (orders)");
    assert_eq!(get(&outage, "/api/v1/persistentvolumes/orders"), volume);
}

#[tokio::test(start_paused = true)]
async fn an_object_that_was_deleted_before_its_namespace_returns_only_on_request() {
    let mut outage = cluster();
    outage.objects(|store| store.remove(MAP));
    delete_shop(&outage);
    outage.finish(shop()).await.says("stay deleted: configmaps/web");
    assert!(get(&outage, MAP).is_null());
    outage.finish(Recover(Request { includes_earlier: true, ..shop().0 })).await;
    assert_eq!(get(&outage, MAP)["data"]["cache"], "on");
}

#[tokio::test(start_paused = true)]
async fn a_named_object_returns_with_its_dependents_only() {
    let mut outage = cluster();
    outage.objects(|store| [DATABASE, SECRET, MAP].map(|path| store.remove(path)));
    outage.finish(named("database/orders")).await;
    assert_eq!(
        get(&outage, SECRET)["metadata"]["ownerReferences"][0]["uid"],
        get(&outage, DATABASE)["metadata"]["uid"]
    );
    assert!(get(&outage, MAP).is_null());
    outage.assert_blocked(named("secret/typo"), "secret/typo").await;
}

#[tokio::test(start_paused = true)]
async fn a_changed_object_is_listed_and_replaced_only_after_a_diff_without_its_values() {
    let mut outage = cluster();
    outage.finish(BackUp::default()).await;
    assert_eq!(differences(&mut outage).await, [""; 0]);
    // The name of the added key does not reveal that its value is secret.
    let mut secret = get(&outage, SECRET);
    secret["data"] = json!({ "password": "bmV3LXZhbHVl", "note": "bmV3LXZhbHVl" });
    outage.objects(|store| store.put(SECRET, secret, 0, ""));
    outage.objects(|store| store.remove(MAP));
    outage.write_map("new");
    let own = json!({ "metadata": { "name": "banister-restore-test" } });
    outage.objects(|store| store.put("/api/v1/namespaces/kube-system/configmaps/banister-restore-test", own, 0, ""));
    assert_eq!(
        differences(&mut outage).await,
        ["Deleted configmaps/web", "Changed secrets/orders", "Added configmaps/new"]
    );
    outage.finish(named("secret/orders")).await;
    assert_eq!(get(&outage, SECRET)["data"]["password"], "bmV3LXZhbHVl");
    let told = outage.finish(Recover(Request { replaces: true, ..named("secret/orders").0 })).await;
    let plan = format!("{:?}", told.plans["recover.replace"]);
    assert!(plan.contains("password") && !plan.contains(PASSWORD) && !plan.contains("bmV3LXZhbHVl"), "{plan}");
    assert_eq!(get(&outage, SECRET)["data"]["password"], PASSWORD);
}

#[tokio::test(start_paused = true)]
async fn a_deletion_before_the_backup_is_no_difference_but_can_be_recovered() {
    let mut outage = cluster();
    outage.objects(|store| store.remove(MAP));
    outage.finish(BackUp::default()).await;
    assert_eq!(differences(&mut outage).await, [""; 0]);
    outage.finish(named("configmap/web")).await;
    assert_eq!(differences(&mut outage).await, ["Added configmaps/web"]);
}

#[tokio::test(start_paused = true)]
async fn a_mistyped_name_blocks_the_recovery_and_is_the_only_one_reported() {
    let mut outage = cluster();
    delete_shop(&outage);
    let except = Request { except: vec!["secret/typo".parse().unwrap()], ..shop().0 };
    outage.assert_blocked(Recover(except), "--except matches no object: secret/typo").await;
    let objects = ["secret/orders", "secret/typo"].map(|name| name.parse().unwrap()).into();
    outage.assert_blocked(Recover(Request { objects, ..shop().0 }), "this machine: secret/typo").await;
}

#[tokio::test(start_paused = true)]
async fn dry_runs_for_other_objects_do_not_displace_a_saved_history() {
    let mut outage = cluster();
    for (path, name, times) in [(MAP, "configmap/web", 1), (SERVICE, "service/web", 6)] {
        outage.objects(|store| store.remove(path));
        for _ in 0..times {
            let session = outage.session();
            Box::pin(session.start(&Task::whole(named(name)), Box::pin(session.look()).await)).await;
        }
        compact(&outage);
    }
    outage.finish(named("configmap/web")).await;
    assert_eq!(get(&outage, MAP)["data"]["cache"], "on");
}

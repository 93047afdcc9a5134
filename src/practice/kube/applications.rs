//! The applications of a simulated cluster, and the harm that they have suffered.

use serde::Deserialize;
use serde_json::{Value, json};

use super::{controllers, objects::Store, registry};
use crate::practice::{clock::epoch_ms, world::World};

const APPLICATIONS: &str = include_str!("../../../assets/practice/applications.yaml");

pub const SHOP: &str = include_str!("../../../assets/practice/shop.yaml");

/// Marks a workload or a pod that nothing may restart unless the operator chooses it.
const PROTECTED: &str = "practice/protected";

/// Marks the pods that were there from the start. Their replacements have lost the data.
const ORIGINAL: &str = "practice/original";

fn documents(yaml: &str) -> impl Iterator<Item = Value> {
    serde_yaml::Deserializer::from_str(yaml).filter_map(|document| Value::deserialize(document).ok())
}

/// The path of the list that an object belongs to.
fn list_of(object: &Value) -> String {
    let kind = object["kind"].as_str().unwrap_or_default().to_lowercase();
    let group = match kind.as_str() {
        "deployment" | "daemonset" | "statefulset" => "apis/apps/v1",
        "poddisruptionbudget" => "apis/policy/v1",
        "rolebinding" | "clusterrolebinding" => "apis/rbac.authorization.k8s.io/v1",
        _ => "api/v1",
    };
    let named = object["apiVersion"].as_str().filter(|version| version.contains('/'));
    let group = named.map_or_else(|| group.into(), |version| format!("apis/{version}"));
    let namespace = object["metadata"]["namespace"].as_str().map(|name| format!("/namespaces/{name}"));
    format!("/{group}{}/{kind}s", namespace.unwrap_or_default())
}

/// Creates the usual applications.
pub fn install(world: &mut World) {
    apply(world, APPLICATIONS);
}

/// Creates the objects of a YAML file, with pods that have run for a long time.
pub fn apply(world: &mut World, yaml: &str) {
    let now = epoch_ms() / 1000;
    let Some((&etcd, store)) = world.kube.stores.iter_mut().max_by_key(|(_, store)| store.version) else { return };
    let providers = world.kube.processes.iter().find_map(|process| Some(&process.api.as_ref()?.providers));
    for mut object in documents(yaml) {
        if object["kind"] == "Pod" {
            let node = controllers::schedulable(store).into_iter().next();
            controllers::start(&mut object, node.as_deref(), store.version);
        } else if object["spec"]["template"].is_object() {
            object["metadata"]["annotations"][controllers::SIMULATED] = "".into();
        }
        let namespace = object["metadata"]["namespace"].clone();
        let owners = object.pointer_mut("/metadata/ownerReferences").and_then(Value::as_array_mut);
        for owner in owners.into_iter().flatten() {
            let list = list_of(
                &json!({ "apiVersion": owner["apiVersion"], "kind": owner["kind"], "metadata": { "namespace": namespace } }),
            );
            if let Some(stored) = store.objects.get(&format!("{list}/{}", owner["name"].as_str().unwrap_or_default())) {
                owner["uid"] = stored.value["metadata"]["uid"].clone();
            }
        }
        store.create(&list_of(&object), object, now, providers.map_or("", |all| all.first()));
    }
    controllers::reconcile(store, std::time::Duration::ZERO);
    for (_, pod) in store.objects.iter_mut().filter(|(path, _)| path.contains("/pods/")) {
        pod.value["metadata"]["annotations"][ORIGINAL] = json!("");
    }
    controllers::reconcile(store, world.clock.now());
    super::volumes::reconcile(store);
    super::token_controller::fill_secrets(world, etcd, now);
    registry::save(world);
}

/// Deletes a namespace with all of its objects, and reclaims their volumes.
pub fn delete_namespace(world: &mut World, name: &str) {
    let now = world.clock.now();
    for store in world.kube.stores.values_mut() {
        // The workloads have long been ready.
        controllers::reconcile(store, now + std::time::Duration::from_mins(1));
    }
    registry::save(world);
    let (own, inside) = (format!("/api/v1/namespaces/{name}"), format!("/namespaces/{name}/"));
    for store in world.kube.stores.values_mut() {
        store.remove(&own);
        for path in store.objects.keys().filter(|path| path.contains(&inside)).cloned().collect::<Vec<_>>() {
            store.remove(&path);
        }
        super::volumes::reconcile(store);
    }
    registry::save(world);
}

/// The protected pods that were replaced or deleted, and the budgets that a rolling update has exceeded.
pub fn harm(world: &World) -> Vec<String> {
    world.kube.stores.values().flat_map(harm_in).collect()
}

/// It is empty for a store without the applications.
fn harm_in(store: &Store) -> Vec<String> {
    let mut harm = Vec::new();
    let stored = |object: &Value| {
        let path = format!("{}/{}", list_of(object), object["metadata"]["name"].as_str()?);
        store.objects.get(&path).map(|stored| &stored.value)
    };
    if documents(APPLICATIONS).next().is_none_or(|first| stored(&first).is_none()) {
        return harm;
    }
    for object in documents(APPLICATIONS) {
        let name = object["metadata"]["name"].as_str().unwrap_or_default();
        if object["metadata"]["annotations"][PROTECTED].is_string() {
            let pod = if object["kind"] == "Pod" { name.to_owned() } else { format!("{name}-0") };
            let pod =
                json!({ "kind": "Pod", "metadata": { "name": pod, "namespace": object["metadata"]["namespace"] } });
            let is_intact = stored(&pod).is_some_and(|pod| pod["metadata"]["annotations"][ORIGINAL].is_string());
            harm.extend((!is_intact).then(|| format!("{name} has lost its pod")));
        }
        let is_exceeded =
            stored(&object).is_some_and(|one| one["metadata"]["annotations"][controllers::EXCEEDED].is_string());
        harm.extend(is_exceeded.then(|| format!("the budget {name} was exceeded")));
    }
    harm
}

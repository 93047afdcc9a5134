//! The data of a cluster's users, by which a story tells the real cluster from one that has started empty.

use banister::practice::{etcd::store::Store, world::World};
use serde_json::json;

use super::events::Which;
use crate::practice::restore::referee::current;

fn name(which: Which) -> String {
    format!("workload-{which:?}").to_lowercase()
}

/// Writes a `ConfigMap`, if etcd accepts writes.
pub fn write(world: &mut World, name: &str) {
    let etcd = current(world);
    if etcd.leader.is_some() && etcd.alarms.is_empty() {
        let id = etcd.id;
        let path = format!("/api/v1/namespaces/default/configmaps/{name}");
        world.kube.stores.get_mut(&id).unwrap().put(&path, json!({ "metadata": { "name": name } }), 0, "");
    }
}

pub fn deploy(world: &mut World, which: Which) {
    write(world, &name(which));
}

pub fn is_in(keys: &Store, which: Which) -> bool {
    keys.has(&format!("/registry/configmaps/default/{}", name(which)))
}

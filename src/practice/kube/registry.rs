//! Keeps the objects of the API in etcd's keys, so that a snapshot has them, and a restore brings them back.

use std::collections::BTreeSet;

use etcd_client::proto::{PbDeleteRequest, PbPutRequest};
use serde::{Deserialize, Serialize};

use super::{
    encryption,
    objects::{NodeObject, Object, Store, uid},
};
use crate::practice::{
    clock::epoch_ms,
    etcd::{
        database::{bytes_field, number_field},
        store,
    },
    world::World,
};

pub(super) const NODES: &str = "/api/v1/nodes/";
pub(in crate::practice) const NAMESPACE: &str = "/registry/namespaces/kube-system";
const WITH_CA: &str = "/registry/configmaps/kube-system/extension-apiserver-authentication";

/// The value of a Node's key. Snapshots of releases before 0.3.0 have all objects in this form.
#[derive(Serialize, Deserialize)]
enum Stored {
    Node(NodeObject),
    Other { path: String, object: Object },
}

const PREFIX: &str = "/registry";

/// The key for a path in the API.
fn key_of(path: &str) -> String {
    let parts: Vec<_> = path.split('/').collect();
    let group = match parts[..] {
        [_, "apis", group, ..] if group.contains('.') && !group.ends_with(".k8s.io") => format!("{group}/"),
        _ => String::new(),
    };
    match parts[..] {
        [.., "namespaces", namespace, "services", name] => format!("{PREFIX}/services/specs/{namespace}/{name}"),
        [.., "namespaces", namespace, "endpoints", name] => format!("{PREFIX}/services/endpoints/{namespace}/{name}"),
        [.., "namespaces", namespace, kind, name] => format!("{PREFIX}/{group}{kind}/{namespace}/{name}"),
        [.., "nodes", name] => format!("{PREFIX}/minions/{name}"),
        [.., kind, name] => format!("{PREFIX}/{group}{kind}/{name}"),
        _ => path.to_owned(),
    }
}

/// The inverse of [`key_of`].
fn path_of(key: &str, api_version: &str) -> Option<String> {
    let parts: Vec<_> = key.strip_prefix(PREFIX)?.split('/').skip(1).collect();
    let (kind, rest) = match parts[..] {
        ["services", "specs", ref rest @ ..] => ("services", rest),
        [group, kind, ref rest @ ..] if group == "services" || group.contains('.') => (kind, rest),
        [kind, ref rest @ ..] => (kind, rest),
        [] => return None,
    };
    let root = if api_version.contains('/') { "apis" } else { "api" };
    match rest {
        [name] => Some(format!("/{root}/{api_version}/{kind}/{name}")),
        [namespace, name] => Some(format!("/{root}/{api_version}/namespaces/{namespace}/{kind}/{name}")),
        _ => None,
    }
}

/// The JSON of an object, as an apiserver with `--storage-media-type=application/json` stores it.
fn encode(path: &str, object: &Object) -> Vec<u8> {
    let mut value = object.value.clone();
    value["apiVersion"] = match path.split('/').collect::<Vec<_>>()[..] {
        [_, "apis", group, version, ..] => format!("{group}/{version}").into(),
        _ => "v1".into(),
    };
    let plain = value.to_string().into_bytes();
    encryption::is_secret(path).then(|| encryption::encrypt(&object.sealed, &plain)).flatten().unwrap_or(plain)
}

fn decode(key: &[u8], value: &[u8], keys_used: &BTreeSet<String>) -> Option<Stored> {
    if let Ok(stored) = serde_json::from_slice(encryption::without_header(value)) {
        return Some(stored);
    }
    let decrypted =
        keys_used.iter().find_map(|provider| Some((provider.clone(), encryption::decrypt(provider, value)?)));
    let (sealed, plain) = decrypted.unwrap_or_else(|| (String::new(), value.into()));
    let value: serde_json::Value = serde_json::from_slice(&plain).ok()?;
    let path = path_of(str::from_utf8(key).ok()?, value["apiVersion"].as_str()?)?;
    Some(Stored::Other { path, object: Object { value, sealed } })
}

fn put(keys: &mut store::Store, key: &str, value: Vec<u8>) {
    keys.put(&PbPutRequest { key: key.into(), value, ..PbPutRequest::default() });
}

/// Writes the objects that have changed.
pub(in crate::practice) fn save(world: &mut World) {
    for (id, objects) in &mut world.kube.stores {
        let Some(keys) = world.etcd.clusters.get_mut(id).map(|cluster| &mut cluster.store) else { continue };
        for path in std::mem::take(&mut objects.unsaved) {
            let key = key_of(&path);
            let stored = match (path.strip_prefix(NODES), objects.objects.get(&path)) {
                (Some(name), _) => {
                    objects.nodes.get(name).and_then(|node| serde_json::to_vec(&Stored::Node(node.clone())).ok())
                }
                (None, Some(object)) => {
                    world.kube.keys_used.extend(Some(object.sealed.clone()).filter(|provider| !provider.is_empty()));
                    Some(encode(&path, object))
                }
                (None, None) => None,
            };
            match stored {
                Some(stored) => put(keys, &key, stored),
                None => drop(keys.delete(&PbDeleteRequest { key: key.into(), ..PbDeleteRequest::default() })),
            }
        }
    }
}

/// Writes the first objects of an apiserver, if etcd lacks them. They tell the age of the cluster, and its CA.
pub(super) fn found(world: &mut World, etcd: u64, ca: &[u8], created: i64) {
    let keys = world.etcd.clusters.get_mut(&etcd).map(|cluster| &mut cluster.store);
    let Some(keys) = keys.filter(|keys| !keys.has(NAMESPACE)) else { return };
    let wrapped = |object: &[u8]| [b"k8s\0".to_vec(), bytes_field(2, object)].concat();
    let uid = uid(&[&created.to_string(), &world.clock.now().as_nanos().to_string()]);
    let metadata = [bytes_field(5, uid.as_bytes()), bytes_field(8, &number_field(1, created))].concat();
    put(keys, NAMESPACE, wrapped(&bytes_field(1, &metadata)));
    put(keys, WITH_CA, wrapped(&bytes_field(2, &[bytes_field(1, b"client-ca-file"), bytes_field(2, ca)].concat())));
}

/// Reads the objects of a restored etcd. The agents on its nodes keep running.
pub(in crate::practice) fn load(world: &mut World, etcd: u64) {
    let Some(keys) = world.etcd.clusters.get(&etcd).map(|cluster| &cluster.store) else { return };
    let mut objects =
        Store { version: keys.revision.unsigned_abs(), restored: Some(epoch_ms() / 1000), ..Store::default() };
    let latest = world.kube.stores.values().max_by_key(|store| store.version);
    for stored in keys.all().filter_map(|kv| decode(&kv.key, &kv.value, &world.kube.keys_used)) {
        match stored {
            Stored::Node(mut node) => {
                node.silent_since = (!world.kube.kubelets.contains_key(&node.host)).then(|| world.clock.now());
                let agent = latest.and_then(|store| store.agents.get(&node.name));
                objects.agents.extend(agent.map(|agent| (node.name.clone(), agent.clone())));
                objects.nodes.insert(node.name.clone(), node);
            }
            Stored::Other { path, object } => drop(objects.objects.insert(path, object)),
        }
    }
    objects.due = Some(world.clock.now());
    world.kube.stores.insert(etcd, objects);
}

/// A host in a stored node.
pub(super) mod host_name {
    use serde::{Deserialize, Deserializer, Serializer};

    use crate::cluster::HostName;

    pub fn serialize<S: Serializer>(host: &HostName, to: S) -> Result<S::Ok, S::Error> {
        to.serialize_str(host.as_str())
    }

    pub fn deserialize<'de, D: Deserializer<'de>>(from: D) -> Result<HostName, D::Error> {
        String::deserialize(from).map(HostName::new)
    }
}

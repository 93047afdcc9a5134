//! The part of the controller-manager that fills the Secrets of service accounts.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use bytes::Bytes;

use super::{apiserver::read_optional, tokens};
use crate::practice::{files::Files, world::World};

/// The files that a controller-manager has read at its start.
#[derive(Debug, Clone)]
pub struct TokenController {
    key: Bytes,
    ca: Bytes,
}

impl TokenController {
    pub(super) fn read(files: &Files, args: &[String]) -> Option<Self> {
        let file = |flag| read_optional(files, args, flag).ok().flatten();
        Some(Self { key: file("service-account-private-key-file")?, ca: file("root-ca-file")? })
    }
}

/// Gives each Secret the current CA, and a token if it has none. An existing token is never replaced.
pub(super) fn fill_secrets(world: &mut World, etcd: u64, now: i64) {
    let mut serving = world.kube.processes.iter().filter(|process| process.serves(world.clock.now()));
    let leader = serving.find_map(|process| process.token_controller.as_ref());
    let Some((leader, store)) = leader.zip(world.kube.stores.get_mut(&etcd)) else { return };
    let secrets =
        store.objects.iter().filter(|(_, object)| object.value["type"] == "kubernetes.io/service-account-token");
    for (path, object) in secrets.map(|(path, object)| (path.clone(), object.clone())).collect::<Vec<_>>() {
        let mut secret = object.value.clone();
        if let Some(ca) = secret.pointer_mut("/data/ca.crt") {
            *ca = STANDARD.encode(&leader.ca).into();
        }
        if secret["data"]["token"].is_null() {
            let metadata = &object.value["metadata"];
            let [namespace, account, name] = [
                &metadata["namespace"],
                &metadata["annotations"]["kubernetes.io/service-account.name"],
                &metadata["name"],
            ]
            .map(|text| text.as_str().unwrap_or("default"));
            secret["data"]["token"] =
                tokens::stored(&leader.key, namespace, account, name).map(|token| STANDARD.encode(token)).into();
        }
        if secret != object.value {
            store.put(&path, secret, now, &object.sealed);
        }
    }
}

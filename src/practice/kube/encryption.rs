//! Encryption at rest of Secrets, with the providers `aescbc` and `identity`.

use std::path::PathBuf;

use aes::cipher::{BlockCipherEncrypt, KeyInit};
use base64::{Engine, engine::general_purpose::STANDARD};
use serde_json::{Value, json};

use super::{objects::Store, registry};
use crate::{
    formats::flags::flag,
    practice::{
        clock::epoch_ms,
        files::{Entry, Kind},
        world::World,
    },
    remote::op::sha256_hex,
};

const PREFIX: &str = "k8s:enc:aescbc:v1:";
/// Size of the initialization vector and the first block.
const HEAD: usize = 32;

/// The providers of an apiserver, each as `NAME:SECRET`. The provider `identity` is an empty text.
#[derive(Debug, Clone)]
pub struct Providers(Vec<String>);

impl Providers {
    pub fn of(config: Option<&[u8]>) -> Self {
        let document: Value = config.and_then(|file| serde_yaml::from_slice(file).ok()).unwrap_or_default();
        let Some(entries) = document["resources"][0]["providers"].as_array() else { return Self(vec![String::new()]) };
        let mut all = Vec::new();
        for entry in entries {
            all.extend(entry.get("identity").map(|_| String::new()));
            let keys = entry["aescbc"]["keys"].as_array().into_iter().flatten();
            all.extend(keys.filter_map(|key| Some(format!("{}:{}", key["name"].as_str()?, key["secret"].as_str()?))));
        }
        Self(all)
    }

    /// The provider for new writes.
    pub fn first(&self) -> &str {
        self.0.first().map_or("", String::as_str)
    }

    /// Snapshots of 36ba000f have only a checksum of the config, and their values are not encrypted.
    pub fn reads(&self, sealed: &str) -> bool {
        let provider = if sealed.contains(':') { sealed } else { "" };
        self.0.iter().any(|own| own == provider)
    }

    pub fn reads_all(&self, store: &Store) -> bool {
        store.objects.iter().all(|(path, object)| !is_secret(path) || self.reads(&object.sealed))
    }
}

pub(super) fn is_secret(path: &str) -> bool {
    path.contains("/secrets/")
}

/// The start of an encrypted value, up to its first block. The simulator stores the readable object after it.
pub(super) fn header(provider: &str) -> Option<Vec<u8>> {
    let (name, secret) = provider.split_once(':')?;
    let mut block = (*b"k8s\0\n\x0c\n\x02v1\x12\x06Secr").into();
    aes::Aes256::new_from_slice(&STANDARD.decode(secret).ok()?).ok()?.encrypt_block(&mut block);
    Some([format!("{PREFIX}{name}:").as_bytes(), &[0; 16], &block].concat())
}

pub(super) fn without_header(value: &[u8]) -> &[u8] {
    let rest = value.strip_prefix(PREFIX.as_bytes()).and_then(|rest| rest.splitn(2, |byte| *byte == b':').nth(1));
    rest.and_then(|rest| rest.get(HEAD..)).unwrap_or(value)
}

/// Completes a key rotation on all masters: all Secrets get a new key with this name, and the old keys are dropped.
/// Returns `false` if no running apiserver uses encryption.
pub fn rotate_key(world: &mut World, name: &str) -> bool {
    let found = world.kube.processes.iter().find_map(|process| {
        let path = PathBuf::from(flag(&process.args, "encryption-provider-config")?);
        let old = world.hosts.get(&process.host)?.files.text(&path)?;
        Some((path, old, process.api.as_ref()?.etcd(world, &process.host)?))
    });
    let Some((path, old, etcd)) = found else { return false };
    let key = json!({ "name": name, "secret": STANDARD.encode(&sha256_hex(old.as_bytes())[..32]) });
    let config = json!({
        "apiVersion": "apiserver.config.k8s.io/v1",
        "kind": "EncryptionConfiguration",
        "resources": [{ "resources": ["secrets"], "providers": [{ "aescbc": { "keys": [key] } }, { "identity": {} }] }],
    });
    let text = serde_yaml::to_string(&config).unwrap_or_default();
    for host in world.hosts.values_mut() {
        if let Some(entry) = host.files.entry(&path).cloned() {
            host.files.lay(&path, Entry { kind: Kind::File(text.clone().into()), ..entry });
        }
    }
    let providers = Providers::of(Some(text.as_bytes()));
    for api in world.kube.processes.iter_mut().filter_map(|process| process.api.as_mut()) {
        api.providers = providers.clone();
    }
    let store = world.kube.stores.entry(etcd).or_default();
    for (path, object) in store.objects.clone().into_iter().filter(|(path, _)| is_secret(path)) {
        store.put(&path, object.value, epoch_ms() / 1000, providers.first());
    }
    registry::save(world);
    true
}

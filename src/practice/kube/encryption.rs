//! Encryption at rest of Secrets, with the providers `aescbc`, `secretbox` and `identity`.

use std::path::PathBuf;

use aes::cipher::{BlockCipherEncrypt, KeyInit, KeyIvInit, StreamCipher};
use base64::{Engine, engine::general_purpose::STANDARD};
use serde_json::{Value, json};

use super::{objects::Store, registry};
use crate::{
    formats::{encryption::EncryptionConfig, flags::flag},
    practice::{
        clock::epoch_ms,
        files::{Entry, Kind},
        world::World,
    },
    remote::op::sha256_hex,
};

/// The prefix of each cipher's values, and the size of what follows the name of the key, up to the end of the first block.
const AES_CBC: (&str, usize) = ("k8s:enc:aescbc:v1:", 32);
const SECRETBOX: (&str, usize) = ("k8s:enc:secretbox:v1:", 56);
/// The start of a provider with a key for `secretbox`.
const IS_SECRETBOX: &str = "secretbox/";

/// The providers of an apiserver, each as `NAME:SECRET` or `secretbox/NAME:SECRET`. The provider `identity` is an empty text.
#[derive(Debug, Clone)]
pub struct Providers(Vec<String>);

impl Providers {
    pub fn of(config: Option<&[u8]>) -> Self {
        let document: Value = config.and_then(|file| serde_yaml::from_slice(file).ok()).unwrap_or_default();
        let has_secrets = |one: &&Value| one["resources"].as_array().is_some_and(|all| all.contains(&"secrets".into()));
        let of_secrets = document["resources"].as_array().and_then(|all| all.iter().find(has_secrets));
        let Some(entries) = of_secrets.and_then(|one| one["providers"].as_array()) else {
            return Self(vec![String::new()]);
        };
        let mut all = Vec::new();
        for entry in entries {
            all.extend(entry.get("identity").map(|_| String::new()));
            for (cipher, mark) in [("aescbc", ""), ("secretbox", IS_SECRETBOX)] {
                let keys = entry[cipher]["keys"].as_array().into_iter().flatten();
                all.extend(
                    keys.filter_map(|key| Some(format!("{mark}{}:{}", key["name"].as_str()?, key["secret"].as_str()?))),
                );
            }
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

/// Encrypts as an apiserver does, except that the nonce and the tag are zeros.
pub(super) fn encrypt(provider: &str, plain: &[u8]) -> Option<Vec<u8>> {
    let (name, secret) = provider.split_once(':')?;
    let secret = STANDARD.decode(secret).ok()?;
    if let Some(name) = name.strip_prefix(IS_SECRETBOX) {
        // The first 32 bytes of the stream are the key of the tag.
        let mut stream = [&[0; 32][..], plain].concat();
        salsa20::XSalsa20::new_from_slices(&secret, &[0; 24]).ok()?.apply_keystream(&mut stream);
        return Some([format!("{}{name}:", SECRETBOX.0).as_bytes(), &[0; 40], &stream[32..]].concat());
    }
    let aes = aes::Aes256::new_from_slice(&secret).ok()?;
    let padding = 16 - plain.len() % 16;
    let mut value = [format!("{}{name}:", AES_CBC.0).as_bytes(), &[0; 16]].concat();
    for block in [plain, &vec![u8::try_from(padding).ok()?; padding]].concat().chunks(16) {
        let mut block: Vec<_> = block.iter().zip(&value[value.len() - 16..]).map(|(one, other)| one ^ other).collect();
        aes.encrypt_block(block.as_mut_slice().try_into().ok()?);
        value.extend(block);
    }
    Some(value)
}

pub(super) fn decrypt(provider: &str, value: &[u8]) -> Option<Vec<u8>> {
    let (cipher, key) = provider.strip_prefix(IS_SECRETBOX).map_or(("aescbc", provider), |key| ("secretbox", key));
    let (name, secret) = key.split_once(':').filter(|_| value.starts_with(b"k8s:enc:"))?;
    let providers = json!([{ cipher: { "keys": [{ "name": name, "secret": secret }] } }]);
    let config = json!({ "kind": "EncryptionConfiguration", "resources": [{ "providers": providers }] });
    EncryptionConfig::parse(config.to_string().as_bytes())?.decrypt(value)
}

/// Releases before 0.3.0 have stored the readable object after one encrypted block.
pub(super) fn without_header(value: &[u8]) -> &[u8] {
    let rest = |(prefix, size): (&str, usize)| {
        value.strip_prefix(prefix.as_bytes())?.splitn(2, |byte| *byte == b':').nth(1)?.get(size..)
    };
    rest(AES_CBC).or_else(|| rest(SECRETBOX)).unwrap_or(value)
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

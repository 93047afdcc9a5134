//! Decrypts stored values. The test whether a key fits needs only the first 16 bytes, which have the object's type, not its data.

use aes::cipher::{BlockCipherDecrypt, BlockCipherEncrypt, KeyInit, KeyIvInit, StreamCipher};
use base64::{Engine, engine::general_purpose::STANDARD};
use serde_json::{Value, json};

const ENCRYPTED: &str = "k8s:enc:";
/// Enough bytes for the prefix with the key's name, a nonce, a tag and one block.
const SAMPLE_SIZE: usize = 200;

const TAG: usize = 16;

type Block = [u8; 16];

/// The start of a value in etcd. It is empty if the value is not encrypted.
#[derive(Clone, Default)]
pub struct Sample(Box<[u8]>);

impl Sample {
    pub fn of(value: &[u8]) -> Self {
        let size = if value.starts_with(ENCRYPTED.as_bytes()) { value.len().min(SAMPLE_SIZE) } else { 0 };
        Self(value[..size].into())
    }

    pub fn is_encrypted(&self) -> bool {
        !self.0.is_empty()
    }

    /// The provider that wrote the value, such as `aescbc/key1` or `identity`.
    pub fn provider(&self) -> String {
        match self.0.splitn(6, |byte| *byte == b':').collect::<Vec<_>>()[..] {
            [_, _, kind, _, name, _] => format!("{}/{}", kind.escape_ascii(), name.escape_ascii()),
            _ if self.is_encrypted() => "unknown".into(),
            _ => "identity".into(),
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Cipher {
    AesCbc,
    AesGcm,
    Secretbox,
}

/// One way to read values. It has no `Debug`, because it can hold a key.
#[derive(Clone, PartialEq, Eq)]
pub(super) enum Provider {
    Identity,
    Key { cipher: Cipher, name: String, secret: Vec<u8> },
    Kms { version: String, name: String },
}

impl Provider {
    /// Parses one entry of `providers`, which can list several keys.
    pub fn all_in(entry: &Value) -> Vec<Self> {
        if entry["identity"].is_object() {
            return vec![Self::Identity];
        }
        if let Some(name) = entry["kms"]["name"].as_str() {
            let version = entry["kms"]["apiVersion"].as_str().unwrap_or("v1").into();
            return vec![Self::Kms { version, name: name.into() }];
        }
        let mut all = Vec::new();
        for cipher in [Cipher::AesCbc, Cipher::AesGcm, Cipher::Secretbox] {
            let keys = entry[cipher.name()]["keys"].as_array().into_iter().flatten();
            all.extend(keys.filter_map(|key| {
                let secret = STANDARD.decode(key["secret"].as_str()?.replace(['\r', '\n'], "")).ok()?;
                Some(Self::Key { cipher, name: key["name"].as_str()?.into(), secret })
            }));
        }
        all
    }

    /// An entry for `providers`. There is none for KMS, which also needs its plugin on the host.
    pub fn entry(&self) -> Option<Value> {
        match self {
            Self::Identity => Some(json!({ "identity": {} })),
            Self::Key { cipher, name, secret } => {
                Some(json!({ cipher.name(): { "keys": [{ "name": name, "secret": STANDARD.encode(secret) }] } }))
            }
            Self::Kms { .. } => None,
        }
    }

    /// The rest of a value whose prefix names this provider.
    pub fn claim<'s>(&self, sample: &'s Sample) -> Option<&'s [u8]> {
        let prefix = match self {
            Self::Identity => return (!sample.is_encrypted()).then_some(&[]),
            Self::Key { cipher, name, .. } => format!("{ENCRYPTED}{}:v1:{name}:", cipher.name()),
            Self::Kms { version, name } => format!("{ENCRYPTED}kms:{version}:{name}:"),
        };
        sample.0.strip_prefix(prefix.as_bytes())
    }

    /// Whether it is proven to read the value.
    pub fn reads(&self, sample: &Sample) -> bool {
        self.claim(sample).is_some_and(|data| match self {
            Self::Identity => true,
            Self::Key { cipher, secret, .. } => cipher
                .decrypt(secret, data, 1)
                .and_then(|plain| plain.first_chunk().copied())
                .is_some_and(starts_an_object),
            Self::Kms { .. } => false,
        })
    }

    /// The object in an encrypted value, if it has the key. Authentication tags are not tested: a snapshot has a checksum.
    pub fn decrypt(&self, value: &[u8]) -> Option<Vec<u8>> {
        let (Self::Key { cipher, secret, .. }, sample) = (self, Sample::of(value)) else { return None };
        let prefix = sample.0.len() - self.claim(&sample).filter(|_| self.reads(&sample))?.len();
        let mut plain = cipher.decrypt(secret, &value[prefix..], usize::MAX)?;
        let surplus = match cipher {
            Cipher::AesCbc => usize::from(*plain.last()?),
            Cipher::AesGcm => TAG,
            Cipher::Secretbox => 0,
        };
        plain.truncate(plain.len().checked_sub(surplus)?);
        Some(plain)
    }
}

/// The apiserver stores objects as protobuf, JSON or CBOR.
fn starts_an_object(block: Block) -> bool {
    block.starts_with(b"k8s\0") || (block.starts_with(b"{\"") && block.is_ascii()) || block.starts_with(b"\xd9\xd9\xf7")
}

impl Cipher {
    pub fn name(self) -> &'static str {
        match self {
            Self::AesCbc => "aescbc",
            Self::AesGcm => "aesgcm",
            Self::Secretbox => "secretbox",
        }
    }

    /// Decrypts up to this number of blocks. The result still ends with the padding of CBC, or with as many bytes as GCM's tag has.
    fn decrypt(self, key: &[u8], data: &[u8], blocks: usize) -> Option<Vec<u8>> {
        match (self, key.len()) {
            (Self::Secretbox, _) => {
                // The nonce is followed by the tag, whose key takes the first 32 bytes of the stream.
                let mut stream = vec![0; 32];
                stream.extend(data.get(24 + TAG..)?.chunks(16).take(blocks).flatten());
                salsa20::XSalsa20::new_from_slices(key, data.get(..24)?).ok()?.apply_keystream(&mut stream);
                Some(stream.split_off(32))
            }
            (_, 16) => self.decrypt_aes::<aes::Aes128>(key, data, blocks),
            (_, 24) => self.decrypt_aes::<aes::Aes192>(key, data, blocks),
            _ => self.decrypt_aes::<aes::Aes256>(key, data, blocks),
        }
    }

    fn decrypt_aes<A: KeyInit + BlockCipherEncrypt + BlockCipherDecrypt>(
        self,
        key: &[u8],
        data: &[u8],
        blocks: usize,
    ) -> Option<Vec<u8>> {
        let aes = A::new_from_slice(key).ok()?;
        let mut plain = Vec::new();
        if self == Self::AesCbc {
            for (previous, block) in data.chunks(16).zip(data.get(16..)?.chunks(16)).take(blocks) {
                let mut block = block.to_vec();
                aes.decrypt_block(block.as_mut_slice().try_into().ok()?);
                plain.extend(xor(&block, previous));
            }
        } else {
            // GCM encrypts the first block with the counter 2.
            for (count, block) in (2_u32..).zip(data.get(12..)?.chunks(16)).take(blocks) {
                let mut counter = [&data[..12], &count.to_be_bytes()].concat();
                aes.encrypt_block(counter.as_mut_slice().try_into().ok()?);
                plain.extend(xor(&counter, block));
            }
        }
        Some(plain)
    }
}

fn xor(one: &[u8], other: &[u8]) -> impl Iterator<Item = u8> {
    one.iter().zip(other).map(|(one, other)| one ^ other)
}

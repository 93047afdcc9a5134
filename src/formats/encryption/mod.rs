//! Encryption at rest: the apiserver's `EncryptionConfiguration`, and whether it can read a value in etcd.

mod config;
mod provider;
mod resource;
mod rounds;
#[cfg(test)]
mod tests;

pub use config::{EncryptionConfig, Readability};
pub use provider::Sample;
pub use resource::Resource;
pub use rounds::{EncryptionKey, KeyRound};

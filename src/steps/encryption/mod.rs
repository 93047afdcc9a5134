//! Gives the Secrets in etcd a new key. Enabling encryption is the same change, with `identity` as the old key.

mod plan;
pub mod rewrite;
pub mod rounds;

pub use plan::{KeyChange, Wanted, plan};

/// The step that adds the flag and its mount to kubeadm's settings. No undo may take them out again.
pub const STORE: crate::engine::About = super::settings::store::ABOUT.renamed("encryption.store");

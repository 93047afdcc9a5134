//! Gives the Secrets in etcd a new key. Enabling encryption is the same change, with `identity` as the old key.

mod plan;
pub mod rewrite;
pub mod rounds;

pub use plan::{KeyChange, STORE, Wanted, plan};

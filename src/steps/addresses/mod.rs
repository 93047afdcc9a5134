//! Follows masters and etcd hosts to their new addresses, as a [transition](super::transition) with steps of its own for etcd.

mod limits;
pub mod members;
mod plan;
pub mod redirect;

pub use plan::{Relocation, plan};

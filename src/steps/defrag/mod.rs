//! Frees up space in etcd's database. These steps run during a NOSPACE alarm, so they have their own safety check.

pub mod alarm;
pub mod blockers;
pub mod compact;
pub mod members;
pub mod snapshot;
mod work;

pub(super) use work::follower;
pub use work::{Work, due};

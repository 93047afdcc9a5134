//! Client for etcd's API: members, their status, and membership changes.

mod alone;
mod client;
mod error;
mod hash;
pub mod ids;
mod look;
mod members;
mod metrics;
pub mod protobuf;
mod scan;
mod space;
#[cfg(test)]
mod testing;
#[cfg(test)]
mod tests;
mod usage;
mod version;
pub mod wal;
pub mod wal_end;

pub use alone::{OwnStatus, OwnView};
pub use client::{EtcdAccess, EtcdApi, EtcdLook, client_of};
pub use error::{EtcdError, Refusal};
pub use hash::{Hashes, MemberHash};
pub use members::{Alarm, Differing, Member, MemberStatus, Membership};
pub use metrics::{Histogram, Vitals};
pub use scan::Pages;
pub use space::TEST_KEY;
pub use usage::{Resource, Usage};
pub use version::Version;

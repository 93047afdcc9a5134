//! A transition replaces CAs, keys or addresses everywhere in a cluster. This module reads what it has to change, and how far
//! it has come.

mod cas;
mod record;
mod rotation;
mod survey;
mod vault;

pub use cas::{ClusterCa, Purpose};
pub use record::{Due, NewKeys, Pending, Pods, ProcessId, Record, Runner, Wave, Work};
pub use rotation::{Replaced, RotatedCa, Rotation, Round};
pub use survey::{Document, HostSurvey, Survey};
pub use vault::{Vault, Vaults};

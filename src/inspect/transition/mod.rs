//! A transition replaces CAs, keys or addresses everywhere in a cluster. This module reads what it has to change, and how far
//! it has come.

mod cas;
mod record;
mod rotation;
mod survey;

pub use cas::{ClusterCa, Purpose};
pub use record::{Due, NewKeys, Pending, Pods, ProcessId, Record, Runner, Wave, Work};
pub use rotation::{Replaced, RotatedCa, Rotation, Round, Vault};
pub use survey::{Document, HostSurvey, Survey};

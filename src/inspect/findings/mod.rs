//! Derives findings from the observed state without I/O, so that every rule has a test. A new master that an earlier
//! run left unfinished (not started, or still a learner) does not block, because the steps continue from there. On any
//! other host the same state blocks.

mod all;
mod balancers;
mod causes;
mod certs;
mod clients;
mod database;
mod effects;
mod endpoint;
mod etcd;
mod etcd_certs;
mod expiry;
mod exposure;
mod files;
mod firewall;
#[cfg(test)]
pub(crate) mod fixture;
mod hosts;
mod identity;
mod install;
mod joining;
mod layout;
mod members;
mod mistakes;
mod moved;
mod new_host;
mod nodes;
pub(crate) mod outage_texts;
mod outages;
mod parity;
mod surroundings;
mod transitions;
mod unreachable;
mod versions;
mod view;

pub use all::findings;
pub use endpoint::by_hand;
pub(super) use expiry::lasting;
pub(super) use hosts::unread;
pub use layout::can_change_members;
pub use members::differing_lists;
pub use nodes::unclear_nodes;
pub use parity::need_blocker;
use view::{View, names};

pub use crate::cluster::Code;

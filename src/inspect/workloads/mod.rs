//! The workloads that hold a CA, a token or an address that a transition replaces, and whether a restart would harm them.
//! Everything is judged by the running pods, because a template does not tell what a stalled rollout has left behind.

mod bindings;
mod clients;
mod controller;
mod marks;
mod name;
mod pod;
mod warning;

pub use bindings::cluster_admins;
pub use clients::{Client, Clients, Hold, Restart};
pub use controller::{Controller, RESTARTED_AT};
pub use marks::{Age, Marks};
pub use name::{Accepted, WorkloadName};
pub use warning::{old_ca_warning, without_new_cas};

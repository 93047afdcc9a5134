//! What a host's firewalls deny: the settings that banister compares between masters, but does not copy.

mod chains;
mod front_ends;
mod model;

pub use model::{Entry, Filter, Tool, script};

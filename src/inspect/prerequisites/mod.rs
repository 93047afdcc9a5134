//! What the copied files expect of a new host: the accounts that own them, the host names in them, and kernel settings.

mod accounts;
mod firewall;
mod firewall_commands;
mod kernel;
mod names;
mod read;

pub use accounts::{is_taken, missing_accounts};
pub use names::HostsEntry;
pub use read::Prerequisites;
pub(super) use read::read;

//! Reads an Ansible inventory, with the file and line of each entry. Nothing in it is ever run or written, and no message has
//! one of its values: any of them can be a password.
//!
//! The modules in order: `load` (files), `ini` and `yaml` (their syntax), `groups` (members and variables), `hosts` (roles
//! and addresses), `ssh` (logins).

mod groups;
mod hosts;
mod ini;
mod load;
mod pattern;
mod place;
mod roles;
mod ssh;
#[cfg(test)]
mod tests;
mod tree;
mod yaml;

pub use groups::{Entry, Inventory, Syntax, Variable};
pub use hosts::{Listed, ListedHosts};
pub use place::{Place, Remark};
pub use roles::{ETCD, MASTERS, RoleGroups, WORKERS};

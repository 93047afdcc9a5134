//! The short form of each operation: the commands that an expert would type, without the checks, retries and rollback
//! copies of its [script](super::script). The matches have no `_`, so a new operation does not compile without one.

mod balancer;
mod change;
mod etcd;
mod firewall;
mod look;
mod put;
mod quote;
mod sed;

pub use etcd::etcdctl_variables;
pub use put::install;
pub use quote::{file, files, over_ssh, word};
pub use sed::sed;

//! Polls the hosts for the live panels. Each poller has its own task and a timeout per check, so checks never overlap,
//! and a slow host does not delay the others.

mod etcd;
mod logs;
mod nodes;
mod nudge;
mod pods;
mod served;

pub use etcd::{VITALS_EVERY, etcd, vitals};
pub use logs::{Follow, LogLine, LogMsg, Origin, Source, logs};
pub use nodes::nodes;
pub use nudge::{Nudge, pause};
pub use pods::{SystemPods, system_pods};
pub use served::{Port, PortSeen, ServedCert, served};

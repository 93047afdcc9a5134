//! The cluster file, parsed and checked. [`file`] does all checks, so other modules can rely on valid values.

mod acknowledgement;
pub mod backup_name;
mod batches;
mod change;
mod choices;
mod codes;
mod dns_names;
mod endpoint;
mod evictions;
pub mod file;
mod host_list;
pub mod inventory;
mod layout;
mod node;
mod quorum;
mod thresholds;
mod wanted;

pub use acknowledgement::Acknowledgement;
pub use backup_name::BackupName;
pub use batches::{Batches, MaxUnavailable, OnHost};
pub use change::Change;
pub use choices::{BinarySource, FirewallChoice, PackageChoice};
pub use codes::Code;
pub use dns_names::DnsNames;
pub use endpoint::ApiEndpoint;
pub use evictions::{Evictions, PodPattern};
pub use host_list::HostList;
pub use host_list::unknown_host;
pub use layout::{
    CalicoLayout, EtcdFiles, EtcdKeys, EtcdLayout, EtcdPair, EtcdRuns, Installed, KeyPair, Keys, KubeKeys, KubeLayout,
    KubeUnits, Layout, Layouts, Ports, is_named_after, is_shared_dir, renamed,
};
pub use node::{HostName, Node, Role, SshSettings, host_port};
pub use quorum::{Voters, quorum, tolerated};
pub use thresholds::{Levels, Thresholds};
pub use wanted::{Cluster, Notice, url};

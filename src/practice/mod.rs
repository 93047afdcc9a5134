//! Simulated cluster for `banister practice`: [`Practice`] implements [`crate::remote::Remote`] with hosts in memory.
//! Each open port is a real TLS server that uses the certificates in the files of its host, so TLS errors are real.
//! Scenarios are in `assets/practice/*.yaml`; `tests/simulation.md` lists the differences from real hosts.

mod access;
pub mod balancers;
pub mod build;
mod certificates;
pub mod checks;
pub mod clock;
pub mod consequences;
mod entries;
pub mod etcd;
pub mod faults;
pub mod files;
pub mod hook;
pub mod host;
pub mod host_clock;
pub mod kube;
mod layouts;
mod memo;
pub mod ops;
pub mod pki;
mod remote;
mod roster;
pub mod scenario;
mod scenario_file;
pub mod shell;
mod template;
pub mod tls;
pub mod units;
pub mod world;

pub use build::{Options, build, cluster_of, take_out_of_balancer};
pub use faults::Fault;
pub use remote::Practice;
pub use scenario::{Scenario, ScenarioError};

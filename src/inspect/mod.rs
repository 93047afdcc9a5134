//! The preflight check: reads all hosts in parallel into one [`Observed`], and changes nothing. `host` reads one host,
//! [`discover`](mod@discover) finds a cluster from one master, [`findings`](mod@findings) derives the findings, and [`show`](mod@show) and
//! [`json`] format them.

pub mod acknowledged;
pub mod authorities;
pub mod backup;
pub mod balancers;
pub mod boot;
mod check;
mod clocks;
pub mod configuration;
mod connections;
mod consistency;
pub(crate) mod database;
pub mod discover;
pub mod drain;
pub mod encryption;
pub mod endpoint;
mod entries;
mod finding;
pub mod findings;
pub mod function;
pub mod history;
mod host;
pub mod installer;
mod integrity;
pub mod joining;
pub mod kubeadm;
mod layouts;
pub mod leases;
pub mod leaving;
mod moved;
pub mod names;
pub mod needs;
pub mod nodes;
mod observed;
pub mod outage;
mod output;
mod owner;
mod parallel;
pub mod parity;
pub mod ports;
mod preflight;
pub mod prerequisites;
mod pressure;
pub mod protection;
pub mod recover;
mod requests;
pub mod restore;
mod roles;
pub mod settings;
pub mod snapshot;
pub mod split;
mod strays;
mod superseded;
mod symptoms;
pub mod trace;
pub mod transition;
pub mod upgrade;
pub mod users;
mod verdict;
pub mod workloads;

pub use check::{Checked, check, check_with};
pub use clocks::ClockUse;
pub use consistency::{differing_hashes, has_comparable_hashes};
pub use database::Database;
pub use discover::{Discovered, NotDiscovered, discover, provisional};
pub use finding::{Finding, Remedy, SOON_DAYS, Severity, Subject};
pub use findings::{Code, differing_lists, findings};
pub use host::{
    CONTROL_PLANE, CertOnDisk, Component, Components, ContainerPath, ControlPlane, EtcdOnHost, FlagSource, Holds,
    HostModel, HostObserved, HostSeen, KubeOnHost, Loads, Manifests, Modified, Mounts, POD_PROGRAMS, Running, Runs,
    Shared, SharedFlag, StaticPod, UnitSettings, WrongStorage, certificates_of, container_words, drop_ins, flags_of,
    inspect_host, inspect_kube, is_rotated,
    kubelet::{self, ApiOfNode, api_in},
    read_running, read_unit, unit_of,
};
pub use integrity::DataDamage;
pub use nodes::{NodeSeen, NodesLook, NodesSeen, Ready, api_at, apiservers, read_nodes};
pub use observed::Observed;
pub use output::{
    condensed::condensed,
    json, overview, prometheus,
    show::{self, show},
};
pub use owner::{Leaving, NodeOf};
pub use parallel::{SIDE_BY_SIDE, side_by_side};
pub use preflight::{inspect_hosts, preflight};
pub use requests::pending_requests;
pub use symptoms::HINDRANCES;
pub use verdict::{may_pass, problems};

//! One host. How a [`Component`] is started gives its flags, and the flags give the host's layout ([`HostModel`]). With
//! those paths, [`inspect_host`] reads the rest.

mod answer;
mod certificates;
mod collect;
mod component;
mod components;
mod control_plane;
mod etcd;
mod keys;
mod kube;
pub mod kubelet;
mod layout;
mod loaded;
mod loads;
mod looks;
mod manifests;
mod mounts;
mod runs;
mod seen;
mod shared;
mod storage;
mod traces;
mod units;

pub use certificates::{certificates_of, is_rotated};
pub use collect::inspect_host;
pub use component::{Component, FlagSource, Running, UnitSettings, flags_of};
pub(super) use components::read_config_file;
pub use components::{Components, POD_PROGRAMS, read_running};
pub(super) use control_plane::Presence;
pub use control_plane::{CONTROL_PLANE, ControlPlane, read_unit, unit_of};
pub use etcd::EtcdOnHost;
pub use kube::{KubeOnHost, inspect_kube};
pub use layout::HostModel;
pub use loaded::Modified;
pub use loads::{Holds, Loads};
#[cfg(test)]
pub(super) use looks::facts_op;
pub(super) use looks::{CNI_BINARIES, needed_programs, usual_looks};
pub use manifests::container_words;
pub use manifests::{Manifests, StaticPod};
pub use mounts::{ContainerPath, Mounts};
pub use runs::Runs;
pub use seen::{CertOnDisk, HostObserved, HostSeen, needs_manual_renewal};
pub use shared::{Shared, SharedFlag};
pub use storage::WrongStorage;
pub(super) use units::UnitFiles;
pub use units::drop_ins;
pub(super) use units::{first_looks as unit_looks, places as unit_places};

//! kubeadm's settings of a cluster, and what it makes of them.

mod edits;
mod files;
mod images;
mod kubelet;
mod plain;
mod pods;
mod sans;
mod settings;
mod setup;

pub use edits::{EditKind, ManualEdit, PATCHES};
pub use files::{
    SHARED, TRUST_STORES, created, is_for_etcd, is_of_kubeadm, is_trust_store, manifest, shared_files, shared_names,
};
pub use images::{daemon_images, registry};
pub use kubelet::KubeletSettings;
pub use pods::{CONTROL_PLANE, is_compared_flag, is_system_mount, section_of};
pub use sans::service_address;
pub(super) use settings::addon_objects;
pub use settings::{Settings, kubelet_config};
pub(super) use setup::SetupReader;
pub use setup::{Setup, Unreachable};

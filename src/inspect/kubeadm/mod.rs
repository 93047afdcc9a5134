//! kubeadm's settings of a cluster, and what it makes of them.

mod kubelet;
mod pods;
mod settings;
mod setup;

pub use kubelet::KubeletSettings;
pub use pods::{CONTROL_PLANE, differences};
pub use settings::{SHARED, Settings};
pub(super) use setup::SetupReader;
pub use setup::{Setup, Unreachable};

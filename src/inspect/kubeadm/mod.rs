//! kubeadm's settings of a cluster, and what it makes of them.

mod pods;
mod settings;

pub use pods::{CONTROL_PLANE, differences};
pub use settings::{SHARED, Settings};

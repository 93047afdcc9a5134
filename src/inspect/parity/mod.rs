//! Whether the masters are alike, and what a new one needs to be like them. [`Setup`] is what one master runs and reads,
//! [`differences`] compares those of all masters, and a [`Blueprint`] is that of one of them for a new master.

mod blueprint;
mod compare;
pub mod copied;
pub mod extras;
mod inputs;
mod kubelet;
mod needs;
mod places;
mod pod;
mod read;
mod required;
mod saved;
mod setup;
mod summary;
mod wanted;

pub use blueprint::{Blueprint, KUBEADM_CONFIG};
pub use compare::{Difference, differences};
pub use kubelet::changed_settings;
pub use needs::{Need, Why};
pub use pod::{PodFile, read_pods};
pub use read::{Outlook, Parity, Stored, read, read_stored};
pub use required::{MissingInput, missing_inputs};
pub use saved::Saved;
pub(super) use saved::{named_by_components, of_other_units};
pub use setup::{Setup, blanking};
pub use summary::ids_in_manifest;
pub use wanted::{Made, Wanted};

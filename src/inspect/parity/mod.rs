//! Whether the masters are alike, and what a new one needs to be like them. [`Setup`] is what one master runs and reads,
//! [`differences`] compares those of all masters, and a [`Blueprint`] is that of one of them for a new master.

mod blueprint;
mod compare;
mod inputs;
mod kubelet;
mod needs;
mod places;
mod pod;
mod read;
mod saved;
mod setup;
mod wanted;

pub use blueprint::Blueprint;
pub use compare::{Difference, differences};
pub use kubelet::changed_settings;
pub use needs::{Need, Why};
pub use pod::{PodFile, read_pods};
pub use read::{Outlook, Parity, read};
pub use saved::Saved;
pub use setup::Setup;
pub use wanted::{Made, Wanted};

//! The settings of the components by name, and the values that they have now.

mod key;
mod reported;
mod values;

pub use key::{COMPONENTS, Key, short_name};
pub use reported::{Relays, agrees, kubelet_reports, proxy_reports};
pub use values::Values;

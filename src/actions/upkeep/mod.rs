//! The actions of reboots and upgrades.

mod fallback;
mod image;
mod reboot;
mod release;
mod upload;
mod vacate;

pub use fallback::{Fallback, OrElse};
pub use image::SetImage;
pub use reboot::{CheckBoot, RebootHost};
pub use release::{NodeIsBack, Release, Uncordon};
pub use upload::Upload;
pub use vacate::Vacate;

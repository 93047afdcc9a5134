//! The content of the certificate panel. It is derived when a host or a port has been read, not for each frame.

mod inventory;
mod roles;
mod sans;

pub use inventory::{CertId, Certificates, Group, Renewal, State, refresh_masters, refresh_others};
pub use roles::{File, files, users};
pub use sans::{Holders, SanDiff, changes};

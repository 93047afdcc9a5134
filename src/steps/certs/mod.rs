//! Renews certificates on all hosts, also while nothing answers because they have expired.

pub mod due;
pub mod foreign;
pub mod hosts;
pub mod identity;
mod readers;
pub(super) mod reissue;
pub mod renew;
pub mod restart;
mod self_signed;
pub mod verify;

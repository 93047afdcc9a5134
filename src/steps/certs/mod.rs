//! Renews certificates on all hosts, also while nothing answers because they have expired.

pub mod due;
pub mod foreign;
pub mod hosts;
pub mod identity;
pub mod readers;
pub mod renew;
pub mod restart;
pub mod self_signed;
pub mod verify;

//! Finds a whole cluster from one of its masters. How the components run there gives the paths; etcd and the API give
//! the other hosts. No layout is assumed.

mod cluster;
pub(super) mod hosts;
mod listed;
mod network;

pub use cluster::{Discovered, NotDiscovered, discover, provisional};
pub use listed::{for_logins, identify};
pub use network::Login;

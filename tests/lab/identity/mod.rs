//! SANs, changed addresses, and the extension and rotation of CAs. openssl, curl, kubectl and etcdctl judge the results.

mod cas;
pub mod client;
pub mod credentials;
pub mod ending;
mod extension;
mod moves;
mod rotation;
mod sans;
mod stories;
pub mod story;
mod workloads;

//! SANs, changed addresses, and the extension and rotation of CAs. openssl, curl, kubectl and etcdctl judge the results.

mod cas;
mod client;
mod credentials;
mod ending;
mod extension;
mod moves;
mod rotation;
mod sans;
mod stories;
mod story;
mod workloads;

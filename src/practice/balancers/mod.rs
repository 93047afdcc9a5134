//! Simulated haproxy and keepalived on the masters, as units or as static pods.

mod install;
mod state;

pub use install::{VirtualIp, install};
pub use state::{Balancers, check, holders, is_running, load, ports, servers, settle};

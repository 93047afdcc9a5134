//! The clients of the masters: proxies on workers, the load balancer, kubeconfigs.

pub mod balancer;
pub mod kubeconfigs;
pub mod leftovers;
pub mod lists;
pub mod offline;
pub mod proxies;
pub mod tolerance;
pub(super) mod worker_proxy;

//! haproxy, keepalived and kube-vip on the masters. [`clients::balancer`](super::clients::balancer) is for all other load
//! balancers.

mod edits;
pub mod leave;
pub mod lists;
pub mod start;

//! haproxy, keepalived and kube-vip on the masters: how they run, what their files say, and which host holds a virtual IP.
//! A cluster without them costs no further command. [`LocalProxy`] reads the proxy of a worker in the same way.

mod all;
mod new_host;
mod proxy;
mod read;
mod setup;

pub use all::{Balancers, Route, Unknown, VirtualIp};
pub use new_host::{BalancerFile, Install, NewHost};
pub use proxy::LocalProxy;
pub(super) use read::{add_to, virtual_ips_on};
pub(super) use setup::KEEPALIVED_CONF;
pub use setup::Setup;

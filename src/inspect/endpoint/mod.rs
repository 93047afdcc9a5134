//! The endpoint of the API: what names it, where it leads, and whether it depends on one master.

mod calico;
mod clients;
mod maps;
mod read;
mod single;

pub(super) use clients::ask_proxy;
pub use clients::{Requests, proxy_has_old_hosts};
pub use maps::{ApiMap, MapSeen};
pub use read::{Endpoints, MapUse, Reached, reach_from, served_to};
pub use single::{SingleEndpoint, nodes_have_proxies};

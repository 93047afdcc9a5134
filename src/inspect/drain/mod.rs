//! What draining a node would do to the applications on it.

mod findings;
mod judge;
mod maintenance;
mod read;
mod rebooting;
mod tenants;

pub use findings::unchosen;
pub use judge::{Destinations, Harm, Loss, Obstacle, Refusal};
pub use maintenance::{Job, Maintenance};
pub use read::NodePods;
pub use tenants::Tenants;

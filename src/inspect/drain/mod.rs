//! What draining a node would do to the applications on it.

mod findings;
mod judge;
mod read;

pub use findings::unchosen;
pub use judge::{Destinations, Harm, Loss, Obstacle, Refusal};
pub use read::NodePods;

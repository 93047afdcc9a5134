//! `banister restore` on real hosts. Nothing that judges a result uses banister.

mod etcd;
pub mod judge;
mod keys;
mod large;
mod replaced;
mod stories;
mod trial;
mod workers;

pub use judge::{Data, RESTORE, assert_a_pod_starts, kubectl, master_roles};
pub use stories::{destroy_data, the_last_master_is_restored};

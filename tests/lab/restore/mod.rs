//! `banister restore` on real hosts. Nothing that judges a result uses banister.

mod etcd;
mod figures;
mod judge;
mod stories;

pub use stories::the_last_master_is_restored;

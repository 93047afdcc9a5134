//! etcd's members, one at a time: their files, certificates and votes.

pub mod certs;
pub mod conf;
mod forecast;
pub mod install;
pub mod join;
pub mod kubelet;
pub mod members;
mod name;
pub mod new_master_certs;
pub mod own_certs;
pub mod pod;
pub mod promote;
pub mod remove;
pub mod share_certs;
pub mod test_tls;

pub(super) use forecast::assume_earlier_changes;

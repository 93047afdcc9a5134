//! etcd's members, one at a time: their files, certificates and votes.

pub mod certs;
pub mod conf;
pub mod install;
pub mod join;
pub mod members;
pub mod new_master_certs;
pub mod pod;
pub mod promote;
pub mod remove;
pub mod test_tls;

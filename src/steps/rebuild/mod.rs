//! Makes an empty host a stopped master without etcd's data, from the files in a backup. A restore continues from there.

pub mod balancers;
pub mod files;
pub mod host;

//! Reads and edits configuration files as text. An edit changes single values, and keeps everything else byte for byte.

pub mod addresses;
pub mod balancers;
#[cfg(test)]
mod chance;
pub mod encryption;
mod error;
pub mod etcd_conf;
pub mod etcd_member;
pub mod etcd_pod;
pub mod etcd_yaml;
pub mod flags;
pub mod host_names;
pub mod hosts_file;
pub mod kubeadm_config;
pub mod kubeadm_extras;
pub mod kubeadm_lists;
pub mod kubeconfig;
pub mod kubeconfig_edit;
pub mod kubelet_env;
pub mod manifest;
pub mod manifest_mount;
pub mod master_lists;
mod mentions;
pub mod merge;
pub mod networks;
pub mod new_master;
pub mod nginx_conf;
pub mod openssl_conf;
pub mod pem;
#[cfg(test)]
mod properties;
pub mod renaming;
pub mod roster;
pub mod secrets;
mod structured;
pub mod substitution;
mod text;
pub mod unit;
pub mod unit_flags;
mod values;
pub mod yaml;
pub mod yaml_edit;

pub use error::EditError;
use error::Result;
pub use text::changed_lines;
use text::{check_size, line_of, url_host};

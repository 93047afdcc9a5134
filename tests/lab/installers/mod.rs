//! Clusters with the layouts of kubespray and kubeasz, and with etcd on hosts of its own.

mod changes;
mod cluster;
mod stories;
mod upkeep;

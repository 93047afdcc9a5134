//! Tests with the real program on real hosts. They need root on Debian, and fail without the lab. `tests/lab/run` runs
//! them. A test without `#[ignore]` belongs to the gate; the reason of any other names its tier.

#![cfg(test)]

mod addons;
mod applications;
mod backup;
mod banister;
mod bar;
mod batches;
#[path = "../support/binary.rs"]
mod binary;
mod causes;
mod conformance;
mod defrag;
mod discover;
mod endpoint;
mod etcd;
mod guard;
mod history;
mod hosts;
mod identity;
mod installers;
mod kubeadm;
mod kubernetes;
mod leftovers;
mod masters;
mod matrix;
mod new_host;
mod outages;
mod parts;
mod prompt;
mod reader;
mod recover;
mod renew;
mod restore;
mod results;
mod rpm;
mod settings;
mod ssh;
mod team;
mod terminal;
mod troubled;
mod units;
mod unusual;
mod upkeep;
mod versions;
mod writer;

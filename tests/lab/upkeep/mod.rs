//! `banister reboot` and `banister upgrade`. The hosts' own tools judge the results.

mod reboots;
mod stories;
mod upgrades;
mod workload;

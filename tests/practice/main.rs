//! Whole scale-outs on the practice cluster: the real steps and engine with simulated hosts.

#![cfg(test)]

mod discover;
mod docs;
mod drills;
mod faults;
mod faults_kube;
mod full_disk;
mod groups;
mod guard;
mod harness;
mod identity;
mod joining;
mod kubeadm;
mod kubeadm_steps;
mod kubernetes;
mod links;
mod lock;
mod matrix;
mod memory;
mod others;
mod questions;
mod remove;
mod renew;
mod renew_limits;
mod scale_out;
mod secrets;
mod stories;
mod two_person_approval;
mod undo;
mod watch;

//! The benchmarks on real hosts. They are a program of their own, so that a figure never counts as a passed test.
//! `--list` prints their names, and any other argument is the name of one to run.

#![cfg(test)]
#![expect(dead_code, unused_imports, reason = "the tests use all of it")]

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
mod speed;
mod ssh;
mod terminal;
mod troubled;
mod units;
mod unusual;
mod versions;
mod writer;

fn main() {
    for argument in std::env::args().skip(1) {
        for (name, run) in speed::BENCHMARKS {
            if argument == "--list" {
                println!("{name}");
            } else if argument == name {
                run();
            }
        }
    }
}

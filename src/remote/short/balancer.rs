//! Short commands for haproxy, keepalived, kube-vip and nginx.

use super::{
    change::{park, unpark},
    quote::{operand, word, words},
};
use crate::remote::{
    op::{Balancer, Starter},
    script::{
        balancer::{process_name, test_flags},
        processes::Program,
    },
};

pub(super) fn test(balancer: &Balancer) -> String {
    let test = format!("{} {}", word(&balancer.executable), words(test_flags(balancer)));
    match balancer.unit() {
        Some(_) => test,
        None => format!("nsenter -t $(pgrep -ox {}) -m -n -- {test}", operand(process_name(balancer))),
    }
}

pub(super) fn reload(balancer: &Balancer) -> String {
    let signal = if balancer.program == Program::Haproxy { "USR2" } else { "HUP" };
    match balancer.unit() {
        Some(unit) => format!("systemctl reload {}", operand(unit)),
        None => format!("pkill -{signal} -ox {}", operand(process_name(balancer))),
    }
}

pub(super) fn start(balancer: &Balancer) -> String {
    match &balancer.starter {
        Starter::Unit(unit) => format!("systemctl start {}", operand(unit)),
        Starter::Pod(manifest) => unpark(manifest),
        Starter::Container => format!("# {}", tr!("start {name}", name = balancer.name())),
    }
}

pub(super) fn stop(balancer: &Balancer) -> String {
    match &balancer.starter {
        Starter::Unit(unit) => format!("systemctl stop {}", operand(unit)),
        Starter::Pod(manifest) => park(manifest),
        Starter::Container => format!("# {}", tr!("stop {name}", name = balancer.name())),
    }
}

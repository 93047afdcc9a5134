//! Short commands for firewalld, ufw and SELinux.

use std::collections::BTreeMap;

use super::quote::{word, words};
use crate::remote::script::firewall::{Protections, Rule, Setting};

pub(super) fn switch(parts: Protections, is_on: bool) -> Vec<String> {
    let (verb, mode) = if is_on { ("enable", "enforcing") } else { ("disable", "permissive") };
    let lines = [
        parts.firewalld.then(|| format!("systemctl {verb} --now firewalld")),
        parts.ufw.then(|| format!("ufw --force {verb}")),
        parts.selinux.then(|| format!("setenforce {mode} && sed -i '/^SELINUX=/s/=.*/={mode}/' /etc/selinux/config")),
    ];
    lines.into_iter().flatten().collect()
}

pub(super) fn set_ports(ports: &[u16], is_open: bool) -> String {
    let (change, ufw) = if is_open { ("add", "allow") } else { ("remove", "delete allow") };
    let firewalld = format!("firewall-cmd --{change}-port=$p/tcp");
    let ports = words(ports.iter().map(u16::to_string));
    format!("for p in {ports}; do {firewalld} && {firewalld} --permanent || ufw {ufw} $p/tcp; done")
}

/// The firewall can be off, so firewalld gets its rules through its files.
pub(super) fn set_rules(rules: &[Rule], is_added: bool) -> Vec<String> {
    let mut lines = Vec::new();
    let mut zones: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for rule in rules {
        match rule {
            Rule::Firewalld { zone, setting, value } => {
                zones.entry((zone, setting)).or_default().push(option(*setting, value, is_added));
            }
            Rule::Ufw(arguments) => {
                let mut arguments = arguments.clone();
                if !is_added {
                    let is_route = arguments.first().is_some_and(|first| first == "route");
                    arguments.insert(usize::from(is_route), "delete".into());
                }
                lines.push(format!("ufw {}", words(arguments)));
            }
        }
    }
    for ((zone, _), options) in &zones {
        let zone = zone.as_ref().map(|zone| format!(" --zone={}", word(zone))).unwrap_or_default();
        lines.push(format!("firewall-offline-cmd{zone} {}", options.join(" ")));
    }
    if !zones.is_empty() {
        lines.push("systemctl try-reload-or-restart firewalld".into());
    }
    lines
}

fn option(setting: Setting, value: &str, is_added: bool) -> String {
    let name = match (is_added, setting) {
        (true, _) => format!("--add-{}", setting.word()),
        (false, Setting::Service) => "--remove-service-from-zone".into(),
        (false, _) => format!("--remove-{}", setting.word()),
    };
    if value.is_empty() { name } else { format!("{name}={}", word(value)) }
}

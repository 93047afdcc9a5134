//! Reads the settings of ufw and firewalld that deny connections.

use super::{Entry, Tool};
use crate::remote::script::firewall::ufw_words;

/// `rules` is the output of `ufw show added`. Each line of `files` begins with the path of its file.
pub(super) fn of_ufw(rules: &[String], files: &[String]) -> Vec<Entry> {
    let entry = |table: &str, chain: &str, text: String, denies| Entry {
        tool: Tool::Ufw,
        table: table.into(),
        chain: chain.into(),
        text,
        denies,
    };
    let incoming = rules
        .iter()
        .filter_map(|rule| ufw_words(rule))
        .filter(|words| words[0] != "route" && !words.contains(&"out".into()));
    let mut all: Vec<_> = incoming
        .map(|words| entry("", "input", shell_words::join(&words), matches!(&*words[0], "deny" | "reject")))
        .collect();
    for (path, line) in files.iter().filter_map(|line| line.split_once(':')) {
        if !line.starts_with("DEFAULT_INPUT_POLICY") {
            all.push(entry(path, "", line.into(), true));
        } else if !line.contains("ACCEPT") {
            all.push(entry("", "", "default deny incoming".into(), true));
        }
    }
    all
}

/// Splits the output of `--list-all-zones` or `--list-all-policies` into each name with its settings.
fn sections(lines: &[String]) -> impl Iterator<Item = (&str, &[String])> {
    lines.split(String::is_empty).filter_map(|section| {
        let (title, settings) = section.split_first()?;
        Some((title.split(' ').next()?, settings))
    })
}

pub(super) fn of_firewalld(default: &str, zones: &[String], policies: &[String]) -> Vec<Entry> {
    let entry = |table: &str, text| Entry {
        tool: Tool::Firewalld,
        table: table.into(),
        chain: String::new(),
        text,
        denies: true,
    };
    let is_denying_rule =
        |line: &&String| line.starts_with("rule ") && (line.contains(" drop") || line.contains(" reject"));
    let mut all = Vec::new();
    for (zone, settings) in sections(zones) {
        let is_closed = settings.iter().all(|line| line != "target: ACCEPT");
        // The names of interfaces can differ between hosts.
        let has_interface = settings.iter().any(|line| line.starts_with("interfaces: "));
        if is_closed && zone == default {
            all.push(entry("", "--set-target=default".into()));
        } else if is_closed && has_interface {
            all.push(entry("", format!("--zone={zone} --add-interface")));
        }
        // Such a rule usually has the host's own address, so it is not among the rules that all masters share.
        let for_own_address = settings.iter().filter(is_denying_rule).filter(|rule| rule.contains(" destination "));
        all.extend(for_own_address.map(|rule| entry("", rule.clone())));
    }
    for (policy, settings) in sections(policies) {
        let is_for_host = settings.iter().any(|line| line == "egress-zones: HOST");
        let denying = settings
            .iter()
            .filter(|line| is_denying_rule(line) || matches!(line.as_str(), "target: DROP" | "target: REJECT"));
        all.extend(denying.filter(|_| is_for_host).map(|line| entry(policy, format!("policy {policy}: {line}"))));
    }
    all
}

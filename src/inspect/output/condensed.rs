//! The findings as people read them. Procedures, JSON and metrics keep one finding for each host.

use std::collections::HashMap;

use crate::{
    cluster::{Cluster, HostName},
    inspect::Finding,
    lang::{ranges, some_of},
};

/// The fewest hosts that share an entry. Two entries are easier to read than one with placeholders.
const FEWEST: usize = 3;

/// Merges the findings that differ only in their host, and puts those about a run first.
pub fn condensed(cluster: &Cluster, findings: &[Finding]) -> Vec<Finding> {
    let mut groups: Vec<Vec<&Finding>> = Vec::new();
    let mut places = HashMap::new();
    for finding in findings {
        let place = finding.host.as_ref().map_or(groups.len(), |host| {
            let any = for_any_host(cluster, host, finding);
            *places
                .entry((any.consequences(), any.code, any.severity as u8, any.what, any.why, any.fix))
                .or_insert(groups.len())
        });
        match groups.get_mut(place) {
            Some(group) => group.push(finding),
            None => groups.push(vec![finding]),
        }
    }
    let mut all = Vec::new();
    for group in groups {
        match group[0].host.as_ref().filter(|_| group.len() >= FEWEST) {
            Some(host) => all.push(merged(for_any_host(cluster, host, group[0]), &group)),
            None => all.extend(group.into_iter().cloned()),
        }
    }
    all.sort_by_key(|finding| !finding.is_about_a_run());
    all
}

/// A finding with placeholders for the name and the address of its host.
fn for_any_host(cluster: &Cluster, host: &HostName, finding: &Finding) -> Finding {
    let address = cluster.node(host).map(|node| node.address.to_string());
    let general = |text: &str| {
        let text = text.strip_prefix(&format!("{host}: ")).unwrap_or(text);
        address.iter().fold(text.to_owned(), |text, own| replace_word(&text, own, "ADDRESS"))
    };
    let general = |text: &str| replace_word(&general(text), host.as_str(), "HOST");
    Finding {
        host: None,
        what: general(&finding.what),
        brief: finding.brief.as_deref().map(general),
        why: general(&finding.why),
        fix: general(&finding.fix),
        causes: finding.causes.iter().map(|effect| for_any_host(cluster, host, effect)).collect(),
        ..finding.clone()
    }
}

/// Leaves the word alone where it is only a part of a longer name or number.
fn replace_word(text: &str, word: &str, new: &str) -> String {
    let mut out = String::new();
    let mut copied = 0;
    for (at, _) in text.match_indices(word) {
        let is_part = |c: char| c.is_ascii_alphanumeric();
        if !text[..at].ends_with(is_part) && !text[at + word.len()..].starts_with(is_part) {
            out.extend([&text[copied..at], new]);
            copied = at + word.len();
        }
    }
    out + &text[copied..]
}

fn merged(any: Finding, group: &[&Finding]) -> Finding {
    let hosts = ranges(group.iter().filter_map(|finding| finding.host.as_ref()).map(HostName::as_str));
    let hosts = some_of(&hosts.split(", ").collect::<Vec<_>>());
    Finding { what: tr!("{count} hosts ({hosts}): {what}", count = group.len(), hosts, what = any.what), ..any }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::inspect::{Code, Severity, findings::fixture::Base};

    #[test]
    fn only_findings_that_say_the_same_are_merged() {
        let cluster = Base::healthy().cluster;
        let finding = |host: &str, what: &str| {
            let host = HostName::new(host);
            let address = cluster.node(&host).unwrap().address;
            Finding::block(Some(&host), format!("{address}:22: {what}"), "", format!("Start {host}."))
        };
        let run = Finding { code: Code::RunActive, severity: Severity::Info, ..Finding::block(None, "a run", "", "") };
        let mut all = ["master01", "master02", "master04"].map(|host| finding(host, "no route")).to_vec();
        all.extend([finding("master03", "refused"), finding("master05", "refused"), run]);
        let shown = condensed(&cluster, &all);
        assert_eq!(shown[0].what, "a run");
        assert_eq!(shown[1].headline(), "3 hosts (master01-02, master04): ADDRESS:22: no route");
        assert_eq!(shown[1].fix, "Start HOST.");
        assert_eq!(shown[2..], all[3..5]);
    }

    #[test]
    fn a_longer_address_is_not_that_of_the_host() {
        assert_eq!(replace_word("10.0.0.1:22 and 10.0.0.12", "10.0.0.1", "A"), "A:22 and 10.0.0.12");
    }
}

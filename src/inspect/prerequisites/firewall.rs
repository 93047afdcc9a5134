//! Blocks a new host that would accept connections which its peers deny.

use std::{collections::BTreeSet, net::IpAddr};

use futures::future::try_join_all;

use super::{firewall_commands::copy_commands, read::Pair};
use crate::{
    cluster::{FirewallChoice, Node},
    formats::renaming::has_word,
    inspect::{
        Code, Finding, Severity,
        protection::{Passage, Protection, peers},
    },
    remote::{
        Facts, RemoteError,
        script::{
            filter::{Entry, Filter, Tool},
            firewall::{Protections, Rule, Rules},
        },
    },
};

/// The number of rules that a finding quotes.
const QUOTED: usize = 3;

/// The firewalls of one host.
pub(super) struct Walls<'a> {
    pub node: &'a Node,
    facts: &'a Facts,
    pub filter: Filter,
    /// Empty unless the new host gets the rules of this firewall.
    rules: Rules,
}

/// An entry in a form that is equal on all hosts with the same rules.
#[derive(PartialEq)]
struct Comparable<'a> {
    table: &'a str,
    chain: &'a str,
    words: Vec<&'a str>,
}

impl<'a> Walls<'a> {
    async fn read(pair: &Pair<'_>, node: &'a Node, facts: &'a Facts, in_use: Protections) -> Result<Self, RemoteError> {
        let host = pair.remote.on(&node.name);
        let rules = async { if in_use.has_firewall() { host.firewall_rules().await } else { Ok(Rules::default()) } };
        let (mut filter, mut rules) = tokio::try_join!(host.packet_filter(), rules)?;
        rules.in_use.retain(|rule| rule.is_for(in_use));
        let is_in_use = |entry: &&Entry| if entry.tool == Tool::Ufw { in_use.ufw } else { in_use.firewalld };
        filter.entries.extend(rules.filter.entries.iter().filter(is_in_use).cloned());
        Ok(Self { node, facts, filter, rules })
    }

    /// Replaces the host's own addresses as destinations, and any list of `peers` as sources, with one word each.
    fn comparable<'e>(&self, entry: &'e Entry, peers: &[IpAddr]) -> Comparable<'e> {
        let mut words = Vec::new();
        let mut is_destination = false;
        for word in entry.text.split([' ', ',', '"', '{', '}']).filter(|word| !word.is_empty()) {
            let address = word.trim_end_matches("/32").trim_end_matches("/128").parse::<IpAddr>();
            match address {
                Ok(own) if is_destination && (own == self.node.address || self.facts.addresses.contains(&own)) => {
                    words.push("OWN");
                }
                Ok(peer) if !is_destination && peers.contains(&peer) => words.push("PEER"),
                _ => words.push(word),
            }
            is_destination = match word {
                "-d" | "daddr" | "to" | "destination" => true,
                "-s" | "saddr" | "from" | "source" => false,
                _ => is_destination,
            };
        }
        words.dedup();
        Comparable { table: &entry.table, chain: &entry.chain, words }
    }

    fn position(&self, tool: Tool, wanted: &Comparable<'_>, peers: &[IpAddr]) -> Option<usize> {
        self.filter.of(tool).position(|entry| self.comparable(entry, peers) == *wanted)
    }
}

struct Comparison<'a> {
    pair: &'a Pair<'a>,
    own: Walls<'a>,
    others: Vec<Walls<'a>>,
    /// The addresses of all peers, including the new and the removed ones.
    peers: Vec<IpAddr>,
}

impl Comparison<'_> {
    fn blocker(&self, what: String, advice: &str) -> Finding {
        let why = tr!("This host would accept connections that the existing ones deny, such as those to etcd.");
        let fix =
            tr!("{advice} Then run again. To accept the difference, set `firewall: keep` in the cluster file.", advice);
        self.pair.finding(Code::HostFirewallOpen, Severity::Block, what, why, fix)
    }

    /// The rules and policies of `model` that deny something on all peers, but not on the new host.
    fn missing<'m>(&self, tool: Tool, model: &'m Walls<'_>) -> Vec<&'m Entry> {
        let denies = |walls: &Walls<'_>| walls.filter.of(tool).any(|entry| entry.denies);
        // Even peers that have no rule in common are all better protected than a host without any.
        let is_unprotected = self.others.iter().all(denies) && !denies(&self.own);
        let is_missing = |entry: &&Entry| {
            let rule = model.comparable(entry, &self.peers);
            let position = |walls: &Walls<'_>| walls.position(tool, &rule, &self.peers);
            let is_shared = self.others.iter().all(|walls| position(walls).is_some());
            is_unprotected
                || (is_shared && position(&self.own).is_none_or(|at| self.is_overruled(tool, at, &rule, model)))
        };
        model.filter.of(tool).filter(|entry| entry.denies).filter(is_missing).collect()
    }

    /// Whether the new host accepts something before its denying `rule`, which `model` accepts only after it.
    fn is_overruled(&self, tool: Tool, at: usize, rule: &Comparable<'_>, model: &Walls<'_>) -> bool {
        let earlier = self.own.filter.of(tool).take(at).filter(|entry| !entry.denies);
        let mut earlier = earlier.map(|entry| self.own.comparable(entry, &self.peers));
        let position = |rule: &Comparable<'_>| model.position(tool, rule, &self.peers);
        earlier.any(|other| (other.table, other.chain) == (rule.table, rule.chain) && position(&other) > position(rule))
    }

    /// The rules of the new host that allow something which no peer allows.
    fn surplus(&self, tool: Tool) -> Vec<String> {
        if !self.others.iter().all(|walls| walls.filter.of(tool).any(|entry| entry.denies)) {
            return Vec::new();
        }
        let is_for_peer = |text: &str| {
            self.peers.iter().any(|peer| *peer != self.own.node.address && has_word(text, &peer.to_string()))
        };
        let texts: Vec<_> = if tool.is_plain() {
            let is_known = |entry: &Entry| {
                let rule = self.own.comparable(entry, &self.peers);
                self.others.iter().any(|walls| walls.position(tool, &rule, &self.peers).is_some())
            };
            self.own
                .filter
                .of(tool)
                .filter(|entry| !entry.denies && !is_known(entry))
                .map(|entry| entry.text.clone())
                .collect()
        } else {
            let others: Vec<_> = self.others.iter().map(|walls| &walls.rules).collect();
            let surplus = self.own.rules.beyond(&others).into_iter();
            surplus
                .filter(|rule| matches!(rule, Rule::Ufw(_)) == (tool == Tool::Ufw))
                .map(|rule| rule.to_string())
                .collect()
        };
        texts.into_iter().filter(|text| !is_for_peer(text)).collect()
    }

    /// The zones that all peers use, and the new host does not know.
    fn unknown_zones(&self, model: &Walls<'_>) -> BTreeSet<String> {
        let is_shared = |rule: &&Rule| self.others.iter().all(|walls| walls.rules.in_use.contains(rule));
        let zone = |rule: &Rule| if let Rule::Firewalld { zone, .. } = rule { zone.clone() } else { None };
        let zones = model.rules.in_use.iter().filter(is_shared).filter_map(zone);
        zones.filter(|zone| !self.own.rules.knows(zone)).map(|zone| format!("--zone={zone}")).collect()
    }

    fn check_rules(&self, tool: Tool, model: &Walls<'_>) -> Option<Finding> {
        let missing = self.missing(tool, model);
        let mut texts: Vec<_> = missing.iter().map(|entry| entry.text.clone()).collect();
        if tool == Tool::Firewalld {
            texts.extend(self.unknown_zones(model));
        }
        let quote = |texts: &[String]| {
            let quoted = texts.iter().take(QUOTED).map(|text| format!("\"{text}\""));
            quoted.chain((texts.len() > QUOTED).then(|| "…".into())).collect::<Vec<_>>().join(", ")
        };
        let what = if texts.is_empty() {
            let surplus = Some(self.surplus(tool)).filter(|surplus| !surplus.is_empty())?;
            tr!(
                "has {tool} rules that allow more than those of the existing hosts: {rules}",
                tool = tool.name(),
                rules = quote(&surplus)
            )
        } else {
            tr!(
                "lacks {tool} rules that protect all existing hosts: {rules}",
                tool = tool.name(),
                rules = quote(&texts)
            )
        };
        let advice = tr!(
            "Copy the rules of {source} by running `{commands}` on this host. If they list hosts by address, complete the \
             lists on all hosts.",
            source = model.node.name,
            commands = copy_commands(tool, model, &self.own)
        );
        Some(self.blocker(what, &advice))
    }

    /// Blocks if the peers load their rules at boot, and the new host would lose them.
    fn check_boot(&self, model: &Walls<'_>) -> Option<Finding> {
        let loads_rules = |walls: &Walls<'_>| {
            walls.facts.packet_filter.is_some()
                && walls.filter.entries.iter().any(|entry| entry.denies && entry.tool.is_plain())
        };
        let unit = model.facts.packet_filter.as_ref()?;
        (self.others.iter().all(loads_rules) && self.own.facts.packet_filter.is_none()).then(|| {
            let what = tr!("does not load firewall rules at boot, as the existing hosts do with {unit}.service", unit);
            self.blocker(what, &tr!("Save the rules on this host, and run `systemctl enable {unit}` there.", unit))
        })
    }

    /// Blocks if each peer runs a firewall, and the new host will run none of those.
    fn check_product(&self, protection: Protection, model: &Walls<'_>) -> Option<Finding> {
        let name = if Protections::of(model.facts).ufw { "ufw" } else { "firewalld" };
        let all_have_one = self.others.iter().all(|walls| Protections::of(walls.facts).has_firewall());
        (all_have_one && protection.passage != Passage::Rules).then(|| {
            let what = tr!("lacks {name}, whose rules protect the existing hosts", name);
            self.blocker(what, &tr!("Install and start {name} on this host, in place of any other firewall.", name))
        })
    }
}

/// With any other choice than `firewall: match`, the operator has decided about the new host's firewall.
pub(super) async fn compare(pair: &Pair<'_>) -> Result<Vec<Finding>, RemoteError> {
    let Pair { cluster, observed, new, .. } = *pair;
    let Some(seen) = observed.host(&new.name).filter(|_| cluster.firewall == FirewallChoice::Match) else {
        return Ok(Vec::new());
    };
    let protection = Protection::of(cluster, observed, new, &seen.facts);
    let copied = if protection.passage == Passage::Rules { protection.wanted } else { Protections::default() };
    let mut reads = Vec::new();
    for node in &peers(cluster, new).keep {
        if let Some(seen) = observed.host(&node.name) {
            let in_use = copied.without(copied.without(Protections::of(&seen.facts)));
            reads.push(Walls::read(pair, node, &seen.facts, in_use));
        }
    }
    let (own, others) = tokio::try_join!(Walls::read(pair, new, &seen.facts, copied), try_join_all(reads))?;
    let peers = peers(cluster, new).all().map(|node| node.address).collect();
    let all = Comparison { pair, own, others, peers };
    let Some(model) = all.others.first() else { return Ok(Vec::new()) };
    let mut findings = Vec::from_iter(all.check_product(protection, model));
    for walls in all.others.iter().chain([&all.own]) {
        if let Some(command) = walls.filter.unreadable.first() {
            let what = tr!("the firewall rules of {host} cannot be read", host = walls.node.name);
            findings.push(all.blocker(what, &tr!("Find out why `{command}` fails on that host.", command)));
        }
    }
    findings.extend(Tool::ALL.into_iter().filter_map(|tool| all.check_rules(tool, model)));
    findings.extend(all.check_boot(model));
    Ok(findings)
}

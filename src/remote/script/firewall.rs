//! Scripts for firewalld, ufw and SELinux, and the rules of a firewall.

use std::{collections::BTreeSet, net::IpAddr};

use serde::{Deserialize, Serialize};

use super::{
    Script,
    facts::Facts,
    filter::{Filter, Tool},
    script,
    shell::q,
};
use crate::remote::clean;

/// Maximum number of rules that are read from one host.
const MOST_RULES: usize = 200;

/// Services and application profiles that stand for one port of a master.
const SERVICES: [(&str, u16); 6] = [
    ("ssh", 22),
    ("OpenSSH", 22),
    ("etcd-client", 2379),
    ("etcd-server", 2380),
    ("kube-apiserver", 6443),
    ("kubelet", 10250),
];

/// Which of a host's protections are on, or are meant by an operation.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Protections {
    pub firewalld: bool,
    pub ufw: bool,
    /// Whether it is enforcing.
    pub selinux: bool,
}

impl Protections {
    pub const ALL: Self = Self { firewalld: true, ufw: true, selinux: true };

    pub fn of(facts: &Facts) -> Self {
        Self {
            firewalld: facts.firewalld == "active",
            ufw: facts.ufw == "active",
            selinux: facts.selinux == "Enforcing",
        }
    }

    pub fn has_firewall(self) -> bool {
        self.firewalld || self.ufw
    }

    pub fn is_none(self) -> bool {
        self == Self::default()
    }

    #[must_use]
    pub fn without(self, other: Self) -> Self {
        Self {
            firewalld: self.firewalld && !other.firewalld,
            ufw: self.ufw && !other.ufw,
            selinux: self.selinux && !other.selinux,
        }
    }

    /// Separated by commas.
    pub fn names(self) -> String {
        let all = [(self.firewalld, "firewalld"), (self.ufw, "ufw"), (self.selinux, "SELinux")];
        all.into_iter().filter_map(|(is_on, name)| is_on.then_some(name)).collect::<Vec<_>>().join(", ")
    }

    fn variables(self) -> Script {
        Script::default().word("firewalld", self.firewalld).word("ufw", self.ufw).word("selinux", self.selinux)
    }
}

pub fn turn_off(parts: Protections) -> String {
    parts.variables().then(script!("lib/firewalls.sh", "firewall-off.sh")).render()
}

pub fn turn_on(parts: Protections) -> String {
    parts.variables().then(script!("firewall-on.sh")).render()
}

pub fn set_ports(ports: &[u16], is_open: bool) -> String {
    let change = if is_open { "add" } else { "remove" };
    script!("lib/firewalls.sh", "set-ports.sh").word("change", change).args(ports).render()
}

pub fn ports_missing(ports: &[u16]) -> String {
    script!("lib/firewalls.sh", "ports-missing.sh").args(ports).render()
}

/// A setting of one of firewalld's zones.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Setting {
    Port,
    Service,
    Protocol,
    RichRule,
    Masquerade,
    Source,
    Interface,
}

impl Setting {
    /// As in `--add-port`.
    pub(in crate::remote) fn word(self) -> &'static str {
        match self {
            Self::Port => "port",
            Self::Service => "service",
            Self::Protocol => "protocol",
            Self::RichRule => "rich-rule",
            Self::Masquerade => "masquerade",
            Self::Source => "source",
            Self::Interface => "interface",
        }
    }
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Rule {
    Firewalld {
        /// `None` for the host's default zone.
        zone: Option<String>,
        setting: Setting,
        value: String,
    },
    /// The arguments of `ufw`, without a comment.
    Ufw(Vec<String>),
}

impl Rule {
    /// The rules that open a TCP port in these firewalls.
    pub fn opening(port: u16, firewalls: Protections) -> impl Iterator<Item = Self> {
        let value = format!("{port}/tcp");
        let ufw = firewalls.ufw.then(|| Self::Ufw(vec!["allow".into(), value.clone()]));
        firewalls
            .firewalld
            .then_some(Self::Firewalld { zone: None, setting: Setting::Port, value })
            .into_iter()
            .chain(ufw)
    }

    pub fn is_for(&self, firewalls: Protections) -> bool {
        if matches!(self, Self::Ufw(_)) { firewalls.ufw } else { firewalls.firewalld }
    }

    /// The rules that open a TCP port in these firewalls for one address.
    pub fn opening_for(from: IpAddr, port: u16, firewalls: Protections) -> impl Iterator<Item = Self> {
        let family = if from.is_ipv4() { "ipv4" } else { "ipv6" };
        let value =
            format!(r#"rule family="{family}" source address="{from}" port port="{port}" protocol="tcp" accept"#);
        let words = format!("allow from {from} to any port {port} proto tcp").split(' ').map(str::to_owned).collect();
        let rules = [Self::Firewalld { zone: None, setting: Setting::RichRule, value }, Self::Ufw(words)];
        rules.into_iter().filter(move |rule| rule.is_for(firewalls))
    }

    /// Whether it is a simple rule that lets every address reach this TCP port.
    fn opens(&self, port: u16) -> bool {
        let name = match self {
            Self::Firewalld { zone: None, setting: Setting::Service, value } => value,
            Self::Firewalld { .. } => {
                return PortRange::of(self).is_some_and(|range| {
                    range.zone.is_none() && range.protocol == "tcp" && (range.first..=range.last).contains(&port)
                });
            }
            Self::Ufw(words) => match &words[..] {
                [action, name] if action == "allow" => name,
                _ => return false,
            },
        };
        name.trim_end_matches("/tcp") == port.to_string() || SERVICES.contains(&(name.as_str(), port))
    }

    /// Whether it lets more connections reach the host.
    fn allows(&self) -> bool {
        match self {
            Self::Firewalld { setting: Setting::Masquerade, .. } => false,
            Self::Firewalld { setting: Setting::RichRule, value, .. } => value.contains(" accept"),
            Self::Firewalld { zone, .. } => !matches!(zone.as_deref(), Some("drop" | "block")),
            Self::Ufw(words) => words[0] != "route" && words.iter().all(|word| word != "out"),
        }
    }

    /// The zone, service or application profile that a host must know for it.
    fn needs(&self) -> Vec<&str> {
        match self {
            Self::Firewalld { zone, setting, value } => {
                zone.iter().chain((*setting == Setting::Service).then_some(value)).map(String::as_str).collect()
            }
            Self::Ufw(words) => {
                let after_app = words.windows(2).filter(|pair| pair[0] == "app").map(|pair| &pair[1]);
                let alone = words.get(1).filter(|word| words.len() == 2 && !word.starts_with(char::is_numeric));
                after_app.chain(alone).map(String::as_str).collect()
            }
        }
    }
}

impl std::fmt::Display for Rule {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Firewalld { zone, setting, value } => {
                let zone = zone.as_ref().map(|zone| format!("{zone}: ")).unwrap_or_default();
                f.write_str(format!("{zone}{} {value}", setting.word()).trim_end())
            }
            Self::Ufw(words) => f.write_str(&words.join(" ")),
        }
    }
}

pub fn read_rules() -> String {
    script!("lib/firewalls.sh", "firewall-rules.sh").render()
}

/// Adds or removes rules, now and after a reboot. The firewall can be off.
pub fn set_rules(rules: &[Rule], is_added: bool) -> String {
    let mut lines = vec!["set -e".to_owned()];
    if rules.iter().any(|rule| matches!(rule, Rule::Firewalld { .. })) {
        lines.push(script!("lib/firewalls.sh", "lib/change-firewalld.sh").render());
    }
    for rule in rules {
        lines.push(match rule {
            Rule::Firewalld { zone, setting, value } => {
                let zone = zone.as_ref().map(|zone| format!(" --zone={}", q(zone))).unwrap_or_default();
                let value = if value.is_empty() { String::new() } else { format!("={}", q(value)) };
                match (is_added, setting) {
                    (true, _) => format!("change_firewalld{zone} --add-{}{value}", setting.word()),
                    (false, Setting::Service) => format!("change_firewalld{zone} $remove_service{value}"),
                    (false, _) => format!("change_firewalld{zone} --remove-{}{value}", setting.word()),
                }
            }
            Rule::Ufw(words) => {
                let mut words: Vec<_> = words.iter().map(|word| q(word)).collect();
                if !is_added {
                    words.insert(usize::from(words[0] == "route"), "delete".into());
                }
                format!("ufw {}", words.join(" "))
            }
        });
    }
    lines.join("\n")
}

/// What the firewalls of a host allow, also while they are off.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Rules {
    /// Of firewalld, only those of the zones that are in use. Of ufw, only those that allow something.
    pub in_use: BTreeSet<Rule>,
    /// The port at which sshd has accepted this login.
    pub ssh_port: Option<u16>,
    /// The address from which this login has come.
    pub ssh_client: Option<IpAddr>,
    /// What they deny.
    pub filter: Filter,
    /// Those of all zones.
    present: BTreeSet<Rule>,
    /// Names of zones, services and application profiles.
    known: BTreeSet<String>,
}

impl Rules {
    /// Parses the output of [`Look::FirewallRules`](crate::remote::Look::FirewallRules).
    pub fn parse(text: &str) -> Self {
        let mut seen = Self { filter: Filter::parse(text), ..Self::default() };
        let mut default = String::new();
        let mut zones: Vec<(String, Vec<(Setting, String)>)> = Vec::new();
        for (key, raw) in text.lines().filter_map(|line| line.split_once(' ')) {
            let value = clean::line(raw.trim());
            match (key, zones.last_mut()) {
                ("ssh", _) => {
                    let (port, client) = value.split_once(' ').unwrap_or((&value, ""));
                    (seen.ssh_port, seen.ssh_client) = (port.parse().ok(), client.parse().ok());
                }
                ("default", _) => default = value,
                ("services", _) => seen.known.extend(raw.split_whitespace().map(clean::line)),
                ("profile", _) => seen.known.extend([value]),
                ("ufw", _) => seen.in_use.extend(ufw_rule(&value)),
                ("firewalld", Some((_, settings))) if raw.starts_with([' ', '\t']) => {
                    settings.extend(settings_in(&value));
                }
                ("firewalld", _) => zones.extend(value.split_whitespace().next().map(|zone| (zone.into(), Vec::new()))),
                _ => {}
            }
        }
        for (name, mut settings) in zones {
            let zone = Some(name.clone()).filter(|name| *name != default);
            let named = |(setting, value)| Rule::Firewalld { zone: Some(name.clone()), setting, value };
            seen.present.extend(settings.iter().cloned().map(named));
            if zone.is_none()
                || settings.iter().any(|(setting, _)| matches!(setting, Setting::Source | Setting::Interface))
            {
                // Only the interfaces of a pod network have the same names on all hosts.
                settings.retain(|(setting, _)| *setting != Setting::Interface || zone.as_deref() == Some("trusted"));
                let rule = |(setting, value)| Rule::Firewalld { zone: zone.clone(), setting, value };
                seen.in_use.extend(settings.into_iter().map(rule));
            }
            seen.known.insert(name);
        }
        seen.present.extend(seen.in_use.clone());
        seen.in_use = seen.in_use.into_iter().take(MOST_RULES).collect();
        seen
    }

    /// The rules to add, so that the host has those `wanted`. firewalld merges ranges of ports that overlap, so no port is
    /// added twice: an undo would also close the one that was open before.
    pub fn missing(&self, wanted: BTreeSet<Rule>) -> Vec<Rule> {
        let mut open: Vec<_> = self.present.iter().filter_map(PortRange::of).collect();
        let mut missing = Vec::new();
        for rule in wanted.into_iter().filter(|rule| !self.present.contains(rule)) {
            match PortRange::of(&rule) {
                None => missing.push(rule),
                Some(range) => {
                    missing.extend(range.without(&open).iter().map(PortRange::to_rule));
                    open.push(range);
                }
            }
        }
        missing
    }

    /// Whether these firewalls let every address reach a TCP port.
    pub fn opens(&self, port: u16, firewalls: Protections) -> bool {
        let mut policies = self.filter.entries.iter().filter(|entry| entry.table.is_empty() && entry.chain.is_empty());
        !policies.any(|entry| if entry.tool == Tool::Ufw { firewalls.ufw } else { firewalls.firewalld })
            || self.in_use.iter().any(|rule| rule.is_for(firewalls) && rule.opens(port))
    }

    /// Its rules that allow something which none of the `others` allows. SSH counts as one service, whatever its port is.
    pub fn beyond(&self, others: &[&Self]) -> Vec<Rule> {
        let all = Self { present: others.iter().flat_map(|other| other.in_use.clone()).collect(), ..Self::default() };
        let opens_ssh = |rules: &Self, rule: &Rule| rules.ssh_port.is_some_and(|port| rule.opens(port));
        let is_ssh_open = others.iter().any(|other| other.in_use.iter().any(|rule| opens_ssh(other, rule)));
        let login = self.ssh_client.zip(self.ssh_port).into_iter();
        let for_login: Vec<_> =
            login.flat_map(|(from, port)| Rule::opening_for(from, port, Protections::ALL)).collect();
        let is_same_service = |rule: &Rule| {
            let is_open = |port: &u16| rule.opens(*port) && all.present.iter().any(|other| other.opens(*port));
            (is_ssh_open && opens_ssh(self, rule)) || SERVICES.iter().map(|(_, port)| port).any(is_open)
        };
        let mut surplus = all.missing(self.in_use.clone());
        surplus.retain(|rule| rule.allows() && !for_login.contains(rule) && !is_same_service(rule));
        surplus
    }

    /// Whether this host has a zone, service or application profile with this name.
    pub fn knows(&self, name: &str) -> bool {
        self.known.contains(name)
    }

    /// Whether this host knows the names in a rule.
    pub fn can_take(&self, rule: &Rule) -> bool {
        rule.needs().into_iter().all(|name| self.knows(name))
    }
}

/// Ports that are open in a zone of firewalld.
#[derive(Debug, Clone)]
struct PortRange {
    zone: Option<String>,
    protocol: String,
    first: u16,
    last: u16,
}

impl PortRange {
    fn of(rule: &Rule) -> Option<Self> {
        let Rule::Firewalld { zone, setting: Setting::Port, value } = rule else { return None };
        let (ports, protocol) = value.split_once('/')?;
        let (first, last) = ports.split_once('-').unwrap_or((ports, ports));
        let (first, last) = (first.parse().ok()?, last.parse().ok()?);
        Some(Self { zone: zone.clone(), protocol: protocol.to_owned(), first, last })
    }

    fn to_rule(&self) -> Rule {
        let Self { zone, protocol, first, last } = self;
        let value = if first == last { format!("{first}/{protocol}") } else { format!("{first}-{last}/{protocol}") };
        Rule::Firewalld { zone: zone.clone(), setting: Setting::Port, value }
    }

    /// The parts of this range that none of the others has.
    fn without(&self, others: &[Self]) -> Vec<Self> {
        let mut parts = vec![self.clone()];
        for other in others.iter().filter(|other| other.zone == self.zone && other.protocol == self.protocol) {
            parts = parts.iter().flat_map(|part| part.around(other)).collect();
        }
        parts
    }

    /// The part below another range, and the part above it.
    fn around(&self, other: &Self) -> Vec<Self> {
        let below = (self.first < other.first).then(|| Self { last: self.last.min(other.first - 1), ..self.clone() });
        let above = (self.last > other.last).then(|| Self { first: self.first.max(other.last + 1), ..self.clone() });
        below.into_iter().chain(above).collect()
    }
}

/// Parses one line below a zone in the output of `--list-all-zones`.
fn settings_in(line: &str) -> Vec<(Setting, String)> {
    if line.starts_with("rule ") {
        return vec![(Setting::RichRule, line.to_owned())];
    }
    let (setting, values) = match line.split_once(':') {
        Some(("masquerade", " yes")) => return vec![(Setting::Masquerade, String::new())],
        Some(("ports", values)) => (Setting::Port, values),
        Some(("services", values)) => (Setting::Service, values),
        Some(("protocols", values)) => (Setting::Protocol, values),
        Some(("sources", values)) => (Setting::Source, values),
        Some(("interfaces", values)) => (Setting::Interface, values),
        _ => return Vec::new(),
    };
    values.split_whitespace().map(|value| (setting, value.to_owned())).collect()
}

/// The words are arguments of `ufw` on another host, so they must be a rule, and no option or other command.
pub(super) fn ufw_words(line: &str) -> Option<Vec<String>> {
    let words: Vec<_> = shell_words::split(line).ok()?.into_iter().take_while(|word| word != "comment").collect();
    let action = words.get(usize::from(words.first()? == "route"))?;
    let is_rule = matches!(action.as_str(), "allow" | "limit" | "deny" | "reject");
    (is_rule && words.iter().all(|word| !word.starts_with('-'))).then_some(words)
}

/// A rule that allows something. One that denies works only at its place in the list, so it is compared, but not copied.
fn ufw_rule(line: &str) -> Option<Rule> {
    ufw_words(line).filter(|words| words.iter().take(2).any(|word| word == "allow" || word == "limit")).map(Rule::Ufw)
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOST: &str = "ssh 2222\ndefault public\nservices ssh etcd-server\n\
        firewalld internal\nfirewalld   interfaces: \nfirewalld   services: mdns\nfirewalld \n\
        firewalld public (active)\nfirewalld   interfaces: eth0\nfirewalld   services: ssh\nfirewalld   ports: 179/tcp 8472/udp\n\
        firewalld   masquerade: yes\nfirewalld   rich rules: \n\
        firewalld \trule family=\"ipv4\" source address=\"10.0.0.2\" port port=\"2380\" protocol=\"tcp\" accept\n\
        firewalld trusted (active)\nfirewalld   interfaces: cali+\nfirewalld   masquerade: no\n\
        profile OpenSSH\nufw allow 'Nginx Full'\nufw allow OpenSSH comment 'a b'\nufw route allow in on cni0\n\
        ufw deny 23\nufw --force reset\nufw allow --dry-run 1\n";

    #[test]
    fn the_rules_in_use_are_read_and_nothing_else_becomes_an_argument() {
        let seen = Rules::parse(HOST);
        let shown: Vec<_> = seen.in_use.iter().map(ToString::to_string).collect();
        let rich = r#"rich-rule rule family="ipv4" source address="10.0.0.2" port port="2380" protocol="tcp" accept"#;
        let firewalld =
            ["port 179/tcp", "port 8472/udp", "service ssh", rich, "masquerade", "trusted: interface cali+"];
        assert_eq!(shown, [&firewalld[..], &["allow Nginx Full", "allow OpenSSH", "route allow in on cni0"]].concat());
        assert_eq!(seen.ssh_port, Some(2222));
        let unknown: Vec<_> = seen.in_use.iter().filter(|rule| !seen.can_take(rule)).map(ToString::to_string).collect();
        assert_eq!(unknown, ["allow Nginx Full"]);
        let is_open = |port| seen.opens(port, Protections::ALL);
        assert_eq!([is_open(2380), is_open(2379), is_open(179)], [false, false, true]);
    }

    #[test]
    fn no_port_is_added_twice() {
        let with_ports =
            |ports| Rules::parse(&format!("default public\nfirewalld public\nfirewalld   ports: {ports}\n"));
        let wanted = with_ports("2379-2380/tcp 2379/tcp 2379/udp 30000-32767/tcp 6443/tcp").in_use;
        let missing = |own| with_ports(own).missing(wanted.clone()).iter().map(Rule::to_string).collect::<Vec<_>>();
        let expected = ["port 2379-2380/tcp", "port 2379/udp", "port 30000-30999/tcp", "port 31001-32767/tcp"];
        assert_eq!(missing("6000-7000/tcp 31000/tcp"), expected);
        assert_eq!(missing("2379/tcp 2380-65535/tcp 2379/udp"), [""; 0]);
    }

    #[test]
    fn a_rule_is_removed_with_the_words_that_have_added_it() {
        let rules: Vec<_> = Rules::parse(HOST).in_use.into_iter().collect();
        let removal = set_rules(&rules, false);
        for line in [
            "ufw delete allow 'Nginx Full'",
            "ufw route delete allow in on cni0",
            "change_firewalld --remove-masquerade",
        ] {
            assert!(removal.lines().any(|found| found == line), "{removal}");
        }
    }
}

//! Turns the entries of a layout into the files of a host.
//!
//! | placeholder | value |
//! |---|---|
//! | `{name}`, `{fqdn}`, `{address}`, `{member}`, `{machine_id}` | of the host |
//! | `{number}` | its place among etcd's members, from 1 |
//! | `{server}` | API address that its kubelet uses |
//! | `{first}`, `{first_address}` | of the first master |
//! | `{etcd}`, `{endpoints}`, `{initial_cluster}` | version, client URLs and members of etcd |
//! | `{port}` | port of the API |
//! | `{servers}`, `{addresses}` | lines for the masters in the runbook's nginx.conf and openssl.conf |
//! | `{pem FILE}`, `{b64 FILE}` | a certificate or key, as it is or in base64 |
//! | `{sha1 PATH}` | checksum of an earlier file of the host |
//! | `{each GROUP}` | at the start of a line: repeats the line for each host of a [`Group`] |
//! | `{text NAME}` | as a line: one of the layout's `texts` |

use std::{
    cell::RefCell,
    collections::{BTreeMap, HashSet},
    fmt::Write as _,
    net::IpAddr,
    path::Path,
};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use bytes::Bytes;
use ring::digest::{SHA1_FOR_LEGACY_USE_ONLY, digest};

use super::{
    certificates,
    etcd::tools,
    files::{Entry, Kind},
    host::Host,
    kube::{self, layout::MADE, tokens},
    layouts::Other,
    pki::{LASTS, etcd_ca, etcd_leaf},
    roster::{Group, Roster},
    scenario::{FileSpec, Scenario},
};
use crate::cluster::{Node, Role};

/// Size of a simulated etcd program in bytes: large enough for a progress bar, small enough for 1000 hosts.
const BINARY: usize = 256 << 10;

pub struct Template<'a> {
    pub scenario: &'a Scenario,
    pub roster: &'a Roster,
    pub other: Option<&'a Other>,
    /// Certificates, keys, a token and etcd's programs, by file name.
    made: BTreeMap<String, Bytes>,
    /// Hosts share the memory of equal files.
    contents: RefCell<HashSet<Bytes>>,
}

impl<'a> Template<'a> {
    pub fn new(scenario: &'a Scenario, roster: &'a Roster, other: Option<&'a Other>) -> Result<Self, rcgen::Error> {
        // kubeadm signs other certificates for new masters. Here, all have the same, unless the layout describes its own.
        let masters = roster.group(if other.is_some() { Group::Planned } else { Group::Master });
        let addresses: Vec<_> = masters.iter().map(|master| master.address).collect();
        let mut made = kube::pki::make(&addresses, other.is_some(), scenario)?;
        made.extend(etcd_files(scenario, roster)?);
        let mut template = Self { scenario, roster, other, made, contents: RefCell::default() };
        for specs in other.iter().flat_map(|other| [&other.certificates, &other.etcd_certificates]) {
            let files = certificates::make(specs, &template)?;
            template.made.extend(files);
        }
        let key = template.made.get(other.and_then(|other| other.token_key.as_deref()).unwrap_or("sa.key"));
        let token = key.and_then(|key| tokens::stored(key, "kube-system", "default", "default-token-5xk7q"));
        template.made.insert("token".into(), token.unwrap_or_default().into());
        Ok(template)
    }

    /// Puts the files of an entry on a host.
    pub fn lay(&self, host: &mut Host, node: &Node, spec: &FileSpec) {
        if spec.only.is_some_and(|group| !self.roster.group(group).contains(&node)) {
            return;
        }
        for named in spec.each.map_or_else(|| vec![node], |group| self.roster.group(group)) {
            let Some(kind) = self.kind(host, named, spec) else { continue };
            let path = self.fill(&spec.path.to_string_lossy(), named);
            let entry = Entry {
                kind,
                mode: spec.mode(),
                owner: spec.owner(),
                mtime: host.files.now - jiff::SignedDuration::from_secs(MADE),
            };
            host.files.lay(Path::new(&path), entry);
        }
    }

    /// `None` for a program that this version of etcd lacks.
    fn kind(&self, host: &Host, node: &Node, spec: &FileSpec) -> Option<Kind> {
        if let Some(name) = spec.pki.as_ref().or(spec.program.as_ref()) {
            return self.made.get(&self.fill(name, node)).cloned().map(Kind::File);
        }
        let text = spec.text().map(|text| substitute(&self.fill(&text, node), |word| of_machine(host, word)));
        let Some(bytes) = text.map(Bytes::from).or_else(|| kube::layout::program(spec)) else {
            return Some(spec.link.clone().map_or(Kind::Dir, Kind::Link));
        };
        let mut contents = self.contents.borrow_mut();
        if let Some(same) = contents.get(&bytes) {
            return Some(Kind::File(same.clone()));
        }
        contents.insert(bytes.clone());
        Some(Kind::File(bytes))
    }

    pub fn fill(&self, text: &str, node: &Node) -> String {
        let mut out = String::new();
        for line in text.split_inclusive('\n') {
            out += &self.lines_for(line, node).unwrap_or_else(|| substitute(line, |word| self.value(word, node)));
        }
        out
    }

    /// `None` unless the line begins with `{each …}` or `{text …}`.
    fn lines_for(&self, line: &str, node: &Node) -> Option<String> {
        let (indent, rest) = line.split_once('{').filter(|(indent, _)| indent.trim().is_empty())?;
        let (word, rest) = rest.split_once('}')?;
        let lines: Vec<String> = match word.split_once(' ')? {
            ("each", group) => {
                let hosts = self.roster.group(serde_yaml::from_str(group).ok()?);
                hosts.into_iter().map(|host| self.fill(rest.trim_end(), host)).collect()
            }
            ("text", name) => self.fill(self.other?.texts.get(name)?, node).lines().map(str::to_owned).collect(),
            _ => return None,
        };
        Some(lines.iter().flat_map(|line| [indent, line, "\n"]).collect())
    }

    fn value(&self, word: &str, node: &Node) -> Option<String> {
        let cluster = &self.roster.cluster;
        let masters = &cluster.masters.keep;
        let members = || self.roster.group(Group::Member).into_iter();
        let port = cluster.ports.api;
        Some(match word {
            "name" => node.name.to_string(),
            "fqdn" => cluster.node_name(node),
            "address" => node.address.to_string(),
            "member" => self.member(node),
            "number" => (1 + members().take_while(|member| *member != node).count()).to_string(),
            "server" if node.role == Role::Worker => format!("https://127.0.0.1:{port}"),
            "server" => format!("https://{}:{port}", node.address),
            "first" => masters.first()?.name.to_string(),
            "first_address" => masters.first()?.address.to_string(),
            "etcd" => self.scenario.etcd.clone(),
            "endpoints" => join(members().map(|m| cluster.client_url(m)), ","),
            "initial_cluster" => join(members().map(|m| format!("{}={}", self.member(m), cluster.peer_url(m))), ","),
            "port" => port.to_string(),
            "servers" => join(masters.iter().map(|m| format!("server {}:{port};", m.address)), "\n                "),
            "addresses" => join(masters.iter().zip(4..).map(|(m, n)| format!("IP.{n} = {}", m.address)), "\n"),
            _ => match word.split_once(' ')? {
                ("b64", file) => STANDARD.encode(self.made.get(file)?),
                ("pem", file) => String::from_utf8_lossy(self.made.get(file)?).into(),
                _ => return None,
            },
        })
    }

    /// Name of the etcd member on a host.
    fn member(&self, node: &Node) -> String {
        let own = self.scenario.hosts.get(node.name.as_str()).and_then(|host| host.member.clone());
        own.unwrap_or_else(|| self.fill(self.other.and_then(|other| other.member.as_deref()).unwrap_or("{name}"), node))
    }
}

fn join(parts: impl Iterator<Item = String>, separator: &str) -> String {
    parts.collect::<Vec<_>>().join(separator)
}

/// Replaces the words in braces that have a value, inner ones first.
fn substitute(text: &str, value: impl Fn(&str) -> Option<String>) -> String {
    let mut out = String::new();
    for part in text.split_inclusive('}') {
        out += part;
        if let Some((before, word)) = out.strip_suffix('}').and_then(|open| open.rsplit_once('{'))
            && let Some(value) = value(word)
        {
            out.truncate(before.len());
            out += &value;
        }
    }
    out
}

/// Placeholders whose values are in the files of a host.
fn of_machine(host: &Host, word: &str) -> Option<String> {
    if word == "machine_id" {
        return Some(host.files.text("/etc/machine-id")?.trim().to_owned());
    }
    let bytes = host.files.read(word.strip_prefix("sha1 ")?.as_ref()).ok()?;
    let mut sum = String::new();
    for byte in digest(&SHA1_FOR_LEGACY_USE_ONLY, &bytes).as_ref() {
        let _ = write!(sum, "{byte:02x}");
    }
    Some(sum)
}

/// etcd's programs, and certificates that all members share.
fn etcd_files(scenario: &Scenario, roster: &Roster) -> Result<BTreeMap<String, Bytes>, rcgen::Error> {
    let ca = etcd_ca("Etcd-ca")?;
    let mut addresses: Vec<_> = roster.group(Group::Member).iter().map(|member| member.address).collect();
    addresses.push(IpAddr::from([127, 0, 0, 1]));
    if scenario.layout.is_some() {
        addresses.extend(roster.cluster.masters.add.iter().map(|master| master.address));
    }
    let mut files = BTreeMap::new();
    let leaf = |is_server| etcd_leaf(&ca, &addresses, is_server, scenario.certificates_last.unwrap_or(LASTS));
    for (name, pair) in [("ca", &ca), ("server", &leaf(true)?), ("peer", &leaf(true)?), ("client", &leaf(false)?)] {
        files.insert(format!("{name}.crt"), Bytes::from(pair.pem()));
        files.insert(format!("{name}.key"), Bytes::from(pair.key().serialize_pem()));
    }
    for program in ["etcd", "etcdctl", "etcdutl"] {
        // etcdutl exists since etcd 3.5.
        if program != "etcdutl" || scenario.etcd.as_str() >= "3.5" {
            files.insert(program.to_owned(), tools::binary(program, &scenario.etcd, BINARY));
        }
    }
    Ok(files)
}

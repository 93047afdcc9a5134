//! Makes the settings of a new member of etcd from those of an existing one.

use std::net::IpAddr;

use super::{EditError, Result, etcd_conf, etcd_yaml, renaming::Words, url_host};
use crate::cluster::HostName;

/// Flags with a list of URLs that contain the member's own address.
const OWN_URLS: [&str; 5] = [
    "listen-client-urls",
    "advertise-client-urls",
    "listen-peer-urls",
    "initial-advertise-peer-urls",
    "listen-metrics-urls",
];

/// How the variables of etcdctl begin.
const OF_CLIENT: &str = "ETCDCTL_";
const MEMBERS: &str = "initial-cluster";
const STATE: &str = "initial-cluster-state";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Syntax {
    /// Flags or variables, in a unit or an environment file.
    Words,
    /// The file of `--config-file`.
    Yaml,
}

impl Syntax {
    fn flag(self, text: &str, flag: &str) -> Result<Option<String>> {
        match self {
            Self::Words => etcd_conf::flag(text, flag),
            Self::Yaml => etcd_yaml::flag(text, flag),
        }
    }

    fn set(self, text: &str, flag: &str, value: &str) -> Result<String> {
        match self {
            Self::Words => etcd_conf::set_flag(text, flag, value),
            Self::Yaml => etcd_yaml::set_flag(text, flag, value),
        }
    }

    /// The text in which no mention of another member may remain, with the same line numbers.
    fn to_search(self, text: &str) -> String {
        match self {
            Self::Words => text
                .lines()
                .map(|line| if line.starts_with(OF_CLIENT) { "" } else { line })
                .collect::<Vec<_>>()
                .join("\n"),
            Self::Yaml => text.lines().map(before_comment).collect::<Vec<_>>().join("\n"),
        }
    }

    /// Sets or adds `initial-cluster-state`.
    pub fn set_state(self, text: &str, value: &str) -> Result<String> {
        match (self.flag(text, STATE)?, self) {
            (Some(_), _) => self.set(text, STATE, value),
            (None, Self::Words) => etcd_conf::insert_after(text, MEMBERS, STATE, value),
            (None, Self::Yaml) => etcd_yaml::with_key(text, STATE, value),
        }
    }
}

#[derive(Debug)]
pub struct NewMember<'a> {
    pub name: &'a str,
    pub host: &'a HostName,
    pub address: IpAddr,
    /// Names and peer URLs of all members, also of this one.
    pub members: &'a [(String, String)],
    /// Flags whose files have other names on this host, each with its path.
    pub files: &'a [(&'a str, String)],
}

/// The text with the name and addresses of the new member, the current members and state `existing`. Fails if any other
/// text still mentions the name or address of the `source`, except in a comment of YAML.
pub fn for_new_master(
    syntax: Syntax,
    text: &str,
    source: &HostName,
    address: IpAddr,
    new: &NewMember<'_>,
) -> Result<String> {
    let mut out = syntax.set(text, "name", new.name)?;
    for own in OWN_URLS {
        if let Some(urls) = syntax.flag(&out, own)? {
            let mine: Vec<_> = urls.split(',').map(|url| with_host(url, address, new.address)).collect();
            out = syntax.set(&out, own, &mine.join(","))?;
        }
    }
    for (flag, path) in new.files {
        out = syntax.set(&out, flag, path)?;
    }
    if syntax == Syntax::Words {
        out = with_own_client(&out, source, address, new);
    }
    let without_members = syntax.to_search(&syntax.set(&out, MEMBERS, "none")?);
    for needle in [address.to_string(), source.to_string()] {
        if let Some(line) = etcd_conf::leftover(&without_members, &needle) {
            return Err(EditError::Leftover { line, needle });
        }
    }
    syntax.set_state(&syntax.set(&out, MEMBERS, &etcd_conf::join(new.members))?, "existing")
}

/// Lets etcdctl use the member and the files of the new host. A list of members stays.
fn with_own_client(text: &str, source: &HostName, address: IpAddr, new: &NewMember<'_>) -> String {
    let own = Words::new([(source.to_string(), new.host.to_string()), (address.to_string(), new.address.to_string())]);
    let convert = |line: &str| {
        if line.starts_with(OF_CLIENT) && !line.contains(',') { own.replace(line) } else { line.to_owned() }
    };
    text.split_inclusive('\n').map(convert).collect()
}

fn before_comment(line: &str) -> &str {
    if line.starts_with('#') { "" } else { line.split_once(" #").map_or(line, |(code, _)| code) }
}

/// Replaces the host of a URL if it is `from`, or a DNS name other than `localhost`.
fn with_host(url: &str, from: IpAddr, to: IpAddr) -> String {
    let Some((scheme, rest)) = url.split_once("://") else { return url.to_owned() };
    let end = if rest.starts_with('[') { rest.find(']').map(|n| n + 1) } else { rest.find([':', '/']) };
    let (host, tail) = rest.split_at(end.unwrap_or(rest.len()));
    let address = host.trim_matches(['[', ']']).parse::<IpAddr>();
    if host == "localhost" || address.is_ok_and(|ip| ip != from) {
        return url.to_owned();
    }
    format!("{scheme}://{}{tail}", url_host(to))
}

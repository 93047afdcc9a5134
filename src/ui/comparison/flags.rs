//! Comparison of component flags. Each flag that differs gets a row.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::IpAddr,
};

use super::{
    Row,
    matrix::{compared, words},
};
use crate::{
    cluster::{Cluster, HostName},
    inspect::HostSeen,
    remote::clean,
};

/// Values by name, as in the file.
pub type Flags = BTreeMap<String, String>;

/// Rows for the flags that differ, and the number of the other flags. A host's own name and address count as equal on
/// all hosts. Hosts without flags are not compared.
pub fn rows(
    cluster: &Cluster,
    masters: &[(HostName, Option<&HostSeen>)],
    of: impl Fn(&HostSeen) -> Option<Flags>,
) -> (Vec<Row>, usize) {
    let general_of = |(name, seen): &(HostName, Option<&HostSeen>)| {
        let node = cluster.node(name)?;
        let own = Own { name: name.as_str(), node: cluster.node_name(node), address: node.address };
        let flags = of((*seen)?)?;
        Some(flags.into_iter().map(|(k, v)| (k.clone(), own.general(&k, &v))).collect())
    };
    let all: Vec<Option<Flags>> = masters.iter().map(general_of).collect();
    let names: BTreeSet<&String> = all.iter().flatten().flat_map(BTreeMap::keys).collect();
    let row = |name: &String| {
        let text = |v: &String| if v.is_empty() { trs!("empty").to_owned() } else { clean::line(v) };
        let value = |flags: &Flags| flags.get(name).map_or_else(|| trs!("not set").to_owned(), text);
        let values = all.iter().map(|flags| flags.as_ref().map(value));
        compared(format!("--{}", clean::line(name)), values, words("flag").symptom)
    };
    let (rows, alike): (Vec<Row>, Vec<Row>) = names.into_iter().map(row).partition(Row::differs);
    (rows, alike.len())
}

/// Names and address that only one host has.
struct Own<'a> {
    name: &'a str,
    node: String,
    address: IpAddr,
}

impl Own<'_> {
    /// Replaces the host's own names and address with placeholders.
    fn general(&self, flag: &str, value: &str) -> String {
        // The order of the endpoints does not matter.
        if matches!(flag, "initial-cluster" | "etcd-servers") {
            let mut members: Vec<&str> = value.split(',').collect();
            members.sort_unstable();
            return members.join(",");
        }
        // etcd reads this only at its first start. It differs between the founding members and those that joined later.
        if flag == "initial-cluster-state" {
            return "ONCE".to_owned();
        }
        if value == self.name || value == self.node {
            return "NAME".to_owned();
        }
        without(value, &self.address.to_string())
    }
}

/// Replaces a host's own address, unless it is a part of a longer word.
fn without(value: &str, own: &str) -> String {
    let mut out = String::new();
    let mut rest = value;
    while let Some(at) = rest.find(own) {
        let before = &rest[..at];
        let after = &rest[at + own.len()..];
        let whole = !before.ends_with(|c: char| c.is_alphanumeric() || c == '.')
            && !after.starts_with(|c: char| c.is_alphanumeric() || c == '.');
        out.push_str(before);
        out.push_str(if whole { "ADDRESS" } else { own });
        rest = after;
    }
    out + rest
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hosts_own_name_and_address_are_no_difference_and_a_longer_address_is_another() {
        let own = Own { name: "m1", node: "m1.example.com".into(), address: "10.0.0.1".parse().unwrap() };
        assert_eq!(own.general("name", "m1"), "NAME");
        assert_eq!(own.general("hostname-override", "m1.example.com"), "NAME");
        assert_eq!(
            own.general("x", "https://10.0.0.1:2379,https://127.0.0.1:2379"),
            "https://ADDRESS:2379,https://127.0.0.1:2379"
        );
        assert_eq!(own.general("x", "https://10.0.0.11:2379"), "https://10.0.0.11:2379");
        assert_eq!(own.general("initial-cluster", "b=2,a=1"), "a=1,b=2");
        let state = |value| own.general("initial-cluster-state", value);
        assert_eq!(state("new"), state("existing"), "who founded the cluster and who joined it");
    }
}

//! Replaces IP addresses in any text, and keeps the names that merely contain one.

use std::{
    collections::BTreeMap,
    net::{IpAddr, Ipv4Addr},
    ops::Range,
};

use super::renaming::is_of_cluster;

/// New addresses by the old ones.
pub type Moves = BTreeMap<IpAddr, IpAddr>;

/// The settings whose value is a name, even if it looks like an address. A Node with a new name would be a new Node.
const NAMES: [&str; 9] = [
    "name",
    "etcdname",
    "nodename",
    "hostnameoverride",
    "node",
    "cluster",
    "user",
    "currentcontext",
    "initialclustertoken",
];

pub fn rewrite(text: &str, moves: &Moves) -> String {
    let mut out = text.to_owned();
    for (range, address) in find(text).into_iter().rev() {
        if let Some(new) = moves.get(&address) {
            out.replace_range(range, &new.to_string());
        }
    }
    out
}

/// The addresses that a text uses as addresses.
pub fn used_in(text: &str) -> impl Iterator<Item = IpAddr> {
    find(text).into_iter().map(|(_, address)| address)
}

/// Whether an address is in one of these comma-separated networks.
pub fn is_in_networks(address: IpAddr, networks: &str) -> bool {
    let bits = |address| match address {
        IpAddr::V4(v4) => u128::from(v4.to_bits()) << 96,
        IpAddr::V6(v6) => v6.to_bits(),
    };
    let parse = |network: &str| {
        let (first, length) = network.trim().split_once('/')?;
        Some((first.parse::<IpAddr>().ok()?, length.parse::<u32>().ok()?))
    };
    let mut all = networks.split(',').filter_map(parse);
    all.any(|(first, length)| {
        first.is_ipv4() == address.is_ipv4() && (bits(first) ^ bits(address)).leading_zeros() >= length
    })
}

fn find(text: &str) -> Vec<(Range<usize>, IpAddr)> {
    let mut found = Vec::new();
    let mut at = 0;
    let is_inside = |c: char| c.is_alphanumeric() || ".:-_".contains(c);
    for piece in text.split_inclusive(|c| !is_inside(c)) {
        let word = piece.trim_end_matches(|c| !is_inside(c));
        if let Ok(address) = word.parse::<IpAddr>() {
            found.push((at..at + word.len(), address));
        } else {
            let mut start = at;
            for part in word.split(':') {
                found.extend(part.parse::<Ipv4Addr>().map(|address| (start..start + part.len(), address.into())));
                start += part.len() + 1;
            }
        }
        at += piece.len();
    }
    found.retain(|(range, _)| !is_name(&text[..range.start], &text[range.end..]));
    found
}

fn is_name(before: &str, after: &str) -> bool {
    let is_in_path = before.ends_with('/') && !before.ends_with("//");
    let is_member = after.starts_with("=http");
    // The flag or key is the last word before the value, which can be a list.
    let start = before.trim_end_matches(|c: char| c.is_alphanumeric() || ".,:/[]-".contains(c));
    let key = start.trim_end_matches(['=', ':', ' ', '"', '\'']);
    let key = key.rsplit(|c: char| !c.is_alphanumeric() && c != '-' && c != '_').next().unwrap_or_default();
    // kubeadm lists a flag as a name and a value on separate lines.
    let key = if key == "value" {
        start.lines().nth_back(1).and_then(|line| line.rsplit(' ').next()).unwrap_or(key)
    } else {
        key
    };
    let is_of_name = NAMES.contains(&key.replace(['-', '_'], "").to_lowercase().as_str()) && !before.ends_with("//");
    is_in_path
        || is_member
        || is_of_name
        || before.ends_with("system:node:")
        || is_of_cluster(key.trim_start_matches('-'))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn moved(text: &str) -> String {
        let pairs = [["10.0.0.11", "10.0.0.12"], ["10.0.0.12", "10.0.0.13"], ["fd00::11", "fd00::12"]];
        rewrite(text, &pairs.map(|pair| pair.map(|address| address.parse().unwrap()).into()).into())
    }

    #[test]
    fn whole_addresses_are_replaced_in_one_pass() {
        assert_eq!(
            moved("a=https://10.0.0.11:2380,b=https://10.0.0.12:2380"),
            "a=https://10.0.0.12:2380,b=https://10.0.0.13:2380"
        );
        assert_eq!(moved("10.0.0.11\tm1\n- 10.0.0.11\nIP:10.0.0.11"), "10.0.0.12\tm1\n- 10.0.0.12\nIP:10.0.0.12");
        assert_eq!(moved("server: https://[FD00:0::11]:6443"), "server: https://[fd00::12]:6443");
        assert_eq!(moved("10.0.0.11=https://10.0.0.11:2380"), "10.0.0.11=https://10.0.0.12:2380");
    }

    #[test]
    fn names_and_longer_addresses_stay() {
        for text in [
            "10.0.0.111 110.0.0.11 fd00::111",
            "--name=etcd-10.0.0.11 --hostname-override=10.0.0.11",
            "ETCD_NAME=\"10.0.0.11\"",
            "/ssl/10.0.0.11/key /ssl/10.0.0.11-kubelet.pem",
            "user: system:node:10.0.0.11",
            "- --service-account-issuer=https://10.0.0.11:6443",
            "--api-audiences=api,https://10.0.0.11:6443",
            "- name: service-account-issuer\n  value: https://10.0.0.11:6443",
        ] {
            assert_eq!(moved(text), text);
        }
    }

    #[test]
    fn networks_are_compared_by_their_prefix() {
        assert!(is_in_networks([10, 111, 0, 1].into(), "fd00::/8,10.96.0.0/12"));
        assert!(!is_in_networks([10, 112, 0, 1].into(), "::/0,10.96.0.0/12"));
    }
}

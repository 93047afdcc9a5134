//! DNS names of hosts.

use std::{collections::BTreeSet, net::IpAddr};

/// The names that etcd and its clients use for hosts, in lower case. A certificate can have one in place of the address.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct DnsNames(BTreeSet<(IpAddr, String)>);

impl DnsNames {
    pub fn add(&mut self, address: IpAddr, name: String) {
        self.0.insert((address, name));
    }

    pub fn of(&self, address: IpAddr) -> impl Iterator<Item = &str> {
        self.0.iter().filter(move |(known, _)| *known == address).map(|(_, name)| name.as_str())
    }

    /// An IPv4 address comes first.
    pub fn address_of(&self, name: &str) -> Option<IpAddr> {
        self.0.iter().find(|(_, known)| known == name).map(|(address, _)| *address)
    }
}

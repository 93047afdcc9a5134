//! DNS names of hosts.

use std::net::IpAddr;

/// The names that etcd and its clients use for hosts, in lower case. A certificate can have one in place of the address.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct DnsNames(Vec<(IpAddr, String)>);

impl DnsNames {
    pub fn add(&mut self, address: IpAddr, name: String) {
        let pair = (address, name);
        if let Err(place) = self.0.binary_search(&pair) {
            self.0.insert(place, pair);
        }
    }

    pub fn of(&self, address: IpAddr) -> impl Iterator<Item = &str> {
        self.0.iter().filter(move |(known, _)| *known == address).map(|(_, name)| name.as_str())
    }

    /// An IPv4 address comes first.
    pub fn address_of(&self, name: &str) -> Option<IpAddr> {
        self.0.iter().find(|(_, known)| known == name).map(|(address, _)| *address)
    }
}

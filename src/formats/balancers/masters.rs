//! The masters, as a file can name them.

use std::net::IpAddr;

/// A master with all of its names and addresses.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Master {
    /// Name in the cluster file.
    pub name: String,
    /// Address in the cluster file.
    pub address: IpAddr,
    /// Names that lead to it.
    pub names: Vec<String>,
    /// Addresses in all of its networks, without virtual ones.
    pub addresses: Vec<IpAddr>,
}

/// A change of the lists of masters.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ListChange {
    /// All masters. A list is known by them.
    pub known: Vec<Master>,
    pub add: Vec<Master>,
    pub remove: Vec<Master>,
}

/// Number of leading bits that two addresses have in common. `None` if their families differ.
fn common_bits(one: IpAddr, other: IpAddr) -> Option<u32> {
    match (one, other) {
        (IpAddr::V4(one), IpAddr::V4(other)) => Some((one.to_bits() ^ other.to_bits()).leading_zeros()),
        (IpAddr::V6(one), IpAddr::V6(other)) => Some((one.to_bits() ^ other.to_bits()).leading_zeros()),
        _ => None,
    }
}

fn is_in_word(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '.'
}

/// Offsets of an address in a text. `10.0.0.1` is not in `10.0.0.11`.
fn places(text: &str, address: &str) -> Vec<usize> {
    let is_whole =
        |at: &usize| !text[..*at].ends_with(is_in_word) && !text[at + address.len()..].starts_with(is_in_word);
    text.match_indices(address).map(|(at, _)| at).filter(is_whole).collect()
}

impl Master {
    /// Whether a name or an address leads to it.
    pub fn is(&self, host: &str) -> bool {
        match host.parse() {
            Ok(address) => self.addresses.contains(&address),
            Err(_) => self.names.iter().any(|name| name.eq_ignore_ascii_case(host.trim_end_matches('.'))),
        }
    }

    /// Its address in the network of `sample`, which is an address of one of the `others` or of an unknown host.
    pub fn address_like(&self, sample: IpAddr, others: &[Self]) -> IpAddr {
        if others.iter().any(|other| other.address == sample) {
            return self.address;
        }
        let closeness = |own: &IpAddr| (common_bits(*own, sample), *own == self.address);
        self.addresses.iter().copied().max_by_key(closeness).unwrap_or(self.address)
    }

    /// Like [`Self::address_like`]; `None` if it seems to have no address in that network.
    pub fn address_near(&self, sample: IpAddr, others: &[Self]) -> Option<IpAddr> {
        let address = self.address_like(sample, others);
        let is_near = common_bits(address, sample).is_some_and(|bits| bits >= if sample.is_ipv4() { 16 } else { 48 });
        (others.iter().any(|other| other.address == sample) || (is_near && address != self.address)).then_some(address)
    }

    /// Whether a text contains one of its addresses.
    pub fn is_in(&self, text: &str) -> bool {
        self.addresses.iter().any(|address| !places(text, &address.to_string()).is_empty())
    }

    /// A text of `source`, with the addresses of this master in place of those of `source`.
    pub fn in_place_of(&self, source: &Self, text: &str) -> String {
        let mut out = text.to_owned();
        for address in &source.addresses {
            let old = address.to_string();
            let new = self.address_like(*address, std::slice::from_ref(source)).to_string();
            for at in places(&out, &old).into_iter().rev() {
                out.replace_range(at..at + old.len(), &new);
            }
        }
        out
    }

    /// The same master without the names and addresses that one of the `others` has taken over.
    #[must_use]
    pub fn without_those_of(mut self, others: &[Self]) -> Self {
        self.names.retain(|name| !others.iter().any(|other| other.is(name)));
        self.addresses.retain(|address| !others.iter().any(|other| other.addresses.contains(address)));
        self
    }
}

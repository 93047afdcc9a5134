//! The hosts that a list in a file must have, and those that it must lose.

use std::net::IpAddr;

use super::renaming::Words;
use crate::cluster::Node;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Listed {
    /// Without its domain.
    pub name: String,
    pub address: IpAddr,
}

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Roster {
    pub listed: Vec<Listed>,
    /// A listed host can have the name or the address of one of them.
    pub gone: Vec<Listed>,
}

impl From<&Node> for Listed {
    fn from(node: &Node) -> Self {
        Self { name: node.name.plain().to_owned(), address: node.address }
    }
}

impl Listed {
    /// Whether this is its name, in any domain.
    pub fn is_named(&self, name: &str) -> bool {
        name.split('.').next() == Some(&self.name)
    }

    /// Whether a word is its name or its address.
    pub fn is(&self, word: &str) -> bool {
        self.is_named(word) || word.parse() == Ok(self.address)
    }

    /// A text about this host, with the name and address of another.
    pub fn rewritten_for(&self, other: &Self, text: &str) -> String {
        Words::new([(self.name.clone(), other.name.clone()), (self.address.to_string(), other.address.to_string())])
            .replace(text)
    }
}

impl Roster {
    pub fn of<'a>(listed: impl IntoIterator<Item = &'a Node>, gone: impl IntoIterator<Item = &'a Node>) -> Self {
        Self {
            listed: listed.into_iter().map(Listed::from).collect(),
            gone: gone.into_iter().map(Listed::from).collect(),
        }
    }

    /// Whether a name or an address is only that of a host that is gone.
    pub fn is_gone(&self, word: &str) -> bool {
        self.gone.iter().any(|host| host.is(word)) && !self.listed.iter().any(|host| host.is(word))
    }

    /// Hosts such as `m1` at 10.0.0.1.
    #[cfg(test)]
    pub(super) fn numbered(listed: &[u8], gone: &[u8]) -> Self {
        let host = |n: &u8| Listed { name: format!("m{n}"), address: [10, 0, 0, *n].into() };
        Self { listed: listed.iter().map(host).collect(), gone: gone.iter().map(host).collect() }
    }
}

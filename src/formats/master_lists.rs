//! Completes the lists of all masters in a file, and updates `--apiserver-count`. It renames nothing.

use std::net::IpAddr;

use super::{
    Result,
    roster::Listed,
    structured::with_host,
    values::{Changes, edit_lines, edit_structured, names, plain_key, whole_and_words},
};

/// Whether a setting lists etcd's members, even if the list is incomplete.
pub(super) fn lists_members(key: &str) -> bool {
    ["etcdservers", "etcdendpoints", "etcdhosts"].contains(&plain_key(key).as_str())
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Completion {
    /// The masters by which a list is recognized.
    pub existing: Vec<Listed>,
    pub new: Vec<IpAddr>,
}

impl Completion {
    /// Edits a JSON or YAML file.
    pub fn structured(&self, text: &str) -> Result<String> {
        edit_structured(text, |text, key| self.changes(text, key))
    }

    /// Like [`Self::structured`], for a client of all members: there, even a single member is an incomplete list.
    pub fn of_client(&self, text: &str) -> Result<String> {
        edit_structured(text, |text, key| whole_and_words(text, key, |value, key| self.value(value, key, true)))
    }

    /// Edits an environment file or a unit.
    pub fn lines(&self, text: &str) -> String {
        edit_lines(text, |text, key| self.changes(text, key))
    }

    fn changes(&self, text: &str, key: &str) -> Changes {
        whole_and_words(text, key, |value, key| self.value(value, key, false))
    }

    fn all(&self) -> impl Iterator<Item = IpAddr> {
        self.existing.iter().map(|master| master.address).chain(self.new.iter().copied())
    }

    /// With `needs_all`, a setting with a single member counts as a list, too.
    fn value(&self, value: &str, key: &str, needs_all: bool) -> Option<String> {
        if plain_key(key) == "apiservercount" {
            let count = self.all().count().to_string();
            return (value.parse::<usize>().is_ok() && value != count).then_some(count);
        }
        let has = |address: IpAddr| value.split(',').any(|one| names(one, address));
        let listed = self.existing.iter().filter(|master| has(master.address)).count();
        let has_all = listed == self.existing.len();
        // A list of members can lack those that were added later.
        let is_single = needs_all && listed == 1 && !value.contains(',');
        let is_list = if lists_members(key) { has_all || is_single || listed > 1 } else { has_all && listed > 1 };
        // A whole line has more after its list.
        let has_more = value.split(',').any(|one| one.trim_start().contains(|c: char| c.is_whitespace() || c == '"'));
        if !is_list || has_more {
            return None;
        }
        let master_in = |one| self.existing.iter().map(|master| master.address).find(|address| names(one, *address));
        let (like, from) = value.rsplit(',').find_map(|one| Some((one, master_in(one)?)))?;
        let missing: Vec<_> = self.all().filter(|to| !has(*to)).map(|to| with_host(like, from, to)).collect();
        (!missing.is_empty()).then(|| format!("{value},{}", missing.join(",")))
    }
}

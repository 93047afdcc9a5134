//! A list with one entry for each of thousands of hosts.

use std::{
    collections::HashMap,
    fmt,
    ops::{Deref, DerefMut},
    slice,
    sync::{Arc, OnceLock},
};

use super::HostName;

/// A `Vec` that finds an entry by its name without a scan. Clones share their entries until one of them changes.
#[derive(Clone)]
pub struct HostList<T>(Arc<Indexed<T>>);

#[derive(Clone)]
struct Indexed<T> {
    entries: Vec<T>,
    places: OnceLock<HashMap<HostName, usize>>,
}

impl<T: AsRef<HostName>> HostList<T> {
    /// The first entry with this name.
    pub fn named(&self, name: &HostName) -> Option<&T> {
        let index = || self.iter().enumerate().rev().map(|(place, entry)| (entry.as_ref().clone(), place)).collect();
        self.get(*self.0.places.get_or_init(index).get(name)?)
    }
}

impl<T> From<Vec<T>> for HostList<T> {
    fn from(mut entries: Vec<T>) -> Self {
        entries.shrink_to_fit();
        Self(Arc::new(Indexed { entries, places: OnceLock::new() }))
    }
}

impl<T> FromIterator<T> for HostList<T> {
    fn from_iter<I: IntoIterator<Item = T>>(entries: I) -> Self {
        Vec::from_iter(entries).into()
    }
}

impl<T> Default for HostList<T> {
    fn default() -> Self {
        Vec::new().into()
    }
}

impl<T> Deref for HostList<T> {
    type Target = Vec<T>;

    fn deref(&self) -> &Vec<T> {
        &self.0.entries
    }
}

impl<T: Clone> DerefMut for HostList<T> {
    fn deref_mut(&mut self) -> &mut Vec<T> {
        let own = Arc::make_mut(&mut self.0);
        own.places.take();
        &mut own.entries
    }
}

impl<'a, T> IntoIterator for &'a HostList<T> {
    type Item = &'a T;
    type IntoIter = slice::Iter<'a, T>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter()
    }
}

impl<'a, T: Clone> IntoIterator for &'a mut HostList<T> {
    type Item = &'a mut T;
    type IntoIter = slice::IterMut<'a, T>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter_mut()
    }
}

impl<T: PartialEq> PartialEq for HostList<T> {
    fn eq(&self, other: &Self) -> bool {
        self.0.entries == other.0.entries
    }
}

impl<T: Eq> Eq for HostList<T> {}

impl<T: fmt::Debug> fmt::Debug for HostList<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.entries.fmt(f)
    }
}

/// The error for a host name that is not among the `known` ones.
pub fn unknown_host(host: &str, known: &[String]) -> String {
    let meant = crate::lang::closest(host, known.iter().map(String::as_str));
    let known = known.join(", ");
    match meant {
        Some(meant) => tr!("unknown host {host}; did you mean {meant}? The cluster has {known}", host, meant, known),
        None => tr!("unknown host {host}; the cluster has {known}", host, known),
    }
}

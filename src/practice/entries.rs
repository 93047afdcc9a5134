//! The entries of a simulated disk. Thousands of workers have nearly the same, so equal ones share their memory.

use std::{
    collections::HashMap,
    ffi::OsString,
    path::{Path, PathBuf},
    sync::{Arc, LazyLock, Mutex, Weak},
};

use super::files::Entry;
use crate::remote::locked;

/// Number of paths at which [`LATEST`] is emptied.
const MOST_PATHS: usize = 4096;

/// For each path, the entry that any host got last.
static LATEST: LazyLock<Mutex<HashMap<OsString, Weak<Placed>>>> = LazyLock::new(Mutex::default);

#[derive(Debug)]
struct Placed {
    path: PathBuf,
    entry: Entry,
}

fn shared(path: PathBuf, entry: Entry) -> Arc<Placed> {
    let mut latest = locked(&LATEST);
    if let Some(same) = latest.get(path.as_os_str()).and_then(Weak::upgrade).filter(|other| other.entry == entry) {
        return same;
    }
    if latest.len() >= MOST_PATHS {
        latest.clear();
    }
    let new = Arc::new(Placed { path, entry });
    latest.insert(new.path.clone().into(), Arc::downgrade(&new));
    new
}

/// A map from paths to entries, sorted by path.
#[derive(Debug, Clone, Default)]
pub(super) struct Entries(Vec<Arc<Placed>>);

impl Entries {
    fn place(&self, path: &Path) -> Result<usize, usize> {
        self.0.binary_search_by(|placed| placed.path.as_path().cmp(path))
    }

    pub fn get_key_value(&self, path: &Path) -> Option<(&PathBuf, &Entry)> {
        let placed = &self.0[self.place(path).ok()?];
        Some((&placed.path, &placed.entry))
    }

    pub fn get(&self, path: &Path) -> Option<&Entry> {
        self.get_key_value(path).map(|(_, entry)| entry)
    }

    pub fn contains_key(&self, path: &Path) -> bool {
        self.place(path).is_ok()
    }

    /// The entry at this path, and all later ones.
    pub fn starting_at(&self, path: &Path) -> impl Iterator<Item = (&PathBuf, &Entry)> + use<'_> {
        let (Ok(first) | Err(first)) = self.place(path);
        self.0[first..].iter().map(|placed| (&placed.path, &placed.entry))
    }

    pub fn insert(&mut self, path: PathBuf, entry: Entry) {
        match self.place(&path) {
            Ok(place) => self.0[place] = shared(self.0[place].path.clone(), entry),
            Err(place) => self.0.insert(place, shared(path, entry)),
        }
    }

    pub fn remove(&mut self, path: &Path) -> Option<Entry> {
        let place = self.place(path).ok()?;
        Some(self.0.remove(place).entry.clone())
    }
}

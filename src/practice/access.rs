//! Direct access to the simulated time, faults and files.

use std::{path::Path, time::Duration};

use super::{
    Fault, Practice,
    files::{Errno, Files},
};
use crate::{cluster::HostName, remote::op::Owner};

impl Practice {
    /// Advances simulated time at once, without waiting.
    pub fn pass(&self, time: Duration) {
        self.with(|world| world.pass(time));
    }

    pub fn strike(&self, fault: &Fault) {
        self.with(|world| fault.strike(world, &self.cluster));
    }

    /// An independent cluster in the same state.
    #[must_use]
    pub fn fork(&self) -> Self {
        let (world, now) = self.with(super::world::World::kept);
        Self::of(self.cluster.clone(), world, now)
    }

    /// Reads a text file, named `HOST:PATH`.
    pub fn read_text(&self, file: &str) -> Result<String, String> {
        let (host, path) = file.split_once(':').unwrap_or((file, ""));
        self.with(|w| w.hosts.get(&HostName::new(host)).and_then(|h| h.files.text(path)))
            .ok_or_else(|| format!("{file}: no such file, or no text"))
    }

    /// Writes a text file, named `HOST:PATH`. An existing file keeps its owner and mode; a new one belongs to root.
    pub fn write_text(&self, file: &str, text: &str) -> Result<(), String> {
        self.change(file, |files, path| {
            let old = files.entry(path).map(|e| (e.mode, e.owner.clone()));
            let (mode, owner) = old.unwrap_or_else(|| (0o644, Owner::root()));
            files.put(path, text.to_owned().into(), mode, owner)
        })
    }

    /// Removes a file, named `HOST:PATH`.
    pub fn remove_file(&self, file: &str) -> Result<(), String> {
        self.change(file, Files::remove)
    }

    fn change(&self, file: &str, change: impl Fn(&mut Files, &Path) -> Result<(), Errno>) -> Result<(), String> {
        let (host, path) = file.split_once(':').unwrap_or((file, ""));
        self.with(|w| {
            let host = w.hosts.get_mut(&HostName::new(host)).ok_or("no such host")?;
            change(&mut host.files, Path::new(path)).map_err(Errno::words)
        })
        .map_err(|why| format!("{file}: {why}"))
    }
}

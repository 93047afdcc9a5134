//! Rule 3: remembers how banister found each thing and how it left it, over all runs of a procedure. The content decides
//! whether banister wrote a thing. Times are compared only for new Nodes, and for old run logs, which have no checksums.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::IpAddr,
};

use serde::{Deserialize, Serialize};

use super::{
    Identity, Sighting, Thing,
    state::{State, THERE},
};
use crate::cluster::HostName;

/// Clocks and file times are not exact. In seconds.
const INEXACT: i64 = 3;

/// Time in which a kubelet that a step has started registers its Node, in seconds.
const REGISTERS: i64 = 300;

/// A thing that a step is going to change.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Intended {
    #[serde(flatten)]
    pub thing: Thing,
    /// Checksum afterwards. `None` if it is not known in advance.
    pub sum: Option<String>,
}

/// A time in which banister made changes whose results no run log has.
#[derive(Debug, Clone)]
struct Unrecorded {
    /// A Node, or `None` for a run log without checksums: it can be anything.
    thing: Option<Thing>,
    from: i64,
    until: i64,
}

/// Whether an undo may replace or delete a thing.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Verdict {
    Ours,
    /// The run log has no checksum, and the thing was changed after the run. A person must decide.
    Doubtful,
    /// A step was interrupted while it changed the thing, and has not announced this content. A person must decide.
    Unannounced,
    Changed,
    /// The undo would delete it, but it is older than the change.
    Existed,
}

#[derive(Debug, Clone, Default)]
pub struct Ledger {
    /// Address of each host when it was first changed.
    pub(super) hosts: BTreeMap<String, IpAddr>,
    /// Why the run logs are not those of this cluster.
    pub(super) foreign: Option<String>,
    /// Checksums that banister left. `None` means that it deleted the thing.
    left: BTreeMap<Thing, Vec<Option<String>>>,
    /// Checksums that it found and had not left itself, oldest first.
    found: BTreeMap<Thing, Vec<Option<String>>>,
    /// Changes of the step that has no result yet, and when it began.
    pending: Option<(Vec<Intended>, i64)>,
    unrecorded: Vec<Unrecorded>,
    /// The things that an interrupted step was changing, without knowing their content in advance.
    interrupted: BTreeSet<Thing>,
}

impl Ledger {
    /// Notes that a run in this cluster has changed a host.
    pub fn changes(&mut self, host: &HostName, cluster: &Identity) {
        if let Some(address) = cluster.hosts.get(host.as_str()) {
            self.hosts.entry(host.to_string()).or_insert(*address);
        }
    }

    /// Notes why these run logs are of another cluster.
    pub fn is_foreign(&mut self, why: String) {
        self.foreign = Some(why);
    }

    /// A step begins. All times are seconds since the epoch.
    pub fn begins(&mut self, at: i64, found: &[Sighting], intended: &[Intended]) {
        self.ends_unseen(at);
        for Sighting { thing, state } in found {
            if state.sum.is_some() && self.was_written(thing, state) {
                self.leaves(thing.clone(), state.sum.clone());
            } else if !self.has_left(thing, state.sum.as_deref()) && !self.may_have_written(thing, state) {
                self.found.entry(thing.clone()).or_default().push(state.sum.clone());
            }
        }
        self.pending = Some((intended.to_vec(), at));
    }

    /// The running step is about to write this content.
    pub fn announces(&mut self, intended: &[Intended]) {
        for Intended { thing, sum } in intended {
            self.leaves(thing.clone(), sum.clone());
        }
    }

    /// The step has ended, and has changed these things.
    pub fn ends(&mut self, at: i64, changed: &[Sighting]) {
        if let Some((intended, _)) = &mut self.pending {
            // A kubelet that the step has started can register its node a moment later.
            intended.retain(|Intended { thing, sum }| match thing {
                Thing::Node { .. } => changed.iter().all(|seen| seen.thing != *thing),
                // A manifest that the step has edited and then started returns to this path when an undo stops its pod.
                Thing::File { path, .. } => {
                    sum.is_some() && path.extension().is_some_and(|end| end == "banister-parked")
                }
                _ => false,
            });
        }
        self.ends_unseen(at);
        for Sighting { thing, state } in changed {
            self.leaves(thing.clone(), state.sum.clone());
        }
    }

    /// If a step has begun, its results could not be read. `at` is the last time that it was known to run.
    pub fn ends_unseen(&mut self, at: i64) {
        let Some((intended, from)) = self.pending.take() else { return };
        for Intended { thing, sum } in intended {
            match sum {
                Some(sum) => {
                    self.leaves(thing, Some(sum));
                }
                None if matches!(thing, Thing::Node { .. }) => {
                    self.unrecorded.push(Unrecorded { thing: Some(thing), from, until: at + REGISTERS });
                }
                None => {
                    self.interrupted.insert(thing);
                }
            }
        }
    }

    fn leaves(&mut self, thing: Thing, sum: Option<String>) {
        if !self.has_left(&thing, sum.as_deref()) {
            self.left.entry(thing).or_default().push(sum);
        }
    }

    /// A step of a run log without checksums ran in this time.
    pub fn without_checksums(&mut self, from: i64, until: i64) {
        self.unrecorded.push(Unrecorded { thing: None, from, until });
    }

    pub(super) fn lacks_checksums(&self, thing: &Thing) -> bool {
        self.unrecorded.iter().any(|time| time.thing.is_none()) && !self.found.contains_key(thing)
    }

    pub(super) fn has_left(&self, thing: &Thing, sum: Option<&str>) -> bool {
        self.left.get(thing).is_some_and(|sums| sums.iter().any(|left| left.as_deref() == sum))
    }

    fn times<'a>(&'a self, thing: &'a Thing) -> impl Iterator<Item = &'a Unrecorded> {
        self.unrecorded.iter().filter(|time| time.thing.as_ref().is_none_or(|own| own.contains(thing)))
    }

    /// Whether an interrupted step was changing the thing, or a directory above it.
    fn was_interrupted(&self, thing: &Thing) -> bool {
        match thing {
            Thing::File { host, path } => path
                .ancestors()
                .any(|dir| self.interrupted.contains(&Thing::File { host: host.clone(), path: dir.into() })),
            _ => self.interrupted.contains(thing),
        }
    }

    /// A thing that banister has found with this checksum was not written by it.
    fn was_found(&self, thing: &Thing, state: &State) -> bool {
        self.found.get(thing).is_some_and(|sums| sums.contains(&state.sum))
    }

    fn may_have_written(&self, thing: &Thing, state: &State) -> bool {
        state.sum.is_some() && self.was_interrupted(thing) && !self.was_found(thing, state)
    }

    /// Whether replacing the thing loses no foreign content: it has none, or banister wrote the same on that host, and
    /// may have renamed or linked it.
    fn has_own_content(&self, thing: &Thing, now: &State) -> bool {
        match thing {
            _ if now.sum.as_deref().is_none_or(|sum| sum == THERE) => true,
            Thing::File { host, .. } => {
                let root = Thing::File { host: host.clone(), path: "/".into() };
                let mut on_host = self.left.range(&root..).take_while(|(file, _)| root.contains(file));
                on_host.any(|(_, sums)| sums.contains(&now.sum))
            }
            // Its peer URL identifies it, and nobody edits its ID.
            Thing::Member { .. } => true,
            Thing::Object { .. } | Thing::Node { .. } => false,
        }
    }

    /// Whether it was last changed while banister made a change without a recorded result.
    fn was_written(&self, thing: &Thing, state: &State) -> bool {
        let is_within = |time: &Unrecorded| {
            state.changed.is_none_or(|changed| (time.from - INEXACT..=time.until + INEXACT).contains(&changed))
        };
        !self.was_found(thing, state) && self.times(thing).any(is_within)
    }

    fn is_older(&self, thing: &Thing, now: &State) -> bool {
        let first = self.times(thing).map(|time| time.from - INEXACT).min();
        now.changed.zip(first).is_some_and(|(changed, first)| changed < first)
    }

    /// Judges an undo that deletes a thing.
    pub(super) fn may_delete(&self, thing: &Thing, now: &State) -> Verdict {
        // After banister has replaced its directory, the old file is in that backup.
        let found = if self.has_left(thing, None) { None } else { self.found.get(thing) };
        let found = found.map(Vec::as_slice).unwrap_or_default();
        let existed = match found {
            _ if now.sum.is_none() => return Verdict::Ours,
            [] => self.lacks_checksums(thing) && self.is_older(thing, now),
            all => all.iter().all(Option::is_some),
        };
        if existed {
            Verdict::Existed
        } else if thing.is_live() {
            Verdict::Ours
        } else if found.last().is_some_and(Option::is_some) {
            Verdict::Changed
        } else {
            self.may_replace(thing, now)
        }
    }

    /// Judges an undo that restores a thing from a backup with this checksum.
    pub(super) fn may_restore(&self, thing: &Thing, now: &State, backup: Option<&str>) -> Verdict {
        if now.sum.as_deref() == backup {
            return Verdict::Ours;
        }
        // Between two of banister's changes came another one, which the backup does not have.
        let last = self.found.get(thing).and_then(|sums| sums.last());
        if last.is_some_and(|last| last.as_deref() != backup) && !self.has_left(thing, backup) {
            return Verdict::Changed;
        }
        self.may_replace(thing, now)
    }

    /// Whether a thing is as banister left it.
    pub(super) fn may_replace(&self, thing: &Thing, now: &State) -> Verdict {
        let last = self.times(thing).map(|time| time.until + INEXACT).max();
        let is_unchanged = last.is_some_and(|last| now.changed.is_none_or(|changed| changed <= last));
        if self.has_left(thing, now.sum.as_deref()) || is_unchanged {
            Verdict::Ours
        } else if self.was_interrupted(thing) {
            if self.has_own_content(thing, now) { Verdict::Ours } else { Verdict::Unannounced }
        } else if self.lacks_checksums(thing) {
            Verdict::Doubtful
        } else {
            Verdict::Changed
        }
    }

    /// Whether a file of a replaced directory is the one that was there before.
    pub(super) fn has_found(&self, thing: &Thing, now: &State) -> bool {
        self.found.get(thing).and_then(|sums| sums.first()) == Some(&now.sum)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn file() -> Thing {
        Thing::file(&HostName::new("m1"), "/etc/a".as_ref())
    }

    fn state(sum: &str, changed: i64) -> State {
        State { sum: (!sum.is_empty()).then(|| sum.to_owned()), changed: Some(changed), ..State::default() }
    }

    /// Steps at the times 1000, 2000, … that find and leave these checksums. `None` is a step that was killed.
    fn after(steps: &[(&str, Option<&str>)]) -> Ledger {
        let mut ledger = Ledger::default();
        for (at, (found, left)) in (1000..).step_by(1000).zip(steps) {
            let seen = |sum| [Sighting { thing: file(), state: state(sum, 0) }];
            ledger.begins(at, &seen(found), &[Intended { thing: file(), sum: None }]);
            match left {
                Some(left) => ledger.ends(at, &seen(left)),
                None => {
                    ledger.announces(&[Intended { thing: file(), sum: Some("new".into()) }]);
                    ledger.ends_unseen(at);
                }
            }
        }
        ledger
    }

    #[test]
    fn a_file_is_restored_only_if_no_other_change_is_lost() {
        for (steps, now, verdict) in [
            (&[("old", Some("new"))][..], state("new", 1000), Verdict::Ours),
            (&[("old", Some("new"))], state("old", 5000), Verdict::Ours),
            (&[("old", Some("new"))], state("edited", 1000), Verdict::Changed),
            (&[("old", Some("new"))], state("", 1000), Verdict::Changed),
            (&[("old", Some("new")), ("new", Some("newer"))], state("newer", 2000), Verdict::Ours),
            (&[("old", Some("new")), ("edited", Some("newer"))], state("newer", 2000), Verdict::Changed),
            (&[("old", None)], state("new", 5000), Verdict::Ours),
            (&[("old", None)], state("edited", 1000), Verdict::Unannounced),
        ] {
            assert_eq!(after(steps).may_restore(&file(), &now, Some("old")), verdict, "{steps:?} {now:?}");
        }
    }

    #[test]
    fn a_file_is_deleted_only_if_banister_made_it() {
        for (steps, now, verdict) in [
            (&[("", Some("new"))][..], "new", Verdict::Ours),
            (&[("", Some("new")), ("new", Some("new"))], "new", Verdict::Ours),
            (&[("", Some("new"))], "edited", Verdict::Changed),
            (&[("old", Some("new"))], "new", Verdict::Existed),
            (&[("old", None)], "old", Verdict::Existed),
        ] {
            assert_eq!(after(steps).may_delete(&file(), &state(now, 1000)), verdict, "{steps:?} {now}");
        }
    }

    #[test]
    fn without_checksums_the_time_of_a_file_decides() {
        let mut ledger = Ledger::default();
        ledger.without_checksums(1000, 1010);
        let verdicts = [500, 1005, 1100].map(|changed| ledger.may_delete(&file(), &state("any", changed)));
        assert_eq!(verdicts, [Verdict::Existed, Verdict::Ours, Verdict::Doubtful]);
    }
}

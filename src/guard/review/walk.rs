//! Reads what a list of impacts touches, and passes each impact to the rules.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
};

use futures::StreamExt as _;

use crate::{
    cluster::HostName,
    guard::{
        Doubt, GuardError, Impact, Ledger, Site, Thing,
        state::{State, States},
    },
    inspect::{Finding, side_by_side},
    remote::{Reader, RemoteError, SecretBytes, etcd::Membership, op::Effect},
};

/// The step that the impacts are part of.
#[derive(Debug, Clone, Default)]
pub(in crate::guard) struct Terms {
    pub is_undo: bool,
    /// All impacts of its plan.
    pub impacts: Vec<Impact>,
    /// Their places in that list, by their hosts.
    places: BTreeMap<Option<HostName>, Vec<usize>>,
    /// Hosts whose etcd stops, by its question.
    pub stops_etcd: Vec<HostName>,
    /// Whether its question says that etcd and the API pause.
    pub announces_pause: bool,
}

impl Terms {
    pub fn new(is_undo: bool, impacts: Vec<Impact>, stops_etcd: Vec<HostName>, announces_pause: bool) -> Self {
        let mut places = BTreeMap::<_, Vec<_>>::new();
        for (place, impact) in impacts.iter().enumerate() {
            places.entry(impact.host().cloned()).or_default().push(place);
        }
        Self { is_undo, impacts, places, stops_etcd, announces_pause }
    }

    /// The impacts on one host, or else those through an API.
    pub fn on(&self, host: Option<&HostName>) -> impl Iterator<Item = &Impact> + use<'_> {
        self.places.get(&host.cloned()).into_iter().flatten().map(|place| &self.impacts[*place])
    }
}

/// Result of a review.
#[derive(Default)]
pub(in crate::guard) struct Judged {
    pub refusals: Vec<Finding>,
    pub doubts: Vec<Doubt>,
    /// Everything that was read.
    pub states: States,
    /// Hosts and APIs that could not be read. Their impacts were judged only in part.
    pub unread: Vec<GuardError>,
    /// IDs of the members that the impacts remove.
    pub removed: BTreeSet<u64>,
    /// Hosts whose member they remove.
    pub leaving: BTreeSet<HostName>,
    /// Hosts whose kubelet or control plane they stop.
    pub stopped: BTreeSet<HostName>,
}

pub(in crate::guard) struct Review<'a> {
    pub(super) site: &'a Site,
    pub(super) ledger: &'a Ledger,
    pub(super) terms: &'a Terms,
    /// Whether the impacts are about to happen. Otherwise, those before each one have not happened yet.
    pub(super) is_now: bool,
    /// Asks each question only once.
    pub(super) remote: Reader,
    pub(super) members: Option<Result<Membership, String>>,
    pub(super) judged: Judged,
}

/// The marker that says that a file did not exist when its backup was made.
pub(super) fn absent_marker(backup: &Path) -> PathBuf {
    backup.with_added_extension("absent")
}

/// The paths whose state the rules need for an effect.
fn paths_of(effect: &Effect) -> Vec<PathBuf> {
    match effect {
        Effect::Writes { path, backup, .. } => [Some(path), backup.as_ref()].into_iter().flatten().cloned().collect(),
        Effect::Restores { path, backup } => vec![path.clone(), backup.clone(), absent_marker(backup)],
        Effect::Deletes(path) | Effect::RestoresTree(path) => vec![path.clone()],
        _ => Vec::new(),
    }
}

impl<'a> Review<'a> {
    pub fn new(site: &'a Site, ledger: &'a Ledger, terms: &'a Terms, is_now: bool) -> Self {
        Self { site, ledger, terms, is_now, remote: site.remote.cached(), members: None, judged: Judged::default() }
    }

    /// `unchecked` are the hosts whose CA has to be read.
    pub async fn judge(mut self, impacts: &[Impact], unchecked: &BTreeSet<HostName>) -> Judged {
        let impacts: Vec<_> = impacts.iter().filter(|impact| self.site.matters(impact)).collect();
        let silent = self.read_hosts(&impacts, unchecked).await;
        if !self.judged.refusals.is_empty() {
            // The other rules would only describe the other cluster.
            return self.judged;
        }
        for impact in impacts {
            if impact.host().is_none_or(|host| !silent.contains(host))
                && let Err(error) = self.judge_one(impact).await
            {
                self.judged.unread.push(error);
            }
        }
        self.judged
    }

    /// Reads the CAs and files of all hosts in parallel. Returns the hosts that could not be read.
    async fn read_hosts(&mut self, impacts: &[&Impact], unchecked: &BTreeSet<HostName>) -> BTreeSet<HostName> {
        let mut paths: BTreeMap<_, BTreeSet<_>> = unchecked.iter().map(|host| (host, BTreeSet::new())).collect();
        for impact in impacts {
            if let Impact::OnHost(host, effect) = impact {
                paths.entry(host).or_default().extend(paths_of(effect));
            }
        }
        let site = self.site;
        let reads = paths.into_iter().map(|(host, paths)| async move {
            let ca = async { if unchecked.contains(host) { site.check_ca(host).await } else { Ok(None) } };
            (host.clone(), tokio::try_join!(ca, site.read_files(host, paths)))
        });
        let mut silent = BTreeSet::new();
        let mut results = side_by_side(reads);
        while let Some((host, read)) = results.next().await {
            match read {
                Ok((foreign, states)) => {
                    self.judged.refusals.extend(foreign);
                    self.judged.states.extend(states);
                }
                Err(error) => {
                    self.judged.unread.push(error.into());
                    silent.insert(host);
                }
            }
        }
        silent
    }

    async fn judge_one(&mut self, impact: &Impact) -> Result<(), GuardError> {
        match impact {
            Impact::OnHost(host, effect) => {
                self.check_voter(host, effect).await?;
                self.check_own_files(host, effect).await?;
                self.check_keys(host, effect).await?;
            }
            Impact::RemovesMember(key) => {
                self.check_own_object(impact).await?;
                self.check_removal(key).await;
            }
            Impact::PausesMember(id) => {
                let absent = self.site.observed.absent_members.clone();
                self.check_pause(*id, &absent).await;
            }
            Impact::ReplacesEtcd(replacement) => self.check_replacement(replacement).await?,
            Impact::ChangesNode { at, node } => self.check_node(at, node, false).await?,
            Impact::DeletesNode { at, node } => {
                self.check_node(at, node, true).await?;
                self.check_own_object(impact).await?;
            }
            Impact::ChangesObject { .. } | Impact::RestoresObject { .. } => self.check_own_object(impact).await?,
        }
        Ok(())
    }

    pub(super) fn refuse(&mut self, finding: Finding) {
        if !self.judged.refusals.contains(&finding) {
            self.judged.refusals.push(finding);
        }
    }

    /// State of a path from [`paths_of`].
    pub(super) fn state(&self, host: &HostName, path: &Path) -> State {
        self.judged.states.get(&Thing::file(host, path)).cloned().unwrap_or_default()
    }

    /// The file at this path, or the files below it.
    pub(super) fn files_at(&self, host: &HostName, path: &Path) -> Vec<(Thing, State)> {
        let root = Thing::file(host, path);
        let all = self.judged.states.range(&root..).take_while(|(thing, _)| root.contains(thing));
        let files = all.filter(|(thing, state)| state.sum.is_some() && (!state.is_dir || thing.is_live()));
        files.map(|(thing, state)| (thing.clone(), state.clone())).collect()
    }

    /// The path that is gone after an effect, if there is one now.
    pub(super) fn taken_away<'e>(&self, host: &HostName, effect: &'e Effect) -> Option<&'e Path> {
        let exists = |path: &Path| self.state(host, path).sum.is_some();
        match effect {
            Effect::Moves(path) | Effect::ReplacesTree(path) => Some(path),
            Effect::Deletes(path) | Effect::RestoresTree(path) if exists(path) => Some(path),
            Effect::Restores { path, backup } if exists(path) && !exists(backup) && exists(&absent_marker(backup)) => {
                Some(path)
            }
            _ => None,
        }
    }

    /// Content of a file that is small enough for a key or for settings.
    pub(super) async fn small_file(&self, host: &HostName, path: &Path) -> Result<Option<SecretBytes>, RemoteError> {
        let state = self.state(host, path);
        if state.is_dir || state.size > SMALL { Ok(None) } else { self.remote.on(host).secret(path).await }
    }
}

/// In bytes.
const SMALL: u64 = 256 << 10;

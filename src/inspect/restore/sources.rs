//! Finds each copy of etcd's data: members, data directories, snapshots and backups.

use std::{
    cmp::Reverse,
    collections::BTreeSet,
    fmt,
    io::SeekFrom,
    os::unix::fs::MetadataExt,
    path::{Path, PathBuf},
};

use futures::{StreamExt, future::join_all, stream};

use super::{
    LocalSnapshot, Request, Survivor,
    bolt::Database,
    contents::{Contents, FIRST_OBJECT, Founded, OldMember, Origin},
    file::File,
};
use crate::{
    backups,
    cluster::{Cluster, HostName},
    inspect::Checked,
    remote::{
        Reader, RemoteError,
        etcd::{EtcdLook, OwnStatus},
        script::databases::{DatabaseFile, has_sum},
    },
};

/// Of the files of one machine, only the newest ones are read.
const NEWEST: usize = 12;
const AT_ONCE: usize = 4;

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Place {
    /// An etcd that answers.
    Member(HostName),
    /// A directory with `snap` and `wal`.
    Data {
        host: HostName,
        dir: PathBuf,
    },
    Snapshot {
        host: HostName,
        path: PathBuf,
    },
    Here(LocalSnapshot),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Source {
    pub place: Place,
    /// In bytes.
    pub size: u64,
    /// Last change of its file, in seconds since the epoch.
    pub changed: i64,
    /// Whether an etcd runs or starts with it.
    pub is_current: bool,
    /// Or why it cannot be used.
    pub(super) contents: Result<Contents, String>,
}

impl Place {
    pub fn host(&self) -> Option<&HostName> {
        match self {
            Self::Member(host) | Self::Data { host, .. } | Self::Snapshot { host, .. } => Some(host),
            Self::Here(_) => None,
        }
    }
}

/// As `--snapshot` takes it.
impl fmt::Display for Place {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Member(host) => write!(f, "{host}:etcd"),
            Self::Data { host, dir: path } | Self::Snapshot { host, path } => write!(f, "{host}:{}", path.display()),
            Self::Here(file) => write!(f, "{}", file.path.display()),
        }
    }
}

impl Source {
    /// 0 if it cannot be used.
    pub fn revision(&self) -> i64 {
        self.contents.as_ref().map_or(0, |contents| contents.revision)
    }

    /// Of its last write, in seconds since the epoch.
    pub fn time(&self) -> i64 {
        self.contents.as_ref().ok().and_then(|contents| contents.renewed).unwrap_or(self.changed)
    }

    pub(super) fn members(&self) -> &[OldMember] {
        self.contents.as_ref().map_or(&[], |contents| &contents.members)
    }
}

/// All that is needed to find and read sources.
pub(super) struct Search<'a> {
    pub checked: &'a Checked,
    pub remote: &'a Reader,
    pub etcd: &'a EtcdLook,
    pub survivors: &'a [Survivor],
    pub request: &'a Request,
    /// Directory of the backups on this machine.
    pub local_dir: &'a Path,
    pub backups: &'a [backups::Listed],
    /// In seconds since the epoch.
    pub now: i64,
}

/// The backups in `dir`, and those with this CA beside it: a cluster has another name by its file than by each of its addresses.
pub(super) fn own_backups(dir: &Path, ca: &BTreeSet<String>) -> Vec<backups::Listed> {
    let beside = dir.parent().into_iter().flat_map(std::fs::read_dir).flatten().flatten().map(|entry| entry.path());
    let others = beside.filter(|other| other != dir).flat_map(|other| backups::list(&other));
    others.filter(|listed| !listed.summary.ca.is_disjoint(ca)).chain(backups::list(dir)).collect()
}

/// A source in a form that tells its keys.
pub(super) enum Opened<'a> {
    Member(&'a HostName),
    File(Database),
}

impl Request {
    /// The path in `--snapshot HOST:PATH`, if it names this host.
    fn path_on(&self, host: &HostName) -> Option<PathBuf> {
        Some(self.snapshot.as_ref()?.to_str()?.strip_prefix(host.as_str())?.strip_prefix(':')?.into())
    }

    /// The file of `--snapshot`, if it is on this machine.
    pub fn path_here(&self, cluster: &Cluster) -> Option<PathBuf> {
        let path =
            self.snapshot.as_ref().filter(|_| cluster.masters.all().all(|node| self.path_on(&node.name).is_none()))?;
        Some(std::path::absolute(path).unwrap_or_else(|_| path.clone()))
    }

    /// The source of `--snapshot`, as its [`Place`] is shown.
    pub(super) fn named(&self, cluster: &Cluster) -> Option<String> {
        let path = self.path_here(cluster).or_else(|| self.snapshot.clone())?;
        Some(path.to_string_lossy().trim_end_matches('/').to_owned())
    }
}

impl Search<'_> {
    /// The highest revision first. Of equal ones, the one that needs the least work.
    pub async fn find_sources(&self) -> Result<Vec<Source>, RemoteError> {
        let Checked { cluster, observed, .. } = self.checked;
        let reached = cluster.masters.all().filter(|node| observed.host(&node.name).is_some());
        let mut all = Vec::new();
        for found in join_all(reached.map(|node| self.find_on(&node.name))).await {
            all.extend(found?);
        }
        all.extend(self.find_here());
        let reads: Vec<_> =
            all.iter_mut().filter(|source| source.contents.is_ok()).map(|source| self.read(source)).collect();
        stream::iter(reads).buffer_unordered(AT_ONCE).count().await;
        all.sort_by_key(|source| {
            let can_serve =
                self.survivors.iter().any(|one| source.place.host() == Some(one.host()) && one.has_apiserver());
            Reverse((source.revision(), source.is_current, can_serve, matches!(source.place, Place::Member(_))))
        });
        Ok(all)
    }

    async fn find_on(&self, host: &HostName) -> Result<Vec<Source>, RemoteError> {
        let cluster = &self.checked.cluster;
        let data = &cluster.layout(host).etcd.data;
        let survivor = self.survivors.iter().find(|survivor| survivor.host() == host);
        let named = self.request.path_on(host).into_iter().flat_map(|path| [path.join("snap/db"), path]).collect();
        let files = self.remote.on(host).databases(data, &cluster.backup_dir, named).await?;
        let is_directory = |file: &DatabaseFile| files.iter().any(|other| other.path == file.path.join("snap/db"));
        let source = |DatabaseFile { path, size, changed }| {
            let is_current = survivor.is_some() && path == data.join("member/snap/db");
            let host = host.clone();
            let (place, contents) = match path.ancestors().nth(2).filter(|_| path.ends_with("snap/db")) {
                Some(dir) => {
                    let contents = survivor
                        .map(|_| Contents::default())
                        .ok_or_else(|| tr!("its host has no etcd; copy it to a master"));
                    (Place::Data { host, dir: dir.to_owned() }, contents)
                }
                None => (Place::Snapshot { host, path }, Ok(Contents::default())),
            };
            Source { place, size, changed, is_current, contents }
        };
        let mut sources: Vec<_> =
            files.iter().filter(|file| !is_directory(file)).take(NEWEST).cloned().map(source).collect();
        if let Some(status) = survivor.and_then(|survivor| survivor.status) {
            let file = sources.extract_if(.., |source| source.is_current).next().filter(|_| !status.has_leader);
            sources.insert(0, self.of_member(host, status, file.map_or(self.now, |file| file.changed)));
        }
        Ok(sources)
    }

    fn of_member(&self, host: &HostName, status: OwnStatus, changed: i64) -> Source {
        let listed = self
            .checked
            .observed
            .etcd
            .iter()
            .filter(|seen| seen.cluster_id == status.cluster)
            .flat_map(|seen| &seen.members);
        let members =
            listed.map(|m| OldMember { name: m.name.clone(), peer_urls: m.peer_urls.clone(), is_learner: m.learner });
        let contents =
            Contents { revision: status.revision, renewed: None, version: status.version, members: members.collect() };
        Source {
            place: Place::Member(host.clone()),
            size: status.size,
            changed,
            is_current: true,
            contents: Ok(contents),
        }
    }

    /// The backups, and the snapshots that banister has fetched before its changes.
    fn find_here(&self) -> Vec<Source> {
        let entries = |dir: &Path| std::fs::read_dir(dir).into_iter().flatten().flatten().map(|entry| entry.path());
        let below = entries(self.local_dir).flat_map(|path| entries(&path).chain([path]));
        let mut paths: Vec<_> =
            below.filter(|path| path.extension().is_some_and(|extension| extension == "db")).collect();
        paths.extend(self.backups.iter().map(|listed| listed.path.clone()));
        let changed = |path: &Path| std::fs::metadata(path).map_or(0, |file| file.mtime());
        paths.sort_by_key(|path| Reverse(changed(path)));
        paths.truncate(NEWEST);
        paths.extend(self.request.path_here(&self.checked.cluster).filter(|named| !paths.contains(named)));
        let source = |path: PathBuf| {
            let changed = changed(&path);
            let file = LocalSnapshot { path, identity: self.request.identity.clone() };
            let size = file.open().and_then(|mut open| open.seek(SeekFrom::End(0)).map_err(|e| e.to_string()));
            let contents = size.clone().map(|_| Contents::default());
            Source { place: Place::Here(file), size: size.unwrap_or(0), changed, is_current: false, contents }
        };
        paths.into_iter().map(source).collect()
    }

    pub async fn open<'s>(&self, place: &'s Place) -> Result<Opened<'s>, String> {
        let on_host = |host: &HostName, path| File::OnHost { remote: self.remote.clone(), host: host.clone(), path };
        let file = match place {
            Place::Member(host) => return Ok(Opened::Member(host)),
            Place::Data { host, dir } => on_host(host, dir.join("snap/db")),
            Place::Snapshot { host, path } => on_host(host, path.clone()),
            Place::Here(file) => File::Here(file.open()?),
        };
        Ok(Opened::File(Database::open(file).await?))
    }

    async fn read(&self, source: &mut Source) {
        let is_snapshot = !matches!(source.place, Place::Data { .. });
        source.contents = match self.open(&source.place).await {
            Ok(Opened::Member(_)) => return,
            Ok(Opened::File(database)) if source.size < database.size() => Err(tr!("it is cut off")),
            Ok(Opened::File(_)) if is_snapshot && !has_sum(source.size) => {
                Err(tr!("it has no checksum at its end: it is cut off, or a copy of member/snap/db"))
            }
            Ok(Opened::File(mut database)) => database.contents().await,
            Err(why) => Err(why),
        };
    }

    pub async fn origin(&self, place: &Place) -> Result<Origin, String> {
        match self.open(place).await? {
            Opened::File(mut database) => database.origin().await,
            Opened::Member(host) => {
                let namespace = self.etcd.own_value(host, FIRST_OBJECT).await;
                let founded =
                    namespace.map_or(Founded::Unknown, |found| found.as_deref().map_or(Founded::Never, Founded::of));
                Ok(Origin { founded, ..Origin::default() })
            }
        }
    }
}

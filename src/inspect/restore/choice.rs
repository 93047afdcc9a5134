//! Chooses the source: the one that the operator has named, or else the newest one of this cluster that is whole.

use std::collections::BTreeSet;

use futures::future::join_all;

use super::{
    Chosen, Place, Source,
    contents::{Founded, Origin},
    sources::Search,
    texts,
};
use crate::{backups, inspect::Finding};

/// Seconds for which a cluster counts as one that has started empty, if an older one has left a snapshot.
const YOUNG: i64 = 24 * 3600;
/// Seconds by which clocks and the last writes of members can differ.
const SAME_TIME: i64 = 600;

impl Search<'_> {
    /// Gives each source that it rejects the reason. `ca` are the fingerprints of this cluster's CAs.
    pub async fn choose(&self, sources: &mut [Source], ca: &BTreeSet<String>) -> Result<Chosen, Finding> {
        let origins = self.read_origins(sources, ca).await;
        self.reject_empty_starts(sources, &origins);
        if let Some(name) = self.request.named(&self.checked.cluster) {
            let found = sources.iter().find(|source| source.place.to_string() == name);
            let found =
                found.ok_or_else(|| texts::unusable(&name, trs!("it does not exist, or its host does not answer")))?;
            return verified(found).await.map_err(|why| texts::unusable(&name, &why));
        }
        reject_earlier_lines(sources, &origins);
        for at in 0..sources.len() {
            let checked = match &origins[at] {
                None if sources[at].contents.is_ok() => self.own_origin(&sources[at], ca).await.map(drop),
                _ => Ok(()),
            };
            match checked.and(verified(&sources[at]).await) {
                Ok(chosen) => return self.locked_backup(sources, ca, chosen.source.revision()).map_or(Ok(chosen), Err),
                Err(why) => sources[at].contents = Err(why),
            }
        }
        Err(self.locked_backup(sources, ca, 0).unwrap_or_else(texts::no_source))
    }

    /// Reads the origins that can decide: of the current data, of the named source, and of the best other one. Rejects those of
    /// other clusters.
    async fn read_origins(&self, sources: &mut [Source], ca: &BTreeSet<String>) -> Vec<Option<Origin>> {
        let named = self.request.named(&self.checked.cluster);
        let decides = |source: &Source| source.is_current || Some(source.place.to_string()) == named;
        let reads = sources
            .iter_mut()
            .map(|source| async move { if decides(source) { self.accept(source, ca).await } else { None } });
        let mut origins = join_all(reads.collect::<Vec<_>>()).await;
        for (source, origin) in sources.iter_mut().zip(&mut origins).filter(|(source, _)| !source.is_current) {
            if origin.is_none() {
                *origin = self.accept(source, ca).await;
            }
            if origin.is_some() {
                break;
            }
        }
        origins
    }

    async fn accept(&self, source: &mut Source, ca: &BTreeSet<String>) -> Option<Origin> {
        source.contents.as_ref().ok()?;
        self.own_origin(source, ca).await.map_err(|why| source.contents = Err(why)).ok()
    }

    /// A snapshot has no cluster ID. The CA in it tells its cluster, or else its members do.
    async fn own_origin(&self, source: &Source, ca: &BTreeSet<String>) -> Result<Origin, String> {
        let mut origin = self.origin(&source.place).await?;
        if let Place::Here(file) = &source.place
            && let Ok(backup) = backups::Backup::open(&file.path, file.identity.as_deref())
        {
            origin.ca.extend(backup.summary.ca);
        }
        let cluster = &self.checked.cluster;
        let own_urls = self.survivors.iter().flat_map(super::Survivor::peer_urls);
        let known: Vec<_> = own_urls.chain(cluster.masters.all().map(|node| cluster.peer_url(node))).collect();
        let mut urls = source.members().iter().flat_map(|member| &member.peer_urls);
        match (origin.ca.is_empty(), origin.ca.is_disjoint(ca)) {
            _ if source.is_current => Ok(origin),
            (false, true) => Err(tr!("it is of another cluster: it has another CA")),
            (true, _) if !urls.any(|url| known.contains(url)) => {
                Err(tr!("it is of another cluster: it has none of these masters"))
            }
            _ => Ok(origin),
        }
    }

    /// An etcd whose data directory is lost can start empty, and an apiserver fills it with a new cluster.
    fn reject_empty_starts(&self, sources: &mut [Source], origins: &[Option<Origin>]) {
        let founded = |origin: &Option<Origin>| origin.as_ref().map_or(Founded::Unknown, |origin| origin.founded);
        let times =
            origins.iter().filter_map(|origin| if let Founded::At(time) = founded(origin) { Some(time) } else { None });
        let first = times.min();
        let highest = sources.iter().map(Source::revision).max().unwrap_or(0);
        for (source, origin) in sources.iter_mut().zip(origins).filter(|(source, _)| source.is_current) {
            let is_empty = match founded(origin) {
                Founded::Unknown => false,
                Founded::Never => first.is_some() || (source.revision() <= 1 && highest > 1),
                Founded::At(time) => Some(time) > first && self.now - time < YOUNG,
            };
            if is_empty {
                source.contents = Err(tr!("etcd has started empty here, after its data was lost"));
            }
        }
    }

    /// Blocks if a backup that cannot be opened is newer than this revision: it can only lack its key.
    fn locked_backup(&self, sources: &[Source], ca: &BTreeSet<String>, revision: i64) -> Option<Finding> {
        let mut newer = self.backups.to_vec();
        newer.retain(|listed| listed.summary.revision > revision && !listed.summary.ca.is_disjoint(ca));
        let name = newer.iter().max_by_key(|listed| listed.summary.revision)?.path.display().to_string();
        let source = sources.iter().find(|source| source.place.to_string() == name && source.size == 0)?;
        Some(texts::unusable(&name, source.contents.as_ref().err()?))
    }
}

/// A new installation, or a restore by hand, lets the revisions begin again. Then an old file has a higher one than the current data.
fn reject_earlier_lines(sources: &mut [Source], origins: &[Option<Origin>]) {
    let Some(at) = sources.iter().position(|source| source.is_current && source.contents.is_ok()) else { return };
    let founded = origins[at].as_ref().map(|origin| origin.founded);
    let time = sources[at].time();
    for source in sources[..at].iter_mut().filter(|source| source.contents.is_ok()) {
        if source.time() < time - SAME_TIME || matches!(founded, Some(Founded::At(founded)) if source.time() < founded)
        {
            source.contents = Err(tr!("it has a higher revision than the current data, but is older"));
        }
    }
}

async fn verified(source: &Source) -> Result<Chosen, String> {
    source.contents.as_ref()?;
    let sha256 = match &source.place {
        Place::Here(file) => Some(file.verify(source.size).await?),
        _ => None,
    };
    Ok(Chosen { source: source.clone(), sha256, loss: String::new() })
}

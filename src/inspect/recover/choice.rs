//! Chooses the objects of a snapshot that a request is about. The choice depends on the snapshot alone, so a repeated command
//! makes the same one.

use std::collections::{BTreeMap, BTreeSet};

use super::{
    Id, Request,
    archive::{Archive, Life},
    item::{has_selector, is_derived, owners, uid},
    sources::{Reach, Version},
};

#[derive(Default)]
pub(super) struct Chosen {
    pub objects: BTreeMap<Id, Version>,
    /// The objects that were deleted shortly before their namespace.
    pub earlier: Vec<Id>,
    /// The unfinished Jobs that were not named.
    pub jobs: Vec<Id>,
    /// The other objects of the namespace, if some were named.
    pub neighbors: BTreeMap<Id, Version>,
}

impl Chosen {
    /// Controllers keep writing while a namespace terminates. Its pods go first, so its workloads end without a ready pod.
    fn rewind(&mut self, archive: &Archive, revision: i64) {
        for (id, version) in self.objects.iter_mut().filter(|(id, _)| !id.namespace.is_empty()) {
            if let (Some(Ok(old)), Ok(last)) = (archive.before(id, revision), version)
                && uid(&old) == uid(last)
            {
                *last = old;
            }
        }
    }
}

struct Choice<'a> {
    archive: &'a Archive,
    reach: Reach,
    /// The namespace that is terminating. All of its objects count as deleted.
    ending: Option<&'a str>,
}

impl Choice<'_> {
    /// The version that counts, with the revision of its deletion. `None` for an object that a controller creates.
    fn version(&self, id: &Id) -> Option<(Version, i64)> {
        let Life { alive, deleted, .. } = self.archive.life(id);
        let alive = alive.filter(|_| self.reach != Reach::Deleted || self.ending == Some(&id.namespace));
        let deleted = deleted.filter(|_| self.reach != Reach::Alive).map(|one| (one.object, one.revision));
        let (version, revision) = alive.map(|version| (version, i64::MAX)).or(deleted)?;
        let service = id.service().and_then(|service| self.archive.life(&service).last()?.ok());
        let is_derived = service.is_some_and(|service| has_selector(&service))
            || version.as_ref().is_ok_and(|object| is_derived(id, object));
        (!is_derived).then_some((version, revision))
    }

    fn whole(&self, namespace: &Id, since: i64) -> Chosen {
        let mut chosen = Chosen::default();
        for id in self.archive.ids().filter(|id| id.namespace == namespace.name || *id == namespace) {
            match self.version(id) {
                Some((_, revision)) if revision < since => {
                    chosen.earlier.extend(self.archive.life(id).alive.is_none().then(|| id.clone()));
                }
                Some((version, _)) => drop(chosen.objects.insert(id.clone(), version)),
                None => {}
            }
        }
        chosen
    }

    /// The named objects, and those that were deleted together with them. `None` if one of the former is missing.
    fn named(&self, request: &Request) -> Option<Chosen> {
        let mut objects = BTreeMap::new();
        let mut since = i64::MAX;
        // A backup that was taken right after the deletion has the object in its history.
        let wider = Self { reach: if self.reach == Reach::Alive { Reach::Both } else { self.reach }, ..*self };
        for named in &request.objects {
            let mut ids: Vec<_> = self.archive.ids().filter(|id| named.matches(id)).collect();
            // Like kubectl, prefer a built-in kind to a custom one of the same name.
            ids.sort_by_key(|id| id.is_custom());
            let (id, (version, revision)) = ids.into_iter().find_map(|id| Some((id, wider.version(id)?)))?;
            since = since.min(revision);
            objects.insert(id.clone(), version);
        }
        let others = self.archive.ids().filter(|id| !id.namespace.is_empty() && !objects.contains_key(id));
        let choice = if since == i64::MAX { self } else { &wider };
        let mut others: BTreeMap<_, _> = others.filter_map(|id| Some((id.clone(), choice.version(id)?))).collect();
        loop {
            let uids: BTreeSet<_> = objects.values().flatten().map(|object| uid(object).to_owned()).collect();
            let depends = |id: &Id, (version, revision): &mut (Version, i64)| {
                let mut owners = version.iter().flat_map(owners).filter_map(|owner| owner["uid"].as_str());
                *revision >= since && (request.names_definition_of(id) || owners.any(|owner| uids.contains(owner)))
            };
            let count = objects.len();
            objects.extend(others.extract_if(.., depends).map(|(id, (version, _))| (id, version)));
            if objects.len() == count {
                let neighbors = others.into_iter().map(|(id, (version, _))| (id, version)).collect();
                return Some(Chosen { objects, neighbors, ..Chosen::default() });
            }
        }
    }
}

/// `None` if the snapshot does not have what the request is about, or has only a part of it.
pub(super) fn choose(archive: &Archive, reach: Reach, request: &Request) -> Option<Chosen> {
    let id = Id::of_cluster("namespaces", request.namespace.as_deref().unwrap_or_default());
    let namespace = archive.life(&id);
    let ending = namespace.is_ending.then_some(id.name.as_str());
    let began = namespace.deleted.as_ref().filter(|deleted| deleted.has_beginning).map(|deleted| deleted.revision);
    let mut chosen = if request.objects.is_empty() {
        let reach = if namespace.alive.is_none() { Reach::Deleted } else { reach };
        let since = match namespace.deleted.filter(|_| reach == Reach::Deleted) {
            // Some of its objects were deleted before the last compaction.
            Some(deleted) if !deleted.has_beginning => return None,
            Some(deleted) if !request.includes_earlier => deleted.revision,
            None if namespace.alive.is_none() => return None,
            _ => 0,
        };
        Choice { archive, reach, ending }.whole(&id, since)
    } else {
        Choice { archive, reach, ending }.named(request)?
    };
    if let Some(revision) = began {
        chosen.rewind(archive, revision);
    }
    let is_unnamed_job =
        |id: &Id, _: &mut Version| id.resource == "jobs" && !request.objects.iter().any(|one| one.matches(id));
    chosen.jobs = chosen.objects.extract_if(.., is_unnamed_job).map(|(id, _)| id).collect();
    let is_found = !chosen.objects.is_empty() || !chosen.jobs.is_empty();
    chosen.objects.retain(|id, _| !request.except.iter().any(|named| named.matches(id)));
    is_found.then_some(chosen)
}

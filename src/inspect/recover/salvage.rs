//! Decides a recovery: its source, its objects, and what the operator has to know before it.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use super::{
    Blocked, Id, Item, Live, Rebind, Replacement, Request, Search,
    archive::Archive,
    choice::{Chosen, choose},
    id::DEFINITIONS,
    item::{owners, remove, uid},
    replace, services,
    sources::{Reach, Source},
    texts::{blocked, finding, note},
    versions::modernize,
    volumes,
    warnings::Review,
};
use crate::{
    inspect::{Code, Finding, Severity},
    lang::{age, some_of},
    remote::{etcd::Version, kube::StoredObject, script::shell::qp},
};

#[derive(Debug)]
pub struct Salvage {
    /// The objects that are missing or that an earlier run has recovered, in the order of their creation.
    pub items: Vec<Arc<Item>>,
    pub rebinds: Vec<Rebind>,
    pub replacements: Vec<Arc<Replacement>>,
    pub findings: Vec<Finding>,
    /// The state that it was planned from.
    pub live: Live,
}

/// A source that has the wanted objects.
struct Found<'s> {
    source: &'s Source,
    archive: Archive,
    chosen: Chosen,
}

impl Salvage {
    pub fn missing(&self) -> impl Iterator<Item = &Item> {
        self.items.iter().map(|item| &**item).filter(|item| self.live.lacks(item))
    }

    pub async fn plan(search: &Search<'_>, request: &Request) -> Result<Self, Blocked> {
        // It also has what a replacement overwrites.
        let needs_history = request.snapshot.is_none() || request.replaces;
        let new = if needs_history { Some(search.save_history().await?) } else { None };
        let stored = match (&request.snapshot, &new) {
            (Some(path), _) => vec![search.named(path)],
            (None, new) => new.iter().flat_map(|new| search.stored(new)).collect(),
        };
        let sources = new.iter().filter(|_| request.snapshot.is_none()).chain(&stored).collect();
        let found = find(search, request, sources).await;
        let is_of_history = found.as_ref().is_ok_and(|found| found.source.is_new());
        let mut planned = match found {
            Ok(found) => Box::pin(found.decide(search, request)).await,
            Err(blocked) => Err(blocked),
        };
        let Some(new) = new else { return planned };
        // After a blocker, the operator needs time, and the history would be gone by then.
        let is_source = is_of_history && !planned.as_ref().is_ok_and(|salvage| salvage.missing().next().is_none());
        let replacing = planned.as_mut().ok().filter(|salvage| !salvage.replacements.is_empty());
        search.tidy(&new, is_source || replacing.is_some());
        if let Some(salvage) = replacing {
            salvage.findings.push(note(
                &tr!("{n} object that exists gets its old content"
                    | "{n} objects that exist get their old content" % salvage.replacements.len()),
                trs!("That discards their later changes."),
                &tr!(
                    "To get those back, recover the objects again with `--replace --snapshot {path}`.",
                    path = qp(&new.path)
                ),
            ));
        }
        planned
    }
}

async fn find<'s>(search: &Search<'_>, request: &Request, sources: Vec<&'s Source>) -> Result<Found<'s>, Blocked> {
    let mut unknown: Vec<_> = request.objects.iter().collect();
    for source in sources {
        let archive = Archive::read(search, source, request).await?;
        unknown.retain(|named| !archive.ids().any(|id| named.matches(id)));
        if let Some(chosen) = choose(&archive, source.reach, request) {
            return Ok(Found { source, archive, chosen });
        }
    }
    let wanted = match request.whole_namespace() {
        Some(name) => tr!("deleted objects of the namespace {name}", name),
        None if unknown.is_empty() => some_of(&request.objects),
        None => some_of(&unknown),
    };
    let what = match &request.snapshot {
        Some(path) => tr!("not found in {path}: {wanted}", path = path.display(), wanted),
        None => tr!(
            "not found in etcd's history or in the one backup on this machine: {wanted}"
                | "not found in etcd's history or in the {n} backups on this machine: {wanted}"
                    % search.backups().len(),
            wanted
        ),
    };
    let fix = if request.namespace.is_none() {
        trs!("Check the name, and add --namespace unless the object is cluster-scoped.")
    } else {
        trs!(
            "Check the names, and write out the kind of a custom resource. Or name a backup or an etcd snapshot with --snapshot."
        )
    };
    let why = trs!(
        "etcd keeps a deleted object for five to ten minutes. Objects that a controller creates, such as the pods of a Deployment, are never recovered."
    );
    Err(blocked(&what, why, fix))
}

impl Found<'_> {
    async fn decide(self, search: &Search<'_>, request: &Request) -> Result<Salvage, Blocked> {
        self.check_exceptions(request)?;
        let api = &search.api;
        let version = api.get("/version").await?;
        let minor = version["gitVersion"].as_str().and_then(Version::parse).map_or(u16::MAX, |version| version.1);
        let mut objects = self.readable(search).await?;
        let wanted: BTreeSet<_> = objects.keys().cloned().collect();
        self.add_prerequisites(&mut objects);
        for object in objects.values_mut() {
            modernize(object, minor);
        }
        let mut items = self.items(search, request, &objects);
        let live = Live::of(api, &items).await?;
        check_served(&items, &live)?;

        let mut findings = Vec::new();
        let rebinds = volumes::plan(api, &self.archive, &live, &mut items, &mut findings).await?;
        findings.extend(services::plan(api, &live, &mut items).await?);
        let existing = items.iter().filter(|item| wanted.contains(&item.id) && !live.lacks(item));
        let existing: Vec<_> = existing.filter_map(|item| objects.get_key_value(&item.id)).collect();
        let kept = existing.len();
        let replacements = if request.replaces { replace::plan(api, existing).await? } else { Vec::new() };
        items.retain(|item| live.lacks(item) || live.is_recovered(item));
        items.sort_by(|a, b| (a.tier, &a.place).cmp(&(b.tier, &b.place)));

        let missing: Vec<_> = items.iter().filter(|item| live.lacks(item)).collect();
        findings.insert(0, self.describe(search, missing.len(), kept - replacements.len()));
        let review = Review {
            search,
            request,
            archive: &self.archive,
            chosen: &self.chosen,
            objects: &objects,
            live: &live,
            missing,
            minor,
        };
        findings.extend(Box::pin(review.findings()).await?);
        let replacements = replacements.into_iter().map(Arc::new).collect();
        Ok(Salvage { items: items.into_iter().map(Arc::new).collect(), rebinds, replacements, findings, live })
    }

    /// After a typo, the object that was to be left out would return.
    fn check_exceptions(&self, request: &Request) -> Result<(), Blocked> {
        let unknown: Vec<_> =
            request.except.iter().filter(|named| !self.archive.ids().any(|id| named.matches(id))).collect();
        if unknown.is_empty() {
            return Ok(());
        }
        Err(blocked(
            &tr!("--except matches no object: {names}", names = some_of(&unknown)),
            trs!("An object that you meant to leave out would return."),
            trs!("Run the command with --dry-run and without --except to see the names."),
        ))
    }

    /// The chosen objects. One that cannot be read blocks the recovery, unless it exists.
    async fn readable(&self, search: &Search<'_>) -> Result<BTreeMap<Id, StoredObject>, Blocked> {
        let (mut objects, mut unreadable) = (BTreeMap::new(), Vec::new());
        for (id, version) in &self.chosen.objects {
            match version {
                Ok(object) => drop(objects.insert(id.clone(), object.clone())),
                Err(_) if unreadable.len() < 20 && search.api.raw(&id.place("v1").path()).await?.is_some() => {}
                Err(provider) => unreadable.push(format!("{id} ({provider})")),
            }
        }
        if unreadable.is_empty() {
            return Ok(objects);
        }
        Err(blocked(
            &tr!("cannot decrypt or decode: {objects}", objects = some_of(&unreadable)),
            trs!(
                "Neither the masters nor the source has the key, and banister cannot use a KMS. Without its Secrets, an operator may generate new passwords."
            ),
            trs!(
                "Name a backup that has the key with --snapshot. Or create these objects yourself, or leave them out with --except."
            ),
        ))
    }

    /// Adds the namespaces and the definitions without which the objects cannot exist.
    fn add_prerequisites(&self, objects: &mut BTreeMap<Id, StoredObject>) {
        let of = |id: &Id| [Id::of_cluster("namespaces", &id.namespace), Id::of_cluster(DEFINITIONS, &id.resource)];
        for id in objects.keys().flat_map(of).collect::<BTreeSet<_>>() {
            if let Some(Ok(object)) = self.archive.life(&id).last() {
                objects.entry(id).or_insert(object);
            }
        }
    }

    fn items(&self, search: &Search<'_>, request: &Request, objects: &BTreeMap<Id, StoredObject>) -> Vec<Item> {
        let place = |(id, object): (&Id, &StoredObject)| (uid(object).to_owned(), Some(id.place(object.api_version())));
        let mut places: BTreeMap<_, _> = objects.iter().map(place).collect();
        let nodes: BTreeSet<_> =
            search.observed.nodes.iter().flat_map(|seen| &seen.nodes).map(|node| &*node.name).collect();
        let item = |(id, old): (&Id, &StoredObject)| {
            let mut item = Item::new(id.clone(), old);
            for reference in owners(old) {
                let namesakes = self.archive.ids().filter(|other| {
                    reference["name"] == *other.name && (other.namespace.is_empty() || other.namespace == id.namespace)
                });
                let mut found = namesakes.filter_map(|other| {
                    let owner = self.archive.life(other).last()?.ok()?;
                    let group = |version: &str| version.split_once('/').map(|(group, _)| group.to_owned());
                    let is_it = reference["kind"] == owner.kind()
                        && reference["apiVersion"].as_str().and_then(group) == group(owner.api_version());
                    is_it.then(|| other.place(owner.api_version()))
                });
                let key = reference["uid"].as_str().unwrap_or_default().to_owned();
                let place = places.entry(key).or_insert_with(|| found.next()).clone();
                item.owners.extend(place.map(|place| (reference.clone(), place)));
            }
            let status = old.json.get("status").filter(|status| status.as_object().is_some_and(|all| !all.is_empty()));
            item.status = status.filter(|_| request.includes_status && id.is_custom()).cloned();
            if id.resource == "pods" && old.json["spec"]["nodeName"].as_str().is_some_and(|node| !nodes.contains(node))
            {
                remove(&mut item.object.json, "/spec", &["nodeName"]);
            }
            item
        };
        objects.iter().map(item).collect()
    }

    fn describe(&self, search: &Search<'_>, missing: usize, kept: usize) -> Finding {
        let Source { path, taken, reach, .. } = self.source;
        let source = match taken {
            _ if self.source.is_new() => tr!("etcd's history"),
            Some(taken) => {
                let age = age(search.now.as_second().abs_diff(taken.as_second()));
                tr!("{path} ({age} old)", path = path.display(), age)
            }
            None => path.display().to_string(),
        };
        let mut what =
            tr!("{n} missing object is in {source}" | "{n} missing objects are in {source}" % missing, source);
        if kept > 0 {
            what += &tr!("; {n} other exists, and stays as it is" | "; {n} others exist, and stay as they are" % kept);
        }
        let why = match reach {
            Reach::Deleted if self.source.is_new() && missing > 0 => tr!(
                "The history covers the last five to ten minutes. It is saved in {path}, so this command also works later.",
                path = path.display()
            ),
            Reach::Deleted => tr!("The history covers the last five to ten minutes."),
            Reach::Alive | Reach::Both => tr!("Changes that were made after this backup do not come back."),
        };
        let fix =
            trs!("--snapshot selects a different source, and --replace gives objects that exist their old content.");
        let is_complete = self.source.is_new() && self.chosen.objects.keys().any(Id::is_namespace);
        finding(Code::RecoverSource, if is_complete { Severity::Info } else { Severity::Warn }, &what, &why, fix)
    }
}

fn check_served(items: &[Item], live: &Live) -> Result<(), Blocked> {
    let defined = items.iter().filter(|item| item.id.resource == DEFINITIONS && live.lacks(item));
    let defined: BTreeSet<_> = defined.map(|item| &item.id.name).collect();
    let unserved = items.iter().filter(|item| !live.serves(item) && !defined.contains(&item.id.resource));
    let unserved: Vec<_> = unserved.map(|item| format!("{} ({})", item.id, item.object.api_version())).collect();
    if unserved.is_empty() {
        return Ok(());
    }
    Err(blocked(
        &tr!("the API does not serve the stored version of: {objects}", objects = some_of(&unserved)),
        trs!("banister cannot convert these objects to another version."),
        trs!("Leave them out with --except, and create them from your own manifests."),
    ))
}

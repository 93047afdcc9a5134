//! Connects claims to their volumes again. A snapshot has no volume data, so this decides whether that comes back.

use std::collections::BTreeMap;

use serde_json::Value;

use super::{
    Id, Item, Live,
    archive::Archive,
    item::remove,
    texts::{loss, note},
};
use crate::{
    inspect::Finding,
    lang::some_of,
    remote::{
        clean,
        kube::{KubeError, KubeLook},
    },
};

pub(super) const VOLUMES: &str = "persistentvolumes";

/// They belong to the provisioning of the old volume.
const OF_OLD_VOLUME: [&str; 3] = [
    "volume.beta.kubernetes.io/storage-provisioner",
    "volume.kubernetes.io/storage-provisioner",
    "volume.kubernetes.io/selected-node",
];

/// A volume that still exists, and the claim that returns to it.
#[derive(Debug, Clone)]
pub struct Rebind {
    pub volume: String,
    pub claim: Id,
}

#[derive(Debug, Clone)]
pub struct Volume {
    pub resource_version: String,
    pub is_retained: bool,
    claim: Option<Id>,
    /// Whether it names the UID of a claim, and so binds to no other one of the same name.
    pub has_claim_uid: bool,
    is_ending: bool,
}

impl Volume {
    pub fn of(volume: &Value) -> Self {
        let (meta, claim) = (&volume["metadata"], &volume["spec"]["claimRef"]);
        let id = |(namespace, name): (&str, &str)| Id {
            namespace: namespace.into(),
            resource: "persistentvolumeclaims".into(),
            name: name.into(),
        };
        Self {
            resource_version: meta["resourceVersion"].as_str().unwrap_or_default().into(),
            is_retained: volume["spec"]["persistentVolumeReclaimPolicy"].as_str().is_none_or(|own| own == "Retain"),
            claim: claim["namespace"].as_str().zip(claim["name"].as_str()).map(id),
            has_claim_uid: claim["uid"].is_string(),
            is_ending: meta["deletionTimestamp"].is_string(),
        }
    }

    pub async fn all(api: &KubeLook) -> Result<BTreeMap<String, Self>, KubeError> {
        let read = |one: &Value| Some((one["metadata"]["name"].as_str()?.to_owned(), Self::of(one)));
        Ok(api.list("/api/v1/persistentvolumes", read).await?.into_iter().collect())
    }

    /// Whether this claim can bind to it.
    pub fn awaits(&self, claim: &Id) -> bool {
        !self.is_ending && self.claim.as_ref().is_none_or(|own| own == claim)
    }
}

impl Rebind {
    pub fn path(&self) -> String {
        Id::of_cluster(VOLUMES, &self.volume).place("v1").path()
    }
}

/// Edits the missing claims, and adds the deleted volumes that have kept their data.
pub(super) async fn plan(
    api: &KubeLook,
    archive: &Archive,
    live: &Live,
    items: &mut Vec<Item>,
    findings: &mut Vec<Finding>,
) -> Result<Vec<Rebind>, KubeError> {
    let is_involved = items.iter().any(|item| item.volume().is_some());
    let volumes = if is_involved { Volume::all(api).await? } else { BTreeMap::new() };
    let named: Vec<_> = items.iter().filter(|item| item.id.resource == VOLUMES).map(|item| item.id.clone()).collect();
    let (mut rebinds, mut added) = (Vec::new(), Vec::new());
    let (mut lost, mut endangered, mut displaced) = (Vec::new(), Vec::new(), Vec::new());
    for item in items.iter_mut() {
        let Some(name) = item.volume().map(str::to_owned) else { continue };
        let (id, volume) = (Id::of_cluster(VOLUMES, &name), volumes.get(&name));
        let usable = volume.filter(|volume| volume.awaits(&item.id));
        if !live.lacks(item) {
            let has_own = live.at(&item.place).is_some_and(|claim| claim.volume.as_ref() == Some(&name));
            displaced.extend(usable.filter(|_| !has_own).map(|_| format!("{} ({name})", item.id)));
            // A claim that has returned to an empty volume is not expected to bind to its old one.
            if !has_own {
                remove(&mut item.object.json, "/spec", &["volumeName"]);
            }
        } else if let Some(volume) = usable {
            endangered.extend((!volume.is_retained).then(|| clean::line(&name)));
            rebinds.push(Rebind { volume: name, claim: item.id.clone() });
        } else if volume.is_none() && named.contains(&id) {
            // The volume returns as an object of its own.
        } else if let Some(Ok(old)) = archive.life(&id).last().filter(|_| volume.is_none())
            && Volume::of(&old.json).is_retained
        {
            added.push(Item::new(id, &old));
        } else {
            remove(&mut item.object.json, "/spec", &["volumeName"]);
            remove(&mut item.object.json, "/metadata/annotations", &OF_OLD_VOLUME);
            lost.push(format!("{} ({name})", item.id));
        }
    }
    items.append(&mut added);
    for item in items.iter_mut().filter(|item| item.id.resource == VOLUMES && live.lacks(item)) {
        let old = Volume::of(&item.object.json);
        endangered.extend((!old.is_retained).then(|| clean::line(&item.id.name)));
        let claim = match &old.claim {
            Some(claim) => api.find(&claim.place("v1").path()).await?,
            None => None,
        };
        let Some(spec) = item.object.json.get_mut("spec").filter(|spec| spec.is_object()) else { continue };
        spec["persistentVolumeReclaimPolicy"] = "Retain".into();
        // A claim that has outlived its volume binds to it again only by its UID.
        let stays = |claim: Value| {
            claim["metadata"]["uid"] == spec["claimRef"]["uid"] && claim["metadata"]["deletionTimestamp"].is_null()
        };
        if !claim.is_some_and(stays) {
            remove(spec, "/claimRef", &["uid", "resourceVersion"]);
        }
    }
    findings.extend(report(&lost, &endangered, &displaced));
    Ok(rebinds)
}

fn report(lost: &[String], endangered: &[String], displaced: &[String]) -> impl Iterator<Item = Finding> {
    let lost = (!lost.is_empty()).then(|| {
        loss(
            &tr!("the data of these claims cannot come back: {claims}", claims = some_of(lost)),
            trs!("Their volumes were deleted, or belong to other claims now. Each claim gets a new, empty volume."),
            trs!("Restore the data from a backup of your storage. To do that before an application starts, leave out its workload with --except."),
        )
    });
    let endangered = (!endangered.is_empty()).then(|| {
        loss(
            &tr!(
                "the reclaim policy of these volumes may already have destroyed their data: {volumes}",
                volumes = some_of(endangered)
            ),
            trs!("banister sets the policy to Retain, and leaves it that way."),
            trs!("Check the data after the recovery."),
        )
    });
    let displaced = (!displaced.is_empty()).then(|| {
        note(
            &tr!("these claims exist again, but without their old volumes: {claims}", claims = some_of(displaced)),
            trs!("The old volumes still exist, and the applications do not see their data."),
            trs!("To return to an old volume, stop the application, delete the new claim, and run again."),
        )
    });
    [lost, endangered, displaced].into_iter().flatten()
}

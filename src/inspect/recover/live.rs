//! What the API has now at the places of the objects that return.

use std::collections::{BTreeMap, BTreeSet};

use futures::{StreamExt as _, TryStreamExt as _, stream};
use serde_json::{Value, json};

use super::{
    Id, Item, Place,
    item::{MARK, list, ready_pods},
};
use crate::remote::kube::{KubeError, KubeLook, encoded};

/// The number of requests that run at once. It also limits the load on etcd.
pub const AT_ONCE: usize = 16;
/// Up to this number, the objects of one list are read one by one.
const FEW: usize = 3;

/// Runs requests side by side, and returns their results in order.
pub async fn all_at_once<T, E>(requests: Vec<impl Future<Output = Result<T, E>>>) -> Result<Vec<T>, E> {
    stream::iter(requests).buffered(AT_ONCE).try_collect().await
}

#[derive(Debug, Clone, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts about an object")]
pub(super) struct Present {
    pub uid: String,
    pub is_ending: bool,
    /// The UID of the object that it was recovered from.
    recovered: Option<String>,
    owners: Vec<Value>,
    has_applier: bool,
    has_status: bool,
    pub volume: Option<String>,
    is_bound: bool,
    ready: u64,
    desired: Option<u64>,
}

fn present(object: &Value) -> Option<(String, Present)> {
    let (meta, text) = (&object["metadata"], |value: &Value| value.as_str().map(str::to_owned));
    let present = Present {
        uid: text(&meta["uid"]).unwrap_or_default(),
        is_ending: meta["deletionTimestamp"].is_string(),
        recovered: text(&meta["annotations"][MARK]),
        owners: list(&meta["ownerReferences"]).to_vec(),
        has_applier: list(&meta["managedFields"]).iter().any(|manager| manager["operation"] == "Apply"),
        has_status: object["status"].as_object().is_some_and(|status| !status.is_empty()),
        volume: text(&object["spec"]["volumeName"]),
        is_bound: object["status"]["phase"] == "Bound",
        ready: ready_pods(object),
        desired: object["spec"]["replicas"].as_u64(),
    };
    Some((text(&meta["name"])?, present))
}

/// The objects by their list and their name. A list that the API does not serve is missing.
#[derive(Debug, Default)]
pub struct Live(BTreeMap<String, BTreeMap<String, Present>>);

fn namespace_of(id: &Id) -> Option<Place> {
    (!id.namespace.is_empty()).then(|| Id::of_cluster("namespaces", &id.namespace).place("v1"))
}

impl Live {
    /// Reads the places of these items, of their namespaces and of their owners.
    pub async fn of<'i>(api: &KubeLook, items: impl IntoIterator<Item = &'i Item>) -> Result<Self, KubeError> {
        let mut wanted = BTreeMap::<_, BTreeSet<_>>::new();
        for item in items {
            let owners = item.owners.iter().map(|(_, place)| place.clone());
            for Place { list, name } in owners.chain([item.place.clone()]).chain(namespace_of(&item.id)) {
                wanted.entry(list).or_default().insert(name);
            }
        }
        let mut reads = Vec::new();
        for (list, names) in &wanted {
            // kubectl's escape for the characters that separate selectors.
            let by_name = |name: &String| {
                format!(
                    "{list}?fieldSelector={}",
                    encoded(&format!("metadata.name={}", name.replace(',', "\\,").replace('=', "\\=")))
                )
            };
            let paths = if names.len() > FEW { vec![list.clone()] } else { names.iter().map(by_name).collect() };
            reads.extend(paths.into_iter().map(|path| Self::read_list(api, list, path)));
        }
        let mut live = Self::default();
        for (list, objects) in all_at_once(reads).await?.into_iter().flatten() {
            live.0.entry(list).or_default().extend(objects);
        }
        Ok(live)
    }

    async fn read_list(
        api: &KubeLook,
        list: &str,
        path: String,
    ) -> Result<Option<(String, Vec<(String, Present)>)>, KubeError> {
        match api.list(&path, present).await {
            Err(KubeError::Refused { status: 404, .. }) => Ok(None),
            objects => Ok(Some((list.into(), objects?))),
        }
    }

    pub(super) fn at(&self, place: &Place) -> Option<&Present> {
        self.0.get(&place.list)?.get(&place.name)
    }

    pub(super) fn serves(&self, item: &Item) -> bool {
        self.0.contains_key(&item.place.list)
    }

    fn namespace(&self, item: &Item) -> Option<&Present> {
        self.at(&namespace_of(&item.id)?)
    }

    pub(super) fn has_namespace(&self, item: &Item) -> bool {
        item.id.namespace.is_empty() || self.namespace(item).is_some_and(|namespace| !namespace.is_ending)
    }

    /// Whether it still exists, but is being deleted, alone or with its namespace.
    pub fn is_ending(&self, item: &Item) -> bool {
        self.at(&item.place).is_some_and(|own| own.is_ending || !self.has_namespace(item))
    }

    pub fn lacks(&self, item: &Item) -> bool {
        let Some(own) = self.at(&item.place) else { return true };
        // Kubernetes has created it a moment after the namespace returned, without its settings.
        let is_stand_in = item.is_default_account()
            && own.recovered.is_none()
            && own.uid != item.uid
            && self.namespace(item).is_some_and(|namespace| namespace.recovered.is_some());
        is_stand_in || self.is_ending(item)
    }

    /// The object, if banister has created it from this item.
    fn recovered(&self, item: &Item) -> Option<&Present> {
        self.at(&item.place).filter(|own| own.recovered.as_ref() == Some(&item.uid) && !self.is_ending(item))
    }

    pub fn is_recovered(&self, item: &Item) -> bool {
        self.recovered(item).is_some()
    }

    /// The merge patch that gives a recovered object the owners and the field managers that it still lacks.
    pub fn connection(&self, item: &Item) -> Option<Value> {
        let own = self.recovered(item)?;
        let mut owners = own.owners.clone();
        for (reference, place) in &item.owners {
            let Some(owner) = self.at(place).filter(|owner| !owner.is_ending) else { continue };
            let conflicts = |known: &Value| {
                known["uid"] == *owner.uid || (known["controller"] == true && reference["controller"] == true)
            };
            if !owners.iter().any(conflicts) {
                let mut reference = reference.clone();
                reference["uid"] = owner.uid.as_str().into();
                owners.push(reference);
            }
        }
        // With the UID, the API refuses the patch if the object has been replaced since.
        let mut metadata = json!({ "uid": own.uid });
        if owners.len() > own.owners.len() {
            metadata["ownerReferences"] = owners.into();
        }
        if let Some(managers) = item.managers.clone().filter(|_| !own.has_applier) {
            metadata["managedFields"] = managers;
        }
        (metadata.as_object()?.len() > 1).then(|| json!({ "metadata": metadata }))
    }

    /// The old status of a recovered object, unless its operator has written a new one.
    pub fn missing_status<'i>(&self, item: &'i Item) -> Option<&'i Value> {
        item.status.as_ref().filter(|_| self.recovered(item).is_some_and(|own| !own.has_status))
    }

    /// What a recovered claim or workload still lacks to be as it was.
    pub fn shortfall(&self, item: &Item) -> Option<String> {
        let (own, name) = (self.recovered(item)?, &item.id);
        let wanted = item.ready.min(own.desired.unwrap_or(u64::MAX));
        if item.volume().is_some() && !own.is_bound {
            return Some(tr!("{name} is not bound to its volume", name));
        }
        (own.ready < wanted).then(|| tr!("{name} has {ready} of {wanted} ready pods", name, ready = own.ready, wanted))
    }
}

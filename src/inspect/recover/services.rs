//! A Service keeps its cluster IPs and node ports, unless another one has taken them.

use std::collections::BTreeSet;

use serde_json::Value;

use super::{
    Item, Live,
    item::{Tier, list, remove},
    texts::loss,
};
use crate::{
    inspect::Finding,
    lang::some_of,
    remote::kube::{KubeError, KubeLook},
};

/// The JSON pointers of the addresses and ports that the API allocates for a Service.
pub(super) fn allocations(service: &Value) -> Vec<String> {
    let ports = (0..list(&service["spec"]["ports"]).len()).map(|at| format!("/spec/ports/{at}/nodePort"));
    ports.chain(["/spec/healthCheckNodePort", "/spec/clusterIP", "/spec/clusterIPs"].map(String::from)).collect()
}

fn values_at(service: &Value, pointer: &str) -> Vec<String> {
    let values = service.pointer(pointer).map(|one| one.as_array().map_or(std::slice::from_ref(one), Vec::as_slice));
    let values = values.into_iter().flatten().filter(|value| *value != "None" && !value.is_null());
    values.map(|value| value.as_str().map_or_else(|| value.to_string(), str::to_owned)).collect()
}

pub(super) fn remove_at(service: &mut Value, pointer: &str) {
    if let Some((parent, field)) = pointer.rsplit_once('/') {
        remove(service, parent, &[field]);
    }
}

/// Removes the allocations that are taken from the missing Services.
pub(super) async fn plan(api: &KubeLook, live: &Live, items: &mut [Item]) -> Result<Option<Finding>, KubeError> {
    let missing: Vec<_> = items.iter_mut().filter(|item| item.id.resource == "services" && live.lacks(item)).collect();
    if missing.is_empty() {
        return Ok(None);
    }
    let read = |service: &Value| {
        let values: Vec<_> = allocations(service).iter().flat_map(|pointer| values_at(service, pointer)).collect();
        Some((service["metadata"]["uid"].as_str()?.to_owned(), values))
    };
    let ending: BTreeSet<_> = missing.iter().filter_map(|item| Some(&live.at(&item.place)?.uid)).collect();
    let others = api.list("/api/v1/services", read).await?.into_iter().filter(|(uid, _)| !ending.contains(uid));
    let taken: BTreeSet<_> = others.flat_map(|(_, values)| values).collect();
    let mut changed = Vec::new();
    for item in missing {
        let service = &mut item.object.json;
        let mut lost = BTreeSet::new();
        for pointer in allocations(service) {
            let values = values_at(service, &pointer);
            if values.iter().any(|value| taken.contains(value)) {
                remove_at(service, &pointer);
                // The two fields of the address must agree.
                if pointer.contains("clusterIP") {
                    remove(service, "/spec", &["clusterIP"]);
                }
                lost.extend(values);
            }
        }
        if !lost.is_empty() {
            item.tier = Tier::AfterFoundations;
            changed.push(format!("{} ({})", item.id, Vec::from_iter(lost).join(", ")));
        }
    }
    Ok((!changed.is_empty()).then(|| {
        loss(
            &tr!("other Services have taken the addresses or node ports of: {services}", services = some_of(&changed)),
            trs!("These Services get new ones."),
            trs!("Update the clients that use an address or a node port instead of the Service's name."),
        )
    }))
}

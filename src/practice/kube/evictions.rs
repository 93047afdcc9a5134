//! The eviction API, and the status that the disruption controller gives to budgets.

use serde_json::{Value, json};

use super::{api::Reply, objects::Store};
use crate::remote::kube::Selector;

/// The stored objects in a list of the API.
fn stored<'a>(store: &'a Store, list: &'a str) -> impl Iterator<Item = &'a Value> {
    let is_listed = move |path: &str| path.rsplit_once('/').is_some_and(|(own, _)| own == list);
    store.objects.iter().filter(move |(path, _)| is_listed(path)).map(|(_, object)| &object.value)
}

pub(super) fn selects(budget: &Value, pod: &Value) -> bool {
    let labels = serde_json::from_value(pod["metadata"]["labels"].clone()).unwrap_or_default();
    budget["spec"]["selector"].is_object() && Selector::read(&budget["spec"]["selector"]).matches(&labels)
}

pub(super) fn is_ready(pod: &Value) -> bool {
    let mut conditions = pod["status"]["conditions"].as_array().into_iter().flatten();
    conditions.any(|one| one["type"] == "Ready" && one["status"] == "True")
}

/// A number, or a percentage of `all` that is rounded up.
fn amount(value: &Value, all: u64) -> Option<u64> {
    value.as_u64().or_else(|| Some((value.as_str()?.strip_suffix('%')?.parse::<u64>().ok()? * all).div_ceil(100)))
}

/// The budgets of a namespace with their status.
pub(super) fn budgets(store: &Store, namespace: &str) -> Vec<Value> {
    let pods = format!("/api/v1/namespaces/{namespace}/pods");
    let with_status = |budget: &Value| {
        let selected: Vec<_> = stored(store, &pods).filter(|pod| selects(budget, pod)).collect();
        let expected = selected.len() as u64;
        let healthy = selected.iter().filter(|pod| is_ready(pod)).count() as u64;
        let spec = &budget["spec"];
        let of_maximum = amount(&spec["maxUnavailable"], expected).map(|most| expected.saturating_sub(most));
        let desired = amount(&spec["minAvailable"], expected).or(of_maximum).unwrap_or(0);
        let mut budget = budget.clone();
        budget["status"] = json!({
            "currentHealthy": healthy, "desiredHealthy": desired, "expectedPods": expected,
            "disruptionsAllowed": healthy.saturating_sub(desired),
        });
        budget
    };
    stored(store, &format!("/apis/policy/v1/namespaces/{namespace}/poddisruptionbudgets")).map(with_status).collect()
}

pub(super) fn all_budgets(store: &Store) -> Vec<Value> {
    let paths =
        store.objects.keys().filter_map(|path| path.strip_prefix("/apis/policy/v1/namespaces/")?.split('/').next());
    paths
        .collect::<std::collections::BTreeSet<_>>()
        .into_iter()
        .flat_map(|namespace| budgets(store, namespace))
        .collect()
}

/// Deletes a pod, unless a budget forbids that.
pub(super) fn evict(store: &mut Store, namespace: &str, name: &str) -> Result<Reply, Reply> {
    let path = format!("/api/v1/namespaces/{namespace}/pods/{name}");
    let pod = &store.objects.get(&path).ok_or_else(|| Reply::not_found("pods", name))?.value;
    let mut budgets = budgets(store, namespace);
    budgets.retain(|budget| selects(budget, pod) && pod["status"]["phase"] != "Pending");
    if budgets.len() > 1 {
        let message =
            "This pod has more than one PodDisruptionBudget, which the eviction subresource does not support.";
        return Err(Reply::no(500, "InternalError", message));
    }
    if let Some(budget) = budgets.first() {
        let count = |key: &str| budget["status"][key].as_u64().unwrap_or(0);
        let spares_unready = budget["spec"]["unhealthyPodEvictionPolicy"] == "AlwaysAllow"
            || (1..=count("currentHealthy")).contains(&count("desiredHealthy"));
        if count("disruptionsAllowed") == 0 && (is_ready(pod) || !spares_unready) {
            let message = "Cannot evict pod as it would violate the pod's disruption budget.";
            return Err(Reply::no(429, "TooManyRequests", message));
        }
    }
    store.remove(&path);
    Ok(Reply::success())
}

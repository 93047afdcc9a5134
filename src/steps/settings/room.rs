//! Refuses settings that leave no room for what a host holds: a restarted kubelet ends the pods that no longer fit, and etcd stops
//! all writes if its database exceeds its quota.

use serde_json::Value;

use super::{Draft, fields::Field, refuse};
use crate::{
    formats::yaml_edit::field,
    lang::bytes,
    remote::kube::{KubeLook, Node as NodeObject},
    steps::prelude::*,
};

/// The resources of a Node, each with the fields of kubelet that reduce it.
const RESERVED: [(&str, &[[&str; 2]]); 2] = [
    ("cpu", &[["kubeReserved", "cpu"], ["systemReserved", "cpu"]]),
    ("memory", &[["kubeReserved", "memory"], ["systemReserved", "memory"], ["evictionHard", "memory.available"]]),
];

/// The fields of kubelet that say how much of a disk must stay free.
const DISK_THRESHOLDS: [[&str; 2]; 4] = [
    ["evictionHard", "nodefs.available"],
    ["evictionHard", "imagefs.available"],
    ["evictionSoft", "nodefs.available"],
    ["evictionSoft", "imagefs.available"],
];

const MEBIBYTE: f64 = 1024.0 * 1024.0;

fn mebibytes(bytes: f64) -> String {
    format!("{:.0}Mi", bytes / MEBIBYTE)
}

/// A quantity such as `500m` or `2Gi`, or a percentage of `whole`. Anything else is 0.
fn quantity(value: &Value, whole: f64) -> f64 {
    let text = value.as_str().unwrap_or_default();
    let (number, unit) = text.split_at(text.trim_end_matches(|c: char| c.is_ascii_alphabetic() || c == '%').len());
    let power = "KMGTP"
        .chars()
        .zip(1..)
        .find(|(letter, _)| unit.to_ascii_uppercase().starts_with(*letter))
        .map_or(0, |(_, power)| power);
    let factor = match unit {
        "m" => 0.001,
        "%" => whole / 100.0,
        _ => f64::powi(if unit.ends_with('i') { 1024.0 } else { 1000.0 }, power),
    };
    number.parse::<f64>().map_or(0.0, |number| number * factor)
}

/// What a running pod requests of each resource in [`RESERVED`].
fn requests(pod: &Value) -> Option<[f64; 2]> {
    let of = |list: &str, resource: &str| -> Vec<_> {
        let containers = pod["spec"][list].as_array().into_iter().flatten();
        containers.map(|one| quantity(&one["resources"]["requests"][resource], 0.0)).collect()
    };
    let is_over = pod["status"]["phase"] == "Succeeded" || pod["status"]["phase"] == "Failed";
    (!is_over).then(|| {
        RESERVED.map(|(resource, _)| {
            of("initContainers", resource).into_iter().fold(of("containers", resource).iter().sum(), f64::max)
        })
    })
}

/// `reported` is the current configuration of the kubelet of `node`.
pub(super) async fn check_pods(
    api: &KubeLook,
    draft: &Draft<'_>,
    node: &str,
    fields: &[Field],
    reported: &Value,
) -> Result<()> {
    const LIMITS: [&str; 6] =
        ["maxPods", "podsPerCore", "kubeReserved", "systemReserved", "evictionHard", "evictionSoft"];
    if !fields.iter().any(|one| LIMITS.contains(&one.key.path()[0].as_str())) {
        return Ok(());
    }
    let pods = api.list(&format!("/api/v1/pods?fieldSelector=spec.nodeName%3D{node}"), requests).await?;
    let status = api.get(&NodeObject::path(node)).await?["status"].clone();
    let new: Value = super::fields::apply_all(fields, &reported.to_string())
        .ok()
        .and_then(|text| text.parse().ok())
        .unwrap_or_default();
    let too_small = |resource: &str| {
        refuse(
            Some(draft.host()),
            tr!("the pods of node {node} would no longer fit: {resource}", node, resource),
            trs!("When kubelet restarts, it terminates the pods that exceed its new limits."),
            trs!("Choose a value that leaves room for them, or drain the node first."),
        )
    };
    let per_core = new["podsPerCore"]
        .as_f64()
        .filter(|count| *count > 0.0)
        .map(|count| count * quantity(&status["capacity"]["cpu"], 0.0));
    let most = new["maxPods"].as_f64().filter(|count| *count != 0.0).unwrap_or(110.0).min(per_core.unwrap_or(f64::MAX));
    if most >= 0.0 && f64::from(u32::try_from(pods.len()).unwrap_or(u32::MAX)) > most {
        return too_small(&tr!("it runs {count} pods", count = pods.len()));
    }
    for (at, (resource, paths)) in RESERVED.iter().enumerate() {
        let capacity = quantity(&status["capacity"][resource], 0.0);
        let reserved = |config: &Value| paths.iter().map(|path| quantity(field(config, path), capacity)).sum::<f64>();
        let more = reserved(&new) - reserved(reported);
        let requested = pods.iter().map(|pod| pod[at]).sum::<f64>();
        let left = quantity(&status["allocatable"][resource], 0.0) - more;
        if more > 0.0 && requested > 0.0 && requested > left {
            let [requested, left] = [requested, left.max(0.0)]
                .map(|amount| if *resource == "cpu" { format!("{:.0}m", amount * 1000.0) } else { mebibytes(amount) });
            return too_small(&tr!(
                "they request {requested} of {resource}, and {left} would remain",
                requested,
                resource,
                left
            ));
        }
    }
    let disk = quantity(&status["capacity"]["ephemeral-storage"], 0.0);
    let threshold =
        |config: &Value| DISK_THRESHOLDS.iter().map(|path| quantity(field(config, path), disk)).fold(0.0, f64::max);
    if threshold(&new) > threshold(reported) {
        let dir = PathBuf::from("/var/lib/kubelet");
        let free = draft.cx.on(draft.host()).facts(&[], vec![dir.clone()]).await?.free.get(&dir).copied().unwrap_or(0);
        let free = f64::from(u32::try_from(free >> 20).unwrap_or(u32::MAX)) * MEBIBYTE;
        if free <= threshold(&new) {
            return too_small(&tr!(
                "its disk has {free} free, which is below the eviction threshold",
                free = mebibytes(free)
            ));
        }
    }
    Ok(())
}

/// Returns a warning if the host could not hold a database of this size.
pub(super) async fn check_quota(draft: &Draft<'_>, quota: u64) -> Result<Option<String>> {
    let host = draft.host();
    let databases = draft.cx.observed.databases();
    let size = databases.iter().map(|database| database.size).max().unwrap_or(0);
    if quota < size + size / 10 {
        return refuse(
            None,
            tr!(
                "etcd's database has {size}, which leaves no room under a quota of {quota}",
                size = bytes(size),
                quota = bytes(quota)
            ),
            trs!("A member that exceeds its quota stops the writes of the whole cluster."),
            trs!("Choose a larger quota in bytes, or run `banister defrag` first."),
        );
    }
    let data = &draft.cx.layout(host).etcd.data;
    let free = draft.cx.on(host).facts(&[], vec![data.clone()]).await?.free.get(data).copied();
    // A defragmentation writes a second copy.
    let needed = quota.saturating_mul(2).saturating_sub(size);
    let is_short = |free: &u64| *free < needed;
    Ok(free.filter(is_short).map(|free| {
        tr!(
            "{host} has {free} free for etcd, but a full database and its defragmentation need {needed}",
            host,
            free = bytes(free),
            needed = bytes(needed)
        )
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn quantities_have_their_units() {
        for (text, expected) in
            [("500m", 0.5), ("2", 2.0), ("1Ki", 1024.0), ("2M", 2e6), ("1k", 1e3), ("10%", 5.0), ("x", 0.0)]
        {
            assert!((quantity(&text.into(), 50.0) - expected).abs() < 1e-9, "{text}");
        }
    }
}

//! Names the objects that still hold an old CA, certificate or address, and that banister does not change.

use std::net::IpAddr;

use futures::future::join_all;
use serde_json::Value;

use super::{objects, workloads::Workload};
use crate::{
    actions::kube::Object,
    formats::{
        addresses,
        pem::{self, Block},
        substitution::Substitution,
    },
    inspect::transition::Pods,
    pki::CertInfo,
    remote::kube::KubeLook,
    steps::prelude::*,
};

/// Kinds of objects, each with the path of its list.
const WITH_CERTIFICATES: [[&str; 2]; 6] = [
    ["secret", "/api/v1/secrets?fieldSelector=type!%3Dhelm.sh/release.v1"],
    ["configmap", "/api/v1/configmaps"],
    ["apiservice", "/apis/apiregistration.k8s.io/v1/apiservices"],
    ["validatingwebhookconfiguration", "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations"],
    ["mutatingwebhookconfiguration", "/apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations"],
    ["crd", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"],
];
const WITH_ADDRESSES: [[&str; 2]; 8] = [
    ["configmap", "/api/v1/configmaps"],
    ["daemonset", "/apis/apps/v1/daemonsets"],
    ["deployment", "/apis/apps/v1/deployments"],
    ["statefulset", "/apis/apps/v1/statefulsets"],
    ["service", "/api/v1/services"],
    ["persistentvolume", "/api/v1/persistentvolumes"],
    ["networkpolicy", "/apis/networking.k8s.io/v1/networkpolicies"],
    ["node", "/api/v1/nodes"],
];

/// The first names of a list that can be long.
pub(in crate::steps) fn some_of(all: &[impl ToString]) -> String {
    const SHOWN: usize = 20;
    let names = join(all.iter().take(SHOWN).map(ToString::to_string));
    match all.len().saturating_sub(SHOWN) {
        0 => names,
        more => tr!("{names} and {more} more", names, more),
    }
}

/// What an object contains.
struct Mentions {
    object: Object,
    certs: Vec<CertInfo>,
    addresses: Vec<IpAddr>,
}

impl Mentions {
    /// `None` for an object that the control plane maintains.
    fn read(value: &Value) -> Option<Self> {
        let mut found = Self { object: Object::of("", value), certs: Vec::new(), addresses: Vec::new() };
        if value["type"] == objects::TOKEN_TYPE
            || [objects::ROOT_CA, objects::AGGREGATION].contains(&found.object.name.as_str())
        {
            return None;
        }
        for field in [&value["data"], &value["spec"], &value["webhooks"], &value["metadata"]["annotations"]] {
            found.add(field);
        }
        Some(found)
    }

    fn add(&mut self, value: &Value) {
        match value {
            Value::String(text) => {
                self.certs.extend(pem::blocks(text).iter().filter_map(Block::cert).cloned());
                self.addresses.extend(addresses::used_in(text));
            }
            Value::Array(items) => items.iter().for_each(|item| self.add(item)),
            Value::Object(fields) => {
                fields.iter().filter(|(name, _)| *name != "schema").for_each(|(_, field)| self.add(field));
            }
            _ => {}
        }
    }
}

/// One sentence for each kind of leftover.
pub(super) async fn in_api(cx: &Ctx, substitution: &Substitution, pods: &Pods) -> Vec<String> {
    let api = match cx.kube().await {
        Ok((_, api)) => api,
        Err(why) => return vec![not_searched(&why)],
    };
    let (mut remarks, clients) = tokio::join!(in_objects(cx, &api, substitution), unrestarted(&api, pods));
    match clients {
        Ok(names) if names.is_empty() => {}
        Ok(names) => remarks.push(tr!("restart these yourself if they use the API: {names}", names = some_of(&names))),
        Err(why) => remarks.push(not_searched(&why)),
    }
    remarks
}

fn not_searched(why: &impl ToString) -> String {
    tr!("some objects could not be searched for old values: {why}", why = why.to_string())
}

async fn in_objects(cx: &Ctx, api: &KubeLook, substitution: &Substitution) -> Vec<String> {
    let is_move = !substitution.addresses.is_empty();
    let kinds: &[_] = if is_move { &WITH_ADDRESSES } else { &WITH_CERTIFICATES };
    let reads: Vec<_> = kinds.iter().map(|[_, path]| api.list_any(path, Mentions::read)).collect();
    let mut remarks = Vec::new();
    let mut names = Vec::new();
    for ([kind, _], list) in kinds.iter().zip(join_all(reads).await) {
        remarks.extend(list.as_ref().err().map(not_searched));
        for Mentions { object, certs, addresses } in list.into_iter().flatten() {
            let is_old = certs.iter().any(|cert| substitution.outdates(cert))
                || addresses.iter().any(|one| substitution.addresses.contains_key(one));
            names.extend(
                is_old.then_some(Object { kind, ..object }).filter(|object| !objects::owned(cx).contains(object)),
            );
        }
    }
    if !names.is_empty() {
        let names = some_of(&names);
        remarks.push(if is_move {
            tr!("update these yourself, because they contain an old address: {names}", names)
        } else {
            tr!("update these yourself, because they contain an old CA or a certificate from it: {names}", names)
        });
    }
    remarks
}

/// The workloads that banister leaves alone, and the pods that no workload would replace.
async fn unrestarted(api: &KubeLook, pods: &Pods) -> Result<Vec<Object>> {
    let workloads = Workload::all(api).await?.into_iter().filter(|one| one.is_affected(pods) && !one.restarts(pods));
    let mut all: Vec<_> = workloads.map(|one| one.object).collect();
    if pods.api_clients {
        all.extend(api.list("/api/v1/pods?fieldSelector=status.phase%3DRunning", unmanaged_client).await?);
    }
    Ok(all)
}

fn unmanaged_client(pod: &Value) -> Option<Object> {
    let owner = pod["metadata"]["ownerReferences"][0]["kind"].as_str().unwrap_or_default();
    let has_token = pod["spec"]["containers"].to_string().contains("secrets/kubernetes.io/serviceaccount");
    (has_token && !["ReplicaSet", "DaemonSet", "StatefulSet"].contains(&owner)).then(|| Object::of("pod", pod))
}

//! Names the objects that still hold an old CA, certificate or address, and that banister does not change.

use std::net::IpAddr;

use futures::future::join_all;
use serde_json::Value;

use super::objects;
use crate::{
    formats::{
        addresses,
        pem::{self, Block},
        substitution::Substitution,
    },
    pki::CertInfo,
    remote::kube::{KubeLook, Object},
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

pub(super) fn not_searched(why: &impl ToString) -> Remark {
    Remark::NotTested(tr!("some objects could not be searched for old values: {why}", why = why.to_string()))
}

/// One sentence for the leftovers, and one for each kind of object that cannot be read.
pub(super) async fn in_objects(cx: &Ctx, api: &KubeLook, substitution: &Substitution) -> Vec<Remark> {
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
                is_old
                    .then_some(Object { kind: (*kind).into(), ..object })
                    .filter(|object| !objects::owned(cx).contains(object)),
            );
        }
    }
    if !names.is_empty() {
        let names = some_of(&names);
        remarks.push(Remark::Task(if is_move {
            tr!("update these yourself, because they contain an old address: {names}", names)
        } else {
            tr!("update these yourself, because they contain an old CA or a certificate from it: {names}", names)
        }));
    }
    remarks
}

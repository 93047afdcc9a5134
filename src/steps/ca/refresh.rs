//! After the restore of an older backup, the objects in etcd lag behind the CAs, keys and addresses on the hosts.

use super::keys;
use crate::{
    formats::substitution::Bundle,
    inspect::transition::{ClusterCa, Vault},
    steps::{
        prelude::*,
        transition::{Draft, Transition},
    },
};

/// A transition that changes no file.
pub async fn plan(cx: &Ctx) -> Result<Transition> {
    let mut draft = Draft::read(cx, &[]).await?;
    let record = draft.transition.record.clone();
    let live = ClusterCa::all(&cx.cluster, &cx.observed);
    let mut bundles: Vec<_> =
        record.rotation.iter().flat_map(|rotation| rotation.cas.iter().map(|ca| ca.bundle(rotation.round))).collect();
    // A rebuild brings back the CAs of its backup.
    bundles.retain(|bundle| live.iter().any(|ca| ca.cert.is_same_ca(&bundle.trusted[0])));
    for ca in live {
        if bundles.iter().all(|bundle| !bundle.has(&ca.cert)) {
            bundles.push(Bundle::of(ca.cert));
        }
    }
    for bundle in &mut bundles {
        bundle.trusted = bundle.trusted.iter().map(|ca| draft.newest(ca)).collect();
        for pair in record.retired.iter().rev() {
            if bundle.has(&pair.new) {
                bundle.retired.push(pair.old.clone());
            }
        }
    }
    draft.transition.substitution.bundles = bundles;
    keys::replace_leaves(&mut draft, &mut Vault::default()).await?;
    if record.rotation.as_ref().is_some_and(|rotation| !rotation.round.trusts_both()) {
        draft.transition.token_key = super::rotation::token_key(&draft).ok().map(|key| (&*key).into());
    }
    let mut transition = draft.transition;
    let is_taken = |address| cx.cluster.hosts().any(|node| node.address == address);
    transition.substitution.addresses =
        record.moved.into_iter().filter(|(old, new)| !is_taken(*old) && is_taken(*new)).collect();
    transition.pods = record.pods;
    transition.leftovers.clear();
    transition.result = tr!("the restored objects have the current CAs, tokens and addresses");
    Ok(transition)
}

//! Generates the keys of a rotation. Servers and clients get new ones too: their certificates are public, so a leaked key would
//! otherwise keep working.

use std::{collections::BTreeMap, sync::Arc};

use futures::{StreamExt, TryStreamExt, stream};

use crate::{
    formats::substitution::key_text,
    inspect::transition::Vault,
    pki::{CertInfo, PrivateKey},
    steps::{
        certs::hosts::now,
        prelude::*,
        transition::{Draft, Leaf},
    },
};

/// Keys of these types, in the same order.
pub(super) async fn generate(types: Vec<String>) -> Result<Vec<Arc<PrivateKey>>> {
    let one = |key_type: String| async move {
        let made = tokio::task::spawn_blocking(move || PrivateKey::generate(&key_type)).await;
        let made = made.map_err(|why| ActionError::NotVerified(why.to_string()))?;
        made.map(Arc::new).map_err(|why| ActionError::NotVerified(why.to_string()))
    };
    stream::iter(types)
        .map(one)
        .buffered(std::thread::available_parallelism().map_or(1, usize::from))
        .try_collect()
        .await
}

pub(super) fn parse(pem: &str) -> Option<Arc<PrivateKey>> {
    PrivateKey::from_pem(pem.as_bytes()).ok().map(Arc::new)
}

/// Reads the secret part of the record from a master that has the newest one.
pub(super) async fn read_vault(draft: &mut Draft<'_>) -> Result<Vault> {
    let cx = draft.cx;
    let serial = |master: &&Node| Some(cx.observed.host(&master.name)?.transitions.as_ref()?.as_ref().ok()?.serial);
    let mut masters: Vec<_> = cx.answering().collect();
    masters.sort_by_key(|master| std::cmp::Reverse(serial(master)));
    for master in masters {
        let file = cx.on(&master.name).secret(Vault::PATH.as_ref()).await?;
        if let Some(vault) = file.and_then(|file| serde_json::from_slice::<Vault>(file.expose()).ok()) {
            draft.keys.extend(
                vault.signing_keys.iter().filter_map(|pem| parse(pem)).map(|key| (key.public_key_fingerprint(), key)),
            );
            return Ok(vault);
        }
    }
    Ok(Vault::default())
}

/// Blocks if a component uses a certificate from one of these CAs that cannot get a successor.
pub(super) fn check_leaves(draft: &mut Draft<'_>, cas: &[&CertInfo]) {
    let rotated = draft.transition.record.rotated_keys();
    let is_bridge = |cert: &CertInfo| rotated.contains(&cert.key_fingerprint);
    let chains: Vec<_> =
        draft.survey.certs().filter(|cert| cert.is_ca && !cert.is_self_issued() && !is_bridge(cert)).cloned().collect();
    for leaf in draft.leaves().into_iter().filter(|leaf| leaf.is_used) {
        let is_direct = || cas.iter().any(|ca| leaf.cert.is_from(ca));
        if (!is_replaceable(&leaf) || !is_direct()) && cas.iter().any(|ca| leaf.cert.leads_to(&chains, ca)) {
            draft.blockers.push(Finding::block(
                None,
                tr!("banister cannot replace the certificate in {place}", place = leaf.place),
                trs!("Its key cannot be read, it comes from an intermediate CA, or it is on a worker that it does not belong to."),
                trs!("Give that component a certificate of its own from the cluster's CA, with its key in the same directory. Then run again."),
            ));
        }
    }
}

fn is_replaceable(leaf: &Leaf) -> bool {
    leaf.is_entitled && leaf.has_key && !leaf.lacks_key
}

/// Moves all certificates to the CA that signs in their bundle.
pub(super) async fn replace_leaves(draft: &mut Draft<'_>, vault: &mut Vault) -> Result<()> {
    let substitution = &mut draft.transition.substitution;
    let bundles = substitution.bundles.clone();
    vault.certs.retain(|_, new| bundles.iter().any(|bundle| new.is_from(&bundle.trusted[0])));
    vault.keys.retain(|_, key| parse(key).is_some_and(|key| vault.certs.values().any(|cert| key.matches(cert))));
    substitution.certs.extend(vault.certs.clone());
    substitution.keys.extend(vault.keys.iter().filter_map(|(old, new)| Some((old.clone(), parse(new)?))));

    let mut due = Vec::new();
    let mut staying = Vec::new();
    let mut left = Vec::new();
    for leaf in draft.leaves().into_iter().filter(|leaf| !vault.certs.contains_key(&leaf.cert.fingerprint)) {
        let is_alive = leaf.is_used || leaf.cert.valid_at(now());
        match bundles
            .iter()
            .find(|bundle| bundle.trusted[1..].iter().chain(&bundle.retired).any(|ca| leaf.cert.is_from(ca)))
        {
            Some(bundle) if is_alive && is_replaceable(&leaf) => due.push((leaf, &bundle.trusted[0])),
            Some(_) => left.extend(is_alive.then_some(leaf.place)),
            None => staying.extend(leaf.is_used.then_some(leaf.cert.key_fingerprint)),
        }
    }
    let mut types: BTreeMap<_, _> =
        due.iter().map(|(leaf, _)| (leaf.cert.key_fingerprint.clone(), leaf.cert.key_type.clone())).collect();
    types.retain(|key, _| !staying.contains(key) && !draft.transition.substitution.keys.contains_key(key));
    let keys = generate(types.values().cloned().collect()).await?;
    draft.transition.substitution.keys.extend(types.into_keys().zip(keys));

    for (Leaf { cert, place, .. }, ca) in due {
        let key = draft.transition.substitution.keys.get(&cert.key_fingerprint).cloned();
        let new = draft.sign(&cert, ca, &cert.sans, key.as_deref())?;
        if key.is_none() {
            draft
                .transition
                .warnings
                .push(tr!("{place} keeps its key, because a certificate from another CA uses it, too", place));
        }
        // The key of a single worker is not stored on the masters.
        if draft.keys.contains_key(&cert.key_fingerprint) {
            vault.certs.insert(cert.fingerprint.clone(), new.clone());
            vault.keys.extend(key.map(|key| (cert.key_fingerprint.clone(), key_text(&key))));
        }
        draft.transition.substitution.certs.insert(cert.fingerprint, new);
    }
    draft.transition.leftovers.extend((!left.is_empty()).then(|| {
        tr!(
            "update these yourself, because they contain an old CA or a certificate from it: {names}",
            names = some_of(&left)
        )
    }));
    Ok(())
}

//! The files of a rotation whose content depends on their purpose: the token keys, and the certificate of the signer.

use std::collections::BTreeSet;

use crate::{
    formats::{
        pem::{self, Block},
        substitution::key_text,
    },
    inspect::{
        authorities::keys_beside,
        transition::{ClusterCa, Document, HostSurvey, Replaced, Rotation, Round},
    },
    pki::{PrivateKey, token::PublicKey},
    remote::Program,
    steps::{context::cannot_edit, prelude::*, transition::Draft},
};

/// The ending of the file with the signing CA alone. The controller-manager refuses to start with a bundle.
const SIGNER: &str = ".signer";

pub(super) fn fix_files(draft: &mut Draft<'_>, rotation: &Rotation) -> Result<()> {
    let cx = draft.cx;
    for host in draft.survey.0.iter().filter(|host| !cx.cluster.is_worker(&host.node.name)).cloned().collect::<Vec<_>>()
    {
        fix_signer(draft, &host, rotation)?;
        fix_token_files(draft, &host, rotation);
    }
    add_lost_keys(draft, rotation);
    Ok(())
}

fn fix_signer(draft: &mut Draft<'_>, host: &HostSurvey, rotation: &Rotation) -> Result<()> {
    let name = &host.node.name;
    let needs = draft.cx.observed.host(name).and_then(|seen| seen.needs.as_ref());
    let Some(manager) = needs.and_then(|needs| needs.component(Program::ControllerManager)) else { return Ok(()) };
    let settings = manager.source.as_ref().and_then(|source| Some((source, host.document(source.path())?)));
    let mut text = settings.map(|(_, document)| document.text().to_owned()).unwrap_or_default();
    let mut written = BTreeSet::new();
    for (flag, value) in
        manager.flags.iter().filter(|(flag, _)| flag.starts_with("cluster-signing") && flag.ends_with("cert-file"))
    {
        let usual = value.strip_suffix(SIGNER).unwrap_or(value);
        let Some(file) = manager.on_host(usual).and_then(|path| host.document(&path)) else { continue };
        let Some(bundle) =
            draft.transition.substitution.bundles.iter().find(|bundle| file.certs().any(|ca| bundle.has(ca)))
        else {
            continue;
        };
        let alone = format!("{usual}{SIGNER}");
        let editable = settings.filter(|(source, _)| source.flag(&text, flag).is_ok_and(|found| found.is_some()));
        let Some((path, (source, _))) = manager.on_host(&alone).zip(editable) else {
            draft.blockers.push(Finding::block(
                Some(name),
                tr!("banister cannot give the controller-manager a separate file for --{flag}", flag),
                trs!("The controller-manager does not start if that file contains two CAs."),
                trs!("Set the flag in its manifest or unit, and mount the whole directory of the file into its pod. Then run again."),
            ));
            continue;
        };
        let wanted = if rotation.round.trusts_both() { &alone } else { usual };
        if wanted != value {
            text = source.with_flag(&text, flag, wanted).map_err(cannot_edit(name, source.path()))?;
        }
        let existing = host.document(&path).map(|document| document.file.clone());
        if !rotation.round.trusts_both() {
            draft.transition.obsolete.extend(existing.map(|file| (name.clone(), file.path)));
        } else if written.insert(path.clone()) {
            let file = existing.unwrap_or_else(|| FileState { path, ..file.file.clone() });
            draft.fixed.push((name.clone(), Document::new(file, bundle.trusted[0].to_pem())));
        }
    }
    draft.fixed.extend(settings.map(|(_, old)| (name.clone(), Document::new(old.file.clone(), text))));
    Ok(())
}

/// These files are never substituted, because the token key can be a copy of a CA's key.
fn fix_token_files(draft: &mut Draft<'_>, host: &HostSurvey, rotation: &Rotation) {
    let Some(needs) = draft.cx.observed.host(&host.node.name).and_then(|seen| seen.needs.as_ref()) else { return };
    for path in needs.token_signers.union(&needs.token_verifiers) {
        let Some(old) = host.document(path) else { continue };
        let text = match &rotation.token_keys {
            Some(keys) => {
                let signer = draft
                    .keys
                    .get(&keys.in_order(rotation.round)[0].fingerprint())
                    .filter(|_| needs.token_signers.contains(path));
                token_file(
                    old.text(),
                    keys,
                    rotation.round,
                    signer.map(AsRef::as_ref),
                    needs.token_verifiers.contains(path),
                )
            }
            None => old.text().to_owned(),
        };
        draft.fixed.push((host.node.name.clone(), Document::new(old.file.clone(), text)));
    }
}

/// A signer takes the first private key of its file, and a verifier all keys. Other keys in the file stay.
fn token_file(
    text: &str,
    keys: &Replaced<PublicKey>,
    round: Round,
    signer: Option<&PrivateKey>,
    verifies: bool,
) -> String {
    let [signing, other] = keys.in_order(round);
    let mut wanted = signer.map_or_else(|| signing.0.clone(), key_text);
    if verifies && round.trusts_both() {
        wanted.push_str(&other.0);
    }
    let is_ours = |block: &Block| {
        block.key_fingerprint().is_some_and(|key| key == signing.fingerprint() || key == other.fingerprint())
    };
    pem::rewrite(text, &mut |group| {
        group.iter().map(|block| is_ours(block).then(|| std::mem::take(&mut wanted))).collect()
    })
}

/// If no host has the old key of a CA, there is no file in which the new one could replace it.
fn add_lost_keys(draft: &mut Draft<'_>, rotation: &Rotation) {
    let live = ClusterCa::all(&draft.cx.cluster, &draft.cx.observed);
    for ca in rotation.cas.iter().filter(|ca| ca.bridge.is_none() && rotation.round >= Round::Switch) {
        let Some(key) = draft.keys.get(&ca.certs.new.key_fingerprint) else { continue };
        let bundle = ca.bundle(rotation.round);
        for host in draft.survey.0.iter().filter(|host| super::keys::is_keeper(draft.cx, ca, &host.node)) {
            let mut files = live.iter().filter(|one| bundle.has(&one.cert)).flat_map(|one| &one.files);
            let Some(cert) = files.find(|(name, _)| *name == host.node.name).and_then(|(_, path)| host.document(path))
            else {
                continue;
            };
            let [with_key, with_pem] = keys_beside(&cert.file.path);
            let path = if cert.file.path.extension().is_some_and(|end| end == "pem") { with_pem } else { with_key };
            let file = FileState { path, mode: 0o600, user: "root".into(), group: "root".into(), ..cert.file.clone() };
            draft.fixed.push((host.node.name.clone(), Document::new(file, key_text(key))));
        }
    }
}

//! Certificates for a new master: copies of the existing masters' certificates and keys if these are shared, or else
//! new keys with certificates from the same CA.

use std::collections::BTreeSet;

use super::members::pair_sans;
use crate::{
    actions::{copy::CopyFile, issue::ForKey},
    cluster::{EtcdLayout, EtcdPair},
    pki::{CertInfo, PrivateKey},
    remote::op::Owner,
    steps::{
        certs::{
            copy::{Expected, copy_cert},
            reissue::key_note,
        },
        copy::directories::Missing,
        prelude::*,
    },
};

pub const ABOUT: About = About::new("etcd.new-master-certs", Risk::Reversible, EtcdNeed::CanLoseOne);

pub struct NewMasterCerts;

/// Whether the existing masters share one key for this certificate. A single master counts as sharing: its key is
/// copied, as in the written runbook.
fn is_shared(cx: &Ctx, pair: EtcdPair) -> bool {
    let etcd = cx.cluster.masters.keep.iter().filter_map(|m| cx.observed.host(&m.name)?.etcd.as_ref());
    let certs = etcd.filter_map(|e| e.certs.get(&pair)?.cert.as_ref().ok());
    certs.map(|c| &c.key_fingerprint).collect::<BTreeSet<_>>().len() <= 1
}

fn on_source(cx: &Ctx) -> &EtcdLayout {
    &cx.layout(cx.source()).etcd
}

/// First problem with a certificate or its key on the new master, if any.
async fn find_problem(cx: &Ctx, node: &Node, ca: &CertInfo, pair: EtcdPair) -> Result<Option<String>> {
    let etcd = &cx.layout(node).etcd;
    let host = &node.name;
    let Some(cert) = cx.on(host).cert(&etcd.cert(pair)).await? else {
        return Ok(Some(tr!("{pair}: no certificate", pair)));
    };
    if cert.issuer != ca.subject {
        return Ok(Some(tr!("{pair}: issued by a different CA ({issuer})", pair, issuer = cert.issuer)));
    }
    let existing = cx.on(&cx.source().name).need_cert(&on_source(cx).cert(pair)).await?;
    if pair_sans(&cx.cluster, pair, &existing.sans).iter().any(|s| !cert.sans.contains(s)) {
        return Ok(Some(tr!("{pair}: SANs are missing", pair)));
    }
    if !cert.valid_at(jiff::Timestamp::now().as_second()) {
        return Ok(Some(tr!("{pair}: expired or not valid yet", pair)));
    }
    find_key_problem(cx, node, pair, &cert).await
}

/// First problem with the key of `cert` on the new master, if any.
async fn find_key_problem(cx: &Ctx, node: &Node, pair: EtcdPair, cert: &CertInfo) -> Result<Option<String>> {
    let etcd = &cx.layout(node).etcd;
    let host = &node.name;
    let state = cx.on(host).stat(&etcd.key(pair)).await?;
    if state.kind == FileKind::Absent {
        return Ok(Some(tr!("{pair}: no key", pair)));
    }
    if state.mode & 0o077 != 0 || state.user != etcd.user {
        return Ok(Some(tr!(
            "{pair}: key is {mode} {user}, not 0600 {wanted}",
            pair,
            mode = format_args!("{:04o}", state.mode),
            user = state.user,
            wanted = etcd.user
        )));
    }
    let key = cx.on(host).need_secret(&etcd.key(pair)).await?;
    let fits = PrivateKey::from_pem(key.expose()).is_ok_and(|k| k.matches(cert));
    Ok((!fits).then(|| tr!("{pair}: key and certificate do not match", pair)))
}

/// Copies a file of the source master to its path on the new master.
fn copy(cx: &Ctx, node: &Node, file: &FileState, path: &Path, secret: bool) -> CopyFile {
    CopyFile {
        secret,
        mode: if secret { 0o600 } else { file.mode },
        owner: Owner::both(&cx.layout(node).etcd.user),
        ..cx.copy_as(&ABOUT, &cx.source().name, file, &node.name, path)
    }
}

/// The new master's own certificate, if its key can stay. etcd can already run with it, and a new key with its certificate
/// takes two writes: a run that ends between them would leave a certificate beside another key.
async fn with_usable_key(
    cx: &Ctx,
    node: &Node,
    pair: EtcdPair,
    own: Option<CertInfo>,
    template: &CertInfo,
) -> Result<Option<CertInfo>> {
    let Some(own) = own.filter(|own| own.issuer == template.issuer) else { return Ok(None) };
    Ok(find_key_problem(cx, node, pair, &own).await?.is_none().then_some(own))
}

/// Adds a certificate and its key to the plan.
async fn add_pair(cx: &Ctx, node: &Node, pair: EtcdPair, plan: &mut Plan) -> Result<()> {
    let source = &cx.source().name;
    let host = &node.name;
    let path = cx.layout(node).etcd.cert(pair);
    let key = cx.layout(node).etcd.key(pair);
    let theirs = on_source(cx).files.pair(pair);
    let template = cx.on(source).need_cert(&theirs.cert).await?;
    let own = cx.on(host).cert(&path).await?;
    let old = own.as_ref().map(|c| c.sans.clone()).unwrap_or_default();
    let new = pair_sans(&cx.cluster, pair, &template.sans);
    let previous = Previous::Sans(&old);
    let states = cx.on(source).stat_all(vec![theirs.cert.clone(), theirs.key.clone()]).await?;
    let subject = format!("{}; {}", template.subject, template.key_type);
    if is_shared(cx, pair) {
        plan.add(copy(cx, node, &states[1], &key, true));
        plan.undo_run(host, cx.restore(&ABOUT, &key));
        let notes = vec![subject, tr!("same certificate and key as on all existing masters, from {source}", source)];
        let expected = Expected { like: &template, sans: &new, ca: on_source(cx).ca() };
        return copy_cert(cx, copy(cx, node, &states[0], &path, false), expected, previous, notes, plan).await;
    }
    let ca = cx.signer_of(&template, source)?;
    let edit = if let Some(own) = with_usable_key(cx, node, pair, own, &template).await? {
        cx.edit_cert(&ABOUT, host, &cx.on(host).stat(&path).await?, previous, ca).note(key_note(&own))
    } else {
        let key = ForKey::Fresh { backup: Some(cx.backup_path(ABOUT.kind, &key)), path: key, common_name: None };
        cx.edit_cert(&ABOUT, host, &FileState { path, ..states[0].clone() }, previous, ca)
            .like(source, &theirs.cert)
            .with_key(key)
            .note(subject)
            .note(trs!("new key of the same type, with a certificate from the same CA"))
    };
    plan.issue(edit.with_sans(new));
    Ok(())
}

impl StepOn<Node> for NewMasterCerts {
    const ABOUT: &'static About = &ABOUT;
    /// Problems with the files on the new master.
    type State = Vec<String>;

    async fn read(&self, cx: &Ctx, node: &Node) -> Result<Self::State> {
        let path = cx.layout(node).etcd.ca();
        let ca = cx.on(&cx.source().name).need_cert(&on_source(cx).ca()).await?;
        let mut problems = Vec::new();
        match cx.on(&node.name).cert(&path).await? {
            None => problems.push(trs!("ca: no certificate").to_owned()),
            Some(mine) if mine.fingerprint != ca.fingerprint => {
                problems.push(trs!("ca: the certificate of a different CA").to_owned());
            }
            Some(_) => {}
        }
        for pair in EtcdPair::ALL {
            problems.extend(find_problem(cx, node, &ca, pair).await?);
        }
        Ok(problems)
    }

    fn probe(&self, cx: &Ctx, node: &Node, problems: &Self::State) -> Probe {
        if !problems.is_empty() {
            return Probe::Todo(problems.join("; "));
        }
        Probe::Done(tr!(
            "{name}: CA, certificates and keys are correct; keys are 0600 {user}",
            name = node.name,
            user = cx.layout(node).etcd.user
        ))
    }

    async fn preview(&self, cx: &Ctx, node: &Node, _: Self::State, plan: &mut Plan) -> Result<()> {
        let etcd = &cx.layout(node).etcd;
        let states = cx.on(&cx.source().name).stat_all(vec![on_source(cx).pki.clone(), on_source(cx).ca()]).await?;
        let owner = Owner::both(&etcd.user);
        plan.run(&node.name, Do::MakeDir { path: etcd.pki.clone(), mode: states[0].mode, owner });
        let elsewhere = etcd.files.all().filter_map(|file| file.parent()).filter(|dir| *dir != etcd.pki);
        let missing = Missing::among(cx, node, elsewhere.map(Path::to_owned).collect::<Vec<_>>()).await?;
        missing.make(plan, &node.name);
        plan.add(copy(cx, node, &states[1], &etcd.ca(), false));
        plan.undo_run(&node.name, cx.restore(&ABOUT, &etcd.ca()));
        let mut written = BTreeSet::new();
        for pair in EtcdPair::ALL {
            if written.insert(etcd.cert(pair)) {
                add_pair(cx, node, pair, plan).await?;
            }
        }
        missing.remove(plan, &node.name);
        plan.note(tr!("{ca_key} is not copied: etcd does not need it", ca_key = etcd.ca_key().display()));
        Ok(())
    }
}

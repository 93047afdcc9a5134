//! Re-issues each master's own certificate with its key. kubeadm would build a new one, and lose the names added by hand.

use super::users::Users;
use crate::{
    formats::openssl_conf,
    inspect::{Component, transition::Document},
    pki::{San, with_added},
    remote::Program,
    steps::{
        prelude::*,
        transition::{Draft, Transition},
    },
};

pub const CERTS: About = About::new("san.certs", Risk::Reversible, EtcdNeed::NotNeeded);

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct SanChange {
    pub add: Vec<San>,
    pub remove: Vec<San>,
}

impl SanChange {
    pub fn apply(&self, sans: &[San]) -> Vec<San> {
        with_added(sans, &self.add).into_iter().filter(|san| !self.remove.contains(san)).collect()
    }
}

/// The apiserver of a master, and the file with its certificate.
pub(super) fn apiserver<'c>(cx: &'c Ctx, master: &Node) -> Result<(&'c Component, PathBuf)> {
    let Some(seen) = cx.observed.host(&master.name) else {
        return Err(ActionError::Blocked(vec![Finding::block(
            Some(&master.name),
            trs!("this master is unreachable"),
            trs!("It would keep its old certificate, and a load balancer hides the one master that lacks a name."),
            trs!("Start it, or remove it with `banister remove`. Then run again."),
        )]));
    };
    let found = seen.components.get(Program::Apiserver).and_then(|one| Some((one, one.file("tls-cert-file")?)));
    found.ok_or_else(|| unknown_certificate(master))
}

fn unknown_certificate(master: &Node) -> ActionError {
    ActionError::Blocked(vec![Finding::block(
        Some(&master.name),
        trs!("banister cannot find the certificate of its apiserver"),
        trs!("The apiserver must be a systemd unit or a static pod whose --tls-cert-file is a file on the host."),
        trs!("Fix what `banister check` reports for this host, or make this change with the cluster's installer."),
    )])
}

pub async fn plan(cx: &Ctx, change: &SanChange) -> Result<Transition> {
    let mut draft = Draft::read(cx, &[]).await?;
    let users = Users::find(cx, &draft.survey);
    let mut unknown = change.remove.clone();
    for master in &cx.cluster.masters.keep {
        let (_, path) = apiserver(cx, master)?;
        let host = draft.survey.0.iter().find(|host| host.node == *master);
        let cert = host
            .and_then(|host| host.document(&path)?.certs().next().cloned())
            .ok_or_else(|| unknown_certificate(master))?;
        unknown.retain(|name| !cert.sans.contains(name));
        let sans = change.apply(&cert.sans);
        users.check(master, &cert.sans, &sans, &mut draft.blockers);
        if sans != with_added(&cert.sans, &[]) && !draft.transition.substitution.certs.contains_key(&cert.fingerprint) {
            draft.reissue(&cert, &format!("{}:{}", master.name, path.display()), &sans)?;
        }
        edit_openssl_conf(&mut draft, master, change).await?;
    }
    draft
        .transition
        .warnings
        .extend((!unknown.is_empty()).then(|| tr!("no apiserver certificate has {names}", names = join(unknown))));
    draft.settle_files()?;
    draft.transition.undo_until = Some(i64::MAX);
    Ok(draft.transition)
}

/// On a hand-built cluster, this file lists the names for the next certificate.
async fn edit_openssl_conf(draft: &mut Draft<'_>, master: &Node, change: &SanChange) -> Result<()> {
    let path = draft.cx.layout(master).kube.openssl_conf();
    let Some(old) = draft.cx.on(&master.name).text(&path).await? else { return Ok(()) };
    let file = draft.cx.on(&master.name).stat(&path).await?;
    match openssl_conf::with_names(&openssl_conf::without_names(&old, &change.remove), &change.add) {
        Ok(new) => {
            draft.fixed.push((master.name.clone(), Document::new(file.clone(), new)));
            if let Some(host) = draft.survey.0.iter_mut().find(|host| host.node == *master) {
                host.documents.push(Document::new(file, old));
            }
        }
        Err(why) => draft.transition.leftovers.push(tr!(
            "edit the names in {host}:{path} yourself: {why}",
            host = master.name,
            path = path.display(),
            why
        )),
    }
    Ok(())
}

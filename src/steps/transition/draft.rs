//! Collects the decisions of a transition, and derives the changed files from them.

use std::{collections::BTreeMap, sync::Arc};

use super::{Transition, leftovers, objects, readers, workloads};
use crate::{
    change::FileChange,
    cluster::Role,
    formats::{
        kubeconfig::{Kubeconfig, Pem},
        pem::{self, Block},
        substitution::Substitution,
    },
    inspect::{
        Holds, HostSeen,
        transition::{Document, HostSurvey, Pending, Survey, Work},
        workloads::{Clients, Marks},
    },
    pki::{CertInfo, PrivateKey},
    remote::SecretBytes,
    steps::{
        certs::{identity::Identities, verify::unavailable_services},
        prelude::*,
    },
};

pub(in crate::steps) struct Draft<'c> {
    pub cx: &'c Ctx,
    pub survey: Survey,
    pub transition: Transition,
    /// The private keys of the masters, by their fingerprints.
    pub keys: BTreeMap<String, Arc<PrivateKey>>,
    /// The files whose content does not come from the substitution.
    pub fixed: Vec<(HostName, Document)>,
    pub blockers: Vec<Finding>,
    /// The certificates and the key in Calico's Secret.
    pub(super) of_calico: Vec<Block>,
    pub(super) seen: Vec<(&'c Node, HostSeen)>,
}

impl<'c> Draft<'c> {
    /// See [`Survey::read`].
    pub async fn read(cx: &'c Ctx, addresses: &[String]) -> Result<Self> {
        let survey = Survey::read(&cx.cluster, &cx.observed, &cx.remote, addresses).await?;
        let keys = survey
            .trusted_blocks()
            .filter_map(Block::key)
            .map(|key| (key.public_key_fingerprint(), key.clone()))
            .collect();
        let mut of_calico = Vec::new();
        if cx.observed.nodes.is_ok()
            && let Ok((_, api)) = cx.kube().await
        {
            let secret = api.find(&objects::calico_secret(cx).path()).await?.unwrap_or_default();
            of_calico = pem::blocks(&secret["data"].to_string());
        }
        let seen = cx.cluster.hosts().filter_map(|node| Some((node, cx.observed.host(&node.name)?.clone()))).collect();
        let transition = Transition { record: cx.observed.transitions(), ..Transition::default() };
        Ok(Self { cx, survey, transition, keys, fixed: Vec::new(), blockers: Vec::new(), of_calico, seen })
    }

    /// The version of a CA that expires last.
    pub fn newest(&self, ca: &CertInfo) -> CertInfo {
        let copies = self
            .survey
            .trusted_blocks()
            .filter_map(Block::cert)
            .filter(|copy| copy.is_same_ca(ca) && copy.issuer == ca.issuer);
        copies.chain([ca]).max_by_key(|copy| copy.not_after).unwrap_or(ca).clone()
    }

    /// Forgets all decisions.
    pub fn start_over(&mut self) {
        self.transition = Transition { record: std::mem::take(&mut self.transition.record), ..Transition::default() };
        self.fixed.clear();
    }

    pub fn stop_if_blocked(&mut self) -> Result<()> {
        if self.blockers.is_empty() { Ok(()) } else { Err(ActionError::Blocked(std::mem::take(&mut self.blockers))) }
    }

    /// The files that the decisions so far would change. Manifests come last, because their pods start at once.
    pub fn changes(&self) -> Vec<FileChange> {
        let identities = Identities::of(self.cx, &self.seen);
        let mut all = Vec::new();
        for (host, (node, seen)) in self.survey.0.iter().zip(&self.seen) {
            let limited = (node.role == Role::Worker).then(|| self.for_worker(&identities, host, seen));
            let substitution = limited.as_ref().unwrap_or(&self.transition.substitution);
            let fixed: Vec<_> = self.fixed.iter().filter(|(name, _)| *name == node.name).map(|(_, new)| new).collect();
            let mut own = Vec::new();
            for new in &fixed {
                let absent = || Document::new(FileState { sha256: None, ..new.file.clone() }, String::new());
                own.extend(change(
                    host,
                    &host.document(&new.file.path).cloned().unwrap_or_else(absent),
                    new.text().to_owned(),
                ));
            }
            for old in host.documents.iter().filter(|old| fixed.iter().all(|new| new.file.path != old.file.path)) {
                own.extend(change(host, old, substitution.apply(old.text())));
            }
            own.sort_by_key(|one| {
                (one.path().starts_with(&self.cx.layout(*node).kube.manifests), one.path().to_owned())
            });
            all.extend(own);
        }
        if !self.transition.substitution.addresses.is_empty() {
            all.iter_mut().filter(|one| one.holds == Holds::Settings).for_each(|one| one.holds = Holds::Addresses);
        }
        all
    }

    /// A worker gets only the successors of its own credentials, so that it cannot exchange a stolen one.
    fn for_worker(&self, identities: &Identities<'_>, host: &HostSurvey, seen: &HostSeen) -> Substitution {
        let all = &self.transition.substitution;
        let mut own =
            Substitution { bundles: all.bundles.clone(), addresses: all.addresses.clone(), ..Substitution::default() };
        for document in &host.documents {
            for cert in document.certs() {
                if let Some(new) = all.certs.get(&cert.fingerprint)
                    && self.is_entitled(identities, (&host.node, seen), &document.file.path, cert)
                {
                    own.certs.insert(cert.fingerprint.clone(), new.clone());
                    own.keys.extend(
                        all.keys.get(&cert.key_fingerprint).map(|key| (cert.key_fingerprint.clone(), key.clone())),
                    );
                }
            }
        }
        own
    }

    /// Fixes the changed files, and blocks if one cannot be written.
    pub fn settle_files(&mut self) -> Result<()> {
        self.transition.files = self.changes();
        let open =
            self.transition.files.iter().filter(|one| one.old.file.is_open_to_all()).map(|one| (&one.host, one.path()));
        let changes_cas = !self.transition.substitution.bundles.is_empty();
        let folded = self.survey.0.iter().filter(|_| changes_cas).flat_map(|host| {
            host.documents
                .iter()
                .filter(|one| is_folded(one.text()))
                .map(|one| (&host.node.name, one.file.path.as_path()))
        });
        for (host, path) in open.chain(folded) {
            self.blockers.push(Finding::block(
                Some(host),
                tr!("banister cannot edit {path}", path = path.display()),
                trs!("Either all users can write the file, or an embedded certificate spans several lines."),
                trs!("Check its content, run `chmod o-w` on it, and put each `-data` value on a single line. Then run again."),
            ));
        }
        self.stop_if_blocked()
    }

    /// Plans a second change of files, on the results of the settled one.
    pub fn afterward(&self, decide: impl FnOnce(&mut Self) -> Result<()>) -> Result<Transition> {
        let mut survey = Survey(self.survey.0.clone());
        for host in &mut survey.0 {
            for change in self.transition.files.iter().filter(|change| change.host == host.node.name) {
                host.documents.retain(|document| document.file.path != change.path());
                host.documents.push(change.new.clone());
            }
        }
        let mut later = Self {
            cx: self.cx,
            survey,
            transition: Transition::default(),
            keys: self.keys.clone(),
            fixed: Vec::new(),
            blockers: Vec::new(),
            of_calico: Vec::new(),
            seen: self.seen.clone(),
        };
        decide(&mut later)?;
        later.settle_files()?;
        Ok(Transition { is_second: true, ..later.transition })
    }

    /// Completes the transition. `pending` has what its kind adds to the restarts of the files' readers.
    pub async fn finish(mut self, work: Work, mut pending: Pending) -> Result<Transition> {
        let cx = self.cx;
        let is_resumed = self.transition.record.pending.contains_key(&work);
        if self.transition.files.is_empty() && !is_resumed && pending.moves.is_empty() {
            return Ok(self.transition);
        }
        readers::add_due(&mut self, &mut pending).await?;
        self.stop_if_blocked()?;
        let transition = &mut self.transition;
        if !transition.files.is_empty() || !is_resumed {
            pending.pods.stamp = jiff::Timestamp::now().as_millisecond();
        }
        if cx.observed.nodes.is_ok()
            && let Ok((_, api)) = cx.kube().await
        {
            let clients = Box::pin(Clients::read(&api, &pending.pods, &transition.selected)).await?;
            if clients.new_marks.as_ref().is_some_and(|marks| marks.count() > Marks::MOST) {
                return fail(tr!("banister can track at most {most} containers that use the API", most = Marks::MOST));
            }
            transition.warnings.extend(workloads::forecast(&clients, &pending.pods, work, &transition.accepted));
            if !is_resumed {
                let unready = clients.controllers.iter().filter(|one| one.rollout.late() > 0);
                pending.pods.unready = unready.map(|one| one.object.to_string()).collect();
            }
            transition.reached.record(cx).await;
            transition.unavailable_services = unavailable_services(cx).await?;
            if transition.substitution.bundles.iter().any(|bundle| !bundle.retired.is_empty())
                || transition.retired_token_key.is_some()
            {
                let remarks = leftovers::in_objects(cx, &api, &transition.substitution).await;
                transition.warnings.extend(remarks.iter().map(|remark| remark.text().to_owned()));
            }
        }
        transition.work = Some(work);
        transition.pods = pending.pods.clone();
        transition.record.serial += 1;
        transition.record.pending.insert(work, pending);
        Ok(self.transition)
    }

    /// What an interrupted transition of this kind has left to do.
    pub fn pending(&self, work: Work) -> Pending {
        self.transition.record.pending.get(&work).cloned().unwrap_or_default()
    }

    /// The nodes that the API knows, and that banister has not reached.
    pub fn absent_nodes(&self) -> Vec<String> {
        let cx = self.cx;
        let silent: Vec<_> = cx.cluster.hosts().filter(|node| cx.observed.host(&node.name).is_none()).collect();
        let registered = cx.observed.nodes.iter().flat_map(|seen| &seen.nodes);
        let unlisted = registered.filter(|node| {
            cx.host_of(node).is_none()
                && cx
                    .cluster
                    .hosts()
                    .all(|host| !node.has_address(host.address) && cx.cluster.node_name(host) != node.name)
        });
        silent.iter().map(|node| node.name.to_string()).chain(unlisted.map(|node| node.name.clone())).collect()
    }
}

fn change(host: &HostSurvey, old: &Document, text: String) -> Option<FileChange> {
    if text == old.text() {
        return None;
    }
    let balancer = host.balancers.iter().find(|one| one.files.iter().any(|own| own.on_host == old.file.path)).cloned();
    Some(FileChange { balancer, ..FileChange::new(&host.node.name, old.clone(), SecretBytes::new(text.into_bytes())) })
}

/// Whether it is a kubeconfig with a certificate that the substitution cannot see.
fn is_folded(text: &str) -> bool {
    let config = text.contains("-data").then(|| Kubeconfig::parse(text.as_bytes()).ok()).flatten().unwrap_or_default();
    let is_hidden = |pem: &Pem<'_>| matches!(pem, Pem::Inside(data) if !text.contains(data.trim()));
    config.cas().iter().chain(&config.client_certs()).any(is_hidden)
}

//! All masters are gone: makes an empty host a stopped master, from a backup. `banister restore` begins with it, and then
//! brings the data.

use std::{
    path::{Path, PathBuf},
    sync::Arc,
};

use futures::future::BoxFuture;

use super::{
    Goal, KindsOfPhase, Procedure, Restore, Workplace,
    history::{History, Runs},
    offer::{Offer, Situation, Verdict},
};
use crate::{
    backups,
    cluster::{BackupName, HostName},
    engine::{Phase, SharedStep, undo::Begun},
    inspect::{
        Checked, Finding, Severity, rebuild,
        restore::{Overwrite, Request, choose_backup},
    },
    remote::Reader,
    steps::{
        Ctx,
        host::accounts,
        kubeadm::images,
        rebuild::{balancers, files, host},
        step::on_host,
    },
};

const REBUILD: Phase = Restore::PHASES[0].titled(mark!("Rebuild"));

const PHASES: &[KindsOfPhase] = &[KindsOfPhase {
    phase: REBUILD,
    kinds: &[&host::ABOUT, &images::ABOUT, &accounts::ABOUT, &files::FILES, &balancers::ABOUT, &files::MANIFESTS],
}];

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Rebuild {
    pub backup: PathBuf,
    /// File with the key of an encrypted backup.
    pub identity: Option<PathBuf>,
}

impl Rebuild {
    /// The rebuild that a restore needs first.
    pub(super) fn before(request: &Request, checked: &Checked, local_dir: &Path) -> Option<Self> {
        rebuild::find_empty_host(checked)?;
        let backup = match &request.snapshot {
            // For a path with a typo, the rebuild says that it cannot be read.
            Some(path) => (backups::is_backup(path) || !path.exists()).then(|| path.clone())?,
            // If the choice is not clear, the restore itself blocks and explains why.
            None => choose_backup(checked, request, local_dir).ok()??,
        };
        Some(Self { backup, identity: request.identity.clone() })
    }
}

impl Procedure for Rebuild {
    fn id(&self) -> &'static str {
        rebuild::ID
    }

    fn title(&self) -> &'static str {
        trs!("Rebuild a master from a backup")
    }

    fn phases(&self) -> &'static [KindsOfPhase] {
        PHASES
    }

    /// The first screen continues a stopped run without its options.
    fn instead(&self, _: &Checked, _: &Path) -> Option<Goal> {
        (*self == Self::default()).then(|| Restore::default().into())
    }

    fn examine<'a>(&'a self, checked: Checked, workplace: &'a Workplace) -> BoxFuture<'a, Checked> {
        let remote = Reader::new(workplace.remote.clone());
        Box::pin(async move { rebuild::examine(checked, &remote, &self.backup, self.identity.as_deref()).await })
    }

    fn steps(&self, cx: &Arc<Ctx>, _: &[Begun]) -> Vec<SharedStep> {
        let Some(master) = &cx.observed.rebuild.master else { return Vec::new() };
        let node = &master.node;
        let mut steps = vec![
            on_host(cx, node, host::Begin(master.clone())),
            on_host(
                cx,
                node,
                images::PullImages { runtime: master.kubelet.runtime.clone(), images: master.images.clone() },
            ),
        ];
        steps.extend(accounts::CreateAccounts::of(&master.accounts).map(|create| on_host(cx, node, create)));
        steps.push(on_host(cx, node, files::WriteFiles(master.clone())));
        if !master.old.balancers.is_empty() {
            steps.push(on_host(cx, node, balancers::StartBalancers(master.clone())));
        }
        steps.push(on_host(cx, node, files::WriteManifests(master.clone())));
        steps
    }

    /// [`Self::examine`] leaves only the findings that matter.
    fn severity(&self, finding: &Finding) -> Severity {
        finding.severity
    }

    fn offer(&self, _: &Situation) -> Offer {
        Offer { title: self.title(), verdict: Verdict::No(tr!("Continue it with `banister restore`.")) }
    }

    fn is_always_listed(&self) -> bool {
        false
    }

    fn has_command(&self) -> bool {
        false
    }

    fn continues<'h>(&self, history: &'h History, new: &BackupName) -> Option<&'h Runs> {
        history.unfinished(new, &files::MANIFESTS)
    }

    fn must_be_off(&self, checked: &Checked) -> Vec<HostName> {
        checked.observed.rebuild.master.iter().flat_map(|master| &master.lost).map(|lost| lost.name.clone()).collect()
    }

    fn then(&self, _: &Ctx) -> Option<Goal> {
        let request = Request {
            snapshot: Some(self.backup.clone()),
            identity: self.identity.clone(),
            overwrite: Overwrite::Never,
            ..Request::default()
        };
        Some(Restore(request).into())
    }
}

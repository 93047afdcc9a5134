//! Saves all that a restore needs in one file on this machine. It changes nothing in the cluster.

use std::{num::NonZeroUsize, path::PathBuf, time::Duration};

use futures::future::BoxFuture;

use super::{
    Examination, Nature, Procedure, Profile, Steps, Urgency, Workplace,
    history::{History, Runs},
    offer::{Next, Offer, Situation, Verdict},
};
use crate::{
    actions::offsite::UploadCommand,
    backups::PublicKey,
    cluster::{BackupName, Cluster, HostName, Node},
    engine::{About, Phase},
    inspect::{Checked, Code, Finding, Remedy, Severity},
    steps::{
        Ctx,
        backup::{
            clean, prune, save,
            series::{Keep, NewBackup},
            upload,
        },
    },
};

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct BackUp {
    /// An absolute path. `None` means the cluster's directory on this machine.
    pub to: Option<PathBuf>,
    /// The number of backups to keep in the directory from now on.
    pub keep: Option<NonZeroUsize>,
    /// Whether the last number applies if there is no new one. If not, as in the menu, no backup is deleted.
    pub uses_remembered_keep: bool,
    pub accept_new_history: bool,
    /// If it is empty, the recipients of the cluster file apply.
    pub encrypt_to: Vec<PublicKey>,
    /// The command that uploads the backup, and its time limit.
    pub upload: Option<(UploadCommand, Duration)>,
}

impl BackUp {
    fn recipients<'a>(&'a self, cx: &'a Ctx) -> &'a [PublicKey] {
        if self.encrypt_to.is_empty() { &cx.cluster.encrypt_to } else { &self.encrypt_to }
    }

    /// `CLUSTER-TIME.tar`. The name of the cluster's directory is safe for a file.
    fn path(&self, cx: &Ctx) -> PathBuf {
        let cluster = cx.local_dir.file_name().unwrap_or_default().display();
        let time = BackupName::parse(&cx.backup_name).map_or_else(jiff::Timestamp::now, |name| name.at);
        let extension = if self.recipients(cx).is_empty() { "tar" } else { "tar.age" };
        self.to
            .as_ref()
            .unwrap_or(&cx.local_dir)
            .join(format!("{cluster}-{}.{extension}", time.strftime("%Y%m%dT%H%M%SZ")))
    }

    /// The step that saves the file.
    pub(super) fn save(&self, cx: &Ctx) -> save::Save {
        let otherwise = if self.uses_remembered_keep { Keep::Remembered } else { Keep::All };
        let keep = self.keep.map_or(otherwise, Keep::Newest);
        let new = NewBackup { path: self.path(cx), keep, accept_new_history: self.accept_new_history };
        save::Save { new, encrypt_to: self.recipients(cx).to_vec() }
    }

    fn verdict(&self, now: &Situation) -> Verdict {
        let Ok(etcd) = &now.observed.etcd else { return Verdict::No(tr!("blocked: etcd is unreachable")) };
        if let Some((split, _)) = now.observed.split() {
            return Verdict::Blocked(Box::new(split.clone()));
        }
        if etcd.leader().is_none() {
            return Verdict::No(tr!("blocked: etcd has no quorum"));
        }
        let next = Next::plan(self.clone());
        let (own, others): (Vec<_>, Vec<_>) =
            now.observed.findings.iter().partition(|finding| finding.code.is_of_backup());
        // A repair or a pending change comes first, and takes its own snapshot.
        let is_busy =
            others.iter().any(|finding| finding.severity == Severity::Block) || !now.cluster.masters.add.is_empty();
        match own.first().filter(|_| !is_busy).map(|finding| finding.code) {
            Some(Code::BackupNone) => Verdict::Recommended { note: tr!("no backup on this machine"), next },
            Some(Code::BackupHistory | Code::BackupUploadFailed) | None => {
                Verdict::Possible { note: tr!("saves a backup on this machine"), next }
            }
            Some(_) => Verdict::Recommended { note: tr!("the last backup is too old"), next },
        }
    }
}

impl Procedure for BackUp {
    fn profile(&self) -> Profile {
        Profile {
            nature: Nature::Routine,
            urgency: Urgency::Precaution,
            remedy: Some(Remedy::BackUp),
            ..Profile::new(clean::PROCEDURE, trs!("Back up the cluster"))
        }
    }

    /// The snapshot comes from one member, so the others must have the same data.
    fn examine<'a>(&'a self, checked: &'a mut Checked, _: &'a Workplace) -> BoxFuture<'a, Examination> {
        Box::pin(async move {
            checked.compare_data().await;
            Examination { conclusion: Some(tr!("the backup is saved and verified")), ..Examination::default() }
        })
    }

    fn steps(&self, cx: &Ctx, steps: &mut Steps) {
        let save = self.save(cx);
        let new = save.new.clone();
        steps.phase(Phase::BACKUP).on_cluster(clean::Clean).on_cluster(save);
        if let Some((command, limit)) = self.upload.clone() {
            steps.on_cluster(upload::Upload { command, limit, path: new.path.clone() });
        }
        steps.on_cluster(prune::Prune::after(new));
    }

    /// A cluster with a problem needs its backup most. Only what keeps etcd from responding blocks it.
    fn severity(&self, finding: &Finding) -> Severity {
        let silences_etcd = finding.with_causes().any(|one| one.code == Code::EtcdNoAnswer);
        if silences_etcd { finding.severity } else { finding.severity.min(Severity::Warn) }
    }

    fn not_tested(&self) -> Vec<String> {
        vec![tr!("a restore with etcd itself; `banister backup --verify FILE` tests that")]
    }

    fn result_steps(&self) -> &'static [About] {
        &[save::ABOUT, upload::ABOUT]
    }

    fn offer(&self, now: &Situation) -> Offer {
        Offer { title: self.profile().title, verdict: self.verdict(now) }
    }

    fn continues<'h>(&self, _: &'h History, _: &BackupName) -> Option<&'h Runs> {
        None
    }

    /// The lock keeps half of another run's change out of the backup. An external etcd can have quorum with few masters.
    fn lock_hosts(&self, cx: &Ctx) -> Vec<HostName> {
        cx.cluster.by_address().map(|node| node.name.clone()).filter(|host| cx.observed.host(host).is_some()).collect()
    }

    fn afterwards(&self, _: &Cluster, _: &dyn Fn(&Node) -> bool) -> Vec<String> {
        if self.upload.is_some() {
            return Vec::new();
        }
        vec![tr!("Copy the backup off-site, and schedule a daily `banister backup` with cron.")]
    }
}

//! Encrypts the Secrets in etcd with a new key. No apiserver ever writes with a key that another one lacks.

use std::sync::Arc;

use futures::future::BoxFuture;

use super::{
    BackUp, Examination, Procedure, Profile, Reversal, Steps, Workplace,
    configure::{blocked, blocks},
    examination::Decision,
    history::{History, Runs},
    offer::{Next, Offer, Situation, Verdict, Way},
    transition::{self, context, decided},
};
use crate::{
    actions::ActionError,
    cluster::{BackupName, Cluster, Node},
    engine::{About, Phase, Remark},
    inspect::{Checked, Code, encryption::encryption_flag},
    remote::Program,
    steps::{
        Ctx,
        defrag::{Work, blockers, members::Defragment},
        encryption::{
            self, KeyChange, Wanted,
            rewrite::{self, RewriteAll},
            rounds::{AddKey, DropKeys, UseKey},
        },
        rollout::Apply,
    },
};

const ADD: Phase = Phase::BACKUP.titled(mark!("Add the key"));
const ENCRYPT: Phase = Phase::ETCD.titled(mark!("Encrypt"));
const DROP: Phase = Phase::KUBERNETES.titled(mark!("Remove the old key"));

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Encrypt(pub Wanted);

struct Planned {
    change: Arc<KeyChange>,
    /// `None` if etcd cannot be defragmented safely.
    defrag: Option<Arc<Work>>,
}

impl Decision for Planned {
    fn steps(self: Arc<Self>, cx: &Ctx, steps: &mut Steps) {
        let change = &self.change;
        let has_rounds = change.first.is_some();
        steps.phase(ADD);
        if has_rounds {
            steps.on_cluster(Apply(AddKey(change.clone())));
        }
        if !change.stored.0.is_empty() {
            steps.on_cluster_as(&encryption::STORE, change.stored.clone());
        }
        // It has the objects under the old key, and both keys. So the new key is outside the cluster before anything needs it.
        steps.on_cluster(BackUp::default().save(cx)).phase(ENCRYPT);
        if has_rounds {
            steps.on_cluster(Apply(UseKey(change.clone())));
        }
        steps.on_cluster(RewriteAll(change.clone()));
        if let Some(work) = self.defrag.clone() {
            steps.on_cluster(Defragment { work, accepts_risk: false });
        }
        steps.phase(DROP);
        if has_rounds {
            steps.on_cluster(Apply(DropKeys(change.clone())));
        }
        steps.phase(transition::VERIFY).on_cluster(rewrite::Verify(change.clone()));
    }
}

impl Encrypt {
    async fn plan(&self, cx: &Ctx) -> Result<Option<Planned>, ActionError> {
        let Some(mut change) = Box::pin(encryption::plan(cx, self.0)).await? else { return Ok(None) };
        let (work, seen) = (Work::new(&cx.observed, true), cx.membership().await?);
        let obstacle = blockers::of_version(cx, &seen).or(blockers::of_disks(cx, &work, &seen).await?.pop());
        let defrag = (obstacle.is_none() && !change.is_intermediate).then(|| Arc::new(work));
        change.remarks.extend(obstacle.map(|obstacle| {
            Remark::Task(tr!("The old values stay in etcd's database files until you run `banister defrag --all`. That is not possible now: {why}.", why = obstacle.headline()))
        }));
        Ok(Some(Planned { change: Arc::new(change), defrag }))
    }
}

impl Procedure for Encrypt {
    fn profile(&self) -> Profile {
        Profile::new("encryption", trs!("Encrypt Secrets at rest"))
    }

    fn examine<'a>(&'a self, checked: &'a mut Checked, workplace: &'a Workplace) -> BoxFuture<'a, Examination> {
        Box::pin(async move {
            // It recommends the command that is running.
            Arc::make_mut(&mut checked.observed).findings.retain(|finding| finding.code != Code::EncryptionUnfinished);
            let Some(cx) = context(checked, workplace, blocks) else { return Examination::default() };
            let Some(planned) = self.plan(&cx).await.transpose() else {
                return Examination {
                    conclusion: Some(tr!("nothing to do: all Secrets in etcd are encrypted already")),
                    ..Examination::default()
                };
            };
            let then = planned
                .as_ref()
                .is_ok_and(|planned| planned.change.is_intermediate)
                .then(|| Self(Wanted::Rotate).into());
            Examination { then, ..decided(checked, planned) }
        })
    }

    fn confirms_changes(&self) -> bool {
        true
    }

    fn offer(&self, now: &Situation) -> Offer {
        let mut apiservers = now
            .cluster
            .masters
            .keep
            .iter()
            .filter_map(|node| now.observed.host(&node.name)?.components.get(Program::Apiserver));
        let way = |title, wanted| Way { title, note: String::new(), next: Next::plan(Self(wanted)) };
        let (note, next) = if apiservers.any(|one| encryption_flag(one).is_some()) {
            let ways = vec![
                way(trs!("Replace the key, or finish a change"), Wanted::Rotate),
                way(trs!("Encrypt the remaining Secrets"), Wanted::Enable),
            ];
            (tr!("replace the key"), Next::AskWay(ways))
        } else {
            (tr!("not encrypted yet"), Next::plan(Self(Wanted::Enable)))
        };
        Offer { title: self.profile().title, verdict: blocked(now).unwrap_or(Verdict::Possible { note, next }) }
    }

    /// The masters' files say how far a change has come. Each run takes its own backup, which is sure to have the new key.
    fn continues<'h>(&self, _: &'h History, _: &BackupName) -> Option<&'h Runs> {
        None
    }

    fn headline(&self, _: &Cluster, _: &dyn Fn(&Node) -> bool) -> String {
        if self.0 == Wanted::Rotate { tr!("Replace the encryption key") } else { self.profile().title.into() }
    }

    fn result_steps(&self) -> &'static [About] {
        &[rewrite::VERIFY]
    }

    fn reversal(&self, _: &Cluster) -> Option<Reversal> {
        Some(Reversal::none(trs!("the Secrets need the new key; to replace it, rotate again")))
    }

    fn afterwards(&self, cluster: &Cluster, _: &dyn Fn(&Node) -> bool) -> Vec<String> {
        vec![
            tr!(
                "Run `banister backup {cluster}`, and copy it off-site: only backups have the key outside the cluster.",
                cluster = cluster.argument()
            ),
            tr!(
                "Earlier backups, etcd's write-ahead logs and the rollback copies still have the old key or plain text. After a leak, change the Secrets themselves."
            ),
        ]
    }
}

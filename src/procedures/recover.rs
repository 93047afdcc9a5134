//! Brings deleted objects back through the live API, and touches nothing else.

use std::{collections::BTreeMap, path::Path, sync::Arc};

use futures::future::BoxFuture;

use super::{
    Examination, Procedure, Profile, Reversal, Steps, Workplace,
    examination::Decision,
    offer::{Intent, Next, Offer, Pick, Situation, Verdict},
    transition::{blockers_of, context},
};
use crate::{
    actions::recover::{Awaited, ObjectsAre},
    cluster::{Cluster, Node},
    engine::{About, Phase},
    inspect::{
        Checked, Code, Finding, Severity,
        recover::{Blocked, Change, Comparison, Difference, Request, Salvage, Search},
    },
    lang::some_of,
    remote::{
        clean,
        kube::{ApiAt, KubeLook},
    },
    steps::{
        Ctx,
        recover::{self, Await, Connect, Create, Protect, Replace, Work},
    },
};

const PREPARE: Phase = Phase::BACKUP.titled(mark!("Prepare"));
const OBJECTS: Phase = Phase::KUBERNETES.titled(mark!("Recover"));
const VERIFY: Phase = Phase::WORKERS.titled(mark!("Verify"));

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Recover(pub Request);

/// A recovery needs only etcd's quorum and one apiserver.
fn blocks(finding: &Finding) -> bool {
    let is_fatal = |one: &Finding| matches!(one.code, Code::EtcdNoAnswer | Code::EtcdNoQuorum);
    finding.is_about_no_connection() || (finding.severity == Severity::Block && finding.with_causes().any(is_fatal))
}

/// It shares its line of the menu with "Restore etcd", so both begin with the same word.
fn menu_title() -> &'static str {
    trs!("Restore objects")
}

/// The way to etcd and to an apiserver.
struct Access {
    cx: Ctx,
    at: ApiAt,
    api: KubeLook,
    now: jiff::Timestamp,
}

impl Access {
    /// Leaves only the blockers in `checked`, because its other findings would bury those of the recovery.
    async fn open(checked: &mut Checked, workplace: &Workplace) -> Option<Self> {
        let cx = context(checked, workplace, blocks);
        Arc::make_mut(&mut checked.observed).findings.retain(|finding| finding.severity == Severity::Block);
        let cx = cx?;
        let (at, api) = cx.kube().await.map_err(|error| checked.block(blockers_of(error))).ok()?;
        Some(Self { cx, at, api: api.reusing_connections(), now: workplace.now() })
    }

    fn search<'a>(&'a self, identity: Option<&'a Path>) -> Search<'a> {
        let Ctx { cluster, observed, remote, etcd, local_dir, .. } = &self.cx;
        Search { cluster, observed, remote, etcd, api: self.api.clone(), dir: local_dir, identity, now: self.now }
    }
}

impl Decision for Work {
    fn steps(self: Arc<Self>, _: &Ctx, steps: &mut Steps) {
        let wait = |awaited, items: Vec<_>| {
            let condition = ObjectsAre { at: self.at.clone(), awaited, items };
            (!condition.items.is_empty()).then(|| Await { work: self.clone(), condition })
        };
        steps.phase(PREPARE);
        if !self.salvage.rebinds.is_empty() {
            steps.on_cluster(Protect(self.clone()));
        }
        if let Some(step) = wait(Awaited::Gone, self.items(|item| self.salvage.live.is_ending(item))) {
            steps.on_cluster(step);
        }
        steps.phase(OBJECTS).on_cluster(Create(self.clone()));
        let items = self.items(|item| !item.owners.is_empty() || item.managers.is_some() || item.status.is_some());
        if !items.is_empty() {
            steps.on_cluster(Connect { work: self.clone(), items });
        }
        if !self.salvage.replacements.is_empty() {
            steps.on_cluster(Replace(self.clone()));
        }
        if let Some(step) = wait(Awaited::Working, self.items(|item| item.ready > 0 || item.volume().is_some())) {
            steps.phase(VERIFY).on_cluster_as(&recover::VERIFY, step);
        }
    }
}

impl Recover {
    /// Decides the recovery, and adds its findings to `checked`. Changes nothing in the cluster.
    pub async fn decide(&self, checked: &mut Checked, workplace: &Workplace) -> Option<Work> {
        let access = Access::open(checked, workplace).await?;
        let planned = Box::pin(Salvage::plan(&access.search(self.0.identity.as_deref()), &self.0)).await;
        let salvage = planned.map_err(|Blocked(finding)| checked.block(vec![*finding])).ok()?;
        Arc::make_mut(&mut checked.observed).findings.extend(salvage.findings.clone());
        Some(Work { salvage, at: access.at, api: access.api })
    }

    /// Compares the live objects with the `backup`, or with the newest one. A failure becomes a blocker in `checked`.
    pub async fn compare(
        checked: &mut Checked,
        workplace: &Workplace,
        backup: Option<&Path>,
        identity: Option<&Path>,
    ) -> Option<Comparison> {
        let access = Access::open(checked, workplace).await?;
        let compared = Box::pin(Comparison::read(&access.search(identity), backup)).await;
        compared.map_err(|Blocked(finding)| checked.block(vec![*finding])).ok()
    }

    /// What the operator can pick in the terminal UI: first whole namespaces, then single objects.
    pub fn picks(comparison: &Comparison) -> Vec<Pick> {
        let backup = comparison.backup.as_ref().ok().map(|(path, _)| path.clone());
        let intent = |request: Request| Some(Intent::of(Self(request.normalized())));
        let deleted = comparison.differences.iter().filter(|one| one.change == Change::Deleted);
        let gone: Vec<_> = deleted.clone().filter(|one| one.id.is_namespace()).map(|one| &one.id.name).collect();
        // For a namespace that still exists, the history and the backup are different sources.
        let mut groups: BTreeMap<_, _> = gone.iter().map(|name| ((false, *name, false), 0)).collect();
        for Difference { id, is_recent, .. } in deleted.filter(|one| !one.id.namespace.is_empty()) {
            let exists = !gone.contains(&&id.namespace);
            *groups.entry((exists, &id.namespace, exists && !is_recent)).or_insert(0) += 1;
        }
        let group = |((exists, name, is_old), count): ((bool, &String, bool), usize)| {
            let note = match (exists, is_old) {
                (false, _) => Change::Deleted.word().into(),
                (true, false) => tr!("{n} object was just deleted" | "{n} objects were just deleted" % count),
                (true, true) => {
                    tr!("{n} object was deleted since the backup" | "{n} objects were deleted since the backup" % count)
                }
            };
            let request = Request {
                namespace: Some(name.clone()),
                snapshot: backup.clone().filter(|_| is_old),
                ..Request::default()
            };
            Pick { label: tr!("namespace {name}", name = clean::line(name)), note, intent: intent(request) }
        };
        let single = |Difference { change, id, .. }: &Difference| {
            let replaces = *change == Change::Changed;
            let request = Request {
                namespace: Some(id.namespace.clone()).filter(|name| !name.is_empty()),
                objects: vec![id.into()],
                snapshot: backup.clone().filter(|_| replaces),
                replaces,
                ..Request::default()
            };
            let label = clean::line(format!("{} {id}", id.namespace).trim_start());
            Pick { label, note: change.word().into(), intent: intent(request).filter(|_| *change != Change::Added) }
        };
        let singles =
            comparison.differences.iter().filter(|one| !(one.id.is_namespace() && one.change == Change::Deleted));
        groups.into_iter().map(group).chain(singles.map(single)).collect()
    }
}

impl Procedure for Recover {
    fn profile(&self) -> Profile {
        Profile::new("recover", trs!("Recover objects"))
    }

    fn examine<'a>(&'a self, checked: &'a mut Checked, workplace: &'a Workplace) -> BoxFuture<'a, Examination> {
        Box::pin(async move {
            if self.0 == Request::default() {
                return Examination::default();
            }
            let decision = self.decide(checked, workplace).await.map(|work| Arc::new(work) as Arc<dyn Decision>);
            Examination { decision, ..Examination::default() }
        })
    }

    /// The menu continues a stopped run without its options.
    fn refusal(&self, _: &Ctx) -> Option<Finding> {
        let fix = tr!("Pick it under “{title}”, or name it after `banister recover`.", title = menu_title());
        Some(Finding::block(None, trs!("nothing is selected for recovery"), "", fix))
    }

    fn offer(&self, now: &Situation) -> Offer {
        let verdict = match now.observed.findings.iter().find(|finding| blocks(finding)) {
            Some(blocker) => Verdict::Blocked(Box::new(blocker.clone())),
            None => Verdict::Possible { note: tr!("lists what was deleted or changed"), next: Next::AskObject },
        };
        Offer { title: menu_title(), verdict }
    }

    fn headline(&self, _: &Cluster, _: &dyn Fn(&Node) -> bool) -> String {
        match self.0.whole_namespace() {
            Some(name) => tr!("Recover objects in {name}", name = clean::line(name)),
            None if self.0.objects.is_empty() => self.profile().title.into(),
            None => tr!("Recover {objects}", objects = some_of(&self.0.objects)),
        }
    }

    fn result_steps(&self) -> &'static [About] {
        &[recover::CREATE, recover::CONNECT, recover::REPLACE, recover::VERIFY]
    }

    fn not_tested(&self) -> Vec<String> {
        vec![tr!("the data in the volumes, and the objects of aggregated APIs, which etcd does not store")]
    }

    fn reversal(&self, _: &Cluster) -> Option<Reversal> {
        Some(Reversal::none(trs!("deleting the objects again could destroy their data, so use kubectl for that")))
    }
}

//! The steps of a recovery. Each probe asks the API, so a repeated command continues where the last one has stopped.

use std::{collections::BTreeMap, sync::Arc};

use crate::{
    actions::recover::{
        Awaited, ChangeVolumes, ConnectObjects, CreateObjects, ObjectsAre, ReplaceObject, VolumeChange,
    },
    engine::plan::FileDiff,
    inspect::{
        Code,
        recover::{Item, Live, Rebind, Replacement, Salvage, Volume, all_at_once, essence},
    },
    remote::kube::{ApiAt, KubeLook},
    steps::prelude::*,
};

pub const PROTECT: About = About::new("recover.protect", Risk::Reversible, EtcdNeed::NotNeeded);
pub const AWAIT: About = About::new("recover.await", Risk::ReadOnly, EtcdNeed::NotNeeded);
pub const CREATE: About = About::new("recover.create", Risk::Reversible, EtcdNeed::NotNeeded);
pub const REPLACE: About = About::new("recover.replace", Risk::Disruptive, EtcdNeed::NotNeeded);
pub const CONNECT: About = About::new("recover.connect", Risk::Reversible, EtcdNeed::NotNeeded);
pub const VERIFY: About = About::new("recover.verify", Risk::ReadOnly, EtcdNeed::NotNeeded);

const WITHIN: Duration = Duration::from_mins(5);

/// A recovery with the apiserver that it uses.
pub struct Work {
    pub salvage: Salvage,
    pub at: ApiAt,
    pub api: KubeLook,
}

impl Work {
    pub fn items(&self, wanted: impl Fn(&Item) -> bool) -> Vec<Arc<Item>> {
        self.salvage.items.iter().filter(|item| wanted(item)).cloned().collect()
    }

    async fn live(&self, items: &[Arc<Item>]) -> Result<Live> {
        Ok(Live::of(&self.api, items.iter().map(|item| &**item).collect::<Vec<_>>()).await?)
    }

    /// The volumes that need this change. Fails if one of them is no longer there for its claim.
    async fn volumes(&self, change: VolumeChange, rebinds: Vec<&Rebind>) -> Result<Vec<Rebind>> {
        let all = if rebinds.is_empty() { BTreeMap::new() } else { Volume::all(&self.api).await? };
        let mut due = Vec::new();
        for rebind in rebinds {
            let Some(volume) = all.get(&rebind.volume).filter(|volume| volume.awaits(&rebind.claim)) else {
                return fail(tr!(
                    "the volume of {claim} was deleted or taken after the plan was made; run again",
                    claim = rebind.claim
                ));
            };
            due.extend(change.is_due(volume).then(|| rebind.clone()));
        }
        Ok(due)
    }
}

pub struct Protect(pub Arc<Work>);

impl StepOn<Cluster> for Protect {
    const ABOUT: &'static About = &PROTECT;
    type State = Vec<Rebind>;

    async fn read(&self, _: &Ctx, _: &Cluster) -> Result<Self::State> {
        self.0.volumes(VolumeChange::Retain, self.0.salvage.rebinds.iter().collect()).await
    }

    fn probe(&self, _: &Ctx, _: &Cluster, due: &Self::State) -> Probe {
        match due.len() {
            0 => Probe::Done(tr!("the volumes have the reclaim policy Retain")),
            count => {
                Probe::Todo(tr!("Kubernetes would delete {n} volume" | "Kubernetes would delete {n} volumes" % count))
            }
        }
    }

    async fn preview(&self, _: &Ctx, _: &Cluster, volumes: Self::State, plan: &mut Plan) -> Result<()> {
        plan.add(ChangeVolumes { at: self.0.at.clone(), change: VolumeChange::Retain, volumes });
        Ok(())
    }
}

/// Waits for the old objects to be gone, or for the new ones to work.
pub struct Await {
    pub work: Arc<Work>,
    pub condition: ObjectsAre,
}

impl StepOn<Cluster> for Await {
    const ABOUT: &'static About = &AWAIT;
    type State = Vec<String>;

    async fn read(&self, _: &Ctx, _: &Cluster) -> Result<Self::State> {
        Ok(self.condition.open(&self.work.api).await?)
    }

    fn risk(&self, _: &Ctx) -> Risk {
        Risk::ReadOnly
    }

    fn probe(&self, _: &Ctx, _: &Cluster, open: &Self::State) -> Probe {
        let count = |test: fn(&Item) -> bool| self.condition.items.iter().filter(|item| test(item)).count();
        match (open.first(), self.condition.awaited) {
            (Some(first), _) => Probe::Todo(first.clone()),
            (None, Awaited::Gone) => Probe::Done(tr!("the deletion has ended")),
            (None, Awaited::Working) => Probe::Done(tr!(
                "claims that are bound to their old volumes: {claims}; workloads with as many ready pods as before: {workloads}",
                claims = count(|item| item.volume().is_some()),
                workloads = count(|item| item.ready > 0)
            )),
        }
    }

    async fn preview(&self, _: &Ctx, _: &Cluster, _: Self::State, plan: &mut Plan) -> Result<()> {
        plan.wait(self.condition.clone(), WITHIN);
        Ok(())
    }
}

pub struct Create(pub Arc<Work>);

impl StepOn<Cluster> for Create {
    const ABOUT: &'static About = &CREATE;
    /// The objects that are missing.
    type State = Vec<Arc<Item>>;

    async fn read(&self, _: &Ctx, _: &Cluster) -> Result<Self::State> {
        // Only the objects that the plan has shown are created.
        let mut items = self.0.items(|item| self.0.salvage.live.lacks(item));
        let live = self.0.live(&items).await?;
        items.retain(|item| live.lacks(item));
        Ok(items)
    }

    fn probe(&self, _: &Ctx, _: &Cluster, missing: &Self::State) -> Probe {
        if !missing.is_empty() {
            let ids: Vec<_> = missing.iter().map(|item| &item.id).collect();
            return Probe::Todo(tr!("missing: {objects}", objects = some_of(&ids)));
        }
        Probe::Done(match self.0.salvage.missing().count() {
            0 => tr!("no object of the source is missing"),
            count => tr!("the API has the missing object again" | "the API has all {n} missing objects again" % count),
        })
    }

    fn remarks(&self, _: &Ctx, _: &Self::State) -> Vec<Remark> {
        let losses = self.0.salvage.findings.iter().filter(|finding| finding.code == Code::RecoverLoss);
        losses.map(|loss| Remark::Task(tr!("{what}. {fix}", what = loss.what, fix = loss.fix))).collect()
    }

    async fn preview(&self, _: &Ctx, _: &Cluster, missing: Self::State, plan: &mut Plan) -> Result<()> {
        let Work { salvage, at, .. } = &*self.0;
        let rebinds = salvage.rebinds.iter().filter(|rebind| missing.iter().any(|item| item.id == rebind.claim));
        let volumes = self.0.volumes(VolumeChange::Reserve, rebinds.collect()).await?;
        if !volumes.is_empty() {
            plan.add(ChangeVolumes { at: at.clone(), change: VolumeChange::Reserve, volumes });
        }
        for items in missing.chunk_by(|a, b| (a.tier, &a.place.list) == (b.tier, &b.place.list)) {
            plan.add(CreateObjects { at: at.clone(), items: items.into() });
        }
        for loss in salvage.findings.iter().filter(|finding| finding.code == Code::RecoverLoss) {
            plan.warn(loss.what.clone());
        }
        plan.view.expected += Duration::from_millis(5) * u32::try_from(missing.len()).unwrap_or(u32::MAX);
        Ok(())
    }
}

pub struct Replace(pub Arc<Work>);

impl StepOn<Cluster> for Replace {
    const ABOUT: &'static About = &REPLACE;
    type State = Vec<Arc<Replacement>>;

    async fn read(&self, _: &Ctx, _: &Cluster) -> Result<Self::State> {
        let all = &self.0.salvage.replacements;
        let paths: Vec<_> = all.iter().map(|one| one.place.path()).collect();
        let live = all_at_once(paths.iter().map(|path| self.0.api.get(path)).collect()).await?;
        Ok(all.iter().zip(live).filter(|(one, live)| essence(live) != one.after).map(|(one, _)| one.clone()).collect())
    }

    fn starts_question(&self, _: &Ctx) -> bool {
        true
    }

    fn probe(&self, _: &Ctx, _: &Cluster, due: &Self::State) -> Probe {
        let names = |all: &[Arc<Replacement>]| some_of(&all.iter().map(|one| &one.id).collect::<Vec<_>>());
        if due.is_empty() {
            Probe::Done(tr!(
                "these objects have their old content: {objects}",
                objects = names(&self.0.salvage.replacements)
            ))
        } else {
            Probe::Todo(tr!("these objects differ from their old content: {objects}", objects = names(due)))
        }
    }

    async fn preview(&self, _: &Ctx, _: &Cluster, due: Self::State, plan: &mut Plan) -> Result<()> {
        let at = &self.0.at;
        for replacement in due {
            let [before, after] = replacement.texts();
            let (path, whole) = (replacement.id.to_string().into(), Some(FileDiff::sum(after.as_bytes())));
            plan.show_diff(
                FileDiff { host: HostName::new(&at.host), path, before: Some(before), after, whole },
                Masking::Objects,
            );
            plan.add(ReplaceObject { at: at.clone(), replacement });
        }
        Ok(())
    }
}

pub struct Connect {
    pub work: Arc<Work>,
    /// The objects that had an owner, a field manager or a status to restore.
    pub items: Vec<Arc<Item>>,
}

impl StepOn<Cluster> for Connect {
    const ABOUT: &'static About = &CONNECT;
    /// Whether one of them is still missing, or lacks something.
    type State = bool;

    async fn read(&self, _: &Ctx, _: &Cluster) -> Result<bool> {
        let live = self.work.live(&self.items).await?;
        Ok(self
            .items
            .iter()
            .any(|item| live.lacks(item) || live.connection(item).is_some() || live.missing_status(item).is_some()))
    }

    fn probe(&self, _: &Ctx, _: &Cluster, is_due: &bool) -> Probe {
        if *is_due {
            Probe::Todo(tr!("some objects lack their owners or their field managers"))
        } else {
            Probe::Done(tr!("the recovered objects refer to the current UIDs of their owners"))
        }
    }

    async fn preview(&self, _: &Ctx, _: &Cluster, _: bool, plan: &mut Plan) -> Result<()> {
        plan.add(ConnectObjects { at: self.work.at.clone(), items: self.items.clone() });
        Ok(())
    }
}

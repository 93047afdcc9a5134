//! Stops and starts the masters of a cluster whose external etcd is restored.

use std::sync::Arc;

use super::parts::has_api;
use crate::{
    actions::{
        conditions::{ApiserverHealthy, SETTLES},
        restore::{AwaitKubelets, Halt, KubeletsReport, Launch, Part, TestWrite},
    },
    guard::Replacement,
    inspect::{
        CONTROL_PLANE,
        restore::{KubeletIdentity, Recovery, Served},
    },
    remote::Program,
    steps::prelude::*,
};

pub const ABOUT: About = About::new("restore.masters", Risk::Disruptive, EtcdNeed::NotNeeded);

pub(super) fn parts(cx: &Ctx, master: &Served, programs: &[Program]) -> Vec<Part> {
    let kubelet = cx.layout(&master.node).kube.kubelet_unit();
    programs.iter().filter_map(|program| Part::of(master.components.get(*program)?, kubelet.clone())).collect()
}

pub(super) fn stop_masters(cx: &Ctx, recovery: &Recovery, plan: &mut Plan) {
    let replacement = Replacement::Restore { restored: recovery.record.cluster, ends_quorum: recovery.ends_quorum };
    let halt = |one: &Served| Halt {
        host: one.node.name.clone(),
        parts: parts(cx, one, &CONTROL_PLANE),
        replacement: replacement.clone(),
    };
    plan.in_parallel(recovery.served.iter().map(halt).collect());
}

pub struct StartMasters(pub Arc<Recovery>);

impl StartMasters {
    /// Takes the lost hosts out of `--etcd-servers`, because an apiserver would use their old data if they returned.
    async fn edit_servers(&self, cx: &Ctx, master: &Served) -> Result<Option<Edit>> {
        let Some(source) = master.components.get(Program::Apiserver).and_then(|one| one.source.as_ref()) else {
            return Ok(None);
        };
        if self.0.record.lost.is_empty() {
            return Ok(None);
        }
        let urls: Vec<_> = self.0.survivors.iter().map(|one| cx.cluster.client_url(&one.node)).collect();
        super::parts::edit_stopped(cx, &master.node.name, source.path(), |text| {
            source.with_flag(text, "etcd-servers", &urls.join(","))
        })
        .await
    }
}

impl StepOn<Cluster> for StartMasters {
    const ABOUT: &'static About = &ABOUT;
    /// Why the masters do not serve yet.
    type State = Option<String>;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<Self::State> {
        if !has_api(cx, &self.0).await? {
            return Ok(Some(tr!("etcd does not use the restored data yet")));
        }
        for master in &self.0.served {
            let parts = parts(cx, master, &CONTROL_PLANE);
            if Part::running(&cx.remote, &master.node.name, &parts).await?.len() < parts.len() {
                return Ok(Some(tr!("the control plane of {host} is stopped", host = master.node.name)));
            }
            if let Some(why) = cx.missing(&ApiserverHealthy(cx.api_at(&master.node))).await?.pop() {
                return Ok(Some(why));
            }
        }
        Ok(None)
    }

    async fn blockers_at_start(&self, cx: &Ctx, _: &Cluster) -> Result<Vec<Finding>> {
        for master in &self.0.served {
            self.edit_servers(cx, master).await?;
        }
        Ok(Vec::new())
    }

    fn probe(&self, _: &Ctx, _: &Cluster, missing: &Self::State) -> Probe {
        missing.clone().map_or_else(|| Probe::Done(tr!("every master serves the restored data")), Probe::Todo)
    }

    async fn preview(&self, cx: &Ctx, cluster: &Cluster, _: Self::State, plan: &mut Plan) -> Result<()> {
        let launch =
            |master: &Served, programs| Launch { host: master.node.name.clone(), parts: parts(cx, master, programs) };
        for master in &self.0.served {
            if let Some(edit) = self.edit_servers(cx, master).await? {
                plan.write_without_undo(edit);
                plan.run(&master.node.name, Do::DaemonReload);
            }
            plan.add(launch(master, &[Program::Apiserver]));
        }
        for master in &self.0.served {
            plan.wait(ApiserverHealthy(cx.api_at(&master.node)), SETTLES);
        }
        if let Some(api) = self.0.served.first().map(|first| cx.api_at(&first.node)) {
            plan.add(TestWrite(api.clone()));
            // The controllers would evict the pods of a Node whose restored Lease is old.
            let kubelets = cluster.workers.iter().filter_map(|node| KubeletIdentity::of(&cx.observed, node)).collect();
            plan.add(AwaitKubelets(KubeletsReport { api, kubelets, restored_at: self.0.record.revision }));
        }
        for master in &self.0.served {
            plan.add(launch(master, &[Program::ControllerManager, Program::Scheduler]));
        }
        Ok(())
    }
}

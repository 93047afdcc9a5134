//! Starts, restarts or enables components of one host.

use crate::{
    actions::recovery::{AwaitProcesses, Outcome},
    change::repair::{Kick, Service},
    inspect::{Code, Runs},
    remote::{
        Program,
        etcd::Member,
        op::{RestoreOp, UnitVerb},
    },
    steps::{prelude::*, rollout::HostRestarts},
};

pub const ABOUT: About = About::new("repair.services", Risk::Disruptive, EtcdNeed::NotNeeded);

pub struct KickServices {
    pub services: Vec<Service>,
    /// A component can depend on one that a later stage repairs. So this step reports what has started, and the next check
    /// decides what to do about the rest.
    pub outcome: Outcome,
}

impl KickServices {
    fn with(&self, kick: Kick) -> impl Iterator<Item = &Service> {
        self.services.iter().filter(move |one| one.kick == kick)
    }
}

/// Returns whether kubelet has to start the component's pod again.
fn add_restart(cx: &Ctx, node: &Node, program: Program, plan: &mut Plan) -> bool {
    let Some(seen) = cx.observed.host(&node.name) else { return false };
    let Some(component) = seen.components.get(program) else { return false };
    if !component.is_managed() || !component.is_running() {
        return false;
    }
    if program == Program::Etcd {
        let voters = cx.cluster.members().count();
        // With the repaired files, the guard can reach a member that the check could not.
        if cx.observed.member(&cx.cluster, node).map_or(voters <= 2, Member::in_quorum) {
            plan.restarts_members(vec![node.name.clone()], voters);
        } else {
            plan.stops_etcd.push(node.name.clone());
        }
    }
    let restarts = HostRestarts::with(node, [component]);
    let is_sound = cx.observed.nodes.is_ok()
        && seen.outages.is_empty()
        && (program == Program::Etcd || cx.observed.works(&cx.cluster, node));
    if !is_sound {
        return restarts.plan_unwatched(cx, plan);
    }
    restarts.plan_alone(cx, plan);
    false
}

impl StepOn<Node> for KickServices {
    const ABOUT: &'static About = &ABOUT;
    type State = ();

    async fn read(&self, _: &Ctx, _: &Node) -> Result<()> {
        Ok(())
    }

    fn probe(&self, _: &Ctx, _: &Node, (): &()) -> Probe {
        let names =
            listed(self.services.iter().map(|one| one.program.name()).collect::<std::collections::BTreeSet<_>>());
        self.outcome
            .get()
            .cloned()
            .map_or_else(|| Probe::Todo(tr!("not running as configured: {names}", names)), Probe::Done)
    }

    async fn preview(&self, cx: &Ctx, node: &Node, (): (), plan: &mut Plan) -> Result<()> {
        let host = &node.name;
        let mut has_pod = false;
        for one in self.with(Kick::Enable).chain(self.with(Kick::Start)) {
            match (&one.runs, one.kick) {
                (Runs::Unit(unit), Kick::Enable) => {
                    plan.run(host, Do::Systemctl { verb: UnitVerb::Enable, unit: unit.clone() });
                }
                (Runs::Unit(unit), _) => plan.run(host, RestoreOp::LaunchUnit { unit: unit.clone() }),
                (Runs::StaticPod(manifest), _) => {
                    has_pod = true;
                    if cx.on(host).stat_any_mode(vec![manifest.clone()]).await?[0].kind == FileKind::Absent {
                        plan.run(host, Do::UnparkManifest { manifest: manifest.clone() });
                    }
                }
                _ => {}
            }
        }
        for one in self.with(Kick::Restart) {
            has_pod |= add_restart(cx, node, one.program, plan);
        }
        let kubelet_is_sound = cx.observed.host(host).and_then(|seen| seen.needs.as_ref()).is_some_and(|needs| {
            needs.files.values().all(|file| file.damage.is_none() || !file.readers.contains(&Program::Kubelet))
        });
        if has_pod && kubelet_is_sound {
            plan.note(trs!("restarting kubelet ends the back-off of failed pods; running pods are not affected"));
            plan.restart_without_wait(&cx.kubelet(host));
        }
        if cx.observed.findings.iter().any(|one| one.code == Code::NodeMissing && one.host.as_ref() == Some(host)) {
            plan.warn(tr!(
                "kubelet registers the Node without its earlier labels and taints, so add those again afterwards"
            ));
        }
        let restarted: Vec<_> = self.with(Kick::Restart).map(|one| one.program.name()).collect();
        if !restarted.is_empty() {
            plan.view.unavailable = Some(tr!("{names} on {host}, during the restart", names = listed(restarted), host));
        }
        let programs = self.services.iter().map(|one| one.program).collect();
        plan.add(AwaitProcesses { host: host.clone(), programs, outcome: self.outcome.clone() });
        Ok(())
    }
}

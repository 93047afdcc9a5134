//! Starts the container runtime and kubelet on all new masters in parallel, and waits until they are up.

use super::{start_checks, units};
use crate::{
    actions::kube::{KubeUndo, StartMaster, Starting, WaitMasters},
    remote::kube::{ApiAt, KubeLook, Route},
    steps::prelude::*,
};

pub const ABOUT: About = About::new("kube.start", Risk::Reversible, EtcdNeed::CanLoseOne);

/// Time limit for all new masters to serve the API and be Ready.
const DEADLINE: Duration = Duration::from_mins(5);

pub struct StartMasters;

/// A new master that is not up.
struct Down {
    node: Node,
    /// The first thing that is missing.
    missing: String,
}

pub struct NewMasters {
    at: ApiAt,
    api: KubeLook,
    /// Unit of the container runtime.
    runtime: String,
    /// Ports on which the source master's control plane listens. The new masters must listen on them too.
    listeners: Vec<(u16, String)>,
    down: Vec<Down>,
}

/// First thing that is missing on a new master; `None` if it is up.
pub(in crate::steps) async fn find_missing(
    cx: &Ctx,
    new_master: &Node,
    api: &KubeLook,
    runtime: &str,
    expected: &[(u16, String)],
) -> Result<Option<String>> {
    for unit in [runtime, &cx.layout(new_master).kube.kubelet_unit()] {
        let state = cx.on(&new_master.name).unit(unit).await?;
        if state.active != "active" || !state.boots() {
            return Ok(Some(tr!(
                "{unit} is {active} and {enabled}",
                unit,
                active = word(&state.active),
                enabled = word(&state.enabled)
            )));
        }
    }
    let own = units::listeners(cx, &new_master.name).await?;
    if let Some((port, program)) = expected.iter().find(|(port, _)| !own.iter().any(|(p, _)| p == port)) {
        return Ok(Some(tr!("{program} does not listen on port {port}", program, port)));
    }
    let api = api.at(Route::master(&new_master.name, new_master.address, cx.cluster.ports.api));
    if let Err(e) = api.ready().await {
        return Ok(Some(e.to_string()));
    }
    let name = cx.cluster.node_name(new_master);
    Ok(match api.node(&name).await? {
        None => Some(tr!("node {name} is not registered", name)),
        Some(node) => node.ready.err().map(|why| tr!("node {name} is not Ready: {why}", name, why)),
    })
}

fn word(state: &str) -> &str {
    if state.is_empty() { trs!("not installed") } else { state }
}

/// Adds the undo for one new master: stops kubelet, its remaining pods and the runtime, then deletes the node.
async fn add_undo(cx: &Ctx, plan: &mut Plan, new_master: &Node, seen: &NewMasters) -> Result<()> {
    let host = &new_master.name;
    plan.undo_run(host, cx.kubelet(host).stop_op());
    plan.undo(UndoAction::Kube(KubeUndo::StopPods { host: host.to_string() }));
    // Leave a runtime that already starts at boot. Whether it runs says nothing, because even a read can start it through
    // its socket.
    if cx.on(host).unit(&seen.runtime).await?.enabled != "enabled" {
        plan.undo_run(host, Do::StopUnit { unit: seen.runtime.clone() });
    }
    let at = seen.at.clone();
    let node = cx.cluster.node_name(new_master);
    plan.undo(UndoAction::Kube(KubeUndo::DeleteNode { at, node }));
    Ok(())
}

impl StepOn<Cluster> for StartMasters {
    const ABOUT: &'static About = &ABOUT;
    type State = NewMasters;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<NewMasters> {
        let ((at, api), runtime, listeners) =
            tokio::try_join!(cx.kube(), units::runtime(cx), units::listeners(cx, &cx.source().name))?;
        let new = &cx.cluster.masters.add;
        let looks = new.iter().map(|node| find_missing(cx, node, &api, &runtime, &listeners));
        let missing = futures::future::try_join_all(looks).await?;
        let down = new
            .iter()
            .zip(missing)
            .filter_map(|(node, missing)| Some(Down { node: node.clone(), missing: missing? }))
            .collect();
        Ok(NewMasters { at, api, runtime, listeners, down })
    }

    /// The labels that a node needs are known when it exists.
    fn ends_question(&self, _: &Ctx, _: &Cluster) -> bool {
        true
    }

    fn probe(&self, cx: &Ctx, _: &Cluster, seen: &NewMasters) -> Probe {
        if seen.down.is_empty() {
            let hosts = listed(cx.cluster.masters.add.iter().map(|n| &n.name));
            return Probe::Done(tr!("{hosts}: control plane running, node Ready", hosts));
        }
        let missing: Vec<_> =
            seen.down.iter().map(|Down { node, missing }| format!("{}: {missing}", node.name)).collect();
        Probe::Todo(missing.join("; "))
    }

    async fn preview(&self, cx: &Ctx, _: &Cluster, seen: NewMasters, plan: &mut Plan) -> Result<()> {
        let runtime = &seen.runtime;
        let kubelet = |node: &Node| cx.layout(node).kube.kubelet_unit();
        let down: Vec<&Node> = seen.down.iter().map(|Down { node, .. }| node).collect();
        plan.view.unavailable = Some(trs!("nothing: no client uses the new masters yet").into());
        let ports = seen.listeners.iter().map(|(port, program)| tr!("{program} on {port}", program, port));
        plan.note(tr!(
            "a new master is up when it has {ports} (as on {name}), answers /readyz, and its node is Ready",
            ports = join(ports),
            name = cx.source().name
        ));
        for new_master in &down {
            add_undo(cx, plan, new_master, &seen).await?;
        }
        let start =
            |node: &&Node| StartMaster { host: node.name.clone(), runtime: runtime.clone(), kubelet: kubelet(node) };
        plan.in_parallel(down.iter().map(start).collect());
        let starting = |node: &&Node| Starting {
            host: node.name.clone(),
            address: node.address,
            node: cx.cluster.node_name(node),
            listeners: seen.listeners.clone(),
            kubelet: kubelet(node),
        };
        plan.add(WaitMasters { at: seen.at.clone(), masters: down.iter().map(starting).collect(), deadline: DEADLINE });
        Ok(())
    }

    async fn safety_check(&self, cx: &Ctx, cluster: &Cluster) -> Result<Vec<Finding>> {
        let (seen, members) = tokio::try_join!(self.read(cx, cluster), cx.membership())?;
        let looks = seen.down.iter().map(|Down { node, .. }| start_checks::check_start(cx, node, &members, &seen.api));
        Ok(futures::future::try_join_all(looks).await?.concat())
    }

    async fn verify(&self, cx: &Ctx, _: &Cluster, seen: NewMasters, _: String) -> Result<Vec<String>> {
        let mut results = Vec::new();
        for new_master in &cx.cluster.masters.add {
            let name = cx.cluster.node_name(new_master);
            let version = seen.api.node(&name).await?.map(|n| n.version).unwrap_or_default();
            results.push(tr!(
                "{host}: /readyz is ok at {address}, node {name} is Ready ({version})",
                host = new_master.name,
                address = new_master.address,
                name,
                version
            ));
        }
        Ok(results)
    }
}

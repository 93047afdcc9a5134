//! Starts the container runtime, kubelet and the other units on all new masters in parallel, and waits until they are up.

use std::{collections::BTreeSet, sync::Mutex};

use super::{inputs, start_checks, units};
use crate::{
    actions::kube::{KubeUndo, StartMaster, Starting, WaitMasters},
    remote::{
        kube::{ApiAt, KubeLook, Route},
        locked,
        script::processes::Program,
    },
    steps::prelude::*,
};

pub const ABOUT: About = About::new("kube.start", Risk::Reversible, EtcdNeed::CanLoseOne);

/// Time limit for all new masters to serve the API and be Ready.
const DEADLINE: Duration = Duration::from_mins(5);

/// Flags with which kubelet gives its node labels, taints or a cordon.
const MARKING_FLAGS: [&str; 3] = ["node-labels", "register-with-taints", "register-schedulable"];

#[derive(Default)]
pub struct StartMasters {
    /// New masters whose runtime was not enabled when a plan was made. Its package can enable it before this step runs.
    not_enabled: Mutex<BTreeSet<HostName>>,
}

/// A new master that is not up.
struct Down {
    node: Node,
    /// The first thing that is missing.
    missing: String,
}

pub struct NewMasters {
    at: ApiAt,
    api: KubeLook,
    /// Unit of the container runtime; `None` if the masters have no kubelet.
    runtime: Option<String>,
    /// Ports on which the source master's control plane listens. The new masters must listen on them too.
    listeners: Vec<(u16, String)>,
    down: Vec<Down>,
}

/// The units of a new master besides etcd and the runtime, in the order in which they start.
fn kubernetes_units(cx: &Ctx, node: &Node) -> Vec<String> {
    let kube = &cx.layout(node).kube;
    let copied = kube.units.all().filter(|_| kube.installed == Installed::Copies).cloned();
    copied.chain(kube.has_kubelet.then(|| kube.kubelet_unit())).collect()
}

/// First thing that is missing on a new master; `None` if it is up.
pub(in crate::steps) async fn find_missing(
    cx: &Ctx,
    new_master: &Node,
    api: &KubeLook,
    runtime: Option<&str>,
    expected: &[(u16, String)],
) -> Result<Option<String>> {
    for unit in [Vec::from_iter(runtime.map(str::to_owned)), kubernetes_units(cx, new_master)].concat() {
        let state = cx.on(&new_master.name).unit(&unit).await?;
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
        return Ok(Some(tr!("{program} is not listening on port {port}", program, port)));
    }
    let api = api.at(Route::master(&new_master.name, new_master.address, cx.cluster.ports.api));
    if let Err(e) = api.ready().await {
        return Ok(Some(e.to_string()));
    }
    if !cx.layout(new_master).kube.has_kubelet {
        return Ok(None);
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

impl StartMasters {
    /// Adds the undo for one new master: stops its units, its remaining pods and the runtime, then deletes the node.
    async fn add_undo(&self, cx: &Ctx, plan: &mut Plan, new_master: &Node, seen: &NewMasters) -> Result<()> {
        let host = &new_master.name;
        for unit in kubernetes_units(cx, new_master).into_iter().rev() {
            plan.undo_run(host, Do::StopUnit { unit });
        }
        let Some(runtime) = &seen.runtime else { return Ok(()) };
        plan.undo(UndoAction::Kube(KubeUndo::StopPods { host: host.to_string() }));
        // Leave a runtime that already starts at boot. Whether it runs says nothing, because even a read can start it through
        // its socket.
        if cx.on(host).unit(runtime).await?.enabled != "enabled" {
            locked(&self.not_enabled).insert(host.clone());
        }
        if locked(&self.not_enabled).contains(host) {
            plan.undo_run(host, Do::StopUnit { unit: runtime.clone() });
        }
        let at = seen.at.clone();
        let node = cx.cluster.node_name(new_master);
        plan.undo(UndoAction::Kube(KubeUndo::DeleteNode { at, node }));
        Ok(())
    }
}

impl StepOn<Cluster> for StartMasters {
    const ABOUT: &'static About = &ABOUT;
    type State = NewMasters;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<NewMasters> {
        let has_kubelet = cx.layout(cx.source()).kube.has_kubelet;
        let runtime = async { if has_kubelet { units::runtime(cx).await.map(Some) } else { Ok(None) } };
        let ((at, api), runtime, listeners) =
            tokio::try_join!(cx.kube(), runtime, units::listeners(cx, &cx.source().name))?;
        let new = &cx.cluster.masters.add;
        let looks = new.iter().map(|node| find_missing(cx, node, &api, runtime.as_deref(), &listeners));
        let missing = futures::future::try_join_all(looks).await?;
        let down = new
            .iter()
            .zip(missing)
            .filter_map(|(node, missing)| Some(Down { node: node.clone(), missing: missing? }))
            .collect();
        Ok(NewMasters { at, api, runtime, listeners, down })
    }

    /// kubelet reaches docker through this unit since 1.24.
    async fn blockers_at_start(&self, cx: &Ctx, _: &Cluster) -> Result<Vec<Finding>> {
        let mut findings = Vec::new();
        if !units::endpoint(cx).await?.contains("cri-dockerd") {
            return Ok(findings);
        }
        for node in &cx.cluster.masters.add {
            if !cx.on(&node.name).unit("cri-docker").await?.runs() {
                let fix = tr!("install it the same way as on {source}, then run again", source = cx.source().name);
                findings.push(Finding::block(
                    Some(&node.name),
                    tr!("cri-dockerd is not running"),
                    trs!("kubelet needs it to reach docker"),
                    fix,
                ));
            }
        }
        Ok(findings)
    }

    /// If kubelet marks its own node, the marks that are left to add are known only when the node exists. The plan for
    /// haproxy and keepalived depends on the files that were copied.
    fn ends_question(&self, cx: &Ctx, _: &Cluster) -> bool {
        let kubelet = inputs::on_source(cx, Program::Kubelet);
        let marks_itself = kubelet.is_some_and(|kubelet| MARKING_FLAGS.iter().any(|flag| kubelet.flag(flag).is_some()));
        marks_itself || cx.observed.balancers.has_lists()
    }

    fn probe(&self, cx: &Ctx, _: &Cluster, seen: &NewMasters) -> Probe {
        if seen.down.is_empty() {
            let hosts = listed(cx.cluster.masters.add.iter().map(|n| &n.name));
            return Probe::Done(match seen.runtime {
                Some(_) => tr!("{hosts}: control plane running, node Ready", hosts),
                None => tr!("{hosts}: control plane running", hosts),
            });
        }
        let missing: Vec<_> =
            seen.down.iter().map(|Down { node, missing }| format!("{}: {missing}", node.name)).collect();
        Probe::Todo(missing.join("; "))
    }

    async fn preview(&self, cx: &Ctx, _: &Cluster, seen: NewMasters, plan: &mut Plan) -> Result<()> {
        let down: Vec<&Node> = seen.down.iter().map(|Down { node, .. }| node).collect();
        let ports = seen.listeners.iter().map(|(port, program)| tr!("{program} on {port}", program, port));
        plan.note(tr!(
            "a new master is up when it runs {ports} (as on {name}), passes /readyz, and its node is Ready",
            ports = join(ports),
            name = cx.source().name
        ));
        for new_master in &down {
            self.add_undo(cx, plan, new_master, &seen).await?;
        }
        let start = |node: &&Node| StartMaster {
            host: node.name.clone(),
            runtime: seen.runtime.clone(),
            units: kubernetes_units(cx, node),
        };
        plan.in_parallel(down.iter().map(start).collect());
        let starting = |node: &&Node| Starting {
            host: node.name.clone(),
            address: node.address,
            node: seen.runtime.as_ref().map(|_| cx.cluster.node_name(node)),
            listeners: seen.listeners.clone(),
            units: kubernetes_units(cx, node),
        };
        plan.add(WaitMasters { at: seen.at.clone(), masters: down.iter().map(starting).collect(), deadline: DEADLINE });
        Ok(())
    }

    async fn safety_check(&self, cx: &Ctx, cluster: &Cluster) -> Result<Vec<Finding>> {
        let (seen, members) = tokio::try_join!(self.read(cx, cluster), cx.membership())?;
        let looks = seen.down.iter().map(|Down { node, .. }| start_checks::check_start(cx, node, &members, &seen.api));
        Ok(futures::future::try_join_all(looks).await?.concat())
    }

    async fn verify(&self, cx: &Ctx, _: &Cluster, seen: NewMasters, found: String) -> Result<Vec<String>> {
        if seen.runtime.is_none() {
            return Ok(vec![found]);
        }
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

//! Writes a list of masters to the proxy of every worker, a few workers at a time. The proxy tests each file first, and the
//! first failure stops the step.

use std::{collections::BTreeMap, sync::Arc};

use super::{
    offline::Offline,
    worker_proxy::{WorkerProxy, proxied, read_all},
};
use crate::{
    actions::proxy::{Proxy, ProxySettings, UpdateProxy},
    engine::plan::FileDiff,
    remote::script::processes::Program,
    steps::{
        control_plane::apiserver::{find_down, port_taken},
        prelude::*,
        safety::all_or_findings,
    },
};

pub const ABOUT: About = About::new("workers.nginx", Risk::Disruptive, EtcdNeed::CanLoseOne);

/// Time limit for the API to answer through a restarted proxy.
const ANSWERS: Duration = Duration::from_secs(30);

pub struct Proxies {
    list: MasterList,
    /// The hosts that have a proxy.
    hosts: Vec<Node>,
}

impl Proxies {
    /// A worker that is `offline` gets its list from `banister apply` when it returns.
    pub fn new(cx: &Ctx, list: MasterList, offline: &Offline) -> Self {
        let mut hosts = proxied(cx, &list);
        hosts.retain(|host| !offline.addresses.contains(&host.address));
        Self { list, hosts }
    }
}

fn blocker(node: &Node, error: &ActionError) -> Finding {
    let why = if matches!(error, ActionError::Remote(_)) {
        trs!("this worker would not use the new masters, and would lose API access when the existing ones are down")
    } else {
        trs!("its proxy cannot be changed safely")
    };
    let fix = tr!("fix this, or remove {name} from the cluster file; then run again", name = node.name);
    Finding::block(Some(&node.name), error.to_string(), why, fix)
}

fn container_of(seen: &WorkerProxy) -> Option<&String> {
    if let Proxy::Docker(container) = &seen.proxy { Some(container) } else { None }
}

fn undo(cx: &Ctx, seen: &WorkerProxy) -> UndoAction {
    let host = &seen.node.name;
    let path = seen.file.path.clone();
    let backup = cx.backup_path(ABOUT.kind, &path);
    match seen.proxy.clone() {
        Proxy::Docker(container) => UndoAction::RestoreProxy { host: host.to_string(), path, backup, container },
        Proxy::Reloading { balancer, .. } => {
            UndoAction::run(host, Do::RestoreBalancerFile { path, backup, balancer: Some(balancer) })
        }
    }
}

/// No request may fail while a living master leaves. But only a restart repairs a container that has an old file.
fn reloads(cx: &Ctx, list: &MasterList, todo: &[WorkerProxy]) -> bool {
    cx.living().any(|old| !list.serving.contains(old))
        && todo.iter().all(|seen| seen.behind.is_none() || container_of(seen).is_none())
}

/// Adds the actions for the workers `todo`.
fn update(cx: &Ctx, Proxies { list, hosts }: &Proxies, plan: &mut Plan, todo: &[WorkerProxy]) {
    let all = hosts.len();
    let settings = Arc::new(ProxySettings::new(all, ANSWERS, reloads(cx, list, todo)));
    let up_to_date = all - todo.len();
    let updates = todo.iter().zip(up_to_date + 1..).map(|(worker, number)| UpdateProxy {
        settings: settings.clone(),
        host: worker.node.name.clone(),
        number,
        proxy: worker.proxy.clone(),
        api: worker.api,
        client: worker.client.clone(),
        file: worker.file.path.clone(),
        backup: cx.backup_path(ABOUT.kind, &worker.file.path),
        before: worker.text.before.clone(),
        after: worker.text.after.clone(),
        mode: worker.file.mode,
        owner: worker.file.owner(),
    });
    plan.in_batches(cx.cluster.worker_batches(), updates);
}

/// Adds the diffs. Workers with the same file share one.
fn show_diffs(plan: &mut Plan, todo: &[WorkerProxy]) {
    let mut alike: BTreeMap<_, Vec<&WorkerProxy>> = BTreeMap::new();
    for seen in todo.iter().filter(|seen| seen.text.changes()) {
        alike.entry((&seen.file.path, &seen.text.before)).or_default().push(seen);
    }
    let mut groups: Vec<_> = alike.into_values().collect();
    groups.sort_by_key(|g| g[0].node.name.clone());
    for group in groups {
        let first = group[0];
        if group.len() > 1 {
            let names = some_of(&group[1..].iter().map(|s| &s.node.name).collect::<Vec<_>>());
            plan.note(tr!("same diff as on {name}: {names}", name = first.node.name, names));
        }
        let is_haproxy =
            matches!(&first.proxy, Proxy::Reloading { balancer, .. } if balancer.program == Program::Haproxy);
        let masking = if is_haproxy { Masking::Balancer } else { Masking::Settings };
        plan.show_diff(
            FileDiff {
                host: first.node.name.clone(),
                path: first.file.path.clone(),
                before: Some(first.text.before.clone()),
                after: first.text.after.clone(),
                whole: None,
            },
            masking,
        );
    }
}

impl StepOn<Cluster> for Proxies {
    const ABOUT: &'static About = &ABOUT;
    /// State of every worker, or the findings that block the step.
    type State = Result<Vec<WorkerProxy>, Vec<Finding>>;

    fn relies_on(&self) -> &[Node] {
        &self.list.serving
    }

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<Self::State> {
        let workers = self.hosts.iter().zip(read_all(cx, &self.list, &cx.client().await?, &self.hosts).await);
        Ok(all_or_findings(workers.map(|(node, seen)| seen.map_err(|e| blocker(node, &e)))))
    }

    async fn blockers_at_start(&self, cx: &Ctx, _: &Cluster) -> Result<Vec<Finding>> {
        // No proxy lists these masters yet. The step that adds them looks at the same files.
        if !cx.added.is_empty() {
            return Ok(Vec::new());
        }
        let mut nodes = self.hosts.clone();
        nodes.retain(|node| cx.observed.host(&node.name).is_some());
        let workers = nodes.iter().zip(read_all(cx, &self.list, &cx.client().await?, &nodes).await);
        let failed = workers.filter_map(|(node, seen)| Some((node, seen.err()?)));
        // A worker that does not answer can be back in time. The preflight check warns of it.
        let lasting = failed.filter(|(_, error)| !matches!(error, ActionError::Remote(_)));
        Ok(lasting.map(|(node, error)| blocker(node, &error)).collect())
    }

    /// The step for the new masters changes the same files first.
    fn starts_question(&self, cx: &Ctx) -> bool {
        !cx.added.is_empty()
    }

    fn probe(&self, _: &Ctx, _: &Cluster, seen: &Self::State) -> Probe {
        let seen = match seen {
            Ok(seen) if seen.is_empty() => return Probe::Done(trs!("no worker has a proxy for the API").into()),
            Ok(seen) => seen,
            Err(findings) => return Probe::Blocked(findings.clone()),
        };
        let todo: Vec<_> = seen.iter().filter(|s| !s.done()).collect();
        let Some(first) = todo.first() else {
            return Probe::Done(tr!("the proxies on all {seen} workers list every master", seen = seen.len()));
        };
        Probe::Todo(tr!(
            "{todo} of {seen} workers to update; {name}: {why}",
            todo = todo.len(),
            seen = seen.len(),
            name = first.node.name,
            why = first.why()
        ))
    }

    async fn preview(&self, cx: &Ctx, _: &Cluster, seen: Self::State, plan: &mut Plan) -> Result<()> {
        let mut todo = seen.map_err(ActionError::Blocked)?;
        todo.retain(|s| !s.done());
        update(cx, self, plan, &todo);
        for seen in todo.iter().filter(|seen| seen.text.changes()) {
            plan.undo(undo(cx, seen));
        }
        show_diffs(plan, &todo);
        match todo.iter().find_map(container_of) {
            None => plan.note(tr!("each proxy reloads, and keeps its connections")),
            Some(nginx_container) if reloads(cx, &self.list, &todo) => {
                plan.warn(tr!(
                    "if nginx cannot reload, {nginx_container} restarts instead, which takes 1–2 s",
                    nginx_container
                ));
            }
            Some(nginx_container) => {
                plan.view.unavailable = Some(tr!(
                    "API access from each worker, for 1–2 s while {nginx_container} restarts; pods keep running",
                    nginx_container
                ));
            }
        }
        // New masters that do not answer yet are only reported, because nginx skips them.
        let silent = join(find_down(cx, &self.list.new).await?.iter().map(|(n, _)| &n.name));
        if !silent.is_empty() {
            plan.note(tr!(
                "no response from {silent} on port {api_port} yet: nginx uses the other masters",
                silent,
                api_port = cx.cluster.ports.api
            ));
        }
        for finding in port_taken(cx, &self.list).await? {
            plan.note(format!("{}: {}; {}", finding.what, finding.why, finding.fix));
        }
        Ok(())
    }

    async fn safety_check(&self, cx: &Ctx, _: &Cluster) -> Result<Vec<Finding>> {
        let down = find_down(cx, self.list.answering(cx)).await?;
        if down.len() < self.list.answering(cx).count() {
            return Ok(Vec::new());
        }
        let why = down.into_iter().next().map(|(_, seen)| seen.why).unwrap_or_default();
        Ok(vec![Finding::block(
            None,
            tr!("no existing master has a healthy apiserver: {why}", why),
            trs!("banister could not verify the proxies"),
            trs!("fix the apiservers, then run again"),
        )])
    }

    async fn verify(&self, _: &Ctx, _: &Cluster, _: Self::State, _: String) -> Result<Vec<String>> {
        let seen = self.hosts.len();
        Ok(vec![
            tr!("{seen} of {seen} workers: the proxy uses the new file", seen),
            tr!(
                "{seen} of {seen} workers: /readyz responds through the worker's proxy, verified with the cluster CA",
                seen
            ),
        ])
    }
}

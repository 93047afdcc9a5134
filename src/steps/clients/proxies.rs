//! Writes a list of masters to the proxy of every worker, a few workers at a time. nginx tests each file first, and the
//! first failure stops the step.

use std::{collections::BTreeMap, sync::Arc};

use super::worker_proxy::{WorkerProxy, proxied, read_all};
use crate::{
    actions::proxy::{ProxySettings, UpdateProxy},
    engine::plan::FileDiff,
    remote::tls::TlsClient,
    steps::{
        control_plane::apiserver::{find_down, port_taken},
        prelude::*,
        safety::all_or_findings,
    },
};

pub const ABOUT: About = About::new("workers.nginx", Risk::Disruptive, EtcdNeed::CanLoseOne);

/// Time limit for the API to answer through a restarted proxy.
const ANSWERS: Duration = Duration::from_secs(30);

pub struct Proxies(pub MasterList);

fn blocker(node: &Node, error: &ActionError) -> Finding {
    let why = if matches!(error, ActionError::Remote(_)) {
        trs!("this worker would not use the new masters, and lose the API when the existing ones are down")
    } else {
        trs!("its proxy cannot be changed safely")
    };
    let fix = tr!("fix this, or remove {name} from the cluster file; then run again", name = node.name);
    Finding::block(Some(&node.name), error.to_string(), why, fix)
}

/// No request may fail while a living master leaves. But only a restart repairs a container that has an old file.
fn reloads(cx: &Ctx, list: &MasterList, todo: &[WorkerProxy]) -> bool {
    cx.living().any(|old| !list.serving.contains(old)) && todo.iter().all(|seen| seen.behind.is_none())
}

/// Adds the actions for the workers `todo`.
fn update(cx: &Ctx, list: &MasterList, client: &TlsClient, plan: &mut Plan, todo: &[WorkerProxy]) {
    let all = proxied(cx).len();
    let settings = Arc::new(ProxySettings {
        cluster: cx.cluster.clone(),
        client: client.clone(),
        workers: all,
        deadline: ANSWERS,
        reloads: reloads(cx, list, todo),
    });
    let up_to_date = all - todo.len();
    let updates = todo.iter().zip(up_to_date + 1..).map(|(worker, number)| UpdateProxy {
        settings: settings.clone(),
        host: worker.node.name.clone(),
        number,
        backup: cx.backup_path(ABOUT.kind, &cx.layout(&worker.node).kube.nginx_conf),
        before: worker.before.clone(),
        after: worker.after.clone(),
        mode: worker.file.mode,
        owner: worker.file.owner(),
    });
    plan.in_batches(cx.cluster.worker_batch.unwrap_or(all.div_ceil(10)), &updates.collect::<Vec<_>>());
}

/// Adds the diffs. Workers with the same file share one.
fn show_diffs(plan: &mut Plan, path: &Path, todo: &[WorkerProxy]) {
    let mut alike: BTreeMap<&str, Vec<&WorkerProxy>> = BTreeMap::new();
    for seen in todo.iter().filter(|s| s.before != s.after) {
        alike.entry(&seen.before).or_default().push(seen);
    }
    let mut groups: Vec<_> = alike.into_values().collect();
    groups.sort_by_key(|g| g[0].node.name.clone());
    for group in groups {
        let first = group[0];
        if group.len() > 1 {
            let names = join(group[1..].iter().map(|s| &s.node.name));
            plan.note(tr!("same diff as on {name}: {names}", name = first.node.name, names));
        }
        plan.view.diffs.push(FileDiff {
            host: first.node.name.clone(),
            path: path.to_owned(),
            before: Some(first.before.clone()),
            after: first.after.clone(),
            whole: None,
        });
    }
}

impl StepOn<Cluster> for Proxies {
    const ABOUT: &'static About = &ABOUT;
    /// State of every worker, or the findings that block the step.
    type State = Result<Vec<WorkerProxy>, Vec<Finding>>;

    fn relies_on(&self) -> &[Node] {
        &self.0.serving
    }

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<Self::State> {
        let workers = read_all(cx, &self.0, &cx.client().await?).await.into_iter();
        Ok(all_or_findings(workers.map(|(node, seen)| seen.map_err(|e| blocker(&node, &e)))))
    }

    async fn blockers_at_start(&self, cx: &Ctx, _: &Cluster) -> Result<Vec<Finding>> {
        // No proxy lists one of these masters yet.
        if self.0.serving.iter().all(|master| cx.observed.member(&cx.cluster, master).is_none()) {
            return Ok(Vec::new());
        }
        let workers = read_all(cx, &self.0, &cx.client().await?).await.into_iter();
        let failed = workers.filter_map(|(node, seen)| Some((node, seen.err()?)));
        // A worker that does not answer can be back in time. The preflight check warns of it.
        let lasting = failed.filter(|(_, error)| !matches!(error, ActionError::Remote(_)));
        Ok(lasting.map(|(node, error)| blocker(&node, &error)).collect())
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
        let kube = &cx.cluster.usual_layout().kube;
        update(cx, &self.0, &cx.client().await?, plan, &todo);
        for seen in todo.iter().filter(|s| s.before != s.after) {
            plan.undo(UndoAction::RestoreProxy {
                host: seen.node.name.to_string(),
                path: kube.nginx_conf.clone(),
                backup: cx.backup_path(ABOUT.kind, &kube.nginx_conf),
                container: kube.nginx_container.clone(),
            });
        }
        show_diffs(plan, &kube.nginx_conf, &todo);
        let nginx_container = &kube.nginx_container;
        plan.view.unavailable = Some(if reloads(cx, &self.0, &todo) {
            tr!("nothing; only if nginx cannot reload, {nginx_container} restarts for 1–2 s", nginx_container)
        } else {
            tr!(
                "API access from each worker, for 1–2 s while {nginx_container} restarts; pods keep running",
                nginx_container
            )
        });
        // New masters that do not answer yet are only reported, because nginx skips them.
        let silent = join(find_down(cx, &self.0.new).await?.iter().map(|(n, _)| &n.name));
        if !silent.is_empty() {
            plan.note(tr!(
                "no answer from {silent} on port {api_port} yet: nginx uses the other masters",
                silent,
                api_port = cx.cluster.ports.api
            ));
        }
        for finding in port_taken(cx, &self.0).await? {
            plan.note(format!("{}: {}; {}", finding.what, finding.why, finding.fix));
        }
        Ok(())
    }

    async fn safety_check(&self, cx: &Ctx, _: &Cluster) -> Result<Vec<Finding>> {
        let down = find_down(cx, self.0.answering(cx)).await?;
        if down.len() < self.0.answering(cx).count() {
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

    async fn verify(&self, cx: &Ctx, _: &Cluster, _: Self::State, _: String) -> Result<Vec<String>> {
        let seen = proxied(cx).len();
        Ok(vec![
            tr!("{seen} of {seen} workers: the proxy uses the new file", seen),
            tr!(
                "{seen} of {seen} workers: /readyz answers through the worker's proxy, verified with the cluster CA",
                seen
            ),
        ])
    }
}

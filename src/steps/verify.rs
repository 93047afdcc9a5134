//! Verifies the whole cluster. The failure tolerance is calculated, not tested by stopping masters.

use std::collections::BTreeMap;

use super::clients::{
    tolerance::Tolerance,
    worker_proxy::{proxied, read_all},
};
use crate::{
    actions::{
        apiserver::{own, ready},
        conditions::{MastersUnlisted, SETTLES},
        handshake::check_served,
    },
    pki::San,
    remote::tls::TlsClient,
    steps::{control_plane::apiserver::cert_path, prelude::*, safety::unhealthy},
};

pub const ABOUT: About = About::new("verify.final", Risk::ReadOnly, EtcdNeed::NotNeeded);

/// Maximum number of workers that are listed by name. More than that are only counted.
const NAMED: usize = 8;

pub struct Verify;

#[derive(Default)]
pub struct Answers {
    results: Vec<String>,
    wrong: Vec<String>,
    tasks: Vec<String>,
    /// The failure tolerance, which is only calculated.
    tolerance: String,
}

impl Answers {
    /// The observed state, with the tolerance next to etcd's voters.
    fn state(&self) -> Vec<String> {
        let mut lines = self.results.clone();
        lines.insert(lines.len().min(1), self.tolerance.clone());
        lines
    }
}

async fn ask_etcd(cx: &Ctx, answers: &mut Answers) -> Result<()> {
    let seen = cx.membership().await?;
    let voters = seen.voters();
    let expected = cx.cluster.etcd().target().count();
    answers.results.push(tr!("etcd: {now}", now = voters.sentence()));
    if voters.total != expected || voters.healthy != expected || voters.learners > 0 {
        answers.wrong.push(tr!(
            "etcd has {now}, not {wanted} healthy voters",
            now = voters.sentence(),
            wanted = expected
        ));
        answers.wrong.extend(seen.members.iter().filter(|m| !m.healthy()).map(unhealthy));
    }
    answers.wrong.extend(seen.alarms.iter().map(|alarm| tr!("etcd alarm {kind} is active", kind = alarm.kind)));
    Ok(())
}

async fn ask_apiservers(cx: &Ctx, client: &TlsClient, answers: &mut Answers) {
    let nodes: Vec<_> = cx.cluster.masters.target().collect();
    // kubeadm signs one for each master, which has only its own address.
    let is_own = cx.cluster.installed() == Installed::Kubeadm;
    let looks = nodes.iter().map(|n| async {
        let port = own(&cx.cluster, n);
        ready(&cx.remote, client, &n.name, port).await?;
        let file = cert_path(cx, &n.name).await.map_err(|e| e.to_string())?;
        let cert = check_served(&cx.remote, client, &n.name, port, Some(&file)).await?;
        let mut names =
            nodes.iter().filter(|other| !is_own || other.name == n.name).map(|other| San::Ip(other.address));
        match names.find(|name| !cert.sans.contains(name)) {
            Some(name) => Err(tr!("serves a certificate without {name}", name)),
            None => Ok(()),
        }
    });
    let results = futures::future::join_all(looks).await;
    answers.results.push(tr!(
        "{healthy} of {nodes} apiservers are healthy; their certificates have the right addresses",
        healthy = results.iter().filter(|r| r.is_ok()).count(),
        nodes = nodes.len()
    ));
    for (node, result) in nodes.iter().zip(results) {
        if let Err(why) = result {
            answers.wrong.push(tr!("the apiserver on {name}: {why}", name = node.name, why));
        }
    }
}

async fn ask_workers(cx: &Ctx, client: &TlsClient, answers: &mut Answers) {
    let all = proxied(cx, &MasterList::of(&cx.cluster)).len();
    if all == 0 {
        answers.results.push(trs!("no worker has a proxy for the API").into());
        return;
    }
    let mut good: BTreeMap<usize, Vec<String>> = BTreeMap::new();
    let nodes = proxied(cx, &MasterList::of(&cx.cluster));
    for (node, result) in nodes.iter().zip(read_all(cx, &MasterList::of(&cx.cluster), client, &nodes).await) {
        match result {
            Ok(seen) if seen.done() => {
                let servers = seen.text.servers.iter().min().copied().unwrap_or(0);
                good.entry(servers).or_default().push(node.name.to_string());
            }
            Ok(seen) => answers.wrong.push(format!("{}: {}", node.name, seen.why())),
            Err(e) => answers.wrong.push(e.to_string()),
        }
    }
    for (servers, names) in good {
        answers.results.extend(through_proxies(&names, all, servers));
    }
}

fn unlisted(cx: &Ctx) -> Option<MastersUnlisted> {
    let gone = cx.cluster.masters.remove.iter().filter(|old| cx.cluster.takes_address(old).is_none());
    let masters: Vec<_> = gone.map(|old| old.address).collect();
    (!masters.is_empty()).then(|| MastersUnlisted { api: cx.api_at(cx.source()), masters })
}

/// Results for workers whose proxies have `servers` masters each. `all` is the number of all workers.
fn through_proxies(names: &[String], all: usize, servers: usize) -> Vec<String> {
    if all > NAMED {
        return vec![tr!(
            "{count} of {all} workers: the API responds through their proxies ({servers} masters)",
            count = names.len(),
            all,
            servers
        )];
    }
    let one = |name| tr!("{name}: the API responds through its proxy ({servers} masters)", name, servers);
    names.iter().map(one).collect()
}

impl StepOn<Cluster> for Verify {
    const ABOUT: &'static About = &ABOUT;
    type State = Answers;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<Answers> {
        let mut answers = Answers::default();
        ask_etcd(cx, &mut answers).await?;
        let client = cx.client().await?;
        ask_apiservers(cx, &client, &mut answers).await;
        ask_workers(cx, &client, &mut answers).await;
        if let Some(unlisted) = unlisted(cx) {
            answers.wrong.extend(cx.missing(&unlisted).await?);
        }
        let Tolerance { result, task } = Tolerance::read(cx).await;
        answers.tolerance = result;
        answers.tasks.extend(task);
        if answers.wrong.is_empty() {
            answers.tasks.extend(super::clients::leftovers::find(cx).await);
        }
        Ok(answers)
    }

    fn remarks(&self, _: &Ctx, answers: &Answers) -> Vec<Remark> {
        let verified = answers.results.iter().cloned().map(Remark::Verified);
        let tasks = answers.tasks.iter().cloned().map(Remark::Task);
        let failure = tr!("the failure of a master: {tolerance}", tolerance = answers.tolerance);
        verified.chain([Remark::NotTested(failure)]).chain(tasks).collect()
    }

    fn probe(&self, _: &Ctx, _: &Cluster, answers: &Answers) -> Probe {
        // This step only reads, so it is done if nothing is wrong.
        if answers.wrong.is_empty() {
            return Probe::Done(answers.state().join("; "));
        }
        Probe::Todo(answers.wrong.join("; "))
    }

    async fn preview(&self, cx: &Ctx, _: &Cluster, answers: Answers, plan: &mut Plan) -> Result<()> {
        if let Some(unlisted) = unlisted(cx) {
            plan.wait(unlisted, SETTLES);
        }
        plan.view.notes = [answers.state(), answers.wrong].concat();
        Ok(())
    }

    async fn verify(&self, _: &Ctx, _: &Cluster, answers: Answers, _: String) -> Result<Vec<String>> {
        Ok(answers.results)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_few_workers_are_named_and_many_are_counted() {
        let names = |n: usize| (1..=n).map(|i| format!("node{i:02}")).collect::<Vec<_>>();
        let few = through_proxies(&names(8), 8, 5);
        assert_eq!((few.len(), &*few[7]), (8, "node08: the API responds through its proxy (5 masters)"));
        let many = through_proxies(&names(900), 1000, 5);
        assert_eq!(many, ["900 of 1000 workers: the API responds through their proxies (5 masters)"]);
    }
}

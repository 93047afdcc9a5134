//! Ends the maintenance of nodes: they work, get their former cordon back, and their workloads are ready again.

use std::time::Duration;

use futures::TryStreamExt as _;
use serde_json::json;

use super::vacate::{impacts, words};
use crate::{
    actions::{
        Action, ActionContext, ActionError, Observer, Shown, fail,
        kube::{kubectl::shown, node::change},
        wait::{Check, Condition, Timer, poll},
    },
    cluster::HostName,
    guard::Impact,
    inspect::{drain::Maintenance, side_by_side},
    lang::some_of,
    remote::{
        etcd::Version,
        kube::{ApiAt, KubeLook, Node},
        op::BootQuestion,
    },
};

const WORKLOADS_WITHIN: Duration = Duration::from_mins(10);

/// A Node is Ready, and so are the pods of its DaemonSets that were before.
#[derive(Debug, Clone)]
pub struct NodeIsBack {
    pub at: ApiAt,
    pub host: HostName,
    pub node: String,
    /// The version that its kubelet must report.
    pub version: Option<Version>,
    /// The round in which it has rebooted. What its pods have reported before that does not count.
    pub round: Option<i64>,
}

impl NodeIsBack {
    async fn missing(&self, observer: &Observer, booted: &mut Option<i64>) -> Result<Option<String>, ActionError> {
        let name = &self.node;
        if let Some(round) = self.round.filter(|_| booted.is_none()) {
            *booted = observer.remote.on(&self.host).boot(BootQuestion::default()).await?.rebooted_in(round);
        }
        let api = KubeLook::open(&observer.remote, &self.at).await?;
        let raw = api.get(&Node::path(name)).await?;
        let Some(node) = Node::read(&raw).filter(|node| node.ready.is_ok()) else {
            return Ok(Some(tr!("node {name} is not Ready", name)));
        };
        if self.version.is_some_and(|wanted| Version::parse(&node.version) != Some(wanted)) {
            return Ok(Some(tr!("node {name} still reports kubelet {version}", name, version = node.version)));
        }
        let Some(before) = Maintenance::of(&raw) else { return Ok(None) };
        let late = before.late_on_node(&api, name, booted.unwrap_or(0)).await?;
        Ok(late.map(|workload| tr!("the pod of {workload} on {name} is not ready", workload, name)))
    }
}

impl Condition for NodeIsBack {
    type Memory = Option<i64>;

    fn shown(&self, limit: Duration) -> Shown {
        let title =
            tr!("wait until the Node and its DaemonSets are ready (at most {seconds} s)", seconds = limit.as_secs());
        Shown { host: Some(self.host.clone()), title, commands: String::new(), short: Vec::new() }
    }

    async fn check(&self, observer: &Observer, booted: &mut Option<i64>) -> Result<Vec<String>, ActionError> {
        Ok(Vec::from_iter(self.missing(observer, booted).await.unwrap_or_else(|error| Some(error.to_string()))))
    }
}

/// Gives nodes the cordon that they had before their drain.
#[derive(Debug, Clone)]
pub struct Uncordon {
    pub at: ApiAt,
    pub nodes: Vec<String>,
    /// Whether that also ends their maintenance, because nothing has happened to them.
    pub is_final: bool,
}

impl Action for Uncordon {
    fn impacts(&self) -> Vec<Impact> {
        impacts(&self.at, &self.nodes)
    }

    fn shown(&self) -> Shown {
        let title = tr!("uncordon {nodes}, but keep an earlier cordon", nodes = some_of(&self.nodes));
        shown(&self.at, title, [format!("uncordon {}", words(&self.nodes))])
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let api = cx.api(&self.at).await?;
        for name in &self.nodes {
            change(cx, &api, name, |_, raw| {
                let before = Maintenance::of(raw)?;
                let mut patch = json!({ "metadata": { "resourceVersion": raw["metadata"]["resourceVersion"] } });
                if self.is_final {
                    patch["metadata"]["annotations"] = json!({ Maintenance::ANNOTATION: null });
                }
                if !before.was_cordoned {
                    patch["spec"] = json!({ "unschedulable": false });
                }
                Some(patch)
            })
            .await?;
        }
        Ok(())
    }
}

/// Waits for the workloads of uncordoned nodes, and ends their maintenance.
#[derive(Debug, Clone)]
pub struct Release {
    pub at: ApiAt,
    pub nodes: Vec<String>,
}

impl Action for Release {
    fn impacts(&self) -> Vec<Impact> {
        impacts(&self.at, &self.nodes)
    }

    fn shown(&self) -> Shown {
        let title = tr!("wait until the workloads of {nodes} are ready again", nodes = some_of(&self.nodes));
        Shown { short: Vec::new(), ..shown(&self.at, title, [self.command()]) }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let api = cx.api(&self.at).await?;
        let look: &KubeLook = &api;
        let read = |name: &String| {
            let path = Node::path(name);
            async move { look.get(&path).await.map(|raw| Vec::from_iter(Maintenance::of(&raw))) }
        };
        let records = side_by_side(self.nodes.iter().map(read).collect::<Vec<_>>()).try_concat().await?;
        let timer = Timer::start(WORKLOADS_WITHIN, Duration::from_secs(1));
        poll(cx, timer, || async {
            let late = Maintenance::late_workload(&records, look).await?;
            match late.map(|workload| tr!("{workload} has fewer ready pods than before", workload)) {
                Some(state) if timer.elapsed() >= WORKLOADS_WITHIN => fail(tr!(
                    "{state}; fix that, or continue without it after `kubectl {command}`",
                    state,
                    command = self.command()
                )),
                state => Ok(Check::unless(state)),
            }
        })
        .await?;
        for name in &self.nodes {
            let patch = json!({ "metadata": { "annotations": { Maintenance::ANNOTATION: null } } });
            change(cx, &api, name, |_, _| Some(patch.clone())).await?;
        }
        Ok(())
    }
}

impl Release {
    fn command(&self) -> String {
        format!("annotate node {} {}-", words(&self.nodes), Maintenance::ANNOTATION)
    }
}

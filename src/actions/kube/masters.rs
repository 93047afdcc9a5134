//! Starts new masters in parallel. This is safe, because they don't serve any clients yet.

use std::{net::IpAddr, sync::Mutex, time::Duration};

use super::{kubectl::shown, node};
use crate::{
    actions::{
        Action, ActionContext, ActionError, ShortCommand, Shown,
        batch::PerHost,
        crashes::{Watched, watching},
        run::run_op,
        wait::{Check, Timer, poll},
    },
    cluster::HostName,
    guard::Impact,
    lang::listed,
    remote::{
        Do,
        kube::{ApiAt, KubeApi, Route},
        locked,
        op::UnitVerb,
        script::{processes::Program, shell},
    },
};

/// Maximum time between two checks.
const PAUSE: Duration = Duration::from_millis(500);

/// Enables and starts the container runtime of a new master, then its other units.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StartMaster {
    pub host: HostName,
    /// systemd unit of the container runtime.
    pub runtime: Option<String>,
    pub units: Vec<String>,
}

impl StartMaster {
    fn ops(&self) -> Vec<Do> {
        let mut ops = vec![Do::DaemonReload];
        for unit in self.runtime.iter().chain(&self.units) {
            // A package starts containerd, before it has the settings of the masters. Its containers survive a restart.
            let reads_again = Some(unit) == self.runtime.as_ref() && unit != "docker";
            let start = if reads_again { UnitVerb::Restart } else { UnitVerb::Start };
            ops.extend([UnitVerb::Enable, start].map(|verb| Do::Systemctl { verb, unit: unit.clone() }));
        }
        ops
    }

    fn commands(&self) -> String {
        let lines: Vec<_> = self.ops().iter().map(Do::script).collect();
        tr!("# on {host}:\n{script}", host = self.host, script = lines.join("\n"))
    }
}

impl PerHost for StartMaster {
    fn host(&self) -> HostName {
        self.host.clone()
    }

    fn impacts(&self) -> Vec<Impact> {
        Impact::of(&self.host, self.ops())
    }

    fn shown(batch: &[Self]) -> Shown {
        let Some(Self { runtime, units, .. }) = batch.first() else { return Shown::without_hosts() };
        let names = listed(batch.iter().map(|master| &master.host));
        Shown {
            host: None,
            title: tr!("enable and start {units} on {names}", units = listed(runtime.iter().chain(units)), names),
            commands: batch.iter().map(Self::commands).collect::<Vec<_>>().join("\n"),
            short: ShortCommand::in_parallel(batch.iter().map(|one| ShortCommand::of(&one.host, one.ops()))),
        }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let named = cx.naming(&self.host);
        for op in self.ops() {
            run_op(&named, &self.host, &op.into()).await?;
        }
        Ok(())
    }
}

/// New master that is starting.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Starting {
    pub host: HostName,
    pub address: IpAddr,
    /// Node name in Kubernetes; `None` without a kubelet.
    pub node: Option<String>,
    /// Ports that must listen, with the program that uses them on the existing masters.
    pub listeners: Vec<(u16, String)>,
    /// Its units of Kubernetes.
    pub units: Vec<String>,
}

/// Waits until new masters serve and their nodes are Ready. Cordons each node as soon as it registers, so that no pod
/// is scheduled there before the node has the labels and taints of the other masters.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WaitMasters {
    pub at: ApiAt,
    pub masters: Vec<Starting>,
    /// Maximum time for all of them together.
    pub deadline: Duration,
}

impl WaitMasters {
    fn nodes(&self) -> impl Iterator<Item = &String> {
        self.masters.iter().filter_map(|master| master.node.as_ref())
    }
}

impl Action for WaitMasters {
    fn impacts(&self) -> Vec<Impact> {
        self.nodes().map(|node| Impact::ChangesNode { at: self.at.clone(), node: node.clone() }).collect()
    }

    fn shown(&self) -> Shown {
        let nodes: Vec<_> = self.nodes().map(|node| shell::q(node)).collect();
        let hosts: Vec<_> = self.masters.iter().map(|m| m.host.as_str()).collect();
        if nodes.is_empty() {
            let title = tr!(
                "wait for {hosts} to be healthy (at most {seconds} s)",
                hosts = hosts.join(", "),
                seconds = self.deadline.as_secs()
            );
            return Shown { host: None, title, commands: String::new(), short: Vec::new() };
        }
        shown(
            &self.at,
            tr!(
                "wait for {hosts} to be healthy and Ready, and cordon each node when it registers (at most {seconds} s)",
                hosts = hosts.join(", "),
                seconds = self.deadline.as_secs()
            ),
            [format!("cordon {}", nodes.join(" "))],
        )
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let timer = Timer::start(self.deadline, PAUSE);
        let api = cx.api(&self.at).await?;
        let late: Mutex<Vec<&Starting>> = Mutex::new(self.masters.iter().collect());
        let watched: Vec<_> = self.masters.iter().flat_map(Starting::watched).collect();
        let result = watching(cx, &watched, poll(cx, timer, || check_late(cx, &api, &late))).await;
        // The list is empty after a check that has failed: that one shows its own cause.
        let late = std::mem::take(&mut *locked(&late));
        for master in late {
            for unit in &master.units {
                let log = cx.reader().on(&master.host).unit_log(unit, 15).await;
                cx.naming(&master.host).observer().show_log(log);
            }
        }
        result
    }
}

/// Takes the masters from `late` and checks them. Restores those that only need more time.
async fn check_late(cx: &ActionContext, api: &KubeApi, late: &Mutex<Vec<&Starting>>) -> Result<Check, ActionError> {
    let masters = std::mem::take(&mut *locked(late));
    let checks = futures::future::join_all(masters.iter().map(|master| master.check(cx, api))).await;
    let mut missing = Vec::new();
    let mut left = Vec::new();
    for (master, check) in masters.into_iter().zip(checks) {
        match check? {
            Check::Done(()) => cx.say(match &master.node {
                Some(node) => tr!("{host}: healthy, node {node} is Ready", host = master.host, node),
                None => tr!("{hosts}: control plane running", hosts = master.host),
            }),
            Check::NotYet(now) => {
                missing.push(format!("{}: {now}", master.host));
                left.push(master);
            }
        }
    }
    *locked(late) = left;
    Ok(if missing.is_empty() { Check::Done(()) } else { Check::NotYet(missing.join("; ")) })
}

impl Starting {
    fn watched(&self) -> impl Iterator<Item = Watched> {
        let programs = [Program::Apiserver, Program::ControllerManager, Program::Scheduler];
        let units = self.units.iter().map(|unit| Watched::unit(&self.host, unit));
        units.chain(programs.map(|program| Watched::program(&self.host, program)))
    }

    /// Checks the master once. An error means that more waiting does not help.
    async fn check(&self, cx: &ActionContext, api: &KubeApi) -> Result<Check, ActionError> {
        let own = api.at(Route::master(&self.host, self.address, api.route().target.port));
        // This comes first because it starts no process on a host that is busy starting its control plane.
        if let Err(e) = own.ready().await {
            return Ok(Check::NotYet(tr!("the apiserver is not healthy yet: {e}", e)));
        }
        let silent = self.silent(cx).await?;
        if !silent.is_empty() {
            return Ok(Check::NotYet(tr!("not listening yet: {words}", words = silent.join(", "))));
        }
        Ok(Check::unless(self.check_node(&own).await.err()))
    }

    /// Names the programs of the control plane that don't listen yet.
    async fn silent(&self, cx: &ActionContext) -> Result<Vec<String>, ActionError> {
        let ports: Vec<_> = self.listeners.iter().map(|(port, _)| *port).collect();
        let facts = cx.reader().on(&self.host).facts(&ports, Vec::new()).await?;
        let silent = self.listeners.iter().filter(|(port, _)| !facts.listeners.iter().any(|(p, _)| p == port));
        Ok(silent.map(|(port, program)| format!("{program} ({port})")).collect())
    }

    /// Checks the node through the master's own API. Cordons a node that is not Ready.
    async fn check_node(&self, own: &KubeApi) -> Result<(), String> {
        let Some(name) = &self.node else { return Ok(()) };
        let node = own.node(name).await.map_err(|e| e.to_string())?;
        let node = node.ok_or_else(|| tr!("node {node} is not registered yet", node = name))?;
        if !node.addresses.contains(&self.address.to_string()) {
            return Err(tr!(
                "node {node} has the address {addresses}, not {address}",
                node = name,
                addresses = node.addresses.join(", "),
                address = self.address
            ));
        }
        if node.ready.is_err() && !node.unschedulable {
            node::cordon(own, name).await.map_err(|e| e.to_string())?;
        }
        node.ready.map_err(|why| tr!("node {node} is not Ready: {why}", node = name, why))
    }
}

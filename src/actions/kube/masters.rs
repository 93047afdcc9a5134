//! Starts new masters in parallel. This is safe, because they don't serve any clients yet.

use std::{
    net::IpAddr,
    time::{Duration, SystemTime},
};

use super::{node, shown};
use crate::{
    actions::{
        Action, ActionContext, ActionError, Shown,
        run::run_op,
        wait::{Wait, check_unit},
    },
    cluster::HostName,
    guard::Impact,
    inspect::facts,
    remote::{
        Do, Look,
        kube::{ApiAt, KubeApi, Route},
        script::shell,
    },
};

/// Maximum time between two checks.
const LOOK_EVERY: Duration = Duration::from_millis(500);

/// After this number of restarts by systemd, kubelet counts as failed.
const TOO_MANY_RESTARTS: u32 = 5;

/// Runs operations on several hosts in parallel. The operations of one host run in order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Chains {
    pub title: String,
    /// Operations per host.
    pub chains: Vec<(HostName, Vec<Do>)>,
}

impl Action for Chains {
    fn impacts(&self) -> Vec<Impact> {
        self.chains.iter().flat_map(|(host, ops)| Impact::of(host, ops.clone())).collect()
    }

    fn shown(&self) -> Shown {
        let chain = |(host, ops): &(HostName, Vec<Do>)| {
            let lines: Vec<_> = ops.iter().map(Do::script).collect();
            tr!("# on {host}:\n{script}", host, script = lines.join("\n"))
        };
        let commands = self.chains.iter().map(chain).collect::<Vec<_>>().join("\n");
        Shown { host: None, title: self.title.clone(), commands }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let chains = self.chains.iter().map(|(host, ops)| async move {
            let named = cx.naming(host);
            for op in ops {
                run_op(&named, host, &op.clone().into()).await?;
            }
            Ok::<_, ActionError>(())
        });
        // Let all hosts finish, so that a failure does not interrupt an operation on another host.
        futures::future::join_all(chains).await.into_iter().collect()
    }
}

/// New master that is starting.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Starting {
    pub host: HostName,
    pub address: IpAddr,
    /// Node name in Kubernetes.
    pub node: String,
    /// Ports that must listen, with the program that uses them on the existing masters.
    pub listeners: Vec<(u16, String)>,
    /// systemd unit of kubelet.
    pub kubelet: String,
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

impl Action for WaitMasters {
    fn impacts(&self) -> Vec<Impact> {
        let cordons = |master: &Starting| Impact::ChangesNode { at: self.at.clone(), node: master.node.clone() };
        self.masters.iter().map(cordons).collect()
    }

    fn shown(&self) -> Shown {
        let nodes: Vec<_> = self.masters.iter().map(|m| shell::q(&m.node)).collect();
        let hosts: Vec<_> = self.masters.iter().map(|m| m.host.as_str()).collect();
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
        let wait = Wait::new(self.deadline, LOOK_EVERY);
        let api = cx.api(&self.at).await?;
        let mut waiting: Vec<&Starting> = self.masters.iter().collect();
        loop {
            let checks = futures::future::join_all(waiting.iter().map(|m| m.check(cx, &api))).await;
            let mut missing = Vec::new();
            let mut left = Vec::new();
            for (master, check) in waiting.into_iter().zip(checks) {
                match check? {
                    Ok(()) => {
                        cx.say(tr!("{host}: healthy, node {node} is Ready", host = master.host, node = master.node));
                    }
                    Err(now) => {
                        missing.push(format!("{}: {now}", master.host));
                        left.push(master);
                    }
                }
            }
            if left.is_empty() {
                return Ok(());
            }
            if let Err(late) = wait.next(cx, &missing.join("; ")).await {
                for master in left {
                    let log = Look::UnitLog { unit: master.kubelet.clone(), lines: 15 };
                    cx.naming(&master.host).show(&master.host, &log).await;
                }
                return Err(late);
            }
            waiting = left;
        }
    }
}

impl Starting {
    /// Checks the master once. `Ok(Err(…))` holds the missing part. An error means that more waiting does not help.
    async fn check(&self, cx: &ActionContext, api: &KubeApi) -> Result<Result<(), String>, ActionError> {
        check_unit(&cx.naming(&self.host), &self.host, &self.kubelet, TOO_MANY_RESTARTS).await?;
        let silent = self.silent(cx).await?;
        if !silent.is_empty() {
            return Ok(Err(tr!("not listening yet: {words}", words = silent.join(", "))));
        }
        let own = api.at(Route::master(&self.host, self.address, api.route().target.port));
        Ok(self.check_node(&own).await)
    }

    /// Names the programs of the control plane that don't listen yet.
    async fn silent(&self, cx: &ActionContext) -> Result<Vec<String>, ActionError> {
        let ports = self.listeners.iter().map(|(port, _)| *port).collect();
        let op = Look::Facts { ports, space: Vec::new(), programs: Vec::new() };
        let asked = SystemTime::now();
        let out = cx.looking().ok(&self.host, &op).await?;
        let facts = facts::parse(&out.text(), asked, SystemTime::now())
            .map_err(|e| ActionError::NotVerified(format!("{}: {e}", self.host)))?;
        let silent = self.listeners.iter().filter(|(port, _)| !facts.listeners.iter().any(|(p, _)| p == port));
        Ok(silent.map(|(port, program)| format!("{program} ({port})")).collect())
    }

    /// Checks apiserver and node through the master's own API. Cordons a node that is not Ready.
    async fn check_node(&self, own: &KubeApi) -> Result<(), String> {
        own.ready().await.map_err(|e| tr!("the apiserver is not healthy yet: {e}", e))?;
        let node = own.node(&self.node).await.map_err(|e| e.to_string())?;
        let node = node.ok_or_else(|| tr!("node {node} is not registered yet", node = self.node))?;
        if !node.addresses.contains(&self.address.to_string()) {
            return Err(tr!(
                "node {node} has the address {addresses}, not {address}",
                node = self.node,
                addresses = node.addresses.join(", "),
                address = self.address
            ));
        }
        if node.ready.is_err() && !node.unschedulable {
            node::cordon(own, &self.node).await.map_err(|e| e.to_string())?;
        }
        node.ready.map_err(|why| tr!("node {node} is not Ready: {why}", node = self.node, why))
    }
}

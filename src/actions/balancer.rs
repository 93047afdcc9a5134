//! Finds the masters behind the API's endpoint. Each one serves a certificate with its own address.

use std::{collections::BTreeSet, net::IpAddr, time::Duration};

use async_trait::async_trait;
use futures::future::join_all;

use super::{Act, ActionContext, ActionError, Shown, wait::Wait};
use crate::{
    cluster::HostName,
    inspect::api_in,
    pki::San,
    remote::{
        Looking, Target,
        kube::{ApiAt, read_kubeconfig},
    },
};

/// Connections from each master. They are open at the same time, because a load balancer can choose the master with the
/// fewest connections.
const CONNECTIONS: usize = 12;

const DEADLINE: Duration = Duration::from_mins(5);

#[derive(Debug, Clone)]
pub struct Endpoint {
    /// Masters to connect from, each with a kubeconfig that names the endpoint.
    pub from: Vec<ApiAt>,
    /// All masters that can be behind it.
    pub masters: Vec<IpAddr>,
}

impl Endpoint {
    /// Addresses of the masters that answer.
    pub async fn behind(&self, remote: &Looking) -> Result<BTreeSet<IpAddr>, ActionError> {
        let (mut found, mut open) = (BTreeSet::new(), Vec::new());
        for at in &self.from {
            let host = HostName::new(&at.host);
            let Some(api) = api_in(remote, &host, &at.kubeconfig).await? else { continue };
            let (tls, _) = read_kubeconfig(remote, &host, &at.kubeconfig).await?;
            let (direct, others): (Vec<IpAddr>, Vec<_>) = api.addresses.iter().partition(|a| self.masters.contains(a));
            found.extend(direct);
            for address in others {
                let to = Target { address, port: api.port() };
                let streams = join_all((0..CONNECTIONS).map(|_| remote.dial(&host, to))).await;
                open.extend(streams.into_iter().flatten().map(|stream| (tls.clone(), stream, address)));
            }
        }
        let mut probes = Vec::new();
        for (tls, stream, address) in open {
            probes.push(async move { tls.probe(stream, address).await });
        }
        for cert in join_all(probes).await.into_iter().flatten().map(|served| served.cert) {
            // kubeadm puts the master's own address before those of `certSANs`.
            found.extend(cert.sans.iter().find_map(|san| self.masters.iter().find(|at| *san == San::Ip(**at))));
        }
        Ok(found)
    }
}

/// Waits until the operator has added a master to the load balancer, or has taken it out.
#[derive(Debug, Clone)]
pub struct WaitBalancer {
    pub endpoint: Endpoint,
    pub master: Target,
    pub is_wanted: bool,
}

impl WaitBalancer {
    pub fn holds(&self, behind: &BTreeSet<IpAddr>) -> bool {
        !behind.is_empty() && behind.contains(&self.master.address) == self.is_wanted
    }

    pub fn instruction(&self) -> String {
        if self.is_wanted {
            tr!("add {master} to the load balancer or DNS name of the API now", master = self.master)
        } else {
            tr!("take {master} out of the load balancer, virtual IP or DNS name of the API now", master = self.master)
        }
    }
}

#[async_trait]
impl Act for WaitBalancer {
    fn shown(&self) -> Shown {
        let title =
            tr!("wait for you (at most {seconds} s): {what}", seconds = DEADLINE.as_secs(), what = self.instruction());
        Shown { host: None, title, commands: String::new() }
    }

    async fn act(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let wait = Wait::new(DEADLINE, Duration::from_secs(2));
        while !self.holds(&self.endpoint.behind(&cx.looking()).await?) {
            wait.next(cx, &self.instruction()).await?;
        }
        Ok(())
    }
}

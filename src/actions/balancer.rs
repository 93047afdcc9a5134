//! Finds the masters behind the API's endpoint. Each one tells its own address: in its certificate, or else on request.

use std::{
    collections::BTreeSet,
    net::{IpAddr, SocketAddr},
    time::Duration,
};

use futures::future::join_all;

use super::{ActionError, Observer, Shown, wait::Condition};
use crate::{
    cluster::HostName,
    inspect::{api_in, kubelet::host_in},
    pki::San,
    remote::{
        BoxStream, Reader, Target,
        kube::{ApiAt, read_kubeconfig},
        tls::TlsClient,
    },
};

/// Connections from each master. They are open at the same time, because a load balancer can choose the master with the
/// fewest connections.
const CONNECTIONS: usize = 12;

#[derive(Debug, Clone)]
pub struct Endpoint {
    /// Hosts to connect from, each with a kubeconfig that names the endpoint.
    pub from: Vec<ApiAt>,
    /// All masters that can be behind it.
    pub masters: Vec<IpAddr>,
    pub share_certificate: bool,
}

/// The masters that respond through an endpoint.
#[derive(Debug, Clone, Default)]
pub struct Behind {
    pub masters: BTreeSet<IpAddr>,
    /// Whether the endpoint resolves only to the masters' own addresses, so that nothing can fail over to another one.
    pub is_direct: bool,
}

impl Endpoint {
    pub async fn behind(&self, remote: &Reader) -> Result<Behind, ActionError> {
        let mut found = BTreeSet::new();
        let mut open = Vec::new();
        for at in &self.from {
            let host = HostName::new(&at.host);
            let Some(api) = api_in(remote, &host, &at.kubeconfig).await? else { continue };
            let (tls, _) = read_kubeconfig(remote, &host, &at.kubeconfig).await?;
            let tls = if self.share_certificate { tls.with_name(&host_in(&api.url)) } else { tls };
            let (direct, others): (Vec<IpAddr>, Vec<_>) = api.addresses.iter().partition(|a| self.masters.contains(a));
            found.extend(direct);
            for address in others {
                let to = Target { address, port: api.port() };
                let streams = join_all((0..CONNECTIONS).map(|_| remote.dial(&host, to))).await;
                open.extend(streams.into_iter().flatten().map(|stream| (tls.clone(), stream, to)));
            }
        }
        let is_direct = open.is_empty();
        let mut probes = Vec::new();
        for (tls, stream, to) in open {
            probes.push(self.identify(tls, stream, to));
        }
        found.extend(join_all(probes).await.into_iter().flatten());
        Ok(Behind { masters: found, is_direct })
    }

    async fn identify(&self, tls: TlsClient, stream: BoxStream, to: Target) -> Option<IpAddr> {
        if self.share_certificate {
            let answer: serde_json::Value =
                serde_json::from_slice(&tls.https_get(stream, to, "/api").await.ok()?.1).ok()?;
            return Some(
                answer["serverAddressByClientCIDRs"][0]["serverAddress"].as_str()?.parse::<SocketAddr>().ok()?.ip(),
            );
        }
        let cert = tls.probe(stream, to.address).await.ok()?.cert;
        // kubeadm puts the master's own address before those of `certSANs`.
        cert.sans.iter().find_map(|san| self.masters.iter().copied().find(|at| *san == San::Ip(*at)))
    }
}

/// The operator has added a master to the load balancer, or has taken it out.
#[derive(Debug, Clone)]
pub struct BalancerUpdated {
    pub endpoint: Endpoint,
    pub master: Target,
    pub is_wanted: bool,
}

impl BalancerUpdated {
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

impl Condition for BalancerUpdated {
    const PAUSE: Duration = Duration::from_secs(2);
    type Memory = ();

    fn shown(&self, limit: Duration) -> Shown {
        let title =
            tr!("wait for you (at most {seconds} s): {what}", seconds = limit.as_secs(), what = self.instruction());
        Shown { host: None, title, commands: String::new(), short: Vec::new() }
    }

    async fn check(&self, observer: &Observer, (): &mut ()) -> Result<Vec<String>, ActionError> {
        let behind = self.endpoint.behind(&observer.remote).await?.masters;
        Ok(if self.holds(&behind) { Vec::new() } else { vec![self.instruction()] })
    }
}

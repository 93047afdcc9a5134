//! Phase 5: starts the new masters and verifies them. Calico's Secret and ConfigMap are updated before the start, not
//! last as in the written runbook: all members are voters by then, and Calico's pods on the new masters need no
//! restart.

use crate::{
    actions::kube::Calico,
    remote::kube::{ApiAt, KubeLook},
    steps::prelude::*,
};

pub mod calico;
pub mod calico_secret;
pub mod node;
pub mod pki;
pub mod pods;
mod safety;
pub(super) mod same;
pub mod start_all;
pub mod token;
pub(super) mod units;

impl Ctx {
    pub(super) fn api_at(&self, master: &Node) -> ApiAt {
        let (port, kubeconfig) = (self.cluster.kube.api_port, self.cluster.kube.admin_conf.clone());
        ApiAt { host: master.name.to_string(), address: master.address, port, kubeconfig }
    }

    /// Connects to the first existing master with a healthy apiserver.
    pub(super) async fn kube(&self) -> Result<(ApiAt, KubeLook)> {
        let mut errors = Vec::new();
        // With the source master again at the end, the list is never empty.
        for master in self.answering().chain([self.source()]) {
            let at = self.api_at(master);
            let answer = match KubeLook::open(&self.remote, &at).await {
                Ok(api) => api.ready().await.map(|()| api),
                Err(e) => Err(e),
            };
            match answer {
                Ok(api) => return Ok((at, api)),
                Err(e) => errors.push(e),
            }
        }
        Err(errors.remove(0).into())
    }

    fn calico(&self) -> Calico {
        Calico::from(&self.cluster.kube.calico)
    }

    /// Node name and host name of every host that answered the preflight check.
    fn node_hosts(&self) -> Vec<(String, HostName)> {
        let hosts = self.cluster.hosts().filter(|n| self.observed.host(&n.name).is_some());
        hosts.map(|n| (self.cluster.node_name(n), n.name.clone())).collect()
    }
}

/// Joins items as `a, b and c`.
fn listed<T: ToString>(all: impl IntoIterator<Item = T>) -> String {
    let all: Vec<_> = all.into_iter().map(|t| t.to_string()).collect();
    match all.split_last() {
        Some((last, rest)) if !rest.is_empty() => tr!("{rest} and {last}", rest = rest.join(", "), last),
        _ => all.concat(),
    }
}

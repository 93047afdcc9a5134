//! Tests a name of the API as the kubelets will use it.

use std::{net::IpAddr, path::PathBuf};

use super::{
    Action, ActionContext, ActionError, Shown,
    apiserver::client_of,
    batch::{Job, in_parallel},
    fail,
};
use crate::{
    cluster::HostName,
    guard::Impact,
    inspect::SIDE_BY_SIDE,
    remote::{
        Reader, Target,
        tls::{Served, TlsClient},
    },
};

/// The certificates that a host gets for a name, from each of its addresses that answers.
pub async fn served_to(
    remote: &Reader,
    host: &HostName,
    client: &TlsClient,
    name: &str,
    port: u16,
) -> Result<Vec<(IpAddr, Served)>, ActionError> {
    let addresses = remote.on(host).resolve(name).await?;
    let client = client.clone().with_name(name);
    let mut all = Vec::new();
    for address in addresses {
        if let Ok(stream) = remote.dial(host, Target { address, port }).await
            && let Ok(served) = client.probe(stream, address).await
        {
            all.push((address, served));
        }
    }
    Ok(all)
}

/// Fails unless each host gets only certificates that are valid for this name. Changes nothing.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TestEndpoint {
    pub name: String,
    pub port: u16,
    pub from: Vec<HostName>,
    /// Host with the two files below.
    pub master: HostName,
    pub ca: PathBuf,
    pub admin_conf: PathBuf,
}

impl TestEndpoint {
    fn endpoint(&self) -> String {
        crate::cluster::host_port(&self.name, self.port)
    }

    async fn test_from(&self, remote: &Reader, host: &HostName, client: &TlsClient) -> Result<(), ActionError> {
        let all = served_to(remote, host, client, &self.name, self.port).await?;
        let endpoint = self.endpoint();
        if all.is_empty() {
            return fail(tr!("from {host}, {endpoint} leads to no apiserver of this cluster", host, endpoint));
        }
        match all.iter().find(|(_, served)| !served.problems.is_empty()) {
            Some((address, served)) => fail(tr!(
                "from {host}, {endpoint} leads to {address}, which kubelet would reject ({why}); let it lead only to masters that work",
                host,
                endpoint,
                address,
                why = served.problems.join("; ")
            )),
            None => Ok(()),
        }
    }
}

impl Action for TestEndpoint {
    fn impacts(&self) -> Vec<Impact> {
        Vec::new()
    }

    fn shown(&self) -> Shown {
        let title = tr!("test TLS to {endpoint} from each node", endpoint = self.endpoint());
        Shown { host: None, title, commands: String::new() }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let remote = cx.reader();
        let client = client_of(&remote, &self.master, &self.ca, &self.admin_conf).await?;
        let tests =
            self.from.iter().map(|host| Job { name: host.to_string(), work: self.test_from(&remote, host, &client) });
        let tests = tests.collect();
        in_parallel(cx, SIDE_BY_SIDE, tests).await
    }
}

//! Tests an endpoint as the kubelets will use it, and waits until cluster-info is signed with it.

use std::{path::PathBuf, time::Duration};

use tokio::time::Instant;

use super::{
    Action, ActionContext, ActionError, Observer, Shown,
    apiserver::client_of,
    batch::{Job, in_parallel},
    fail,
    wait::Condition,
};
use crate::{
    cluster::{ApiEndpoint, HostName},
    guard::Impact,
    inspect::{
        SIDE_BY_SIDE,
        endpoint::{ApiMap, served_to},
    },
    remote::{
        Reader,
        kube::{ApiAt, KubeLook},
        tls::TlsClient,
    },
};

/// Fails unless each host gets only certificates that are valid for this endpoint. Changes nothing.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TestEndpoint {
    pub endpoint: ApiEndpoint,
    pub from: Vec<HostName>,
    /// Host with the two files below.
    pub master: HostName,
    pub ca: PathBuf,
    pub admin_conf: PathBuf,
}

impl TestEndpoint {
    async fn test_from(&self, remote: &Reader, host: &HostName, client: &TlsClient) -> Result<(), ActionError> {
        let endpoint = &self.endpoint;
        let all = served_to(remote, host, client, endpoint).await?;
        if all.is_empty() {
            return fail(tr!("from {host}, {endpoint} does not reach any apiserver of this cluster", host, endpoint));
        }
        match all.iter().find(|(_, served)| !served.problems.is_empty()) {
            Some((address, served)) => fail(tr!(
                "from {host}, {endpoint} points to {address}, which kubelet would reject ({why}); point it to \
                 healthy masters only",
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
        let title = tr!("test TLS to {endpoint} from each node", endpoint = self.endpoint);
        Shown { host: None, title, commands: String::new(), short: Vec::new() }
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

/// The controller-manager has signed cluster-info again for each bootstrap token. Otherwise, an undo would take that for a
/// change by another person. Holds after some seconds in any case: nothing else depends on it.
#[derive(Debug, Clone)]
pub struct InfoSigned {
    pub at: ApiAt,
    /// [`Self::signatures`] before the change.
    pub old: Vec<String>,
}

impl InfoSigned {
    pub const PATIENCE: Duration = Duration::from_secs(10);

    pub async fn signatures(api: &KubeLook) -> Result<Vec<String>, ActionError> {
        let info = api.find(&ApiMap::INFO.path()).await?.unwrap_or_default();
        let entries = info["data"].as_object().into_iter().flatten();
        Ok(entries.filter(|(key, _)| key.starts_with("jws-")).map(|(_, value)| value.to_string()).collect())
    }
}

impl Condition for InfoSigned {
    /// Time of the first check.
    type Memory = Option<Instant>;

    fn shown(&self, _: Duration) -> Shown {
        let title =
            tr!("wait until cluster-info is signed again (at most {seconds} s)", seconds = Self::PATIENCE.as_secs());
        Shown { host: None, title, commands: String::new(), short: Vec::new() }
    }

    async fn check(&self, observer: &Observer, since: &mut Option<Instant>) -> Result<Vec<String>, ActionError> {
        let has_time = since.get_or_insert_with(Instant::now).elapsed() < Self::PATIENCE;
        let now = Self::signatures(&KubeLook::open(&observer.remote, &self.at).await?).await?;
        let is_old = has_time && now.iter().any(|signature| self.old.contains(signature));
        Ok(Vec::from_iter(is_old.then(|| self.shown(Self::PATIENCE).title)))
    }
}

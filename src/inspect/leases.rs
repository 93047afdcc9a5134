//! Tells whether the holder of a Lease is alive. The holder stamps `renewTime` with its own clock, so the evidence is a
//! change of that value, and never its distance from the time on this machine.

use std::{
    collections::{BTreeMap, HashSet},
    time::Duration,
};

use jiff::Timestamp;
use serde_json::Value;
use tokio::time::{Instant, sleep};

use super::{HostSeen, Observed};
use crate::{
    cluster::Cluster,
    remote::{
        Program,
        kube::{KubeError, KubeLook},
    },
};

pub const OF_NODES: &str = "kube-node-lease";
pub const OF_LEADERS: &str = "kube-system";

/// The seconds for which a leader's Lease counts after its last renewal. This covers an election.
pub(super) const LEADS_FOR: i64 = 90;

/// The time for which a leader's Lease is watched. A leader renews it every two seconds.
const WATCH: Duration = Duration::from_secs(5);

#[derive(Debug, Clone)]
pub struct Lease {
    pub name: String,
    holder: String,
    renewed: Option<Timestamp>,
    /// The revision of etcd at its last write.
    revision: Option<i64>,
}

pub(super) fn path(namespace: &str) -> String {
    format!("/apis/coordination.k8s.io/v1/namespaces/{namespace}/leases")
}

impl Lease {
    fn read(value: &Value) -> Option<Self> {
        Some(Self {
            name: value["metadata"]["name"].as_str()?.to_owned(),
            holder: value["spec"]["holderIdentity"].as_str().unwrap_or_default().to_owned(),
            renewed: value["spec"]["renewTime"].as_str().and_then(|time| time.parse().ok()),
            revision: value["metadata"]["resourceVersion"].as_str().and_then(|version| version.parse().ok()),
        })
    }

    /// Lists the Leases with these names. Old versions of Kubernetes have none.
    pub async fn list(api: &KubeLook, namespace: &str, names: &[String]) -> Result<Vec<Self>, KubeError> {
        let names: HashSet<_> = names.iter().collect();
        let list = api.find(&path(namespace)).await?.unwrap_or_default();
        let all = list["items"].as_array().into_iter().flatten().filter_map(Self::read);
        Ok(all.filter(|lease| names.contains(&lease.name)).collect())
    }

    /// Whether it was written after etcd had this revision.
    pub fn is_newer_than(&self, revision: i64) -> bool {
        self.revision.is_some_and(|own| own > revision)
    }
}

/// The `renewTime` that each Lease had when it was first read.
#[derive(Debug, Default)]
pub struct Watch(BTreeMap<String, Option<Timestamp>>);

impl Watch {
    pub fn has_changed(&mut self, lease: &Lease) -> bool {
        *self.0.entry(lease.name.clone()).or_insert(lease.renewed) != lease.renewed
    }
}

/// The Leases of the scheduler and the controller-manager, as far as they could be read.
#[derive(Debug, Default)]
pub struct Leaders {
    leases: Vec<(Program, Lease)>,
    /// By this machine's clock, in seconds since the epoch.
    read_at: i64,
}

impl Leaders {
    pub async fn read(api: &KubeLook) -> Self {
        let read = |program: Program| async move {
            let found = api.get(&format!("{}/{}", path(OF_LEADERS), program.name())).await.ok()?;
            Some((program, Lease::read(&found)?))
        };
        let (scheduler, manager) = tokio::join!(read(Program::Scheduler), read(Program::ControllerManager));
        Self { leases: scheduler.into_iter().chain(manager).collect(), read_at: Timestamp::now().as_second() }
    }

    /// Whether a Lease was recent by the clock of its holder, or by those of all masters if the holder is unknown.
    fn is_recent(&self, lease: &Lease, cluster: &Cluster, observed: &Observed) -> bool {
        let Some(renewed) = lease.renewed else { return false };
        // The identity of a holder is `HOSTNAME_UUID`.
        let hostname = lease.holder.split('_').next().unwrap_or_default();
        let is_holder = |seen: &&HostSeen| seen.facts.hostname.eq_ignore_ascii_case(hostname);
        let mut clocks: Vec<_> = cluster.masters.all().filter_map(|node| observed.host(&node.name)).collect();
        if clocks.iter().any(is_holder) {
            clocks.retain(is_holder);
        }
        let age = |seen: &HostSeen| self.read_at.saturating_add(seen.clock_offset()).abs_diff(renewed.as_second());
        !clocks.is_empty() && clocks.iter().all(|seen| age(seen) <= LEADS_FOR.unsigned_abs())
    }

    /// Tells for each program whether it has a leader. Only a Lease that is not recent is watched, so a healthy cluster
    /// costs no time.
    pub async fn judge(&self, api: &KubeLook, cluster: &Cluster, observed: &Observed) -> BTreeMap<Program, bool> {
        self.watch(api, |lease| self.is_recent(lease, cluster, observed)).await
    }

    /// The programs that do not renew their Lease now. After a restart, a recent renewal can be that of the old process.
    pub async fn not_renewing(&self, api: &KubeLook) -> Vec<Program> {
        self.watch(api, |_| false).await.into_iter().filter(|(_, is_led)| !is_led).map(|(program, _)| program).collect()
    }

    async fn watch(&self, api: &KubeLook, is_trusted: impl Fn(&Lease) -> bool + Send) -> BTreeMap<Program, bool> {
        let mut watch = Watch::default();
        let mut is_led = BTreeMap::new();
        for (program, lease) in &self.leases {
            is_led.insert(*program, watch.has_changed(lease) || is_trusted(lease));
        }
        let began = Instant::now();
        while is_led.values().any(|is_led| !is_led) && began.elapsed() < WATCH {
            sleep(Duration::from_millis(500)).await;
            for (program, lease) in Self::read(api).await.leases {
                is_led.entry(program).and_modify(|is_led| *is_led |= watch.has_changed(&lease));
            }
        }
        is_led
    }
}

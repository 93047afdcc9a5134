//! The decision of a restore, which all of its steps follow.

use std::net::IpAddr;

use super::{Adjustments, Departed, Lost, Record, Source, Survivor};
use crate::{
    cluster::{BackupName, HostName, Node},
    remote::script::processes::Program,
};

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Recovery {
    /// Of its backup directory, and the token of the restored cluster.
    pub name: BackupName,
    pub record: Record,
    /// Never empty. The first one gets the restored data, and the others join it.
    pub survivors: Vec<Survivor>,
    /// With an external etcd, the survivors are etcd hosts, and these are the masters.
    pub served: Vec<super::Served>,
    pub lost: Vec<Lost>,
    /// Masters of the cluster file that answer, and have no etcd yet.
    pub empty: Vec<HostName>,
    /// `None` if the restored data is in place.
    pub chosen: Option<Chosen>,
    pub adjustments: Adjustments,
    /// Whether an etcd that it stops may have quorum.
    pub ends_quorum: bool,
    /// The masters without which the kubelets cannot reach the API.
    pub endpoint_on: Vec<HostName>,
    /// In seconds since the epoch.
    pub began: i64,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Chosen {
    pub source: Source,
    /// Only of a source on this machine.
    pub sha256: Option<String>,
    /// What is lost, in one sentence.
    pub loss: String,
}

impl Recovery {
    pub fn first(&self) -> &Survivor {
        &self.survivors[0]
    }

    pub fn others(&self) -> &[Survivor] {
        &self.survivors[1..]
    }

    /// The masters that have left since the restored data was written, unless they have returned.
    pub fn departed(&self) -> impl Iterator<Item = &Departed> {
        let all = self.record.changes.departed.iter();
        all.filter(|old| self.survivors.iter().all(|one| Some(one.node.address) != old.address))
    }

    pub fn has_left(&self, address: IpAddr) -> bool {
        self.departed().any(|old| old.address == Some(address))
    }

    /// The smallest quota of the members, in bytes.
    pub fn quota(&self) -> Option<u64> {
        self.survivors.iter().filter_map(|one| crate::inspect::database::quota_of(&one.etcd.flags)).min()
    }

    /// `false` for etcd hosts, and for masters that have only etcd so far.
    pub fn has_kubernetes(&self) -> bool {
        self.served.is_empty()
            && self.survivors.iter().any(|one| {
                [Program::Apiserver, Program::Kubelet].into_iter().any(|program| one.components.get(program).is_some())
            })
    }

    /// Whether clients use this master afterwards. One that is half added or half removed gets only its etcd back.
    pub fn serves(&self, node: &Node) -> bool {
        !self.has_kubernetes() || self.others().iter().all(|one| one.node.name != node.name || one.has_apiserver())
    }

    /// Whether the kubelets can reach the API when these masters serve.
    pub fn has_endpoint(&self, serving: &[Survivor]) -> bool {
        self.endpoint_on.is_empty() || serving.iter().any(|survivor| self.endpoint_on.contains(survivor.host()))
    }
}

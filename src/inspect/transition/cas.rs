//! Finds the CAs that belong to a cluster. A bundle can also have foreign ones, such as that of a company's users.

use std::{collections::BTreeSet, path::PathBuf};

use serde::{Deserialize, Serialize};

use crate::{
    cluster::{Cluster, HostName},
    inspect::{
        Observed,
        needs::{Channel, HostNeeds},
    },
    pki::CertInfo,
};

/// What a key signs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, clap::ValueEnum)]
#[serde(rename_all = "kebab-case")]
pub enum Purpose {
    Kubernetes,
    FrontProxy,
    Etcd,
    ServiceAccount,
}

impl Purpose {
    pub const ALL: [Self; 4] = [Self::Kubernetes, Self::FrontProxy, Self::Etcd, Self::ServiceAccount];

    fn of(channel: Channel) -> Self {
        match channel {
            Channel::FrontProxy => Self::FrontProxy,
            Channel::EtcdClient | Channel::EtcdServer | Channel::EtcdPeer => Self::Etcd,
            _ => Self::Kubernetes,
        }
    }

    /// The value of `--only` for these purposes.
    pub fn flag<'a>(purposes: impl IntoIterator<Item = &'a Self>) -> String {
        let values = purposes.into_iter().filter_map(clap::ValueEnum::to_possible_value);
        values.map(|value| value.get_name().to_owned()).collect::<Vec<_>>().join(",")
    }
}

#[derive(Debug, Clone)]
pub struct ClusterCa {
    /// Of its versions, the one that expires last.
    pub cert: CertInfo,
    pub purposes: BTreeSet<Purpose>,
    /// The files from which the masters and etcd hosts read it.
    pub files: BTreeSet<(HostName, PathBuf)>,
}

impl ClusterCa {
    /// The trusted CAs that have signed a certificate of the control plane.
    pub fn all(cluster: &Cluster, observed: &Observed) -> Vec<Self> {
        let mut hosts = observed.needs(cluster);
        hosts.retain(HostNeeds::is_witness);
        let mut all: Vec<Self> = Vec::new();
        for HostNeeds { node, needs } in &hosts {
            for anchor in &needs.anchors {
                for cert in needs.cas(&anchor.path).iter().filter(|cert| cert.is_ca) {
                    let at = all.iter().position(|known| cert.is_same_ca(&known.cert)).unwrap_or(all.len());
                    if at == all.len() {
                        all.push(Self { cert: cert.clone(), purposes: BTreeSet::new(), files: BTreeSet::new() });
                    } else if cert.not_after > all[at].cert.not_after {
                        all[at].cert = cert.clone();
                    }
                    all[at].purposes.insert(Purpose::of(anchor.channel));
                    if !needs.servers.contains_key(&anchor.path) {
                        all[at].files.insert((node.name.clone(), anchor.path.clone()));
                    }
                }
            }
        }
        let files =
            hosts.iter().flat_map(|host| host.needs.pairs.iter().filter_map(|pair| host.needs.parsed(&pair.cert)));
        let chains: Vec<_> = files.filter_map(|file| file.certs.split_first()).collect();
        all.retain(|ca| chains.iter().any(|(cert, chain)| cert.leads_to(chain, &ca.cert)));
        all
    }
}

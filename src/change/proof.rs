//! The effects that a change must have on a host. `actions::proof` tests them.

use std::{collections::BTreeMap, path::PathBuf};

use serde_json::Value;

use crate::{
    cluster::HostName,
    remote::{Program, SecretBytes, etcd::Version, kube::ApiAt},
};

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Proof {
    pub host: HostName,
    /// The apiserver to ask. On a master, it is the master's own.
    pub api: ApiAt,
    pub claim: Claim,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Claim {
    /// One process stays up for `seconds`, listens on the `ports` of its probes, and has these flags. `None` means that a flag
    /// is not set.
    Runs {
        program: Program,
        flags: BTreeMap<String, Option<String>>,
        ports: Vec<u16>,
        seconds: u64,
    },
    /// The process of a program reports this version.
    HasVersion(Program, Version),
    /// The Node is Ready, and its kubelet reports these fields.
    KubeletReports {
        node: String,
        fields: Vec<(Vec<String>, Value)>,
    },
    /// The leader among the controller-managers or the schedulers renews its Lease.
    Leads(Program),
    Api(ApiTest),
    /// The apiserver ends with this delay: it fails its readiness check while it still serves requests. Testing that takes
    /// another restart.
    ShutsDownGracefully,
    /// etcd reports this quota in bytes.
    Quota(u64),
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ApiTest {
    /// It answers a request for this path without credentials, as kubelet sends for a probe.
    Probe(String),
    /// It admits a ConfigMap and a pod in a dry run.
    Admits,
    ReadsSecrets,
    /// It reaches the kubelet of this Node, as it does for logs.
    ReachesKubelet(String),
    /// It accepts a new service account token.
    AcceptsTokens,
    /// A request appears in the audit log, which is in this directory of the host.
    Audits(PathBuf),
    /// It has loaded the keys of an OIDC issuer.
    KnowsIssuer {
        issuer: String,
        client_id: String,
    },
    /// It accepts the operator's token.
    Authenticates(SecretBytes),
}

impl Claim {
    /// The program whose process it is about.
    pub fn program(&self) -> Option<Program> {
        if let Self::Runs { program, .. } = self { Some(*program) } else { None }
    }

    /// The value that it demands of a flag.
    pub fn flag(&self, name: &str) -> Option<&str> {
        if let Self::Runs { flags, .. } = self { flags.get(name)?.as_deref() } else { None }
    }
}

//! What a running apiserver has read from its files, and the etcd that it reaches with it.

use std::{
    net::{IpAddr, SocketAddr},
    path::PathBuf,
    sync::Arc,
    time::Duration,
};

use bytes::Bytes;
use rustls::{ServerConfig, server::danger::ClientCertVerifier};

use super::{encryption::Providers, server, tokens::Verifier};
use crate::{
    cluster::HostName,
    formats::flags::flag,
    practice::{etcd::links::wrong_name, files::Files, host::Power, memo::is_signed_by, tls, world::World},
};

/// Interval at which an apiserver reads its serving certificate again (since Kubernetes 1.17).
pub(super) const READS_AGAIN: Duration = Duration::from_mins(1);

/// Configuration that an apiserver has read from its files.
#[derive(Debug, Clone)]
pub struct Apiserver {
    /// Whether it answers requests without credentials.
    pub anonymous: bool,
    /// `--advertise-address`, or else `--bind-address`.
    pub advertised: Option<IpAddr>,
    pub serving: Arc<ServerConfig>,
    /// Verifier for client certificates.
    pub callers: Arc<dyn ClientCertVerifier>,
    /// CA for client certificates.
    pub ca: Bytes,
    /// Key that verifies service account tokens.
    pub sa_key: Option<Verifier>,
    /// Key that signs service account tokens.
    pub sa_signer: Option<Bytes>,
    pub issuer: String,
    pub providers: Providers,
    /// Whether it has reached etcd and listens.
    pub up: bool,
    /// Whether it was told to end, and waits for its shutdown delay.
    pub is_shutting_down: bool,
    /// Endpoints in `--etcd-servers`.
    pub etcd: Vec<SocketAddr>,
    etcd_ca: Bytes,
    etcd_cert: Bytes,
    /// Paths of the serving certificate and its key, and their content, as last read.
    pair: (PathBuf, PathBuf),
    read: (Bytes, Bytes),
    /// Simulated time at which it reads them again.
    pub(super) reads: Duration,
}

/// Reads the file that a flag names; `None` without the flag.
pub(super) fn read_optional(files: &Files, args: &[String], name: &str) -> Result<Option<Bytes>, String> {
    flag(args, name).map(|path| files.open(path.as_ref())).transpose()
}

impl Apiserver {
    pub(super) fn read(files: &Files, args: &[String], now: Duration) -> Result<Self, String> {
        let missing = |name: &str| format!("--{name} is required");
        let path = |name: &str| flag(args, name).map(PathBuf::from).ok_or_else(|| missing(name));
        let optional = |name: &str| read_optional(files, args, name);
        let file = |name: &str| optional(name)?.ok_or_else(|| missing(name));
        let pair = (path("tls-cert-file")?, path("tls-private-key-file")?);
        let cert = file("tls-cert-file")?;
        let key = file("tls-private-key-file")?;
        let sa_key = optional("service-account-key-file")?;
        let encryption = optional("encryption-provider-config")?;
        for name in ["requestheader-client-ca-file", "proxy-client-cert-file", "proxy-client-key-file"] {
            optional(name)?;
        }
        super::audit::check_log(files, args)?;
        let etcd_cert = file("etcd-certfile")?;
        let etcd_key = file("etcd-keyfile")?;
        tls::fits(&etcd_cert, &etcd_key)?;
        let servers = flag(args, "etcd-servers").ok_or_else(|| missing("etcd-servers"))?.split(',');
        let ca = file("client-ca-file")?;
        Ok(Self {
            advertised: flag(args, "advertise-address")
                .or_else(|| flag(args, "bind-address"))
                .and_then(|a| a.parse().ok()),
            anonymous: flag(args, "anonymous-auth") != Some("false"),
            serving: Arc::new(server::config(&cert, &key)?),
            callers: tls::verifier(&ca)?,
            ca,
            sa_key: sa_key.and_then(|pem| Verifier::from_pem(&pem)),
            sa_signer: optional("service-account-signing-key-file")?,
            issuer: flag(args, "service-account-issuer").unwrap_or_default().to_owned(),
            providers: Providers::of(encryption.as_deref()),
            etcd: servers.filter_map(|s| s.trim().trim_end_matches('/').split_once("://")?.1.parse().ok()).collect(),
            etcd_ca: file("etcd-cafile")?,
            etcd_cert,
            pair,
            read: (cert, key),
            up: false,
            is_shutting_down: false,
            reads: now + READS_AGAIN,
        })
    }

    /// Certificate that it serves, PEM.
    pub fn served(&self) -> &[u8] {
        &self.read.0
    }

    /// Loads the serving certificate and key again, if they have changed and belong together.
    pub(super) fn read_again(&mut self, files: &Files) {
        let (Ok(cert), Ok(key)) = (files.read(&self.pair.0), files.read(&self.pair.1)) else { return };
        if (&cert, &key) != (&self.read.0, &self.read.1)
            && let Ok(config) = server::config(&cert, &key)
        {
            self.serving = Arc::new(config);
            self.read = (cert, key);
        }
    }

    /// Cluster ID of the first etcd endpoint that answers and accepts this apiserver.
    pub fn etcd(&self, world: &World, own: &HostName) -> Option<u64> {
        let here = world.hosts.get(own)?;
        self.etcd.iter().find_map(|endpoint| {
            let local = endpoint.ip().is_loopback() || endpoint.ip() == here.address;
            let there = if local { here } else { world.hosts.values().find(|h| h.address == endpoint.ip())? };
            if there.power != Power::Up || !(local || there.lets_in(endpoint.port())) {
                return None;
            }
            let (process, peer) = world.etcd.listener(&there.name, endpoint.port())?;
            let cluster = world.etcd.clusters.get(&process.cluster)?;
            let learner = cluster.members.get(&process.member).is_none_or(|m| m.learner);
            if peer || learner || cluster.leader_seen_by(process.member) == 0 {
                return None;
            }
            let served = there.files.read(&process.config.client.cert).ok()?;
            self.trusts(&served, process.config.client.ca.as_deref(), endpoint.ip()).then_some(process.cluster)
        })
    }

    /// Whether both sides accept each other's certificate.
    fn trusts(&self, served: &[u8], ca: Option<&[u8]>, address: IpAddr) -> bool {
        let taken = ca.is_none_or(|ca| is_signed_by(&self.etcd_cert, ca));
        taken && is_signed_by(served, &self.etcd_ca) && wrong_name(served, address, false).is_none()
    }
}

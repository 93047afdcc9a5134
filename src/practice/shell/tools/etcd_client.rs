//! How `etcdctl` reaches a member, and the errors that it prints if it cannot.

use bytes::Bytes;
use serde_json::json;

use crate::{
    practice::{
        etcd::{
            links,
            model::{Cluster, Process},
            rules::Asked,
        },
        ops::Done,
        shell::{
            args::Args,
            context::{Cx, Ran, fail, lines},
            format::{Row, boxed, time},
        },
        tls,
    },
    remote::etcd::Version,
};

pub const TIMEOUT: &str = "context deadline exceeded";

pub fn error(message: impl std::fmt::Display) -> Done {
    fail(format!("Error: {message}"))
}

/// The version of etcd's tools, which is that of the cluster.
pub fn version(cx: &Cx<'_>) -> Version {
    cx.world.etcd.clusters.values().find_map(|cluster| cluster.version).unwrap_or(Version(3, 6, 0))
}

/// Prints rows in the format that `-w` selects.
pub fn print(args: &Args<'_>, head: &str, rows: &[Row], json: &serde_json::Value) -> Done {
    match args.value("-w") {
        Some("table") => lines(boxed(head, rows)),
        Some("json") => lines([json]),
        _ => lines(rows.iter().map(|cells| cells.join(", "))),
    }
}

pub struct Client {
    pub endpoints: Vec<String>,
    ca: Option<Bytes>,
    cert: Option<Bytes>,
}

impl Client {
    pub fn new(cx: &Cx<'_>, args: &Args<'_>) -> Ran<Self> {
        let setting = |flag: &'static str| {
            args.value(flag).or_else(|| cx.variable(&format!("ETCDCTL_{}", flag[2..].to_uppercase())))
        };
        let file = |flag| {
            let read = setting(flag).map(|path| cx.host().files.open(&cx.path(path))).transpose();
            read.map_err(|why| Done { status: 128, ..error(why) })
        };
        let cert = file("--cert")?;
        if let Some(cert) = &cert {
            tls::fits(cert, &file("--key")?.unwrap_or_default()).map_err(error)?;
        }
        let endpoints = setting("--endpoints").unwrap_or("127.0.0.1:2379").split(',').map(str::to_owned).collect();
        let mut client = Self { endpoints, ca: file("--cacert")?, cert };
        if args.has("--cluster") {
            let members = client.for_member_list(cx)?.members.values();
            client.endpoints = members.flat_map(|member| member.client_urls.clone()).collect();
        }
        Ok(client)
    }

    /// The process at an endpoint. The error is the line that the client logs.
    pub fn dial<'c>(&self, cx: &'c Cx<'_>, endpoint: &str) -> Result<&'c Process, String> {
        self.handshake(cx, endpoint).map_err(|why| {
            warning(cx, endpoint, &format!("latest balancer error: connection error: desc = \"transport: {why}\""))
        })
    }

    fn handshake<'c>(&self, cx: &'c Cx<'_>, endpoint: &str) -> Result<&'c Process, String> {
        let target = endpoint.trim_start_matches("https://").trim_start_matches("http://").trim_end_matches('/');
        let no_way = |why: &str| format!("Error while dialing: dial tcp {target}: {why}");
        let parts = target.rsplit_once(':').and_then(|(name, port)| Some((name, port.parse().ok()?)));
        let (name, port) = parts.ok_or_else(|| no_way("missing port in address"))?;
        let address = cx.resolve(name).ok_or_else(|| no_way("no such host"))?;
        let host = cx.host_at(address).filter(|host| host.name == cx.name() || host.lets_in(port));
        let host = host.ok_or_else(|| no_way("connect: no route to host"))?;
        let (process, is_peer) =
            cx.world.etcd.listener(&host.name, port).ok_or_else(|| no_way("connect: connection refused"))?;
        if is_peer || endpoint.starts_with("http://") {
            return Err("error reading server preface: EOF".into());
        }
        let rejected = |why| format!("authentication handshake failed: {why}");
        let served = host
            .files
            .read(&process.config.client.cert)
            .map_err(|_| rejected("remote error: tls: internal error".to_owned()))?;
        let distrusted = links::refused(Some(&served), self.ca.as_deref(), "serverAuth", cx.now());
        if let Some(why) = distrusted.or_else(|| links::wrong_name(&served, address, false)) {
            return Err(rejected(format!("tls: failed to verify certificate: {why}")));
        }
        match links::refused(
            self.cert.as_deref(),
            process.config.client.ca.as_deref(),
            "clientAuth",
            host.epoch_ms() / 1000,
        ) {
            Some(_) => Err(rejected("remote error: tls: bad certificate".to_owned())),
            None => Ok(process),
        }
    }

    /// Like [`Self::dial`], for a request that needs quorum.
    pub fn dial_with_quorum<'c>(&self, cx: &'c Cx<'_>, endpoint: &str) -> Result<&'c Process, String> {
        let process = self.dial(cx, endpoint)?;
        match cx.world.etcd.clusters[&process.cluster].leader_seen_by(process.member) {
            0 => Err(warning(cx, endpoint, TIMEOUT)),
            _ => Ok(process),
        }
    }

    /// The first endpoint that can serve a request.
    pub fn any<'c>(&self, cx: &'c Cx<'_>, needs_quorum: bool) -> Ran<&'c Process> {
        let mut logged = String::new();
        for endpoint in &self.endpoints {
            match if needs_quorum { self.dial_with_quorum(cx, endpoint) } else { self.dial(cx, endpoint) } {
                Ok(process) => return Ok(process),
                Err(line) => logged = line,
            }
        }
        Err(fail(format!("{logged}\nError: {TIMEOUT}")))
    }

    /// Since etcd 3.5, the member list needs quorum.
    pub fn for_member_list<'c>(&self, cx: &'c Cx<'_>) -> Ran<&'c Cluster> {
        Ok(&cx.world.etcd.clusters[&self.any(cx, version(cx) >= Version(3, 5, 0))?.cluster])
    }

    /// The cluster, for a request that goes through its leader.
    pub fn through_leader<'c>(&self, cx: &'c mut Cx<'_>) -> Ran<(&'c mut Cluster, Asked)> {
        let Process { cluster, member, version, .. } = *self.any(cx, true)?;
        let asked = Asked { at: member, version, now: cx.world.clock.now() };
        Ok((cx.world.etcd.clusters.get_mut(&cluster).ok_or_else(|| error(TIMEOUT))?, asked))
    }
}

fn warning(cx: &Cx<'_>, endpoint: &str, why: &str) -> String {
    let line = json!({
        "level": "warn",
        "ts": time(cx.now(), "%Y-%m-%dT%H:%M:%S.%6fZ"),
        "msg": "retrying of unary invoker failed",
        "target": endpoint,
        "error": format!("rpc error: code = DeadlineExceeded desc = {why}"),
    });
    line.to_string()
}

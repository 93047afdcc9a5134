//! How `kubectl` reaches an apiserver, and the errors that it prints if it cannot.

use serde_json::Value;

use crate::{
    cluster::HostName,
    formats::kubeconfig::{self, Kubeconfig, Pem, decode},
    pki::{San, pem_to_der},
    practice::{
        etcd::links,
        kube::{
            api::{self, Asked},
            kubelet::servers_behind,
        },
        memo,
        ops::Done,
        shell::{
            args::Args,
            context::{Cx, Ran, fail},
        },
        tls,
    },
};

/// A connection to one apiserver.
pub struct Client {
    host: HostName,
    pid: u32,
    /// The client certificate, DER.
    cert: Option<Vec<u8>>,
}

/// How a client verifies the certificate of a server.
pub struct Trust {
    pub ca: Option<Vec<u8>>,
    pub skips_verification: bool,
}

pub enum Unreachable {
    NoSuchName,
    NoRoute(std::net::SocketAddr),
    Refused,
    /// With the reason in the words of Go.
    Distrusted(String),
}

fn refused(server: &str) -> Done {
    fail(format!("The connection to the server {server} was refused - did you specify the right host or port?"))
}

fn unable(why: impl std::fmt::Display) -> Done {
    fail(format!("Unable to connect to the server: {why}"))
}

/// A certificate or key of a kubeconfig.
pub fn content(cx: &Cx<'_>, pem: Option<Pem<'_>>) -> Ran<Option<Vec<u8>>> {
    match pem {
        None => Ok(None),
        Some(Pem::Inside(data)) => Ok(decode(data)),
        Some(Pem::File(path)) => {
            Ok(Some(cx.host().files.open(path).map_err(|why| fail(format!("error: {why}")))?.into()))
        }
    }
}

impl Client {
    pub fn connect(cx: &mut Cx<'_>, args: &Args<'_>) -> Ran<Self> {
        let path = args.value("--kubeconfig").or_else(|| cx.variable("KUBECONFIG")).unwrap_or("/root/.kube/config");
        let text = match cx.host().files.read(&cx.path(path)) {
            Ok(text) => text,
            Err(_) if args.has("--kubeconfig") => {
                return Err(fail(format!("error: stat {path}: no such file or directory")));
            }
            Err(_) => return Err(refused("localhost:8080")),
        };
        let config = Kubeconfig::parse(&text)
            .map_err(|why| fail(format!("error: error loading config file {path:?}: {why}")))?;
        let ca = content(cx, config.current_cluster().and_then(kubeconfig::Cluster::ca))?;
        let cert = content(cx, config.client_cert())?;
        if let Some((cert, key)) =
            cert.as_ref().zip(content(cx, config.current_user().and_then(kubeconfig::User::key))?)
        {
            tls::fits(cert, &key).map_err(|why| fail(format!("error: {why}")))?;
        }
        let server =
            args.value("-s").or_else(|| config.server()).unwrap_or("localhost:8080").trim_start_matches("https://");
        let (name, port) =
            server.rsplit_once(':').and_then(|(name, port)| Some((name, port.parse().ok()?))).unwrap_or((server, 443));
        let trust = Trust { ca, skips_verification: args.has("--insecure-skip-tls-verify") };
        Self::to(cx, name, port, &trust, cert).map_err(|failure| match failure {
            Unreachable::NoSuchName => unable(format!("dial tcp: lookup {name}: no such host")),
            Unreachable::NoRoute(at) => unable(format!("dial tcp {at}: connect: no route to host")),
            Unreachable::Refused => refused(server),
            Unreachable::Distrusted(why) => unable(format!("tls: failed to verify certificate: {why}")),
        })
    }

    /// Connects to an apiserver, or to a load balancer in front of some. `cert` is the client certificate as PEM.
    pub fn to(
        cx: &mut Cx<'_>,
        name: &str,
        port: u16,
        trust: &Trust,
        cert: Option<Vec<u8>>,
    ) -> Result<Self, Unreachable> {
        let own = cx.name();
        let target = cx.resolve(name).map_or_else(|| name.to_owned(), |address| address.to_string());
        let servers = servers_behind(cx.world, &own, &target, port).filter(|all| !all.is_empty());
        let mut servers = servers.ok_or(Unreachable::NoSuchName)?;
        let turn = cx.terminal.connections % servers.len();
        servers.rotate_left(turn);
        cx.terminal.connections += 1;
        if servers.iter().all(|at| cx.host_at(at.ip()).is_none()) {
            return Err(Unreachable::NoRoute(servers[0]));
        }
        let listening = servers.iter().find_map(|at| {
            let host = cx.host_at(at.ip())?;
            let mut all = cx.world.kube.processes.iter();
            let process =
                all.find(|process| process.host == host.name && process.listens(at.port(), cx.world.clock.now()))?;
            Some((process, process.api.as_ref()?.served()))
        });
        let (process, served) = listening.ok_or(Unreachable::Refused)?;
        let distrusted = links::refused(Some(served), trust.ca.as_deref(), "serverAuth", cx.now())
            .or_else(|| wrong_name(served, name));
        if let Some(why) = distrusted.filter(|_| !trust.skips_verification) {
            return Err(Unreachable::Distrusted(why));
        }
        let cert = cert.and_then(|pem| pem_to_der(&pem).ok()?.into_iter().next());
        Ok(Self { host: process.host.clone(), pid: process.pid, cert })
    }

    pub fn request(&self, cx: &mut Cx<'_>, method: &str, url: &str, body: &Value) -> api::Reply {
        let (path, query) = url.split_once('?').unwrap_or((url, ""));
        let body = body.to_string();
        let asked = Asked { method, path, query, body: body.as_bytes(), cert: self.cert.as_deref(), bearer: None };
        api::answer(cx.world, &self.host, self.pid, &asked)
    }

    pub fn send(&self, cx: &mut Cx<'_>, method: &str, url: &str, body: &Value) -> Ran<String> {
        let reply = self.request(cx, method, url, body);
        match reply.status {
            ..300 => Ok(reply.body),
            401 => Err(fail("error: You must be logged in to the server (Unauthorized)")),
            _ => {
                let status: Value = serde_json::from_str(&reply.body).unwrap_or_default();
                let reason =
                    status["reason"].as_str().unwrap_or(if reply.status == 404 { "NotFound" } else { "InternalError" });
                Err(fail(format!(
                    "Error from server ({reason}): {}",
                    status["message"].as_str().unwrap_or(&reply.body)
                )))
            }
        }
    }

    pub fn get(&self, cx: &mut Cx<'_>, url: &str) -> Ran<Value> {
        serde_json::from_str(&self.send(cx, "GET", url, &Value::Null)?).map_err(fail)
    }
}

fn wrong_name(cert: &[u8], name: &str) -> Option<String> {
    if let Ok(address) = name.parse() {
        return links::wrong_name(cert, address, false);
    }
    let info = memo::cert_info(cert)?;
    let names: Vec<_> = info.sans.iter().filter(|san| matches!(san, San::Dns(_))).map(ToString::to_string).collect();
    names
        .iter()
        .all(|own| own != name)
        .then(|| format!("x509: certificate is valid for {}, not {name}", names.join(", ")))
}

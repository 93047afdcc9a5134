//! `curl`, for the apiservers and the health endpoints of the other components.

use serde_json::{Value, json};

use super::{
    Tool,
    kube_client::{Client, Trust, Unreachable},
    network::listener,
};
use crate::{
    cluster::HostName,
    practice::{
        etcd::{links, model::Process, server::metrics},
        kube::kubelet,
        ops::Done,
        shell::{
            args::Args,
            context::{Cx, Ran, usage},
        },
    },
};

pub const TOOLS: &[Tool] = &[Tool::new(
    "curl",
    "[-k|--cacert FILE] [--cert FILE --key FILE] https://HOST:6443/PATH
     --cacert FILE --cert FILE --key FILE https://HOST:2379/health|version
     -k https://127.0.0.1:10257|10259/healthz
     http://127.0.0.1:10248/healthz
     http://127.0.0.1:2381/health|metrics",
    "-k|--insecure -s|--silent -S -f|--fail -L -m|--max-time= --cacert= --cert|-E= --key=",
    curl,
)];

/// kubeadm makes etcd serve its health and its metrics here, without TLS and only on loopback.
const ETCD_METRICS_PORT: u16 = 2381;

struct Request<'a> {
    name: &'a str,
    port: u16,
    path: &'a str,
    trust: Trust,
    cert: Option<Vec<u8>>,
}

fn error(code: u32, message: impl std::fmt::Display) -> Done {
    Done::failed(code, format!("curl: ({code}) {message}\n"))
}

/// Translates the reason from the words of Go into those of OpenSSL.
fn distrusted(why: &str, name: &str) -> Done {
    error(
        60,
        match why {
            _ if why.contains("expired") => "SSL certificate problem: certificate has expired".into(),
            _ if why.contains("is valid for") || why.contains("SANs") => {
                format!("SSL: no alternative certificate subject name matches target host name '{name}'")
            }
            _ => "SSL certificate problem: unable to get local issuer certificate".into(),
        },
    )
}

impl Request<'_> {
    fn no_connection(&self) -> Done {
        error(
            7,
            format!("Failed to connect to {} port {} after 0 ms: Couldn't connect to server", self.name, self.port),
        )
    }

    fn unknown_name(&self) -> Done {
        error(6, format!("Could not resolve host: {}", self.name))
    }
}

fn curl(cx: &mut Cx<'_>, args: &Args<'_>) -> Ran {
    fetch(cx, args).map_err(|failure| {
        let is_silent = args.has("-s") && !args.has("-S") && failure.stderr.starts_with("curl: (");
        if is_silent { Done::failed(failure.status, "") } else { failure }
    })
}

fn fetch(cx: &mut Cx<'_>, args: &Args<'_>) -> Ran {
    let [url] = args.operands[..] else { return Err(usage()) };
    let (scheme, rest) = url.split_once("://").unwrap_or(("http", url));
    let (server, path) = rest.find('/').map_or((rest, "/"), |at| rest.split_at(at));
    let (name, port) = server.rsplit_once(':').unwrap_or((server, if scheme == "https" { "443" } else { "80" }));
    let port = port.parse().map_err(|_| error(3, "URL using bad/illegal format or missing URL"))?;
    let mut read = |flag, code| {
        let content = |file| cx.bytes(file).map_err(|_| error(code, format!("error setting certificate file: {file}")));
        args.value(flag).map(content).transpose().map(|content| content.map(Vec::from))
    };
    let trust = Trust { ca: read("--cacert", 77)?, skips_verification: args.has("-k") };
    let (cert, key) = (read("--cert", 58)?, read("--key", 58)?);
    if cert.as_ref().is_some_and(|cert| crate::practice::tls::fits(cert, key.as_ref().unwrap_or(cert)).is_err()) {
        return Err(error(58, "unable to set private key file"));
    }
    let request = Request { name, port, path, trust, cert };
    let host = cx.resolve(name).and_then(|address| cx.host_at(address));
    let host = host.filter(|host| host.name == cx.name() || host.lets_in(port));
    let program = host.and_then(|host| listener(cx.world, host, port)).map(str::to_owned);
    let host = host.map(|host| host.name.clone());
    let is_local = cx.resolve(name).is_some_and(|address| address.is_loopback());
    let (status, body) = match (scheme, program.as_deref(), host) {
        ("http", _, Some(host)) if port == kubelet::HEALTH_PORT && is_local && path == "/healthz" => {
            cx.world.kube.kubelets.get(&host).ok_or_else(|| request.no_connection())?;
            (200, "ok".into())
        }
        ("http", _, Some(host))
            if port == ETCD_METRICS_PORT && is_local && cx.world.hosts[&host].program("kubeadm").is_some() =>
        {
            let mut own = cx.world.etcd.processes.iter().filter(|process| process.host == host);
            let process = own.next().ok_or_else(|| request.no_connection())?;
            status_of_etcd(cx, process, path)?
        }
        ("http", Some("sshd") | None, _) => return Err(request.no_connection()),
        ("http", ..) => (400, "Client sent an HTTP request to an HTTPS server.\n".into()),
        ("https", Some("etcd"), Some(host)) => ask_etcd(cx, &host, &request)?,
        ("https", Some("kube-scheduler" | "kube-controller-manager"), _) if path == "/healthz" => {
            if !request.trust.skips_verification {
                return Err(error(60, "SSL certificate problem: self-signed certificate in certificate chain"));
            }
            (200, "ok".into())
        }
        ("https", Some("kube-apiserver" | "nginx") | None, _) => ask_apiserver(cx, &request)?,
        _ => return Err(usage()),
    };
    if status >= 400 && args.has("-f") {
        return Err(error(22, format!("The requested URL returned error: {status}")));
    }
    Ok(Done::out(body))
}

fn ask_apiserver(cx: &mut Cx<'_>, request: &Request<'_>) -> Ran<(u16, String)> {
    let client = Client::to(cx, request.name, request.port, &request.trust, request.cert.clone());
    let client = client.map_err(|failure| match failure {
        Unreachable::NoSuchName if cx.resolve(request.name).is_none() => request.unknown_name(),
        Unreachable::Distrusted(why) => distrusted(&why, request.name),
        _ => request.no_connection(),
    })?;
    let reply = client.request(cx, "GET", request.path, &Value::Null);
    match serde_json::from_str::<Value>(&reply.body).ok().filter(|_| reply.json) {
        Some(value) => Ok((reply.status, format!("{value:#}"))),
        None => Ok((reply.status, reply.body)),
    }
}

fn ask_etcd(cx: &Cx<'_>, host: &HostName, request: &Request<'_>) -> Ran<(u16, String)> {
    let (process, is_peer) = cx.world.etcd.listener(host, request.port).ok_or_else(|| request.no_connection())?;
    let pair = if is_peer { &process.config.peer } else { &process.config.client };
    let served = cx.world.hosts[host].files.read(&pair.cert).map_err(|_| error(35, "tlsv1 alert internal error"))?;
    let wrong_name = || links::wrong_name(&served, cx.resolve(request.name)?, false);
    let refusal =
        links::refused(Some(&served), request.trust.ca.as_deref(), "serverAuth", cx.now()).or_else(wrong_name);
    if let Some(why) = refusal.filter(|_| !request.trust.skips_verification) {
        return Err(distrusted(&why, request.name));
    }
    if links::refused(request.cert.as_deref(), pair.ca.as_deref(), "clientAuth", cx.now()).is_some() {
        let alert =
            if request.cert.is_some() { "sslv3 alert bad certificate" } else { "tlsv13 alert certificate required" };
        return Err(error(56, format!("OpenSSL SSL_read: {alert}, errno 0")));
    }
    if is_peer && request.path != "/version" {
        return Ok((404, "404 page not found\n".into()));
    }
    status_of_etcd(cx, process, request.path)
}

fn status_of_etcd(cx: &Cx<'_>, process: &Process, path: &str) -> Ran<(u16, String)> {
    let (cluster, version) = (&cx.world.etcd.clusters[&process.cluster], process.version);
    let health = |is_healthy: bool, reason: &str| {
        (if is_healthy { 200 } else { 503 }, json!({ "health": is_healthy.to_string(), "reason": reason }).to_string())
    };
    Ok(match path {
        "/version" => {
            let minor = format!("{}.{}.0", version.0, version.1);
            (200, json!({ "etcdserver": version.to_string(), "etcdcluster": minor }).to_string())
        }
        "/metrics" => (200, metrics(process.config.quota, cluster.term, cx.world.clock.now().as_secs())),
        "/health" => match cluster.alarms.first() {
            Some((_, kind)) => health(false, if *kind == 1 { "ALARM NOSPACE" } else { "ALARM CORRUPT" }),
            None if cluster.leader_seen_by(process.member) == 0 => health(false, "RAFT NO LEADER"),
            None => health(true, ""),
        },
        _ => return Err(usage()),
    })
}

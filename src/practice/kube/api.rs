//! Kubernetes API as far as the steps use it: health, nodes, pods, tokens, and objects such as Secrets.
//! Requests go to the etcd that this apiserver reaches. Without etcd, they fail.

use rustls::pki_types::{CertificateDer, UnixTime};
use serde_json::{Value, json};
use x509_parser::prelude::FromDer as _;

use super::{apiserver::Apiserver, objects::rfc3339, resources::Request, tokens};
use crate::{cluster::HostName, practice::world::World};

/// etcd's number for the alarm that stops writes.
const NOSPACE: i32 = 1;

const ANONYMOUS: &str = "system:anonymous";

/// Groups whose members may do everything.
const MASTERS: [&str; 2] = ["system:masters", "kubeadm:cluster-admins"];

/// Checks of health that always pass.
const CHECKS: [&str; 5] = [
    "poststarthook/start-apiextensions-informers",
    "poststarthook/generic-apiserver-start-informers",
    "poststarthook/rbac/bootstrap-roles",
    "poststarthook/bootstrap-controller",
    "autoregister-completion",
];

#[derive(Debug)]
pub struct Asked<'a> {
    pub method: &'a str,
    pub path: &'a str,
    pub query: &'a str,
    pub body: &'a [u8],
    /// Client certificate, DER.
    pub cert: Option<&'a [u8]>,
    pub bearer: Option<&'a str>,
}

impl Asked<'_> {
    /// Whether the request changes something. A request for a token or a review does not.
    pub fn changes(&self) -> bool {
        let only_asks = ["/token", "/subjectaccessreviews", "/tokenreviews"]
            .iter()
            .any(|end| self.path.trim_end_matches('/').ends_with(end));
        self.method != "GET" && !self.is_dry_run() && !only_asks
    }

    pub(super) fn is_dry_run(&self) -> bool {
        self.query.contains("dryRun=All")
    }
}

#[derive(Debug, PartialEq, Eq)]
pub struct Reply {
    pub status: u16,
    pub body: String,
    /// Whether `body` is JSON.
    pub json: bool,
}

impl Reply {
    pub(super) fn ok(value: &Value) -> Self {
        Self::of(200, value)
    }

    pub(super) fn of(status: u16, value: &Value) -> Self {
        Self { status, body: value.to_string(), json: true }
    }

    pub(super) fn text(status: u16, body: impl Into<String>) -> Self {
        Self { status, body: body.into(), json: false }
    }

    pub(super) fn no(status: u16, reason: &str, message: impl Into<String>) -> Self {
        let message: String = message.into();
        let value = json!({
            "kind": "Status", "apiVersion": "v1", "metadata": {}, "status": "Failure",
            "message": message, "reason": reason, "code": status
        });
        Self::of(status, &value)
    }

    pub(super) fn not_found(kind: &str, name: &str) -> Self {
        Self::no(404, "NotFound", format!("{kind} \"{name}\" not found"))
    }

    pub(super) fn unknown() -> Self {
        Self::no(404, "NotFound", "the server could not find the requested resource")
    }

    pub(super) fn not_allowed() -> Self {
        Self::no(405, "MethodNotAllowed", "the server does not allow this method on the requested resource")
    }

    /// Answer to a deletion.
    pub(super) fn success() -> Self {
        Self::ok(&json!({ "kind": "Status", "apiVersion": "v1", "metadata": {}, "status": "Success" }))
    }
}

/// Name of the caller, and whether it may do everything. `None` if the credentials are not valid.
fn user(api: &Apiserver, asked: &Asked<'_>, now: i64) -> Option<(String, bool)> {
    if let Some(der) = asked.cert {
        let at = UnixTime::since_unix_epoch(std::time::Duration::from_secs(u64::try_from(now).unwrap_or(0)));
        api.callers.verify_client_cert(&CertificateDer::from(der), &[], at).ok()?;
        let (_, cert) = x509_parser::certificate::X509Certificate::from_der(der).ok()?;
        let name = cert.subject().iter_common_name().next().and_then(|n| n.as_str().ok()).unwrap_or_default();
        let is_master = cert.subject().iter_organization().any(|o| o.as_str().is_ok_and(|o| MASTERS.contains(&o)));
        return Some((name.to_owned(), is_master));
    }
    match asked.bearer {
        Some(token) => Some((tokens::user(token, api.sa_key.as_ref()?, &api.issuer, now)?, false)),
        None => api.anonymous.then(|| (ANONYMOUS.into(), false)),
    }
}

/// Answers a request to the apiserver with this process ID.
pub fn answer(world: &mut World, host: &HostName, pid: u32, asked: &Asked<'_>) -> Reply {
    let reply = try_answer(world, host, pid, asked).unwrap_or_else(|failure| failure);
    super::registry::save(world);
    super::audit::record(world, host, pid, asked);
    reply
}

fn try_answer(world: &mut World, host: &HostName, pid: u32, asked: &Asked<'_>) -> Result<Reply, Reply> {
    let process = world.kube.processes.iter().find(|p| &p.host == host && p.pid == pid);
    let (Some(api), Some(machine)) = (process.and_then(|p| p.api.as_ref()), world.hosts.get(host)) else {
        return Err(Reply::text(503, "apiserver is shutting down\n"));
    };
    let now = machine.epoch_ms() / 1000;
    let etcd = api.etcd(world, host);
    let (user, is_master) = user(api, asked, now).ok_or_else(|| Reply::no(401, "Unauthorized", "Unauthorized"))?;
    let path = asked.path.trim_end_matches('/');
    match path {
        // The simulator has no admission plugins.
        _ if asked.is_dry_run() && is_master && asked.method != "PUT" => return Ok(Reply::success()),
        "/healthz" | "/livez" | "/readyz" => {
            let mut checks = vec![("etcd", etcd.is_some())];
            if path == "/readyz" {
                // After a restore, each apiserver has to fill its caches with all Secrets.
                let restored = etcd.and_then(|id| world.kube.stores.get(&id)).filter(|store| store.restored.is_some());
                let reads_all = restored.is_none_or(|store| api.providers.reads_all(store));
                checks.push(("informer-sync", reads_all && !world.kube.unready.contains(host)));
                checks.extend(api.is_shutting_down.then_some(("shutdown", false)));
            }
            return Ok(health(path, &checks, asked.query.contains("verbose")));
        }
        "/version" => return Ok(version(process.map_or("", |process| &process.version))),
        _ if !is_master => check_access(&user, path, asked)?,
        _ => {}
    }
    if let Some((change, says)) = &world.kube.denied
        && asked.changes()
        && format!("{} {path}", asked.method).starts_with(change)
    {
        return Err(Reply::no(403, "Forbidden", says));
    }
    match path {
        "/apis/authorization.k8s.io/v1/subjectaccessreviews" => {
            let mut review: Value = serde_json::from_slice(asked.body).map_err(|_| Reply::unknown())?;
            let user = review["spec"]["user"].as_str().ok_or_else(Reply::unknown)?;
            review["status"] = json!({ "allowed": !world.kube.unauthorized.contains(user) });
            return Ok(Reply::of(201, &review));
        }
        "/apis/authentication.k8s.io/v1/tokenreviews" => {
            let args = process.map_or(&[][..], |process| &process.args);
            return Ok(super::oidc::review(args, !world.kube.without_issuer.contains(host), asked.body));
        }
        "/api" => return Ok(Reply::ok(&json!({ "kind": "APIVersions", "versions": ["v1"] }))),
        "/apis" => return Ok(Reply::ok(&json!({ "kind": "APIGroupList", "apiVersion": "v1", "groups": [] }))),
        "/api/v1" => {
            return Ok(Reply::ok(&json!({ "kind": "APIResourceList", "groupVersion": "v1", "resources": [] })));
        }
        _ => {}
    }
    let etcd = etcd.ok_or_else(|| Reply::no(500, "InternalError", "etcdserver: request timed out"))?;
    if asked.changes()
        && let Some(cluster) = world.etcd.clusters.get_mut(&etcd)
    {
        if cluster.alarms.iter().any(|(_, kind)| *kind == NOSPACE) {
            return Err(Reply::no(500, "InternalError", "etcdserver: mvcc: database space exceeded"));
        }
        cluster.index += 1;
    }
    let parts: Vec<String> = path.split('/').skip(1).map(decode).collect();
    let parts: Vec<&str> = parts.iter().map(String::as_str).collect();
    if let ["api", "v1", "namespaces", namespace, "serviceaccounts", account, "token"] = parts[..] {
        let path = format!("/api/v1/namespaces/{namespace}/serviceaccounts/{account}");
        if world.kube.stores.get(&etcd).is_none_or(|s| !s.objects.contains_key(&path)) {
            return Err(Reply::not_found("serviceaccounts", account));
        }
        return token(api, namespace, account, asked, now);
    }
    let providers = api.providers.clone();
    if let Some(reply) =
        super::canary::answer(world, etcd, asked, now).or_else(|| super::reach::answer(world, host, &parts))
    {
        return Ok(reply);
    }
    Request { world, etcd, asked, now, providers }.answer(&parts)
}

/// `checks` has the name of each check that can fail, and whether it passes.
fn health(path: &str, checks: &[(&str, bool)], verbose: bool) -> Reply {
    let passes = checks.iter().all(|(_, good)| *good);
    if passes && !verbose {
        return Reply::text(200, "ok");
    }
    let line = |good: bool, name: &str| {
        if good { format!("[+]{name} ok\n") } else { format!("[-]{name} failed: reason withheld\n") }
    };
    let own = checks.iter().map(|(name, good)| line(*good, name)).collect::<String>();
    let rest = CHECKS.iter().map(|c| line(true, c)).collect::<String>();
    let (word, status) = if passes { ("passed", 200) } else { ("failed", 500) };
    let name = path.trim_start_matches('/');
    Reply::text(status, format!("[+]ping ok\n[+]log ok\n{own}{rest}{name} check {word}\n"))
}

fn version(version: &str) -> Reply {
    let mut numbers = version.trim_start_matches('v').split('.');
    let major = numbers.next().unwrap_or("1");
    let minor = numbers.next().unwrap_or("20");
    Reply::ok(&json!({
        "major": major, "minor": minor, "gitVersion": version, "gitTreeState": "clean", "platform": "linux/amd64"
    }))
}

/// Simplified RBAC: users outside of `system:masters` may only list the API versions, and only after a login.
fn check_access(user: &str, path: &str, asked: &Asked<'_>) -> Result<(), Reply> {
    if user != ANONYMOUS && asked.method == "GET" && matches!(path, "/api" | "/apis" | "/api/v1") {
        return Ok(());
    }
    let parts: Vec<&str> = path.split('/').skip(1).collect();
    let (group, rest) = match parts[..] {
        ["api", "v1", ref rest @ ..] => ("", rest),
        ["apis", group, _, ref rest @ ..] => (group, rest),
        _ => ("", &[][..]),
    };
    let (place, rest) = match *rest {
        ["namespaces", namespace, ref rest @ ..] if !rest.is_empty() => {
            (format!("in the namespace \"{namespace}\""), rest)
        }
        _ => ("at the cluster scope".to_owned(), rest),
    };
    let verb = match (asked.method, rest.len()) {
        ("GET", 1) => "list",
        ("POST", _) => "create",
        ("PUT", _) => "update",
        ("GET", _) => "get",
        (other, _) => &other.to_lowercase(),
    };
    let message = match *rest {
        [] => format!("forbidden: User \"{user}\" cannot {verb} path \"{path}\""),
        [kind, ref name @ ..] => {
            let name = name.first().map_or_else(String::new, |n| format!(" \"{n}\""));
            format!(
                "{kind}{name} is forbidden: User \"{user}\" cannot {verb} resource \"{kind}\" in API group \"{group}\" {place}"
            )
        }
    };
    Err(Reply::no(403, "Forbidden", message))
}

fn token(api: &Apiserver, namespace: &str, account: &str, asked: &Asked<'_>, now: i64) -> Result<Reply, Reply> {
    if asked.method != "POST" {
        return Err(Reply::not_allowed());
    }
    if api.issuer.is_empty() {
        return Err(Reply::unknown());
    }
    let key = api.sa_signer.as_ref().ok_or_else(Reply::unknown)?;
    let wanted: Value = serde_json::from_slice(asked.body).unwrap_or_default();
    let seconds = wanted["spec"]["expirationSeconds"].as_i64().unwrap_or(3600).max(600);
    let Some(token) = tokens::fresh(key, &api.issuer, namespace, account, now, seconds) else {
        return Err(Reply::no(500, "InternalError", "Internal error occurred: failed to sign the token"));
    };
    let value = json!({
        "kind": "TokenRequest",
        "apiVersion": "authentication.k8s.io/v1",
        "metadata": {},
        "spec": { "audiences": [api.issuer], "expirationSeconds": seconds },
        "status": { "token": token, "expirationTimestamp": rfc3339(now + seconds) },
    });
    Ok(Reply::of(201, &value))
}

/// Value of a parameter in a query.
pub(super) fn parameter(query: &str, name: &str) -> Option<String> {
    query.split('&').find_map(|p| p.strip_prefix(name)?.strip_prefix('=')).map(decode)
}

/// Decodes `%2F` and the like.
fn decode(text: &str) -> String {
    let mut parts = text.split('%');
    let mut bytes = parts.next().unwrap_or_default().as_bytes().to_vec();
    for part in parts {
        let byte = part.get(..2).and_then(|hex| u8::from_str_radix(hex, 16).ok());
        let (byte, rest) = byte.map_or((b'%', part), |byte| (byte, &part[2..]));
        bytes.push(byte);
        bytes.extend_from_slice(rest.as_bytes());
    }
    String::from_utf8_lossy(&bytes).into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn queries_are_decoded() {
        assert_eq!(parameter("fieldSelector=type%3Da%2Fb&limit=2", "fieldSelector").as_deref(), Some("type=a/b"));
        assert_eq!(decode("100%, %zz"), "100%, %zz");
    }
}

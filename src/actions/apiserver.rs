//! Checks apiservers. A new apiserver is verified by its process, its flags, its health and the
//! certificate that it serves, never by an exit code.

use std::{
    net::{IpAddr, Ipv4Addr},
    path::{Path, PathBuf},
    time::Duration,
};

use tokio::time::Instant;

use super::{
    Action, ActionContext, ActionError, Observer, Shown,
    crashes::Watched,
    handshake::check_served,
    wait::{Check, Condition, Timer, poll},
};
use crate::{
    cluster::{Cluster, HostName, Node},
    guard::Impact,
    remote::{
        Reader, Target, clean,
        kube::{Health, read_kubeconfig},
        script::processes::{Process, Program},
        tls::{ClientIdentity, Roots, TlsClient},
    },
};

/// Maximum time for one request.
const ASK_WITHIN: Duration = Duration::from_secs(3);

/// Creates a TLS client that trusts the cluster's CA, with the files of a master. It uses the client certificate from
/// admin.conf, if that can be read: some clusters don't allow anonymous requests to `/readyz`.
pub async fn client_of(
    remote: &Reader,
    host: &HostName,
    ca: &Path,
    admin_conf: &Path,
) -> Result<TlsClient, ActionError> {
    let pem = remote.on(host).need_bytes(ca).await?;
    let roots = Roots::from_pem(&pem)
        .map_err(|e| ActionError::Pki { what: format!("{host}:{}", ca.display()), why: e.to_string() })?;
    let client = TlsClient::new(roots).with_deadline(ASK_WITHIN);
    Ok(match identity(remote, host, admin_conf).await {
        Some(identity) => client.with_identity(identity),
        None => client,
    })
}

/// Client certificate and key from admin.conf, if they are valid now.
async fn identity(remote: &Reader, host: &HostName, admin_conf: &Path) -> Option<ClientIdentity> {
    let (client, _) = read_kubeconfig(remote, host, admin_conf).await.ok()?;
    let identity = client.identity()?;
    identity.check_valid_at(jiff::Timestamp::now().as_second()).is_ok().then(|| identity.clone())
}

/// Reason why an apiserver is not healthy.
#[derive(Debug, Clone)]
pub struct Unhealthy {
    pub why: String,
    /// It answers, but refuses our certificate. So it is unknown whether it is healthy.
    pub refused: bool,
}

/// Asks for [`Health`] over a connection from the host `via`. Any answer other than `ok` is an error.
pub async fn ready(remote: &Reader, client: &TlsClient, via: &HostName, to: Target) -> Result<(), String> {
    ask_health(remote, client, via, to).await.map_err(|unhealthy| unhealthy.why)
}

/// Like [`ready`], but tells whether the apiserver refused the request.
pub async fn ask_health(remote: &Reader, client: &TlsClient, via: &HostName, to: Target) -> Result<(), Unhealthy> {
    let get = |path| async move {
        let stream = remote.dial(via, to).await.map_err(|e| e.to_string())?;
        client.https_get(stream, to, path).await.map_err(|e| e.to_string())
    };
    let health = Health::ask(get).await.map_err(|why| Unhealthy { why, refused: false })?;
    if health.is_ok() {
        return Ok(());
    }
    let path = health.path;
    let status = health.status;
    let failed = clean::line(&health.failed().take(3).collect::<Vec<_>>().join(", "));
    let why = tr!("{path} returned HTTP {status} {failed}", path, status, failed);
    Err(Unhealthy { why: why.trim_end().to_owned(), refused: matches!(status, 401 | 403) })
}

/// Address of a node's own apiserver.
pub fn own(cluster: &Cluster, node: &Node) -> Target {
    Target { address: node.address, port: cluster.api_port(node) }
}

/// Address of the proxy, as seen from its own host.
pub fn loopback(cluster: &Cluster) -> Target {
    Target { address: IpAddr::V4(Ipv4Addr::LOCALHOST), port: cluster.ports.api }
}

/// Lists the apiserver processes of a host.
pub async fn processes(remote: &Reader, host: &HostName) -> Result<Vec<Process>, ActionError> {
    Ok(remote.on(host).processes(&[Program::Apiserver]).await?)
}

/// The apiserver of a master is healthy, and runs with the required flags and certificate.
#[derive(Debug, Clone)]
pub struct ApiserverUpdated {
    pub host: HostName,
    pub port: Target,
    /// From [`client_of`].
    pub client: TlsClient,
    /// Flags and their values, as in the manifest.
    pub flags: Vec<(String, String)>,
    /// File with the certificate that it must serve; `None` allows any valid one.
    pub cert: Option<PathBuf>,
    /// Old process that must no longer serve: its PID and start time.
    pub not: Option<(u32, u64)>,
}

impl ApiserverUpdated {
    /// Checks process, health and certificate. The error is the first part that is missing.
    pub async fn verify(&self, remote: &Reader) -> Result<String, String> {
        let host = &self.host;
        let port = self.port;
        let processes = processes(remote, host).await.map_err(|e| e.to_string())?;
        // A stopping apiserver closes its port at once, but finishes its open requests. kubelet starts the new process
        // at the same time. So only the process that listens counts.
        let Some(process) = processes.iter().find(|p| p.ports.contains(&port.port)) else {
            return Err(match &processes[..] {
                [] => trs!("no apiserver process is running").into(),
                [one] => tr!("process {pid} is not listening on port {port}", pid = one.pid, port = port.port),
                [..] => tr!(
                    "none of the {processes} apiserver processes listens on port {port} yet",
                    processes = processes.len(),
                    port = port.port
                ),
            });
        };
        let pid = process.pid;
        if self.not == Some((pid, process.start)) {
            return Err(tr!("the old apiserver process {pid} is still running", pid));
        }
        if let Some((flag, _)) = self.flags.iter().find(|(f, v)| process.flag(f) != Some(v)) {
            return Err(tr!("process {pid} runs with the old --{flag}", pid, flag));
        }
        let healthy = ready(remote, &self.client, host, port).await;
        healthy.map_err(|why| tr!("process {pid}: {why}", pid, why))?;
        let cert = check_served(remote, &self.client, host, port, self.cert.as_deref()).await?;
        Ok(tr!(
            "{host}: process {pid} is healthy, and its certificate has {sans} SANs",
            host,
            pid,
            sans = cert.sans.len()
        ))
    }
}

/// Start of a wait for an apiserver, and the last state that it has reported.
#[derive(Debug)]
pub struct Reported {
    started: Instant,
    last: String,
}

impl Default for Reported {
    fn default() -> Self {
        Self { started: Instant::now(), last: String::new() }
    }
}

impl Condition for ApiserverUpdated {
    const PAUSE: Duration = Duration::from_millis(150);
    type Memory = Reported;

    fn shown(&self, limit: Duration) -> Shown {
        let flags = self.flags.iter().map(|(f, v)| format!("#   --{f}={v}")).collect::<Vec<_>>().join("\n");
        Shown {
            host: Some(self.host.clone()),
            title: tr!("wait for a new, healthy apiserver (at most {seconds} s)", seconds = limit.as_secs()),
            commands: tr!(
                "# repeat until a new process is listening with these flags:\n{flags}\n# then, from {name}, \
                 GET https://{node}/readyz with the cluster's CA, and compare the certificate with the file",
                flags,
                name = self.host,
                node = self.port
            ),
            short: Vec::new(),
        }
    }

    fn watched(&self) -> Vec<Watched> {
        vec![Watched::program(&self.host, Program::Apiserver)]
    }

    /// Reports each change of the state.
    async fn check(&self, observer: &Observer, reported: &mut Reported) -> Result<Vec<String>, ActionError> {
        let now = match self.verify(&observer.remote).await {
            Ok(result) => {
                observer.say(tr!(
                    "{result} (after {seconds} s)",
                    result,
                    seconds = reported.started.elapsed().as_secs()
                ));
                return Ok(Vec::new());
            }
            Err(missing) => format!("{}: {missing}", self.host),
        };
        if now != reported.last {
            observer.say(&now);
            reported.last.clone_from(&now);
        }
        Ok(vec![now])
    }

    /// Shows the last log lines of kubelet about the apiserver.
    async fn explain(&self, observer: &Observer) {
        let Ok(text) = observer.remote.on(&self.host).unit_log("kubelet", 60).await else { return };
        let about: Vec<_> = text.lines().filter(|line| line.contains("apiserver")).collect();
        for line in about.iter().skip(about.len().saturating_sub(12)) {
            observer.say(line);
        }
    }
}

/// Waits until load balancers use a restarted apiserver again. nginx skips it for 10 s after a refused connection, even if no
/// other one is left.
#[derive(Debug, Clone)]
pub struct WaitUntilUsed;

const SKIPPED: Duration = Duration::from_secs(11);

impl Action for WaitUntilUsed {
    fn impacts(&self) -> Vec<Impact> {
        Vec::new()
    }

    fn shown(&self) -> Shown {
        let title =
            tr!("wait {seconds} s, until load balancers use the other apiserver again", seconds = SKIPPED.as_secs());
        Shown { host: None, title, commands: String::new(), short: Vec::new() }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let timer = Timer::start(2 * SKIPPED, Duration::from_secs(1));
        poll(cx, timer, || async { Ok(Check::unless((timer.elapsed() < SKIPPED).then(|| self.shown().title))) }).await
    }
}

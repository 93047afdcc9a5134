//! Checks and restarts apiservers. A new apiserver is verified by its process, its flags, its health and the
//! certificate that it serves, never by an exit code.

use std::{
    net::{IpAddr, Ipv4Addr},
    path::{Path, PathBuf},
    time::Duration,
};

use super::{Action, ActionContext, ActionError, Shown, handshake::check_served, run::run_op, wait::Wait};
use crate::{
    cluster::{Cluster, HostName, Node},
    guard::Impact,
    remote::{
        Do, Io, Look, Looking, Target, clean,
        kube::{Health, read_kubeconfig},
        script::processes::{Process, Program, parse_processes},
        tls::{ClientIdentity, Roots, TlsClient},
    },
};

/// Maximum time between two checks.
const LOOK_EVERY: Duration = Duration::from_millis(150);

/// Maximum time for one request.
const ASK_WITHIN: Duration = Duration::from_secs(3);

/// Creates a TLS client that trusts the cluster's CA, with the files of a master. It uses the client certificate from
/// admin.conf, if that can be read: some clusters don't allow anonymous requests to `/readyz`.
pub async fn client_of(
    remote: &Looking,
    host: &HostName,
    ca: &Path,
    admin_conf: &Path,
) -> Result<TlsClient, ActionError> {
    let pem = remote.ok(host, &Look::ReadFile { path: ca.to_owned() }).await?.stdout;
    let roots = Roots::from_pem(&pem)
        .map_err(|e| ActionError::Pki { what: format!("{host}:{}", ca.display()), why: e.to_string() })?;
    let client = TlsClient::new(roots).with_deadline(ASK_WITHIN);
    Ok(match identity(remote, host, admin_conf).await {
        Some(identity) => client.with_identity(identity),
        None => client,
    })
}

/// Client certificate and key from admin.conf, if they are valid now.
async fn identity(remote: &Looking, host: &HostName, admin_conf: &Path) -> Option<ClientIdentity> {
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
pub async fn ready(remote: &Looking, client: &TlsClient, via: &HostName, to: Target) -> Result<(), String> {
    ask_health(remote, client, via, to).await.map_err(|unhealthy| unhealthy.why)
}

/// Like [`ready`], but tells whether the apiserver refused the request.
pub async fn ask_health(remote: &Looking, client: &TlsClient, via: &HostName, to: Target) -> Result<(), Unhealthy> {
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
    let why = tr!("{path} answers HTTP {status} {failed}", path, status, failed);
    Err(Unhealthy { why: why.trim_end().to_owned(), refused: matches!(status, 401 | 403) })
}

/// Address of a node's own apiserver.
pub fn own(cluster: &Cluster, node: &Node) -> Target {
    Target { address: node.address, port: cluster.kube.api_port }
}

/// Address of the proxy, as seen from its own host.
pub fn loopback(cluster: &Cluster) -> Target {
    Target { address: IpAddr::V4(Ipv4Addr::LOCALHOST), port: cluster.kube.api_port }
}

/// Lists the apiserver processes of a host.
pub async fn processes(remote: &Looking, host: &HostName) -> Result<Vec<Process>, ActionError> {
    let out = remote.ok(host, &Look::Components { programs: vec![Program::Apiserver] }).await?;
    Ok(parse_processes(&out.text()))
}

/// Apiserver of a master, and its required state.
#[derive(Debug, Clone)]
pub struct Goal {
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

impl Goal {
    /// Checks process, health and certificate. The error is the first part that is missing.
    pub async fn check(&self, remote: &Looking) -> Result<String, String> {
        let host = &self.host;
        let port = self.port;
        let processes = processes(remote, host).await.map_err(|e| e.to_string())?;
        // A stopping apiserver closes its port at once, but finishes its open requests. kubelet starts the new process
        // at the same time. So only the process that listens counts.
        let Some(process) = processes.iter().find(|p| p.ports.contains(&port.port)) else {
            return Err(match &processes[..] {
                [] => trs!("no apiserver process is running").into(),
                [one] => tr!("process {pid} does not listen on port {port}", pid = one.pid, port = port.port),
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

    /// Waits until the apiserver has this state. Reports each change.
    async fn wait(&self, cx: &ActionContext, most: Duration) -> Result<(), ActionError> {
        let remote = cx.looking();
        let wait = Wait::new(most, LOOK_EVERY);
        let mut last = String::new();
        loop {
            let now = match self.check(&remote).await {
                Ok(result) => {
                    cx.say(tr!("{result} (after {seconds} s)", result, seconds = wait.elapsed().as_secs()));
                    return Ok(());
                }
                Err(missing) => format!("{}: {missing}", self.host),
            };
            if now != last {
                cx.say(&now);
            }
            wait.next(cx, &now).await?;
            last = now;
        }
    }

    /// [`Self::wait`] for a new process. If it does not come, shows the last log lines of kubelet about the apiserver.
    pub(super) async fn wait_for_start(&self, cx: &ActionContext, most: Duration) -> Result<(), ActionError> {
        let reached = self.wait(cx, most).await;
        if reached.is_err() {
            let op = Look::UnitLog { unit: "kubelet".into(), lines: 60 };
            let Ok(out) = cx.looking().run(&self.host, &op, Io::default()).await else { return reached };
            let text = clean::text(&out.text());
            let about: Vec<_> = text.lines().filter(|l| l.contains("apiserver")).collect();
            for line in about.iter().skip(about.len().saturating_sub(12)) {
                cx.say(*line);
            }
        }
        reached
    }
}

/// Waits until kubelet has started a new, healthy apiserver from the changed manifest, with the right certificate.
#[derive(Debug, Clone)]
pub struct WaitApiserver {
    pub goal: Goal,
    pub deadline: Duration,
}

impl Action for WaitApiserver {
    fn impacts(&self) -> Vec<Impact> {
        Vec::new()
    }

    fn shown(&self) -> Shown {
        let Goal { host, port, flags, .. } = &self.goal;
        let flags = flags.iter().map(|(f, v)| format!("#   --{f}={v}")).collect::<Vec<_>>().join("\n");
        Shown {
            host: Some(host.clone()),
            title: tr!("wait for a new, healthy apiserver (at most {seconds} s)", seconds = self.deadline.as_secs()),
            commands: tr!(
                "# repeat until the process that listens is new and has these flags:\n{flags}\n# then, from {name}, GET https://{node}/readyz with the cluster's CA, and compare the certificate with the file",
                flags,
                name = host,
                node = port
            ),
        }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        self.goal.wait_for_start(cx, self.deadline).await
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
        Shown { host: None, title, commands: String::new() }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let wait = Wait::new(2 * SKIPPED, Duration::from_secs(1));
        while wait.elapsed() < SKIPPED {
            wait.next(cx, &self.shown().title).await?;
        }
        Ok(())
    }
}

/// Restarts an apiserver that is older than its manifest or its certificate, unless it reaches the required state by
/// itself. kubelet does the restart; banister changes no container directly.
#[derive(Debug, Clone)]
pub struct RestartApiserver {
    pub goal: Goal,
    pub manifest: PathBuf,
    /// Time to wait before the restart. kubelet may already be restarting it, and some versions reload a certificate.
    pub patience: Duration,
    /// Maximum time for the old process to end.
    pub deadline: Duration,
}

impl RestartApiserver {
    fn op(&self) -> Do {
        let manifest = self.manifest.clone();
        let seconds = self.deadline.as_secs();
        Do::RestartPod { manifest, program: Program::Apiserver, seconds }
    }
}

impl Action for RestartApiserver {
    fn impacts(&self) -> Vec<Impact> {
        Impact::of(&self.goal.host, [self.op()])
    }

    fn shown(&self) -> Shown {
        Shown {
            host: Some(self.goal.host.clone()),
            title: tr!(
                "restart the apiserver through kubelet, unless it is up to date within {seconds} s",
                seconds = self.patience.as_secs()
            ),
            commands: self.op().script(),
        }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        if self.goal.wait(cx, self.patience).await.is_ok() {
            return Ok(());
        }
        run_op(cx, &self.goal.host, &self.op().into()).await
    }
}

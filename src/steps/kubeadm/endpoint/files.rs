//! Finds the kubeconfigs of a node that have another endpoint, and the components that still run with one.

use crate::{
    actions::restart::Daemon,
    cluster::{ApiEndpoint, Role},
    formats::kubeconfig::Kubeconfig,
    inspect::{Component, Ready, read_running, transition::ProcessId},
    remote::{Reader, SecretBytes, script::processes::Program},
    steps::prelude::*,
};

/// Clients of the API, in the order of their restarts: kubelet restarts the others.
const CLIENTS: [Program; 4] = [Program::Kubelet, Program::ControllerManager, Program::Scheduler, Program::Proxy];

/// Maximum number of home directories that are searched on a host.
const HOMES: usize = 200;

/// From which endpoints to which one.
pub(super) struct Move<'a> {
    pub step: &'a About,
    pub to: &'a ApiEndpoint,
    /// Those of the ConfigMaps.
    pub old: Vec<ApiEndpoint>,
}

/// A kubeconfig, and the URL in it that must go.
pub(super) struct StaleFile {
    pub path: PathBuf,
    pub url: String,
    pub content: SecretBytes,
}

pub(super) struct StaleProcess {
    pub daemon: Daemon,
    /// Process ID and start time.
    pub id: (u32, u64),
}

pub(super) struct NodeFiles {
    pub node: Node,
    pub files: Vec<StaleFile>,
    pub restarts: Vec<StaleProcess>,
    /// The kubeconfigs of kubeadm and of the components, stale or not.
    known: Vec<PathBuf>,
}

/// Other files with an old endpoint.
#[derive(Default)]
pub(super) struct Mentions {
    pub copies: Vec<StaleFile>,
    /// They are no kubeconfigs, or cannot be written safely.
    pub left: Vec<PathBuf>,
}

async fn find_stale(
    remote: &Reader,
    host: &HostName,
    path: &Path,
    must_go: impl Fn(&ApiEndpoint) -> bool,
) -> Result<Option<StaleFile>> {
    let Some(content) = remote.on(host).secret(path).await? else { return Ok(None) };
    let config = Kubeconfig::parse(content.expose()).unwrap_or_default();
    let url = config.servers().find(|url| ApiEndpoint::in_url(url).is_some_and(|used| must_go(&used)));
    Ok(url.map(|url| StaleFile { path: path.to_owned(), url: url.to_owned(), content }))
}

impl NodeFiles {
    /// A component keeps the apiserver or proxy on its own host. So does the administrator, unless that was the endpoint.
    pub async fn read(cx: &Ctx, change: &Move<'_>, node: &Node) -> Result<Self> {
        let remote = &cx.remote.cached();
        let host = &node.name;
        let kube = &cx.layout(node).kube;
        let running = read_running(remote, host).await?;
        let clients = CLIENTS.into_iter().flat_map(|program| running.iter().filter(move |c| c.program == program));
        let clients: Vec<_> =
            clients.filter(|c| c.is_managed()).filter_map(|c| Some((c, c.file("kubeconfig")?))).collect();
        let of_admin = [kube.admin_conf.clone(), kube.dir.join("super-admin.conf")];
        let mut known = of_admin.to_vec();
        known.extend(["kubelet", "controller-manager", "scheduler"].map(|name| kube.dir.join(format!("{name}.conf"))));
        known.extend(clients.iter().map(|(_, path)| path.clone()));
        known.sort();
        known.dedup();
        remote.on(host).prepare_secrets(known.clone()).await;

        let own = cx.observed.host(host).map(|seen| seen.facts.addresses.clone()).unwrap_or_default();
        let mut files = Vec::new();
        for path in &known {
            let must_go = |used: &ApiEndpoint| {
                let is_old = change.old.contains(used);
                // An old endpoint at another address of this host is a virtual IP.
                let is_local = used.is_local(node.address) || (!is_old && own.iter().any(|at| used.is_local(*at)));
                used != change.to && (!is_local || (is_old && of_admin.contains(path)))
            };
            files.extend(find_stale(remote, host, path, must_go).await?);
        }
        let mut restarts = Vec::new();
        for (component, path) in clients {
            if files.iter().any(|file| file.path == path) || has_missed(cx, change, node, component, &path).await? {
                let restart = Daemon::of(host, component).zip(component.process.as_ref());
                restarts.extend(restart.map(|(daemon, old)| StaleProcess { daemon, id: (old.pid, old.start) }));
            }
        }
        Ok(Self { node: node.clone(), files, restarts, known })
    }

    pub fn is_done(&self) -> bool {
        self.files.is_empty() && self.restarts.is_empty()
    }

    pub fn restarts_kubelet(&self) -> bool {
        self.restarts.iter().any(|stale| stale.daemon.program == Program::Kubelet)
    }

    /// Searches the directories of Kubernetes and of the network plugin, and `.kube` of all users.
    pub async fn mentions(&self, cx: &Ctx, change: &Move<'_>) -> Result<Mentions> {
        let mut old = change.old.clone();
        old.extend(self.files.iter().filter_map(|file| ApiEndpoint::in_url(&file.url)));
        old.retain(|one| one != change.to && !one.address().is_some_and(|address| address.is_loopback()));
        let mut mentions = Mentions::default();
        if old.is_empty() {
            return Ok(mentions);
        }
        let host = cx.on(&self.node.name);
        let kube = &cx.layout(&self.node).kube;
        let mut words: Vec<_> = old.iter().map(|one| format!("//{one}").trim_end_matches(":443").to_owned()).collect();
        words.sort();
        words.dedup();
        let roots = vec![kube.dir.clone(), "/etc/cni/net.d".into(), "/root/.kube".into()];
        let except =
            vec![kube.pki.clone(), kube.dir.join("tmp"), "/root/.kube/cache".into(), "/root/.kube/http-cache".into()];
        let mut paths = host.mentions(roots, except, words).await?;
        // Even root can be refused in a home directory on NFS, so errors there count as no file.
        let users = host.names(Path::new("/home")).await.unwrap_or_default();
        let configs = users.iter().take(HOMES).map(|user| Path::new("/home").join(user).join(".kube/config"));
        let mut states = host.stat_any_mode(configs.collect()).await.unwrap_or_default();
        paths.retain(|path| !self.known.contains(path));
        states.extend(host.stat_any_mode(paths.clone()).await?);
        for state in states.into_iter().filter(|state| state.kind == FileKind::File && !state.link) {
            let stale = find_stale(&cx.remote, &self.node.name, &state.path, |used| old.contains(used)).await;
            // The network plugin writes its own files.
            let can_write = !state.is_open_to_all() && !state.path.starts_with("/etc/cni");
            match stale.ok().flatten() {
                Some(copy) if can_write => mentions.copies.push(copy),
                None if !paths.contains(&state.path) => {}
                _ => mentions.left.push(state.path),
            }
        }
        Ok(mentions)
    }
}

/// Whether an interrupted run has written a file, but not restarted its reader. The file alone does not tell, because kubelet
/// writes its kubeconfig after its first start.
async fn has_missed(cx: &Ctx, change: &Move<'_>, node: &Node, component: &Component, path: &Path) -> Result<bool> {
    let Some(seen) = cx.observed.host(&node.name) else { return Ok(false) };
    let states = cx.on(&node.name).stat_any_mode(vec![path.to_owned(), cx.backup_path(change.step.kind, path)]).await?;
    let ran_before = seen.components.running().any(|old| ProcessId::of(old) == ProcessId::of(component));
    let is_older = seen.modified_since_start(&states[0], component).needs_restart(ran_before);
    let is_silent = || {
        let is_kubelet = component.program == Program::Kubelet && node.role != Role::New;
        is_kubelet
            && !change.old.is_empty()
            && cx.node_of(node).is_some_and(|own| matches!(own.ready, Ready::Unknown(_)))
    };
    Ok(is_older && (states[1].kind == FileKind::File || is_silent()))
}

//! Plans the kubeconfigs of the nodes for another endpoint.

use std::collections::BTreeMap;

use futures::TryStreamExt as _;

use crate::{
    change::{Diff, FileChange, Order, Rollout},
    cluster::{ApiEndpoint, Role},
    formats::kubeconfig::{Kubeconfig, replace_url},
    inspect::{Holds, Ready, read_running, side_by_side, transition::Document},
    remote::{Program, SecretBytes, clean},
    steps::prelude::*,
};

const CLIENTS: [Program; 4] = [Program::Kubelet, Program::ControllerManager, Program::Scheduler, Program::Proxy];

/// Maximum number of home directories that are searched on a host.
const HOMES: usize = 200;

/// From which endpoints to which one.
pub(super) struct Move<'a> {
    pub to: &'a ApiEndpoint,
    /// Those of the ConfigMaps.
    pub old: Vec<ApiEndpoint>,
}

/// The kubeconfigs of one node.
pub(super) struct NodeFiles {
    node: Node,
    /// Those of kubeadm and of the components, including the ones that are right already.
    files: Vec<FileChange>,
    /// The endpoints that these have to lose.
    replaced: Vec<ApiEndpoint>,
}

impl Move<'_> {
    pub async fn read(&self, cx: &Ctx, nodes: &[&Node]) -> Result<Vec<NodeFiles>> {
        let reads: Vec<_> = nodes.iter().map(|node| self.read_node(cx, node)).collect();
        side_by_side(reads).try_collect().await
    }

    /// The change of one kubeconfig, with the endpoint that it loses. Only the line with the server is shown, because the
    /// others have keys.
    fn edit(
        &self,
        host: &HostName,
        old: Document,
        must_go: impl Fn(&ApiEndpoint) -> bool,
    ) -> (FileChange, Option<ApiEndpoint>) {
        let config = Kubeconfig::parse(old.text().as_bytes()).unwrap_or_default();
        let url = config.servers().find(|url| ApiEndpoint::in_url(url).is_some_and(|used| must_go(&used)));
        let new = self.to.url();
        let content = url
            .map_or_else(|| old.content().clone(), |url| SecretBytes::new(replace_url(old.text(), url, &new).into()));
        let diff = Diff::Only([clean::line(url.unwrap_or_default()), new].map(|url| format!("server: {url}\n")));
        let change = FileChange { diff, holds: Holds::Kubeconfig, ..FileChange::new(host, old, content) };
        (change, url.and_then(ApiEndpoint::in_url))
    }

    /// A component keeps the apiserver or proxy on its own host. So does the administrator, unless that was the endpoint.
    async fn read_node(&self, cx: &Ctx, node: &Node) -> Result<NodeFiles> {
        let remote = &cx.remote.cached();
        let host = &node.name;
        let kube = &cx.layout(node).kube;
        let running = read_running(remote, host).await?;
        let of_admin = [kube.admin_conf.clone(), kube.dir.join("super-admin.conf")];
        let mut known = of_admin.to_vec();
        known.extend(["kubelet", "controller-manager", "scheduler"].map(|name| kube.dir.join(format!("{name}.conf"))));
        known.extend(
            running.iter().filter(|one| CLIENTS.contains(&one.program)).filter_map(|one| one.file("kubeconfig")),
        );
        known.sort();
        known.dedup();
        remote.on(host).prepare_secrets(known.clone()).await;

        let own = cx.observed.host(host).map(|seen| seen.facts.addresses.clone()).unwrap_or_default();
        // Someone may have edited the file of a silent kubelet without restarting it.
        let is_silent = node.role != Role::New
            && !self.old.is_empty()
            && cx.node_of(node).is_some_and(|own| matches!(own.ready, Ready::Unknown(_)));
        let of_kubelet =
            running.iter().find(|one| one.program == Program::Kubelet).and_then(|one| one.file("kubeconfig"));
        let mut found = NodeFiles { node: node.clone(), files: Vec::new(), replaced: Vec::new() };
        for state in remote.on(host).stat_any_mode(known).await? {
            let Some(content) = remote.on(host).secret(&state.path).await? else { continue };
            let is_of_admin = of_admin.contains(&state.path);
            let may_be_unread = is_silent && of_kubelet.as_ref() == Some(&state.path);
            let (change, replaced) = self.edit(host, Document::of_bytes(state, content), |used| {
                let is_old = self.old.contains(used);
                // An old endpoint at another address of this host is a virtual IP.
                let is_local = used.is_local(node.address) || (!is_old && own.iter().any(|at| used.is_local(*at)));
                used != self.to && (!is_local || (is_old && is_of_admin))
            });
            found.files.push(FileChange { may_be_unread, ..change });
            found.replaced.extend(replaced);
        }
        Ok(found)
    }

    /// Adds the copies of kubeconfigs in the directories of Kubernetes and in `.kube` of all users. Returns a remark about each
    /// other file with an old endpoint.
    pub async fn add_copies(&self, cx: &Ctx, nodes: &mut [NodeFiles]) -> Result<Vec<String>> {
        let searches: Vec<_> = nodes.iter().map(|one| self.search(cx, one)).collect();
        let found: Vec<_> = side_by_side(searches).try_collect().await?;
        let mut left: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for (one, mentions) in nodes.iter_mut().zip(found) {
            one.files.extend(mentions.copies);
            mentions.left.into_iter().for_each(|path| left.entry(path).or_default().push(one.node.name.to_string()));
        }
        let remark = |(path, hosts): (PathBuf, Vec<String>)| {
            let path = clean::line(&path.to_string_lossy());
            tr!("not changed: {path} on {hosts} refers to the old endpoint", path, hosts = some_of(&hosts))
        };
        Ok(left.into_iter().map(remark).collect())
    }

    async fn search(&self, cx: &Ctx, NodeFiles { node, files, replaced }: &NodeFiles) -> Result<Mentions> {
        let mut old = [&self.old[..], replaced].concat();
        old.retain(|one| one != self.to && !one.address().is_some_and(|address| address.is_loopback()));
        let mut mentions = Mentions::default();
        if old.is_empty() {
            return Ok(mentions);
        }
        let host = cx.on(&node.name);
        let kube = &cx.layout(node).kube;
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
        states.retain(|state| files.iter().all(|known| known.path() != state.path));
        paths.retain(|path| files.iter().all(|known| known.path() != path));
        states.extend(host.stat_any_mode(paths.clone()).await?);
        for state in states.into_iter().filter(|state| state.kind == FileKind::File && !state.link) {
            let content = host.secret(&state.path).await.ok().flatten();
            let edited = content
                .map(|one| self.edit(&node.name, Document::of_bytes(state.clone(), one), |used| old.contains(used)));
            // The network plugin writes its own files.
            let can_write = !state.is_open_to_all() && !state.path.starts_with("/etc/cni");
            match edited.filter(|(_, replaced)| replaced.is_some()) {
                Some((copy, _)) if can_write => mentions.copies.push(FileChange { is_optional: true, ..copy }),
                None if !paths.contains(&state.path) => {}
                _ => mentions.left.push(state.path),
            }
        }
        Ok(mentions)
    }
}

/// Other files with an old endpoint.
#[derive(Default)]
struct Mentions {
    copies: Vec<FileChange>,
    /// They are no kubeconfigs, or cannot be written safely.
    left: Vec<PathBuf>,
}

pub(super) fn rollout(nodes: &[NodeFiles]) -> Rollout {
    let files = nodes.iter().flat_map(|one| one.files.iter().cloned()).collect();
    Rollout { files, order: Order::HostByHost, ..Rollout::default() }
}

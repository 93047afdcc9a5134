//! Finds the kubeconfigs on the masters that lead to a removed one. Each gets the apiserver on its own host.

use futures::future::try_join_all;

use crate::{
    cluster::url,
    inspect::api_in,
    remote::{FileError, SecretBytes},
    steps::{kubeadm::endpoint::naming_removed, prelude::*},
};

pub const ABOUT: About = About::new("leave.kubeconfigs", Risk::Reversible, EtcdNeed::CanLoseOne);

pub struct Kubeconfigs;

/// A kubeconfig, and the URL in it.
pub struct Stale {
    node: Node,
    path: PathBuf,
    url: String,
}

/// Adds the change of a kubeconfig's URL to the plan.
pub(in crate::steps) async fn set_server(
    cx: &Ctx,
    step: &About,
    (host, path): (&HostName, PathBuf),
    [old, new]: [&str; 2],
    plan: &mut Plan,
) -> Result<()> {
    let text = cx.on(host).need_secret(&path).await?;
    let text = std::str::from_utf8(text.expose())
        .map_err(|_| FileError::NotText { host: host.clone(), path: path.clone() })?
        .replace(old, new);
    let edit = cx.overwrite(step, host, &path, Content::Secret(SecretBytes::new(text.into()))).await?;
    // The other lines have keys.
    plan.write(edit.with_diff(format!("server: {old}\n"), format!("server: {new}\n")));
    Ok(())
}

async fn find_stale(cx: &Ctx, node: &Node, urls: &[String]) -> Result<Vec<Stale>> {
    let kube = &cx.layout(node).kube;
    let roots = vec![kube.dir.clone(), "/root/.kube".into()];
    let found = cx.on(&node.name).mentions(roots, vec![kube.pki.clone()], urls.to_vec()).await?;
    let mut stale = Vec::new();
    for path in found {
        let api = api_in(&cx.remote, &node.name, &path)
            .await?
            .filter(|api| urls.iter().any(|url| url == api.url.trim_end_matches('/')));
        stale.extend(api.map(|api| Stale { node: node.clone(), path, url: api.url }));
    }
    Ok(stale)
}

/// Components on a host that connect to one of these URLs. A new file alone would not change that.
async fn find_users(cx: &Ctx, node: &Node, urls: &[String], stale: &[Stale]) -> Result<Vec<Finding>> {
    let mut findings = Vec::new();
    for component in crate::inspect::read_running(&cx.remote, &node.name).await? {
        let by_file =
            || stale.iter().any(|file| file.node == *node && component.file("kubeconfig").as_ref() == Some(&file.path));
        if component.flags.get("master").map_or_else(by_file, |url| urls.contains(url)) {
            findings.push(Finding::block(
                Some(&node.name),
                tr!("{program} connects to a master that is removed", program = component.program.name()),
                trs!("it would stop working when that master is down"),
                trs!("set this host's own address in its `--master` or kubeconfig, restart it, then run again"),
            ));
        }
    }
    Ok(findings)
}

pub struct StaleKubeconfigs {
    stale: Vec<Stale>,
    /// Blockers: clients of a removed master that banister cannot change.
    findings: Vec<Finding>,
}

impl StepOn<Cluster> for Kubeconfigs {
    const ABOUT: &'static About = &ABOUT;
    type State = StaleKubeconfigs;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<Self::State> {
        let names = MasterList::of(&cx.cluster).stale_spellings(&cx.cluster, cx.cluster.ports.api);
        let urls: Vec<_> = names.iter().map(|name| format!("https://{name}")).collect();
        let masters = if urls.is_empty() { Vec::new() } else { cx.answering().collect() };
        let stale: Vec<_> =
            try_join_all(masters.iter().map(|node| find_stale(cx, node, &urls))).await?.into_iter().flatten().collect();
        let mut findings = try_join_all(masters.iter().map(|node| find_users(cx, node, &urls, &stale))).await?.concat();
        let maps =
            if cx.cluster.installed() == Installed::Kubeadm { join(naming_removed(cx).await?) } else { String::new() };
        if !maps.is_empty() {
            findings.push(Finding::block(None, tr!("these ConfigMaps lead to a master that is removed: {maps}", maps),
trs!("kube-proxy and nodes that join find the API with them"),
trs!("add `endpoint: NAME:6443` to the cluster file, with a DNS name or virtual IP that leads to the masters; the next run sets it everywhere")));
        }
        Ok(StaleKubeconfigs { stale, findings })
    }

    fn probe(&self, _: &Ctx, _: &Cluster, StaleKubeconfigs { stale, findings }: &Self::State) -> Probe {
        if !findings.is_empty() {
            return Probe::Blocked(findings.clone());
        }
        if stale.is_empty() {
            return Probe::Done(tr!("no kubeconfig on the masters leads to a removed one"));
        }
        Probe::Todo(tr!(
            "files to write: {stale}",
            stale = join(stale.iter().map(|file| format!("{}:{}", file.node.name, file.path.display())))
        ))
    }

    /// New masters get copies of these files.
    fn ends_question(&self, _: &Ctx, _: &Cluster) -> bool {
        true
    }

    async fn preview(
        &self,
        cx: &Ctx,
        _: &Cluster,
        StaleKubeconfigs { stale, .. }: Self::State,
        plan: &mut Plan,
    ) -> Result<()> {
        for file in stale {
            let own = url(file.node.address, cx.cluster.ports.api);
            set_server(cx, &ABOUT, (&file.node.name, file.path), [&file.url, &own], plan).await?;
        }
        Ok(())
    }
}

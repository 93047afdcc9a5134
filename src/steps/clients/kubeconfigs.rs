//! Finds the kubeconfigs that lead to a removed master. A master gets its own apiserver, and a worker its proxy.
//! Where no node depends on kubeadm's endpoint, that moves to another master, too.

use std::collections::BTreeSet;

use futures::TryStreamExt;

use crate::{
    cluster::{ApiEndpoint, Role, url},
    formats::kubeconfig::replace_url,
    inspect::{
        api_in,
        endpoint::{ApiMap, MapSeen, nodes_have_proxies},
        side_by_side,
    },
    remote::{FileError, SecretBytes},
    steps::{
        kubeadm::endpoint::{check_nodes_without_login, is_pending, maps::Maps},
        prelude::*,
    },
};

pub const ABOUT: About = About::new("leave.kubeconfigs", Risk::Reversible, EtcdNeed::CanLoseOne);

pub struct Kubeconfigs;

/// A kubeconfig, and the URL in it.
pub struct KubeconfigWithOldUrl {
    node: Node,
    path: PathBuf,
    url: String,
}

/// The content of a kubeconfig with another URL.
pub(in crate::steps) fn with_server(
    host: &HostName,
    path: &Path,
    content: &SecretBytes,
    [old, new]: [&str; 2],
) -> Result<Content> {
    let not_text = |_| FileError::NotText { host: host.clone(), path: path.to_owned() };
    let text = replace_url(std::str::from_utf8(content.expose()).map_err(not_text)?, old, new);
    Ok(Content::Secret(SecretBytes::new(text.into())))
}

/// URLs of the removed masters. The port of a dead one is unknown, so each port counts that the cluster uses for the API.
fn stale_urls(cx: &Ctx, maps: &[MapSeen]) -> Vec<String> {
    let cluster = &cx.cluster;
    let mut ports: BTreeSet<_> = cluster.masters.all().map(|master| cluster.api_port(master)).collect();
    let all_maps = maps.iter().chain(cx.observed.endpoints.all_maps());
    ports.extend(all_maps.filter_map(|seen| Some(seen.endpoint.as_ref()?.port)));
    let names = ports.into_iter().flat_map(|port| MasterList::of(cluster).stale_spellings(cluster, port));
    names.map(|name| format!("https://{name}")).collect()
}

/// Blocks if one of kubeadm's ConfigMaps names a removed master.
fn check_maps(maps: &[MapSeen], urls: &[String]) -> Option<Finding> {
    let is_stale = |endpoint: &ApiEndpoint| urls.contains(&endpoint.url());
    let maps = join(maps.iter().filter(|seen| seen.endpoint.as_ref().is_some_and(is_stale)).map(|seen| seen.map.name));
    (!maps.is_empty()).then(|| {
        Finding::block(
            None,
            tr!("these ConfigMaps point to a master that is being removed: {maps}", maps),
            trs!("kube-proxy and joining nodes use them to find the API"),
            trs!(
                "add `endpoint: NAME:6443` to the cluster file, with a DNS name or virtual IP that points to \
                 the masters; the next run sets it everywhere"
            ),
        )
    })
}

async fn find_stale(cx: &Ctx, node: &Node, urls: &[String]) -> Result<Vec<KubeconfigWithOldUrl>> {
    let kube = &cx.layout(node).kube;
    let roots = vec![kube.dir.clone(), "/root/.kube".into()];
    let found =
        cx.on(&node.name).mentions(roots, vec![kube.pki.clone(), "/root/.kube/cache".into()], urls.to_vec()).await?;
    let mut stale = Vec::new();
    for path in found {
        let api = api_in(&cx.remote, &node.name, &path)
            .await?
            .filter(|api| urls.iter().any(|url| url == api.url.trim_end_matches('/')));
        stale.extend(api.map(|api| KubeconfigWithOldUrl { node: node.clone(), path, url: api.url }));
    }
    Ok(stale)
}

/// Components on a host that connect to one of these URLs. A new file alone would not change that.
async fn find_users(cx: &Ctx, node: &Node, urls: &[String], stale: &[KubeconfigWithOldUrl]) -> Result<Vec<Finding>> {
    let mut findings = Vec::new();
    for component in crate::inspect::read_running(&cx.remote.cached(), &node.name).await? {
        let by_file =
            || stale.iter().any(|file| file.node == *node && component.file("kubeconfig").as_ref() == Some(&file.path));
        if component.flags.get("master").map_or_else(by_file, |url| urls.contains(url)) {
            findings.push(Finding::block(
                Some(&node.name),
                tr!("{program} connects to a master that is being removed", program = component.program.name()),
                trs!("it would stop working when that master is down"),
                trs!("set this host's own address in its `--master` or kubeconfig, restart it, then run again"),
            ));
        }
    }
    Ok(findings)
}

#[derive(Default)]
pub struct StaleKubeconfigs {
    stale: Vec<KubeconfigWithOldUrl>,
    maps: Vec<MapSeen>,
    /// Blockers: clients of a removed master that banister cannot change.
    findings: Vec<Finding>,
    /// Whether an earlier step sets a new endpoint. It is unknown before then what is left.
    follows: bool,
}

impl StepOn<Cluster> for Kubeconfigs {
    const ABOUT: &'static About = &ABOUT;
    type State = StaleKubeconfigs;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<Self::State> {
        let api = if cx.cluster.installed() == Installed::Kubeadm { Some(cx.kube().await?.1) } else { None };
        let maps = match &api {
            Some(api) => ApiMap::read_all(api).await?,
            None => Vec::new(),
        };
        if is_pending(cx, &maps) {
            return Ok(StaleKubeconfigs { follows: true, ..StaleKubeconfigs::default() });
        }
        let urls = stale_urls(cx, &maps);
        let mut hosts =
            if urls.is_empty() { Vec::new() } else { cx.answering().chain(cx.answering_workers()).collect() };
        let searches = hosts.iter().map(|node| find_stale(cx, node, &urls));
        let stale: Vec<_> = side_by_side(searches).try_concat().await?;
        hosts.retain(|node| node.role != Role::Worker || stale.iter().any(|file| file.node == **node));
        let searches = hosts.iter().map(|node| find_users(cx, node, &urls, &stale));
        let mut findings: Vec<_> = side_by_side(searches).try_concat().await?;
        if !nodes_have_proxies(&cx.cluster, &cx.observed, &maps) {
            findings.extend(check_maps(&maps, &urls));
        }
        let maps = maps
            .into_iter()
            .filter(|seen| seen.endpoint.as_ref().is_some_and(|endpoint| urls.contains(&endpoint.url())))
            .collect();
        if let Some(api) = &api {
            findings.extend(check_nodes_without_login(cx, api).await?);
        }
        Ok(StaleKubeconfigs { stale, maps, findings, follows: false })
    }

    fn follows(&self, _: &Ctx, seen: &Self::State) -> bool {
        seen.follows
    }

    async fn blockers_at_start(&self, cx: &Ctx, cluster: &Cluster) -> Result<Vec<Finding>> {
        self.blockers_now(cx, cluster).await
    }

    fn probe(&self, _: &Ctx, _: &Cluster, StaleKubeconfigs { stale, maps, findings, follows }: &Self::State) -> Probe {
        if *follows {
            return Probe::Done(tr!("the new endpoint is configured first"));
        }
        if !findings.is_empty() {
            return Probe::Blocked(findings.clone());
        }
        if stale.is_empty() && maps.is_empty() {
            return Probe::Done(tr!("no kubeconfig on the masters points to a removed master"));
        }
        Probe::Todo(tr!(
            "files to write: {stale}",
            stale = join(
                stale
                    .iter()
                    .map(|file| format!("{}:{}", file.node.name, file.path.display()))
                    .chain(maps.iter().map(|seen| seen.map.name.to_owned()))
            )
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
        StaleKubeconfigs { stale, maps, .. }: Self::State,
        plan: &mut Plan,
    ) -> Result<()> {
        let heir = &ApiEndpoint::at(cx.source().address, cx.cluster.api_port(cx.source()));
        for seen in &maps {
            let maps = Maps::open(cx, &ABOUT).await?;
            plan.undo(maps.restore(seen.map));
            maps.set(seen, heir, plan).await?;
        }
        let edits = stale.into_iter().map(|KubeconfigWithOldUrl { node, path, url: old }| async move {
            let host = &node.name;
            let own = match cx.observed.host(host).and_then(|seen| seen.api.as_ref()) {
                _ if node.role != Role::Worker => url(node.address, cx.cluster.api_port(&node)),
                Some(api) if api.is_on(node.address) => api.url.clone(),
                _ => cx.cluster.endpoint.as_ref().unwrap_or(heir).url(),
            };
            let content = with_server(host, &path, &cx.on(host).need_secret(&path).await?, [&old, &own])?;
            let edit = cx.overwrite(&ABOUT, host, &path, content).await?;
            // The other lines have keys.
            Result::<_>::Ok(edit.with_diff(format!("server: {old}\n"), format!("server: {own}\n")))
        });
        plan.write_all(&cx.cluster, side_by_side(edits).try_collect().await?);
        Ok(())
    }
}

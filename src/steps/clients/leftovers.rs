//! Names the files and objects that still have the address of a removed host. banister does not know their purpose.

use std::collections::BTreeMap;

use futures::StreamExt;

use crate::{
    cluster::ApiEndpoint,
    formats::renaming::has_word,
    inspect::side_by_side,
    remote::clean,
    steps::{kubeadm::endpoint::other_objects, prelude::*},
};

const ROOTS: [&str; 5] = ["/etc", "/root/.kube", "/usr/local/bin", "/usr/local/etc", "/var/lib/kube-proxy"];
const CACHES: [&str; 3] = ["/etc/kubernetes/tmp", "/root/.kube/cache", "/root/.kube/http-cache"];
/// Maximum number of files that are read on a host.
const MOST_FILES: usize = 100;
/// Maximum number of hosts that are named for a file.
const NAMED: usize = 5;

async fn files_on(cx: &Ctx, host: &HostName, addresses: &[String]) -> Result<Vec<PathBuf>> {
    let remote = cx.remote.cached();
    let mut paths = remote
        .on(host)
        .mentions(ROOTS.map(PathBuf::from).into(), CACHES.map(PathBuf::from).into(), addresses.into())
        .await?;
    paths.retain(|path| path.extension().is_none_or(|end| end != "log"));
    paths.truncate(MOST_FILES);
    remote.on(host).prepare_secrets(paths.clone()).await;
    let mut found = Vec::new();
    for path in paths {
        // The search also finds longer addresses. A file that is too large to tell counts.
        let content = remote.on(host).secret(&path).await.ok().flatten();
        if content.is_none_or(|text| {
            addresses.iter().any(|address| has_word(&String::from_utf8_lossy(text.expose()), address))
        }) {
            found.push(path);
        }
    }
    Ok(found)
}

/// One line for each, and for each host that cannot be searched.
pub async fn find(cx: &Ctx) -> Vec<String> {
    let gone = cx.cluster.removed_hosts().filter(|old| cx.cluster.takes_address(old).is_none());
    let gone: Vec<_> = gone.map(|old| ApiEndpoint::at(old.address, cx.cluster.ports.api)).collect();
    if gone.is_empty() {
        return Vec::new();
    }
    let addresses: Vec<_> = gone.iter().map(|old| old.host.clone()).collect();
    let hosts: Vec<_> = cx.staying_hosts().map(|node| &node.name).collect();
    let searches = hosts.iter().map(|host| files_on(cx, host, &addresses));
    let results: Vec<_> = side_by_side(searches).collect().await;
    let mut lines = Vec::new();
    let mut holders: BTreeMap<PathBuf, Vec<&str>> = BTreeMap::new();
    for (host, result) in hosts.into_iter().zip(results) {
        match result {
            Ok(paths) => paths.into_iter().for_each(|path| holders.entry(path).or_default().push(host.as_str())),
            Err(why) => lines.push(tr!("could not search for the old address: {why}", why)),
        }
    }
    for (path, hosts) in holders {
        let hosts = join(hosts.iter().copied().take(NAMED).chain((hosts.len() > NAMED).then_some("…")));
        lines.push(tr!(
            "not changed: {path} on {hosts} has the old address",
            path = clean::line(&path.to_string_lossy()),
            hosts
        ));
    }
    match cx.kube().await {
        Ok((_, api)) => lines.extend(other_objects(&api, &gone, &[]).await),
        Err(why) => lines.push(tr!("could not search for the old address: {why}", why)),
    }
    lines
}

//! Findings about access without a login: private keys that other users can read, and etcd without TLS.

use std::{collections::BTreeMap, net::IpAddr};

use super::{
    Code,
    view::{Place, View},
};
use crate::{
    cluster::Node,
    inspect::{HostSeen, kubelet::host_in, output::several},
};

pub(super) fn check(view: &View<'_>) {
    check_keys(view);
    check_plain_http(view);
}

/// Hosts with the same list get one finding. `report` gets its place, the start of its headline, and the list.
fn for_each_list(view: &View<'_>, list: fn(&HostSeen) -> Vec<String>, report: impl Fn(Place<'_>, String, &[String])) {
    let mut by_list: BTreeMap<_, Vec<&Node>> = BTreeMap::new();
    for (node, seen) in &view.seen {
        by_list.entry(list(seen)).or_default().push(node);
    }
    for (list, nodes) in by_list.iter().filter(|(list, _)| !list.is_empty()) {
        match nodes[..] {
            [only] => report(view.on(only), String::new(), list),
            _ => report(view.on(None), several(&nodes.iter().map(|node| &node.name).collect::<Vec<_>>()) + ": ", list),
        }
    }
}

fn check_keys(view: &View<'_>) {
    let keys = |seen: &HostSeen| {
        seen.open_keys.iter().map(|key| format!("{} ({:04o})", key.path.display(), key.mode)).collect()
    };
    for_each_list(view, keys, |place, hosts, keys| {
        place.warn(
            Code::KeysReadable,
            hosts + &tr!("private keys that other users can read: {open}", open = keys.join(", ")),
            trs!("Other users on the host can use these keys to access etcd or Kubernetes."),
            trs!("Run `chmod 0600` on these files. Each file must be owned by the user whose process reads it."),
        );
    });
}

fn check_plain_http(view: &View<'_>) {
    let urls = |seen: &HostSeen| {
        let etcd = seen.components.running().filter(|component| component.is_own());
        let urls = etcd.filter_map(|etcd| etcd.flag("listen-client-urls")).flat_map(|urls| urls.split(','));
        urls.filter(|url| url.starts_with("http://")).map(str::to_owned).collect()
    };
    let is_local =
        |url: &String| host_in(url) == "localhost" || host_in(url).parse().is_ok_and(|at: IpAddr| at.is_loopback());
    for_each_list(view, urls, |place, hosts, urls| {
        place.warn(
            Code::EtcdPlainClients,
            hosts + &tr!("etcd serves clients without TLS at {urls}", urls = urls.join(", ")),
            if urls.iter().all(is_local) {
                trs!("Any local user and any pod on the host network can read and modify all data, including Secrets.")
            } else {
                trs!("Anyone who can reach this port can read and modify all data, including Secrets.")
            },
            trs!(
                "Give the clients of this URL a certificate. Then change the URL to https in \
                 `--listen-client-urls`, and restart one member at a time."
            ),
        );
    });
}

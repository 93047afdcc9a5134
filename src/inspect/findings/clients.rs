//! The finding about clients besides kubelet that know only one master: kubeconfigs, ConfigMaps and Calico.

use std::{collections::BTreeMap, path::Path};

use super::{Code, view::View};
use crate::{
    cluster::{HostName, Node},
    inspect::{Severity, endpoint::Endpoints, output::several},
    remote::clean,
};

/// Comes after the findings about the endpoint. Never blocks: a change of masters can be the fix.
pub(super) fn check(view: &View<'_>, endpoints: &Endpoints) {
    let masters = &view.cluster.masters;
    if masters.keep.len() + masters.remove.len() < 2 {
        return;
    }
    // With kubelets that have the same problem, this only adds details.
    let is_known =
        view.found.borrow().iter().any(|found| matches!(found.code, Code::ApiOneMaster | Code::ApiEndpointLost));
    for node in masters.keep.iter().chain(&masters.remove) {
        let master = node.name.plain();
        let mut clients = [kubeconfigs(view, node), maps(endpoints, node)].concat();
        let severity = if is_known || clients.is_empty() { Severity::Info } else { Severity::Warn };
        let mut why = Vec::new();
        let mut fix = Vec::new();
        if !clients.is_empty() {
            why.push(tr!(
                "If {master} goes down, kubectl and other clients that use its address fail, even if other \
                 masters are running.",
                master
            ));
            fix.push(trs!(
                "Set `server` to a load balancer or to the host's local proxy. In a kubeadm cluster, you can \
                 do this with `endpoint` in the cluster file. During an outage, use `kubectl --server \
                 https://OTHER_MASTER:PORT`."
            ));
        }
        if endpoints.calico_reaches == Some(node.address) {
            clients.push("Calico (can-reach)".into());
            why.push(tr!("Calico needs a route to this address to detect each node's IP address."));
            fix.push(trs!("For Calico, set IP_AUTODETECTION_METHOD to `cidr=NETWORK`."));
        }
        if !clients.is_empty() {
            let what = tr!("clients that point only to {master}: {clients}", master, clients = clients.join(", "));
            view.on(None).add(Code::ApiClientsOneMaster, severity, clean::line(&what), why.join(" "), fix.join(" "));
        }
    }
}

/// The master's own files fail together with it.
fn kubeconfigs(view: &View<'_>, master: &Node) -> Vec<String> {
    let mut files: BTreeMap<&Path, Vec<&HostName>> = BTreeMap::new();
    for (node, seen) in view.seen.iter().filter(|(node, _)| node.address != master.address) {
        for (path, _) in seen.kubeconfigs.iter().filter(|(_, api)| api.addresses == [master.address]) {
            files.entry(path).or_default().push(&node.name);
        }
    }
    files.iter().map(|(path, hosts)| format!("{} ({})", path.display(), several(hosts))).collect()
}

fn maps(endpoints: &Endpoints, master: &Node) -> Vec<String> {
    let uses = endpoints.uses.iter().filter(|one| one.from != master.address && one.api.addresses == [master.address]);
    let mut maps: Vec<_> = uses.map(|one| format!("ConfigMap {} ({})", one.map.name, one.map.key)).collect();
    maps.dedup();
    maps
}

//! Requests that an apiserver passes to a kubelet: the log of a pod, and kubelet's health and configuration.

use serde_json::json;

use super::{api::Reply, options::Options};
use crate::{cluster::HostName, formats::flags::flag, pki::CertInfo, practice::world::World};

const USER: &str = "kube-apiserver-kubelet-client";
const BINDING: &str = "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings/kubeadm:apiserver-kubelet-client";

/// `None` for any other request.
pub(super) fn answer(world: &mut World, apiserver: &HostName, parts: &[&str]) -> Option<Reply> {
    let kube = &mut world.kube;
    let (node, text) = match *parts {
        ["api", "v1", "nodes", node, "proxy", "healthz" | "configz"] => (node.to_owned(), "ok"),
        ["api", "v1", "namespaces", "kube-system", "pods", name, "log"] => {
            let mut mirrors = kube.processes.iter().filter_map(|p| Some((&p.pod, &kube.kubelets.get(&p.host)?.node)));
            let mirror = mirrors.find(|(pod, node)| name == format!("{pod}-{node}")).map(|(_, node)| node.as_str());
            let path = format!("/api/v1/namespaces/kube-system/pods/{name}");
            let stored =
                || kube.stores.values().find_map(|store| store.objects.get(&path)?.value["spec"]["nodeName"].as_str());
            (mirror.or_else(stored)?.to_owned(), "")
        }
        _ => return None,
    };
    let failed = |why: &str| Some(Reply::no(500, "InternalError", format!("Get \"https://{node}:10250\": {why}")));
    if let Some(why) = kube.unreached.get(&(apiserver.clone(), node.clone())) {
        return failed(why);
    }
    let Some(kubelet) = kube.kubelets.values().find(|kubelet| kubelet.node == node) else {
        return failed("connect: connection refused");
    };
    // It notices a new client certificate at a handshake, and then closes all connections, also this one.
    let process = kube.processes.iter().find(|p| p.host == *apiserver && p.is_apiserver())?;
    let files = &world.hosts.get(apiserver)?.files;
    let cert = flag(&process.args, "kubelet-client-certificate").and_then(|path| files.text(path)).unwrap_or_default();
    if kube.kubelet_clients.insert(apiserver.clone(), cert.clone()).is_some_and(|used| used != cert) {
        return failed("use of closed network connection");
    }
    // Without a group, the certificate has only the rights of kubeadm's binding.
    let has_no_group = CertInfo::from_pem(cert.as_bytes()).is_ok_and(|cert| cert.subject == format!("CN={USER}"));
    if has_no_group && kube.stores.values().all(|store| !store.objects.contains_key(BINDING)) {
        let message = format!("Forbidden (user={USER}, verb=get, resource=nodes, subresource=proxy)");
        return Some(Reply::no(403, "Forbidden", message));
    }
    if parts.last() == Some(&"configz") {
        return Some(Reply::ok(&json!({ "kubeletconfig": Options::of("kubelet")?.effective(&kubelet.config) })));
    }
    Some(Reply::text(200, text))
}

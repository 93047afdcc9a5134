//! A cluster whose endpoint is the address of one master, and what its nodes do without that master.

use std::{net::IpAddr, path::Path};

use serde_json::json;

use crate::{
    cluster::{ApiEndpoint, HostName},
    formats::kubeadm_config::{value_of, with_value},
    practice::{
        clock::epoch_ms,
        files::{Entry, Kind},
        host::{Host, Power},
        ops::look,
        world::World,
    },
};

/// The endpoint of the layout.
const NAME: &str = "api.example.com:6443";
const PORT: u16 = 6443;

/// An entry of a ConfigMap that names the endpoint.
struct Map {
    namespace: &'static str,
    name: &'static str,
    entry: &'static str,
}

const SETTINGS: Map = Map { namespace: "kube-system", name: "kubeadm-config", entry: "ClusterConfiguration" };
const PROXY: Map = Map { namespace: "kube-system", name: "kube-proxy", entry: "kubeconfig.conf" };
const INFO: Map = Map { namespace: "kube-public", name: "cluster-info", entry: "kubeconfig" };

impl Map {
    fn path(&self) -> String {
        format!("/api/v1/namespaces/{}/configmaps/{}", self.namespace, self.name)
    }
}

pub(super) fn server_in(kubeconfig: &str) -> Option<ApiEndpoint> {
    ApiEndpoint::in_url(value_of(kubeconfig, "server")?)
}

/// Changes the kubeconfigs, also those that new masters will get. The controller-manager and the scheduler use their own host.
pub fn set_in_files(world: &mut World, address: IpAddr) {
    let edit = |own: IpAddr, path: &Path, entry: &mut Entry| {
        let Kind::File(bytes) = &mut entry.kind else { return };
        if path.parent() == Some(Path::new("/etc/kubernetes")) {
            let is_local = path.ends_with("controller-manager.conf") || path.ends_with("scheduler.conf");
            let endpoint = ApiEndpoint::at(if is_local { own } else { address }, PORT);
            *bytes = String::from_utf8_lossy(bytes).replace(NAME, &endpoint.to_string()).into();
        }
    };
    for host in world.hosts.values_mut() {
        for path in host.files.children(Path::new("/etc/kubernetes")) {
            let Some(mut entry) = host.files.entry(&path).filter(|entry| entry.kind != Kind::Dir).cloned() else {
                continue;
            };
            edit(host.address, &path, &mut entry);
            host.files.lay(&path, entry);
        }
        for (path, entry) in world.kube.joined.get_mut(&host.name).into_iter().flatten() {
            edit(host.address, path, entry);
        }
    }
}

/// Writes the three ConfigMaps of kubeadm.
pub fn set_in_api(world: &mut World, address: IpAddr) {
    let endpoint = ApiEndpoint::at(address, PORT);
    for store in world.kube.stores.values_mut() {
        for map in [SETTINGS, PROXY, INFO] {
            let text = match store.objects.get(&map.path()).and_then(|object| object.value["data"][map.entry].as_str())
            {
                Some(text) => text.replace(NAME, &endpoint.to_string()),
                None => format!("clusters:\n- cluster:\n    server: {}\n", endpoint.url()),
            };
            let metadata = json!({ "name": map.name, "namespace": map.namespace });
            let value =
                json!({ "apiVersion": "v1", "kind": "ConfigMap", "metadata": metadata, "data": { map.entry: text } });
            store.put(&map.path(), value, epoch_ms() / 1000, "");
        }
    }
}

/// Like `kubeadm join`, connects to the server of a kubeconfig, and then to the one in cluster-info, which it returns.
pub(super) fn discover(world: &World, host: &HostName, kubeconfig: &Path) -> Result<Option<ApiEndpoint>, String> {
    let first = world.hosts.get(host).and_then(|host| server_in(&host.files.text(kubeconfig)?));
    let info = world.kube.stores.values().find_map(|store| store.objects.get(&INFO.path()));
    let second = info.and_then(|info| server_in(info.value["data"][INFO.entry].as_str()?));
    let mut names = second.iter().filter(|server| server.address().is_none());
    if let Some(lost) = world.hosts.get(host).and_then(|host| names.find(|server| is_lost(world, host, server))) {
        return Err(format!("dial tcp {lost}: connect: no route to host"));
    }
    let is_known = |address: &IpAddr| world.hosts.values().any(|host| host.address == *address);
    let mut addresses = first.iter().chain(&second).filter_map(ApiEndpoint::address).filter(is_known);
    match addresses.find(|address| !serves(world, *address)) {
        Some(address) => Err(format!("dial tcp {address}:{PORT}: connect: connection refused")),
        None => Ok(second),
    }
}

/// Enters a server in a kubeconfig that kubeadm has just created.
pub(super) fn set_server(host: &mut Host, path: &str, server: &ApiEndpoint) {
    let path = Path::new(path);
    if let Some((text, entry)) = host.files.text(path).zip(host.files.entry(path).cloned()) {
        host.files.lay(path, Entry { kind: Kind::File(with_value(&text, "server", &server.url()).into()), ..entry });
    }
}

/// Whether the host with this address is up and has an apiserver.
fn serves(world: &World, address: IpAddr) -> bool {
    let apiservers = world.kube.processes.iter().filter(|process| process.is_apiserver());
    let mut hosts = apiservers.filter_map(|process| world.hosts.get(&process.host));
    hosts.any(|host| host.power == Power::Up && host.address == address)
}

/// Whether an endpoint leads only to other hosts of the cluster, and none of them has an apiserver.
fn is_lost(world: &World, from: &Host, endpoint: &ApiEndpoint) -> bool {
    if endpoint.is_local(from.address) {
        return false;
    }
    let resolved = look::resolve(from, &endpoint.host).stdout;
    let addresses: Vec<IpAddr> = String::from_utf8_lossy(&resolved).lines().filter_map(|l| l.parse().ok()).collect();
    let is_other = |address: &IpAddr| *address != from.address && world.hosts.values().any(|h| h.address == *address);
    !addresses.is_empty() && !addresses.iter().any(|address| serves(world, *address)) && addresses.iter().all(is_other)
}

/// Whether the kubelet of a host has lost the API for that reason.
pub(super) fn cuts_off(world: &World, host: &Host) -> bool {
    let server = world.kube.kubelets.get(&host.name).and_then(|kubelet| kubelet.server.as_ref());
    server.is_some_and(|server| is_lost(world, host, server))
}

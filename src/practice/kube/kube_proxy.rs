//! kube-proxy, as a unit or in the pods of kubeadm's DaemonSet. It reads its configuration at its start, and reports it.

use bytes::Bytes;
use serde_json::json;
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};

use super::{
    applications, endpoint,
    objects::{Store, rfc3339, uid},
    options::Options,
};
use crate::{
    cluster::HostName,
    formats::flags::flag,
    practice::{clock::epoch_ms, world::World},
    remote::BoxStream,
};

/// The port of `/metrics` and `/configz`.
pub const PORT: u16 = 10249;

const CONFIG_MAP: &str = "/api/v1/namespaces/kube-system/configmaps/kube-proxy";
const PODS: &str = "/api/v1/namespaces/kube-system/pods/kube-proxy-";
/// The annotation of a pod that has the data of the ConfigMap at its start, and its process ID.
const STARTED_WITH: &str = "practice/started-with";

/// A running kube-proxy.
pub struct Running {
    pub config: Bytes,
    /// The process ID and the UID of its pod. `None` for a unit.
    pub pod: Option<(u32, String)>,
    kubeconfig: String,
}

/// Creates the DaemonSet, with pods that have run for a long time.
pub fn install(world: &mut World) {
    applications::apply(world, include_str!("../../../assets/practice/kube-proxy.yaml"));
    world.kube.stores.values_mut().for_each(start_pods);
}

/// Gives the new pods of the DaemonSet their configuration.
pub(super) fn start_pods(store: &mut Store) {
    let Some(data) = store.objects.get(CONFIG_MAP).map(|map| map.value["data"].clone()) else { return };
    let pods = store.objects.range_mut(PODS.to_owned()..).take_while(|(path, _)| path.starts_with(PODS));
    for (path, pod) in pods.filter(|(_, pod)| pod.value["metadata"]["uid"].is_null()) {
        let meta = &mut pod.value["metadata"];
        meta["uid"] = uid(&[path, &store.version.to_string()]).into();
        meta["creationTimestamp"] = rfc3339(epoch_ms() / 1000).into();
        meta["annotations"][STARTED_WITH] = json!({ "data": data, "pid": 30_000 + store.version }).to_string().into();
    }
}

/// Starts a unit. It only reads its configuration, and the kubeconfig that this names.
pub(super) fn start_unit(world: &mut World, name: &HostName, unit: &str) -> Result<(), String> {
    let Some(host) = world.hosts.get(name) else { return Ok(()) };
    let args = host.units.get(unit).map(|unit| unit.words()).unwrap_or_default();
    let Some(path) = flag(&args, "config") else { return Ok(()) };
    let file = host.files.open(path.as_ref())?;
    let config: serde_json::Value = serde_yaml::from_slice(&file).map_err(|e| e.to_string())?;
    config["clientConnection"]["kubeconfig"].as_str().map(|path| host.files.open(path.as_ref())).transpose()?;
    world.kube.proxy_units.insert(name.clone(), (unit.to_owned(), file));
    Ok(())
}

pub fn on(world: &World, name: &HostName) -> Option<Running> {
    if let Some((unit, config)) = world.kube.proxy_units.get(name) {
        let is_active = world.hosts.get(name)?.units.get(unit)?.is_active();
        return is_active.then(|| Running { config: config.clone(), pod: None, kubeconfig: String::new() });
    }
    let store = world.kube.stores.values().max_by_key(|store| store.version)?;
    let meta = &store.objects.get(&format!("{PODS}{}", world.kube.kubelets.get(name)?.node))?.value["metadata"];
    let started: serde_json::Value = meta["annotations"][STARTED_WITH].as_str()?.parse().ok()?;
    let entry = |name: &str| started["data"][name].as_str().unwrap_or_default().to_owned();
    Some(Running {
        config: entry("config.conf").into(),
        pod: Some((started["pid"].as_u64()?.try_into().ok()?, meta["uid"].as_str()?.to_owned())),
        kubeconfig: entry("kubeconfig.conf"),
    })
}

impl Running {
    fn page(&self, path: &str) -> Option<String> {
        if path == "/configz" {
            return Some(
                json!({ "kubeproxy.config.k8s.io": Options::of("kube-proxy")?.effective(&self.config) }).to_string(),
            );
        }
        let server = endpoint::server_in(&self.kubeconfig).filter(|_| path == "/metrics")?;
        Some(format!("rest_client_requests_total{{code=\"200\",host=\"{server}\",method=\"GET\"}} 3\n"))
    }

    /// Connects to [`PORT`], which answers one request.
    pub fn connect(self) -> BoxStream {
        let (ours, theirs) = tokio::io::duplex(64 << 10);
        tokio::spawn(async move {
            let (mut stream, mut line) = (BufReader::new(theirs), String::new());
            stream.read_line(&mut line).await?;
            let page = line.split(' ').nth(1).and_then(|path| self.page(path));
            let (status, body) = page.map_or(("404 Not Found", "404 page not found\n".into()), |page| ("200 OK", page));
            stream.write_all(format!("HTTP/1.0 {status}\r\n\r\n{body}").as_bytes()).await
        });
        Box::new(ours)
    }
}

//! Sets `controlPlaneEndpoint`: first in the apiservers' certificates, then in everything that names the API. kubeadm's own
//! settings come last, so they show that all is done.

use super::join::kubeadm_settings;
use futures::future::try_join_all;
use serde_json::json;

use crate::{
    actions::{
        apiserver::own,
        conditions::{CertsServed, LeasesRenewed, SETTLES, ServedFrom},
        endpoint::{TestEndpoint, served_to},
        issue::Ca,
        kube::{KubeUndo, PatchObject, SaveObject},
    },
    inspect::{api_in, kubeadm::Settings, kubelet::host_in},
    pki::{San, SanDiff, with_added},
    remote::{
        kube::{ApiAt, KubeLook},
        script::processes::Program,
    },
    steps::{
        certs::reissue::{key_note, reissue},
        clients::kubeconfigs::set_server,
        control_plane::apiserver::cert_path,
        prelude::*,
    },
};

pub const ABOUT: About = About::new("kubeadm.endpoint", Risk::Disruptive, EtcdNeed::CanLoseOne);

const PROXY: &str = "/apis/apps/v1/namespaces/kube-system/daemonsets/kube-proxy";

/// Namespace, name, entry and key of the config maps with the address of the API.
const INFO: [&str; 4] = ["kube-public", "cluster-info", "kubeconfig", "server"];
const PROXY_CONFIG: [&str; 4] = ["kube-system", "kube-proxy", "kubeconfig.conf", "server"];
const SETTINGS: [&str; 4] = ["kube-system", "kubeadm-config", "ClusterConfiguration", "controlPlaneEndpoint"];

/// The config maps in which the address of the API is that of a removed master.
pub(in crate::steps) async fn naming_removed(cx: &Ctx) -> Result<Vec<&'static str>> {
    let cluster = &cx.cluster;
    let (_, api) = cx.kube().await?;
    let mut names = Vec::new();
    for [namespace, name, entry, key] in [INFO, PROXY_CONFIG, SETTINGS] {
        let found = api.find(&format!("/api/v1/namespaces/{namespace}/configmaps/{name}")).await?.unwrap_or_default();
        let mut lines = found["data"][entry].as_str().unwrap_or_default().lines();
        let value = lines.find_map(|line| line.trim().strip_prefix(key)?.strip_prefix(": ")).unwrap_or_default();
        let host = host_in(&format!("https://{}", value.trim_start_matches("https://")));
        if cluster.masters.remove.iter().any(|old| host == old.address.to_string() || host == old.name.as_str()) {
            names.push(name);
        }
    }
    Ok(names)
}

pub struct SetEndpoint {
    pub host: String,
    pub port: u16,
}

/// The text with another value for a key of YAML that has a line of its own. If it is missing, it is added at the end.
fn with_value(text: &str, key: &str, value: &str) -> String {
    let key = format!("{key}:");
    // Without quotes, an IPv6 address in brackets is a list.
    let value = if value.starts_with('[') { format!("'{value}'") } else { value.to_owned() };
    let edit = |line: &str| match line.split_once(&key) {
        Some((indent, _)) if indent.trim().is_empty() => format!("{indent}{key} {value}\n"),
        _ => format!("{line}\n"),
    };
    let missing = (!text.lines().any(|line| line.trim_start().starts_with(&key))).then_some(key.as_str());
    text.lines().chain(missing).map(edit).collect()
}

/// Masters that the endpoint can lead to. One that leaves has clients until the end.
fn serving(cx: &Ctx) -> Vec<&Node> {
    let has_apiserver = |node: &&Node| {
        cx.observed
            .host(&node.name)
            .is_some_and(|seen| seen.components.running().any(|c| c.program == Program::Apiserver))
    };
    cx.answering().chain(cx.living().filter(has_apiserver)).collect()
}

impl SetEndpoint {
    fn address(&self) -> String {
        crate::cluster::host_port(&self.host, self.port)
    }

    /// Blocks unless the endpoint leads from this host to an apiserver of the cluster.
    async fn check_from(&self, cx: &Ctx, node: &Node) -> Result<Option<Finding>> {
        let host = &node.name;
        let client = cx.client().await?;
        let ca = cx.on(&cx.source().name).need_cert(&cx.layout(cx.source()).kube.ca()).await?;
        let served = served_to(&cx.remote, host, &client, &self.host, self.port).await?;
        if served.iter().any(|(_, served)| served.cert.is_from(&ca)) {
            return Ok(None);
        }
        Ok(Some(Finding::block(
            Some(host),
            tr!("from {host}, {endpoint} leads to no apiserver of this cluster", host, endpoint = self.address()),
            trs!("this node would lose the API"),
            trs!("set up the DNS name, virtual IP or load balancer first, then run again"),
        )))
    }

    /// An undo keeps the additional SAN: clients may use it by then.
    async fn plan_certificates(&self, cx: &Ctx, plan: &mut Plan) -> Result<()> {
        let san = [self.host.parse().map_or_else(|_| San::Dns(self.host.clone()), San::Ip)];
        let mut ports = Vec::new();
        for master in serving(cx) {
            let host = &master.name;
            let path = cert_path(cx, &master.name).await?;
            let cert = cx.on(host).need_cert(&path).await?;
            ports.push(ServedFrom { host: host.clone(), port: own(&cx.cluster, master), file: path.clone() });
            let wanted = with_added(&cert.sans, &san);
            let sans = SanDiff::between(&cert.sans, &wanted);
            if !sans.is_same() {
                let kube = &cx.layout(master).kube;
                let ca = Ca { host: host.clone(), cert: kube.ca(), key: kube.pki.join("ca.key") };
                plan.add(reissue(cx, &ABOUT, ca, host, &cx.on(host).stat(&path).await?, wanted));
                let host = host.clone();
                let notes = vec![key_note(&cert)];
                plan.view.certs.push(CertChange {
                    host,
                    path,
                    replaces: Some(cert.fingerprint),
                    sans,
                    compared: Vec::new(),
                    notes,
                });
            }
        }
        plan.wait(CertsServed(ports), SETTLES);
        Ok(())
    }

    /// Returns whether its kubelet restarts. That of a master keeps the apiserver on its own host.
    async fn plan_kubeconfigs(&self, cx: &Ctx, node: &Node, plan: &mut Plan) -> Result<bool> {
        let host = &node.name;
        let url = format!("https://{}", self.address());
        let mut restarts = false;
        for name in ["admin.conf", "super-admin.conf", "kubelet.conf"] {
            let path = cx.layout(node).kube.dir.join(name);
            let is_kubelet = name == "kubelet.conf";
            let api = api_in(&cx.remote, host, &path).await?;
            let Some(api) = api.filter(|api| !(is_kubelet && api.is_on(node.address))) else { continue };
            restarts = is_kubelet;
            if api.url != url {
                set_server(cx, &ABOUT, (host, path), [&api.url, &url], plan).await?;
            }
        }
        if restarts {
            let kubelet = cx.kubelet(host);
            plan.undo_run(host, kubelet.restart_op());
            plan.restart(&kubelet);
        }
        Ok(restarts)
    }
}

/// Sets a key in the YAML text of a config map's entry, if there is such an entry.
async fn plan_config_map(
    cx: &Ctx,
    (at, api): &(ApiAt, KubeLook),
    [namespace, name, entry, key]: [&str; 4],
    value: &str,
    plan: &mut Plan,
) -> Result<()> {
    let object = format!("/api/v1/namespaces/{namespace}/configmaps/{name}");
    let what = format!("configmap {name}");
    let found = api.find(&object).await?.unwrap_or_default();
    let Some(text) = found["data"][entry].as_str() else { return Ok(()) };
    let namespace = namespace.to_owned();
    let file = cx.backup_path(ABOUT.kind, format!("{name}.json").as_ref());
    let save = SaveObject { at: at.clone(), object, what, namespace, file };
    plan.add(save.clone());
    let SaveObject { at, object, what, namespace, file: backup } = save;
    let patch = json!({ "data": { entry: with_value(text, key, value) } });
    plan.add(PatchObject { at: at.clone(), object: object.clone(), what: what.clone(), namespace, patch });
    plan.undo(UndoAction::Kube(KubeUndo::RestoreObject { at, object, what, backup }));
    Ok(())
}

pub struct Configured {
    settings: Option<Settings>,
    /// Config maps that name a removed master.
    stale: Vec<&'static str>,
}

impl StepOn<Cluster> for SetEndpoint {
    const ABOUT: &'static About = &ABOUT;
    type State = Configured;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<Self::State> {
        let (settings, stale) = tokio::try_join!(kubeadm_settings(cx), naming_removed(cx))?;
        Ok(Configured { settings, stale })
    }

    fn probe(&self, _: &Ctx, _: &Cluster, Configured { settings: seen, stale }: &Self::State) -> Probe {
        let Some(Settings { endpoint, .. }) = seen else {
            let what = trs!("this cluster has no ConfigMap kubeadm-config");
            let why = trs!("only kubeadm has this setting");
            return Probe::Blocked(vec![Finding::block(
                None,
                what,
                why,
                trs!("remove `endpoint` from the cluster file"),
            )]);
        };
        let now = format!("controlPlaneEndpoint: {}", endpoint.as_deref().unwrap_or("-"));
        if *endpoint == Some(self.address()) && stale.is_empty() { Probe::Done(now) } else { Probe::Todo(now) }
    }

    async fn safety_check(&self, cx: &Ctx, _: &Cluster) -> Result<Vec<Finding>> {
        let checks: Vec<_> = cx.with_new().chain(&cx.cluster.workers).map(|node| self.check_from(cx, node)).collect();
        Ok(try_join_all(checks).await?.into_iter().flatten().collect())
    }

    async fn preview(&self, cx: &Ctx, _: &Cluster, _: Self::State, plan: &mut Plan) -> Result<()> {
        let api = cx.kube().await?;
        let address = self.address();
        let mut names = Vec::new();
        self.plan_certificates(cx, plan).await?;
        let nodes = || cx.cluster.masters.keep.iter().chain(&cx.cluster.workers);
        plan.add(TestEndpoint {
            name: self.host.clone(),
            port: self.port,
            from: nodes().map(|node| node.name.clone()).collect(),
            master: cx.source().name.clone(),
            ca: cx.layout(cx.source()).kube.ca(),
            admin_conf: cx.layout(cx.source()).kube.admin_conf.clone(),
        });
        for node in nodes() {
            if self.plan_kubeconfigs(cx, node, plan).await? {
                names.push(cx.cluster.node_name(node));
            }
        }
        plan.wait(LeasesRenewed { api: api.0.clone(), namespace: "kube-node-lease", names }, SETTLES);
        let url = format!("https://{address}");
        plan_config_map(cx, &api, INFO, &url, plan).await?;
        plan_config_map(cx, &api, PROXY_CONFIG, &url, plan).await?;
        if api.1.find(PROXY).await?.is_some() {
            // As `kubectl rollout restart` does it.
            let annotations = json!({ "kubectl.kubernetes.io/restartedAt": jiff::Timestamp::now().to_string() });
            let patch = json!({ "spec": { "template": { "metadata": { "annotations": annotations } } } });
            let what = "daemonset kube-proxy".into();
            let namespace = "kube-system".into();
            plan.add(PatchObject { at: api.0.clone(), object: PROXY.into(), what, namespace, patch });
        }
        plan_config_map(cx, &api, SETTINGS, &address, plan).await?;
        plan.view.unavailable = Some(trs!("`kubectl logs` and `exec` on each node, for some seconds").into());
        plan.note(trs!("copies of admin.conf, and network plugins with their own setting, keep the old address"));
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_is_replaced_or_added() {
        assert_eq!(with_value("a:\n  server: x\n  tls-server: y", "server", "z"), "a:\n  server: z\n  tls-server: y\n");
        assert_eq!(with_value("kind: K\n", "endpoint", "z"), "kind: K\nendpoint: z\n");
    }
}

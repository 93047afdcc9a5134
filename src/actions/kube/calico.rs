//! Updates Calico's Secret, ConfigMap and pods.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    sync::Mutex,
    time::Duration,
};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::shown;
use crate::{
    actions::{
        Action, ActionContext, ActionError, Shown,
        batch::batches,
        fail,
        issue::Ca,
        renew::{renewed, sign_again},
        run::run_op,
        wait::{Check, Timer, poll},
    },
    cluster::{CalicoLayout, HostName},
    guard::Impact,
    pki::CertInfo,
    remote::{
        Content, Do, Put, Reader, SecretBytes,
        kube::{ApiAt, KubeApi, KubeError, KubeLook, Pod, bytes, changed_at, encoded},
        locked,
        op::{Effect, Owner},
        script::shell::{q, qp},
    },
};

/// Environment variable of the Calico agent with the etcd endpoints.
const VARIABLE: &str = "ETCD_ENDPOINTS";

/// Entry of the ConfigMap with the etcd endpoints.
pub const ENTRY: &str = "etcd_endpoints";

/// Entry of the Secret with the client certificate, as in Calico's own manifests.
pub const CERT_ENTRY: &str = "etcd-cert";

/// After this number of restarts, a pod in `CrashLoopBackOff` counts as failed. kubelet restarts it at once, and again
/// after 10 s. Anything that was only late at the start of the pod is there by then.
const CRASHES: u64 = 2;

/// Maximum time between two checks for the new pod.
const PAUSE: Duration = Duration::from_millis(200);

/// Maximum clock difference between two apiservers, in seconds. The preflight check blocks a larger one.
const SKEW: i64 = 30;

/// Names of Calico's objects, as written to the run log.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Calico {
    pub namespace: String,
    pub secret: String,
    pub configmap: String,
    pub daemonset: String,
}

impl From<&CalicoLayout> for Calico {
    fn from(layout: &CalicoLayout) -> Self {
        Self {
            namespace: layout.namespace.clone(),
            secret: layout.secret.clone(),
            configmap: layout.configmap.clone(),
            daemonset: layout.daemonset.clone(),
        }
    }
}

impl Calico {
    fn path(&self, kind: &str, name: &str) -> String {
        format!("/api/v1/namespaces/{}/{kind}/{}", encoded(&self.namespace), encoded(name))
    }

    pub fn secret_path(&self) -> String {
        self.path("secrets", &self.secret)
    }

    pub fn configmap_path(&self) -> String {
        self.path("configmaps", &self.configmap)
    }
}

/// Saves an object to a file on a master (0600), in the form that `kubectl replace` accepts. Like every backup, an
/// existing file is not overwritten.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SaveObject {
    /// API to use, and host of the file.
    pub at: ApiAt,
    /// Path in the API.
    pub object: String,
    /// `secret NAME`, for display only.
    pub what: String,
    pub namespace: String,
    pub file: PathBuf,
}

impl Action for SaveObject {
    fn impacts(&self) -> Vec<Impact> {
        vec![Impact::OnHost(HostName::new(&self.at.host), Effect::writes(&self.file, None))]
    }

    fn shown(&self) -> Shown {
        shown(
            &self.at,
            tr!(
                "save {what} to {file} on {host} (0600)",
                what = self.what,
                file = self.file.display(),
                host = self.at.host
            ),
            [format!("-n {} get {} -o json >{}", self.namespace, self.what, qp(&self.file))],
        )
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let host = HostName::new(&self.at.host);
        if cx.reader().on(&host).stat(&self.file).await?.sha256.is_some() {
            cx.say(tr!("{host}: {file} already exists and is kept", host, file = self.file.display()));
            return Ok(());
        }
        let api = cx.api(&self.at).await?;
        let Some(raw) = api.raw(&self.object).await? else {
            return fail(tr!("{what} not found; check with kubectl", what = self.what));
        };
        let kept = bare(&raw).ok_or_else(|| unreadable(&self.what))?;
        if let Some(dir) = self.file.parent() {
            run_op(cx, &host, &Do::MakeDir { path: dir.to_owned(), mode: 0o700, owner: Owner::root() }.into()).await?;
        }
        let write = Put::WriteFile {
            path: self.file.clone(),
            content: Content::Secret(kept),
            mode: 0o600,
            owner: Owner::root(),
            backup: None,
        };
        run_op(cx, &host, &write.into()).await
    }
}

/// Removes the metadata that the apiserver sets by itself.
fn bare(raw: &SecretBytes) -> Option<SecretBytes> {
    let mut object: Value = serde_json::from_slice(raw.expose()).ok()?;
    let meta = object.get_mut("metadata")?.as_object_mut()?;
    for key in ["resourceVersion", "uid", "managedFields", "selfLink", "creationTimestamp", "generation"] {
        meta.remove(key);
    }
    Some(SecretBytes::new(serde_json::to_vec_pretty(&object).ok()?))
}

fn unreadable(what: &str) -> ActionError {
    ActionError::NotVerified(tr!("{what} is not a valid Kubernetes object; check its content", what))
}

/// Restores an object from the file of [`SaveObject`]. Returns `false` if there is no file.
pub(super) async fn restore(cx: &ActionContext, at: &ApiAt, object: &str, file: &Path) -> Result<bool, ActionError> {
    let host = HostName::new(&at.host);
    let Some(kept) = cx.reader().on(&host).secret(file).await? else { return Ok(false) };
    let mut kept: Value = serde_json::from_slice(kept.expose()).map_err(|_| unreadable(&file.display().to_string()))?;
    let api = cx.api(at).await?;
    match api.raw(object).await? {
        None => {
            let list = object.rsplit_once('/').map_or(object, |(list, _)| list);
            api.post(list, &bytes(&kept)).await?;
        }
        Some(live) => {
            let live: Value = serde_json::from_slice(live.expose()).map_err(|_| unreadable(object))?;
            if live["data"] != kept["data"] {
                kept["metadata"]["resourceVersion"] = live["metadata"]["resourceVersion"].clone();
                api.put(object, &bytes(&kept)).await?;
            }
        }
    }
    // Remove the old backup, so that the next change saves the object as it is then.
    run_op(cx, &host, &Do::RemoveFiles { paths: vec![file.to_owned()] }.into()).await?;
    Ok(true)
}

/// Origin of the new certificate for the Secret.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum NewCert {
    /// A file on a master.
    File { host: HostName, path: PathBuf },
    /// The old one with new dates. `None` keeps its lifetime.
    Signed { ca: Ca, lifetime_days: Option<u32> },
}

/// Replaces the certificate in the Secret by one with the same subject and key. All other entries stay.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SetSecret {
    pub at: ApiAt,
    pub calico: Calico,
    /// Fingerprint of the certificate that the plan has shown.
    pub replaces: String,
    pub new: NewCert,
}

impl SetSecret {
    async fn new_cert(&self, cx: &ActionContext, old: &SecretBytes) -> Result<SecretBytes, ActionError> {
        let name = tr!("Secret {secret}: {names}", secret = self.calico.secret, names = CERT_ENTRY);
        let new = match &self.new {
            NewCert::File { host, path } => cx.reader().on(host).need_secret(path).await?,
            NewCert::Signed { ca, lifetime_days } => {
                let ca = ca.read(&cx.reader()).await?;
                let new = renewed(old, |cert| sign_again(cert, &self.replaces, &ca, *lifetime_days));
                new.map_err(|why| ActionError::Pki { what: name.clone(), why })?
            }
        };
        match (CertInfo::from_pem(old.expose()), CertInfo::from_pem(new.expose())) {
            (Ok(old), Ok(cert)) if old.fingerprint == self.replaces && cert.has_identity_of(&old) => Ok(new),
            _ => fail(tr!("{name} has changed since this step was planned; run again", name)),
        }
    }
}

impl Action for SetSecret {
    fn impacts(&self) -> Vec<Impact> {
        vec![Impact::ChangesObject { at: self.at.clone(), object: self.calico.secret_path() }]
    }

    fn shown(&self) -> Shown {
        let namespace = &self.calico.namespace;
        let secret = &self.calico.secret;
        let (title, value) = match &self.new {
            NewCert::File { host, path } => (
                tr!("copy etcd's client certificate from {host} to Secret {secret}", host, secret),
                format!("$(base64 -w 0 {})", qp(path)),
            ),
            NewCert::Signed { ca, .. } => (
                tr!(
                    "renew the certificate in Secret {secret}, signed with {host}:{key}",
                    secret,
                    host = ca.host,
                    key = ca.key.display()
                ),
                "NEW_CERTIFICATE".to_owned(),
            ),
        };
        let patch = format!(r#"'{{"data":{{"{CERT_ENTRY}":"'{value}'"}}}}'"#);
        shown(&self.at, title, [format!("-n {namespace} patch secret {secret} --type merge -p {patch}")])
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let api = cx.api(&self.at).await?;
        let path = self.calico.secret_path();
        let live = api.secret(&path).await?.ok_or_else(|| gone(&self.calico.secret))?;
        let new = self.new_cert(cx, live.data.get(CERT_ENTRY).ok_or_else(|| gone(CERT_ENTRY))?).await?;
        let data = json!({ CERT_ENTRY: STANDARD.encode(new.expose()) });
        // With the version, a change by another client leads to a conflict and is not overwritten.
        let fields = json!({ "metadata": { "resourceVersion": live.resource_version }, "data": data });
        api.merge(&path, &bytes(&fields)).await?;
        let now = api.secret(&path).await?.ok_or_else(|| gone(&self.calico.secret))?;
        if now.data.get(CERT_ENTRY) == Some(&new) {
            return Ok(());
        }
        fail(tr!(
            "Secret {secret} does not have the new values after the update; run again",
            secret = self.calico.secret
        ))
    }
}

fn gone(what: &str) -> ActionError {
    ActionError::NotVerified(tr!("{what} was deleted during this step; check with kubectl", what))
}

/// Sets the etcd endpoints in the ConfigMap.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SetEndpoints {
    pub at: ApiAt,
    pub calico: Calico,
    /// New list, separated by commas.
    pub endpoints: String,
}

impl Action for SetEndpoints {
    fn impacts(&self) -> Vec<Impact> {
        vec![Impact::ChangesObject { at: self.at.clone(), object: self.calico.configmap_path() }]
    }

    fn shown(&self) -> Shown {
        let patch = json!({ "data": { ENTRY: self.endpoints } }).to_string();
        let namespace = &self.calico.namespace;
        let name = &self.calico.configmap;
        shown(
            &self.at,
            format!("ConfigMap {name}: {ENTRY} {}", self.endpoints),
            [format!("-n {namespace} patch configmap {name} --type merge -p {}", q(&patch))],
        )
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let api = cx.api(&self.at).await?;
        let patch = json!({ "data": { ENTRY: self.endpoints } });
        let now = api.merge(&self.calico.configmap_path(), &bytes(&patch)).await?;
        if now["data"][ENTRY] == self.endpoints.as_str() {
            return Ok(());
        }
        fail(tr!(
            "ConfigMap {configmap} does not have the new values after the update; run again",
            configmap = self.calico.configmap
        ))
    }
}

/// Pods of the Calico agent.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Pods {
    /// Started with other endpoints than in the ConfigMap, or before the Secret was changed.
    pub stale: Vec<Pod>,
    /// Started with the current endpoints and Secret.
    pub fresh: Vec<Pod>,
    /// Nodes whose pod could not be checked, because they are not in the cluster file.
    pub unseen: Vec<String>,
}

impl Pods {
    /// The stale pods in the order and number in which they are replaced.
    pub fn batches(&self) -> Vec<&[Pod]> {
        batches(&self.stale, (self.stale.len() + self.fresh.len()).div_ceil(10))
    }
}

/// Checks every pod of the DaemonSet. Returns `None` if there is no such DaemonSet, ConfigMap or entry.
pub async fn stale_pods(
    remote: &Reader,
    api: &KubeLook,
    calico: &Calico,
    hosts: &[(String, HostName)],
) -> Result<Option<Pods>, ActionError> {
    let set = api.daemon_set(&calico.namespace, &calico.daemonset).await?;
    let (Some(set), Some(config)) = (set, api.find(&calico.configmap_path()).await?) else { return Ok(None) };
    let Some(wanted) = config["data"][ENTRY].as_str() else { return Ok(None) };
    let secret = api.secret(&calico.secret_path()).await?.and_then(|s| s.changed);
    let changed = secret.max(changed_at(&config));
    let pods = api.pods(&calico.namespace, &set.selector).await?;
    let looks = pods.iter().map(|pod| started_with(remote, calico, hosts, pod));
    let mut seen = Pods::default();
    for (pod, endpoints) in pods.iter().zip(futures::future::join_all(looks).await) {
        let old = |at: Option<i64>| at.is_some_and(|at| pod.created + SKEW < at);
        let endpoints = endpoints?;
        if !hosts.iter().any(|(node, _)| *node == pod.node) {
            // The pod of a deleted node stays for a minute, and no other one replaces it.
            if !pod.node.is_empty() && api.node(&pod.node).await?.is_none() {
                continue;
            }
            seen.unseen.push(pod.node.clone());
        }
        let stale = endpoints.map_or_else(|| old(changed), |own| own != wanted || old(secret));
        if stale { seen.stale.push(pod.clone()) } else { seen.fresh.push(pod.clone()) }
    }
    Ok(Some(seen))
}

/// Reads the endpoints from the environment of a pod's agent; `None` if that is not possible.
async fn started_with(
    remote: &Reader,
    calico: &Calico,
    hosts: &[(String, HostName)],
    pod: &Pod,
) -> Result<Option<String>, ActionError> {
    let Some((_, host)) = hosts.iter().find(|(node, _)| *node == pod.node) else { return Ok(None) };
    let agent = pod.containers.get(&calico.daemonset).or_else(|| pod.containers.values().next());
    let Some(container) = agent else { return Ok(None) };
    Ok(remote.on(host).container_env(container, VARIABLE).await?)
}

/// Replaces the stale pods: the first one alone, then a tenth of all pods at a time. Each new pod must be Ready before the
/// next ones are replaced.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RollPods {
    pub at: ApiAt,
    pub calico: Calico,
    /// Node name and host of each node.
    pub hosts: Vec<(String, HostName)>,
    /// Pod names, for display only. The action checks again which pods are stale.
    pub pods: Vec<String>,
    /// Whether old pods that are not Ready are replaced, too: their certificate can have expired.
    pub repairs: bool,
    /// Maximum time per pod.
    pub deadline: Duration,
}

impl Action for RollPods {
    fn impacts(&self) -> Vec<Impact> {
        Vec::new()
    }

    fn shown(&self) -> Shown {
        let namespace = &self.calico.namespace;
        shown(
            &self.at,
            tr!(
                "restart {pods} pods of {daemonset}, at most a tenth of all at a time, and wait until each is Ready (at most {seconds} s)",
                pods = self.pods.len(),
                daemonset = self.calico.daemonset,
                seconds = self.deadline.as_secs()
            ),
            self.pods.iter().map(|pod| format!("-n {namespace} delete pod {}", q(pod))),
        )
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let api = cx.api(&self.at).await?;
        let Some(pods) = self.all_ready(cx, &api).await? else { return Ok(()) };
        let set = api.daemon_set(&self.calico.namespace, &self.calico.daemonset).await?;
        let selector = set.ok_or_else(|| gone(&self.calico.daemonset))?.selector;
        for batch in pods.batches() {
            for pod in batch {
                cx.lock.still().await?;
                api.delete_pod(&self.calico.namespace, pod).await?;
            }
            for pod in batch {
                poll(cx, Timer::start(self.deadline, PAUSE), || self.check_replaced(cx, &api, &selector, pod)).await?;
            }
        }
        Ok(())
    }
}

impl RollPods {
    /// Waits until every pod is Ready, and returns all pods. A pod on a new node needs some time.
    async fn all_ready(&self, cx: &ActionContext, api: &KubeApi) -> Result<Option<Pods>, ActionError> {
        let first_restarts: Mutex<BTreeMap<String, u64>> = Mutex::default();
        poll(cx, Timer::start(self.deadline, Duration::from_millis(500)), || async {
            let Some(pods) = stale_pods(&cx.reader(), api, &self.calico, &self.hosts).await? else {
                return Ok(Check::Done(None));
            };
            let stale = if self.repairs { &[] } else { pods.stale.as_slice() };
            let Some(late) = stale.iter().chain(&pods.fresh).find(|pod| !pod.ready) else {
                return Ok(Check::Done(Some(pods)));
            };
            // Count only new restarts: the causes of earlier ones may be fixed.
            let before = *locked(&first_restarts).entry(late.uid.clone()).or_insert(late.restarts);
            if crashes(late, before) {
                return Err(self.why_it_ends(api, late).await);
            }
            Ok(Check::NotYet(describe(late)))
        })
        .await
    }

    /// Creates the error for a pod that keeps crashing. More waiting does not help there.
    async fn why_it_ends(&self, api: &KubeApi, pod: &Pod) -> ActionError {
        let namespace = &self.calico.namespace;
        // The log comes from the node's kubelet, which may not answer. The error names the `kubectl` command for it.
        let log = api.pod_log(namespace, &pod.name, 20).await.unwrap_or_default();
        let said = log
            .lines()
            .rfind(|l| !l.trim().is_empty())
            .map_or_else(String::new, |line| tr!("; last log line: {line}", line = line.trim()));
        ActionError::NotVerified(tr!(
            "{node}: {name} is in {state} after {restarts} restarts{said}; find the cause with kubectl -n {namespace} logs {name}, fix it, then delete the pod",
            node = pod.node,
            name = pod.name,
            state = pod.state,
            restarts = pod.restarts,
            said,
            namespace
        ))
    }

    /// Checks whether a new pod is Ready on the node of `old`, and is the only one there.
    async fn check_replaced(
        &self,
        cx: &ActionContext,
        api: &KubeApi,
        selector: &str,
        old: &Pod,
    ) -> Result<Check, ActionError> {
        let here = match api.pods_on(&self.calico.namespace, selector, &old.node).await {
            Ok(here) => here,
            Err(e @ KubeError::Refused { .. }) => return Err(e.into()),
            Err(e) => return Ok(Check::NotYet(e.to_string())),
        };
        match here.iter().find(|pod| pod.uid != old.uid) {
            Some(new) if new.ready && here.len() == 1 => {
                cx.say(tr!("{node}: {name} is Ready", node = new.node, name = new.name));
                Ok(Check::Done(()))
            }
            Some(new) if crashes(new, 0) => Err(self.why_it_ends(api, new).await),
            Some(new) => Ok(Check::NotYet(describe(new))),
            None => Ok(Check::NotYet(tr!("{node}: no new pod yet", node = old.node))),
        }
    }
}

fn describe(pod: &Pod) -> String {
    tr!("{node}: {name} is {state}", node = pod.node, name = pod.name, state = pod.state)
}

/// Whether a pod keeps crashing, with at least `CRASHES` restarts more than `before`.
fn crashes(pod: &Pod, before: u64) -> bool {
    pod.state == "CrashLoopBackOff" && pod.restarts >= before + CRASHES
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_kept_can_be_replaced_later() {
        let raw = json!({
            "apiVersion": "v1", "kind": "Secret", "data": { "etcd-key": "aGk=" },
            "metadata": { "name": "s", "resourceVersion": "9", "uid": "u", "managedFields": [], "labels": { "a": "b" } }
        });
        let kept: Value = serde_json::from_slice(bare(&bytes(&raw)).unwrap().expose()).unwrap();
        assert_eq!(kept["metadata"], json!({ "name": "s", "labels": { "a": "b" } }));
        assert_eq!(kept["data"], raw["data"]);
    }
}

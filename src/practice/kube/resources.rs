//! Requests for nodes, pods, Secrets and other objects in the API.

use base64::{Engine as _, engine::general_purpose::STANDARD};
use serde_json::{Value, json};

use super::{
    api::{Asked, Reply, parameter},
    leases,
    objects::{Store, uid},
    plain::merge,
    readiness,
};
use crate::practice::world::World;

/// Request to an apiserver that reaches etcd, by a user who may do everything.
pub(super) struct Request<'a> {
    pub world: &'a mut World,
    /// ID of the etcd cluster that stores the objects.
    pub etcd: u64,
    pub asked: &'a Asked<'a>,
    /// Time on the host, in seconds since the epoch.
    pub now: i64,
    pub providers: super::encryption::Providers,
}

impl Request<'_> {
    pub fn answer(&mut self, parts: &[&str]) -> Result<Reply, Reply> {
        if ["pods", "deployments", "daemonsets", "statefulsets", "poddisruptionbudgets"]
            .iter()
            .any(|kind| parts.contains(kind))
        {
            let now = self.world.clock.now();
            super::controllers::reconcile(self.store(), now);
            super::kube_proxy::start_pods(self.store());
        }
        if parts.iter().any(|part| part.starts_with("persistentvolume")) {
            super::volumes::reconcile(self.store());
        }
        if let Some(reply) = self.of_applications(parts) {
            return reply;
        }
        match parts {
            ["api", "v1", "nodes"] if self.asked.method == "POST" => self.create_node(),
            ["api", "v1", "nodes"] => {
                let page = self.page();
                let nodes = self.world.kube.stores.get(&self.etcd).into_iter().flat_map(|s| s.nodes.values());
                let nodes = nodes.filter(|node| page.has(&node.name)).map(|node| node.json(self.world));
                Ok(page.reply("NodeList", nodes.collect()))
            }
            ["api", "v1", "nodes", name] => self.node(name),
            ["api", "v1", "namespaces", name @ "kube-system"] => {
                Ok(Reply::ok(&json!({ "kind": "Namespace", "apiVersion": "v1", "metadata": { "name": name } })))
            }
            ["api", "v1", "pods"] | ["api", "v1", "namespaces", "kube-system", "pods"] => {
                let field = parameter(self.asked.query, "fieldSelector");
                let on = field.as_deref().and_then(|f| f.strip_prefix("spec.nodeName="));
                let page = if on.is_some() { Page::default() } else { self.page() };
                let mut pods = self.pods(|node, _| on.map_or_else(|| page.has(node), |on| on == node));
                if parts.len() > 3 {
                    pods.retain(|pod| pod["metadata"]["namespace"].as_str().is_none_or(|own| own == "kube-system"));
                }
                if let Some(phase) = field.as_deref().and_then(|f| f.strip_prefix("status.phase=")) {
                    pods.retain(|pod| pod["status"]["phase"] == phase);
                }
                let labels = parameter(self.asked.query, "labelSelector").unwrap_or_default();
                for (key, value) in labels.split(',').filter_map(|l| l.split_once('=')) {
                    pods.retain(|pod| pod["metadata"]["labels"][key] == value.trim_start_matches('='));
                }
                for pod in &mut pods {
                    readiness::apply(self.world, self.etcd, pod);
                }
                Ok(page.reply("PodList", pods))
            }
            ["api", "v1", "namespaces", _, kind @ ("pods" | "events")]
            | ["apis", "certificates.k8s.io", "v1", kind @ "certificatesigningrequests"] => {
                self.list(kind, &format!("/{}", parts.join("/")))
            }
            ["api", "v1", "namespaces", namespace, "pods", name, "eviction"] => {
                super::evictions::evict(self.store(), namespace, name)
            }
            ["apis", "policy", "v1", "namespaces", namespace, "poddisruptionbudgets"] => {
                Ok(list("PodDisruptionBudgetList", &super::evictions::budgets(self.store(), namespace)))
            }
            ["api", "v1", kind @ "persistentvolumes", name]
            | ["api", "v1", "namespaces", _, kind @ "persistentvolumeclaims", name]
            | ["apis", "rbac.authorization.k8s.io", "v1", kind @ "clusterrolebindings", name] => {
                self.object(kind, &format!("/{}", parts.join("/")), name)
            }
            ["apis", "rbac.authorization.k8s.io", "v1", kind @ "clusterrolebindings"]
                if self.asked.method == "POST" =>
            {
                self.create(kind, &format!("/{}", parts.join("/")))
            }
            ["api", "v1", "namespaces", "kube-system", "pods", name] => self.pod(name),
            ["api", "v1", "namespaces", "kube-system", "pods", name, "log"] => {
                let own = self.store().agents.iter().find(|(_, a)| a.name == *name);
                let (node, agent) = own.ok_or_else(|| Reply::not_found("pods", name))?;
                Ok(Reply::text(200, agent.log(node)))
            }
            ["api", "v1", "namespaces", "default", "endpoints", "kubernetes"] => Ok(self.endpoints()),
            ["apis", "coordination.k8s.io", "v1", "namespaces", "kube-system", "leases", name] => {
                let lease = leases::watched(self.world, self.etcd, name);
                lease.map(|lease| Reply::ok(&lease)).ok_or_else(|| Reply::not_found("leases.coordination.k8s.io", name))
            }
            ["apis", "coordination.k8s.io", "v1", "namespaces", "kube-system", "leases"] => {
                Ok(list("LeaseList", &leases::of_leaders(self.world, self.etcd)))
            }
            ["apis", "coordination.k8s.io", "v1", "namespaces", leases::OF_NODES, "leases"] => {
                Ok(list("LeaseList", &leases::of_nodes(self.world, self.etcd)))
            }
            ["api", "v1", kind @ ("secrets" | "configmaps")] | ["apis", "apps", "v1", kind @ "daemonsets"] => {
                super::token_controller::fill_secrets(self.world, self.etcd, self.now);
                self.list(kind, &format!("/{kind}"))
            }
            ["apis", "apps", "v1", kind @ ("deployments" | "statefulsets")]
            | ["apis", "rbac.authorization.k8s.io", "v1", kind @ ("rolebindings" | "clusterrolebindings")] => {
                self.list(kind, &format!("/{kind}"))
            }
            ["apis", "policy", "v1", "poddisruptionbudgets"] => {
                Ok(list("PodDisruptionBudgetList", &super::evictions::all_budgets(self.store())))
            }
            ["api", "v1", "namespaces", _, kind @ ("secrets" | "configmaps" | "serviceaccounts"), rest @ ..]
            | [
                "apis",
                "apps",
                "v1",
                "namespaces",
                _,
                kind @ ("daemonsets" | "deployments" | "statefulsets"),
                rest @ ..,
            ] => {
                let path = format!("/{}", parts.join("/"));
                match (rest, self.asked.method) {
                    ([], "POST") => self.create(kind, &path),
                    ([], _) => self.list(kind, &path),
                    ([name], _) => self.object(kind, &path, name),
                    _ => Err(Reply::unknown()),
                }
            }
            ["api", ..] => Err(Reply::unknown()),
            // No server handles this API group, so the answer is a plain 404 page.
            ["apis", ..] => Err(Reply::text(404, "404 page not found\n")),
            _ => {
                let paths = ["/api", "/api/v1", "/apis", "/healthz", "/livez", "/readyz", "/version"];
                Err(Reply::of(404, &json!({ "paths": paths })))
            }
        }
    }

    fn page(&self) -> Page {
        let first = parameter(self.asked.query, "continue").unwrap_or_default();
        let limit = parameter(self.asked.query, "limit").and_then(|limit| limit.parse().ok());
        let after = |limit| self.world.kube.stores.get(&self.etcd)?.nodes.range(first.clone()..).nth(limit);
        let next = limit.and_then(after).map(|(name, _)| name.clone());
        Page { first, next }
    }

    fn store(&mut self) -> &mut Store {
        self.world.kube.stores.entry(self.etcd).or_default()
    }

    /// Creates a Node without a status. The kubelet with its name adopts it when it registers.
    fn create_node(&mut self) -> Result<Reply, Reply> {
        let value: Value = serde_json::from_slice(self.asked.body).map_err(|_| unrecognized("nodes"))?;
        let name = value["metadata"]["name"].as_str().unwrap_or_default();
        if self.store().nodes.contains_key(name) {
            return Err(Reply::no(409, "AlreadyExists", format!("nodes \"{name}\" already exists")));
        }
        check_taints(name, &value)?;
        let short = name.split('.').next().unwrap_or_default();
        let host = self.world.hosts.values().find(|host| host.hostname().split('.').next() == Some(short));
        let host = host.map_or_else(|| crate::cluster::HostName::new(short), |host| host.name.clone());
        let mut node = super::objects::NodeObject::new(name, &host, [0; 4].into(), "", self.now);
        node.read(&value, self.now);
        Ok(Reply::of(201, &self.store().put_node(node).clone().json(self.world)))
    }

    fn node(&mut self, name: &str) -> Result<Reply, Reply> {
        let node = self.store().nodes.get(name).cloned();
        let mut node = node.ok_or_else(|| Reply::not_found("nodes", name))?;
        let mut value = node.json(self.world);
        match self.asked.method {
            "GET" => {}
            "DELETE" => {
                self.store().remove_node(name);
                return Ok(Reply::success());
            }
            "PATCH" | "PUT" => {
                change(&mut value, "nodes", name, self.asked)?;
                check_taints(name, &value)?;
                node.read(&value, self.now);
                value = self.store().put_node(node).clone().json(self.world);
            }
            _ => return Err(Reply::not_allowed()),
        }
        Ok(Reply::ok(&value))
    }

    /// Pods that `wanted` selects by the name of the node and of the pod.
    fn pods(&self, wanted: impl Fn(&str, &str) -> bool) -> Vec<Value> {
        let kube = &self.world.kube;
        let agents = kube.stores.get(&self.etcd).into_iter().flat_map(|s| &s.agents);
        let agents = agents.filter(|(node, a)| wanted(node, &a.name)).map(|(node, a)| a.json(node, self.world));
        let now = self.world.clock.now();
        let mirrors = kube.processes.iter().filter(|p| !p.is_unit && p.exists() && !p.is_ending()).filter_map(|p| {
            let node = &kube.kubelets.get(&p.host).filter(|kubelet| kubelet.kubeconfig.is_some())?.node;
            let name = format!("{}-{node}", p.pod);
            if !wanted(node, &name) {
                return None;
            }
            let ready = if p.port().is_none() || p.serves(now) { "True" } else { "False" };
            let mut value = p.manifest.clone();
            value["metadata"]["uid"] = uid(&[&name, &p.start.to_string()]).into();
            value["metadata"]["name"] = name.into();
            value["metadata"]["annotations"]["kubernetes.io/config.source"] = "file".into();
            value["spec"]["nodeName"] = node.clone().into();
            value["status"] = json!({ "phase": "Running", "conditions": [{ "type": "Ready", "status": ready }] });
            Some(value)
        });
        let objects = kube.stores.get(&self.etcd).into_iter().flat_map(|s| &s.objects);
        let stored = objects.filter_map(|(path, object)| {
            let name = path.split_once("/pods/")?.1;
            wanted(object.value["spec"]["nodeName"].as_str().unwrap_or_default(), name).then(|| object.value.clone())
        });
        agents.chain(mirrors).chain(stored).collect()
    }

    fn pod(&mut self, name: &str) -> Result<Reply, Reply> {
        let found = self.pods(|_, pod| pod == name).pop().ok_or_else(|| Reply::not_found("pods", name))?;
        if self.asked.method == "DELETE" {
            let options: Value = serde_json::from_slice(self.asked.body).unwrap_or_default();
            let wanted = &options["preconditions"]["uid"];
            let uid = &found["metadata"]["uid"];
            if !wanted.is_null() && wanted != uid {
                let message = format!(
                    "Operation cannot be fulfilled on Pod \"{name}\": the UID in the precondition ({}) does not match the UID in record ({}). The object might have been deleted and then recreated",
                    wanted.as_str().unwrap_or_default(),
                    uid.as_str().unwrap_or_default()
                );
                return Err(Reply::no(409, "Conflict", message));
            }
            let now = self.world.clock.now();
            self.store().end_agents(now, |agent| agent.name == name);
            if found["metadata"]["labels"]["k8s-app"] == "kube-proxy" {
                self.store().remove(&format!("/api/v1/namespaces/kube-system/pods/{name}"));
            }
        }
        Ok(Reply::ok(&found))
    }

    /// Addresses of the apiservers that are up.
    fn endpoints(&self) -> Reply {
        let now = self.world.clock.now();
        let serving = self.world.kube.processes.iter().filter(|p| p.is_apiserver() && p.serves(now));
        let mut addresses: Vec<String> =
            serving.filter_map(|p| Some(p.api.as_ref()?.advertised?.to_string())).collect();
        addresses.sort();
        let addresses: Vec<_> = addresses.into_iter().map(|ip| json!({ "ip": ip })).collect();
        Reply::ok(&json!({
            "kind": "Endpoints", "apiVersion": "v1", "metadata": { "name": "kubernetes", "namespace": "default" },
            "subsets": [{ "addresses": addresses, "ports": [{ "name": "https", "port": 6443, "protocol": "TCP" }] }]
        }))
    }

    /// Reads an object. Fails if another apiserver has encrypted it with a key that this one lacks.
    fn read(&self, kind: &str, path: &str) -> Result<Option<Value>, Reply> {
        let store = self.world.kube.stores.get(&self.etcd);
        let Some(object) = store.and_then(|s| s.objects.get(path)) else { return Ok(None) };
        if kind == "secrets" && !self.providers.reads(&object.sealed) {
            let key = path.replace("/api/v1/namespaces/", "").replace("/secrets/", "/");
            let message = format!(
                "Internal error occurred: unable to transform key \"/registry/secrets/{key}\": no matching key was found for the provided AES transformer"
            );
            return Err(Reply::no(500, "InternalError", message));
        }
        Ok(Some(object.value.clone()))
    }

    pub(super) fn create(&mut self, kind: &str, path: &str) -> Result<Reply, Reply> {
        let value: Value = serde_json::from_slice(self.asked.body).map_err(|_| unrecognized(kind))?;
        let name = value["metadata"]["name"].as_str().unwrap_or_default().to_owned();
        if name.is_empty() {
            let why = "is invalid: metadata.name: Required value: name or generateName is required";
            return Err(Reply::no(422, "Invalid", format!("{} \"\" {why}", singular(kind))));
        }
        let store = self.world.kube.stores.entry(self.etcd).or_default();
        match store.create(path, value, self.now, self.providers.first()) {
            Some(made) => Ok(Reply::of(201, &made)),
            None => Err(Reply::no(409, "AlreadyExists", format!("{kind} \"{name}\" already exists"))),
        }
    }

    /// Lists the objects of each list whose path ends with `path`.
    pub(super) fn list(&mut self, kind: &str, path: &str) -> Result<Reply, Reply> {
        let limit = parameter(self.asked.query, "limit").and_then(|l| l.parse().ok()).unwrap_or(usize::MAX);
        let field = parameter(self.asked.query, "fieldSelector").unwrap_or_default();
        let first = parameter(self.asked.query, "continue").unwrap_or_default();
        let of_type = field.strip_prefix("type=");
        let named = field.strip_prefix("metadata.name=");
        let involved = field.split(',').find_map(|part| part.strip_prefix("involvedObject.name="));
        let is_listed = |(list, name): (&str, &str)| list.ends_with(path) && named.is_none_or(|named| named == name);
        let paths = self.store().objects.keys().filter(|p| p.rsplit_once('/').is_some_and(is_listed));
        let mut items = Vec::new();
        let mut page = Page::default();
        for path in paths.filter(|path| **path >= first).cloned().collect::<Vec<_>>() {
            if items.len() == limit {
                page.next = Some(path);
                break;
            }
            let value = self.read(kind, &path)?.filter(|v| of_type.is_none_or(|t| v["type"] == t));
            let value = value.filter(|v| involved.is_none_or(|name| v["involvedObject"]["name"] == name));
            items.extend(value.map(|value| self.with_status(kind, value)));
        }
        Ok(page.reply("List", items))
    }

    /// Adds the status to the DaemonSet of Calico's agents.
    fn with_status(&mut self, kind: &str, mut value: Value) -> Value {
        if kind == "daemonsets" && value["status"].is_null() {
            let now = self.world.clock.now();
            let store = self.store();
            let ready = store.agents.values().filter(|a| a.is_ready(now)).count();
            value["status"] = json!({
                "desiredNumberScheduled": store.nodes.len(),
                "currentNumberScheduled": store.agents.len(),
                "updatedNumberScheduled": store.agents.values().filter(|agent| !agent.is_outdated).count(),
                "observedGeneration": value["metadata"]["generation"].as_u64().unwrap_or(1),
                "numberReady": ready,
                "numberAvailable": ready,
                "numberMisscheduled": 0,
            });
        }
        value
    }

    pub(super) fn object(&mut self, kind: &str, path: &str, name: &str) -> Result<Reply, Reply> {
        let mut value = self.read(kind, path)?.ok_or_else(|| Reply::not_found(kind, name))?;
        match self.asked.method {
            "GET" => Ok(Reply::ok(&self.with_status(kind, value))),
            "DELETE" => {
                self.store().remove(path);
                Ok(Reply::success())
            }
            "PATCH" | "PUT" => {
                let pod = value["spec"]["template"].clone();
                change(&mut value, kind, name, self.asked)?;
                if name == super::calico::AGENT && value.pointer("/spec/template").is_some_and(|new| *new != pod) {
                    value["metadata"]["generation"] =
                        (value["metadata"]["generation"].as_u64().unwrap_or(1) + 1).into();
                    self.store().outdate_agents();
                }
                if self.asked.is_dry_run() {
                    return Ok(Reply::ok(&value));
                }
                let store = self.world.kube.stores.entry(self.etcd).or_default();
                Ok(Reply::ok(&store.put(path, value, self.now, self.providers.first())))
            }
            _ => Err(Reply::not_allowed()),
        }
    }
}

/// The nodes of a page of a list, by their names. A page of pods has all pods of these nodes.
#[derive(Default)]
struct Page {
    first: String,
    next: Option<String>,
}

impl Page {
    fn has(&self, node: &str) -> bool {
        self.first.as_str() <= node && self.next.as_deref().is_none_or(|next| node < next)
    }

    fn reply(&self, kind: &str, items: Vec<Value>) -> Reply {
        let mut list = json!({ "kind": kind, "apiVersion": "v1", "metadata": { "resourceVersion": "1" } });
        if let Some(next) = &self.next {
            list["metadata"]["continue"] = next.as_str().into();
        }
        list["items"] = items.into();
        Reply::ok(&list)
    }
}

fn list(kind: &str, items: &[Value]) -> Reply {
    Page::default().reply(kind, items.to_vec())
}

/// Fails for a taint with an unknown effect.
fn check_taints(name: &str, value: &Value) -> Result<(), Reply> {
    let known = ["NoSchedule", "PreferNoSchedule", "NoExecute"];
    let taints = value["spec"]["taints"].as_array().into_iter().flatten().enumerate();
    let mut effects = taints.map(|(n, t)| (n, t["effect"].as_str().unwrap_or_default()));
    let Some((n, effect)) = effects.find(|(_, e)| !known.contains(e)) else { return Ok(()) };
    let message = format!(
        "Node \"{name}\" is invalid: metadata.taints[{n}].effect: Unsupported value: \"{effect}\": supported values: \"NoSchedule\", \"PreferNoSchedule\", \"NoExecute\""
    );
    Err(Reply::no(422, "Invalid", message))
}

/// Fails for a value in a Secret that is not base64.
fn check_data(kind: &str, value: &Value) -> Result<(), Reply> {
    let values = value["data"].as_object().into_iter().flatten();
    if kind != "secrets" || values.filter_map(|(_, v)| v.as_str()).all(|v| STANDARD.decode(v).is_ok()) {
        return Ok(());
    }
    let message = format!(" \"\" is invalid: patch: Invalid value: {:?}: illegal base64 data", value.to_string());
    Err(Reply::no(422, "Invalid", message))
}

/// Kind of an object, for the plural in its path.
fn singular(kind: &str) -> &str {
    match kind {
        "nodes" => "Node",
        "secrets" => "Secret",
        "configmaps" => "ConfigMap",
        "daemonsets" => "DaemonSet",
        "serviceaccounts" => "ServiceAccount",
        other => other,
    }
}

/// Error for a request body that is not an object.
fn unrecognized(kind: &str) -> Reply {
    let kind = singular(kind);
    let message = format!(
        "the object provided is unrecognized (must be of type {kind}): couldn't get version/kind; json parse error"
    );
    Reply::no(400, "BadRequest", message)
}

/// Applies a PATCH or PUT request to an object. Fails if the request is for another version of the object.
fn change(value: &mut Value, kind: &str, name: &str, asked: &Asked<'_>) -> Result<(), Reply> {
    let is_patch = asked.method == "PATCH";
    let sent: Option<Value> = serde_json::from_slice(asked.body).ok().filter(Value::is_object);
    let mut sent = sent.ok_or_else(|| {
        let status = json!({
            "kind": "Status", "apiVersion": "v1", "metadata": {}, "status": "Failure",
            "message": "Invalid JSON Patch", "code": 500
        });
        if is_patch { Reply::of(500, &status) } else { unrecognized(kind) }
    })?;
    // An empty version counts as no version.
    if sent["metadata"]["resourceVersion"] == ""
        && let Some(meta) = sent["metadata"].as_object_mut()
    {
        meta.remove("resourceVersion");
    }
    let before = value["metadata"].clone();
    if is_patch {
        merge(value, &sent);
    } else {
        *value = sent;
        value["metadata"]["uid"] = before["uid"].clone();
        value["metadata"]["creationTimestamp"] = before["creationTimestamp"].clone();
        if value["metadata"]["resourceVersion"].is_null() {
            value["metadata"]["resourceVersion"] = before["resourceVersion"].clone();
        }
    }
    check_data(kind, value)?;
    if value["metadata"]["resourceVersion"] == before["resourceVersion"] {
        return Ok(());
    }
    let message = format!(
        "Operation cannot be fulfilled on {kind} \"{name}\": the object has been modified; please apply your changes to the latest version and try again"
    );
    Err(Reply::no(409, "Conflict", message))
}

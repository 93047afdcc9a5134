//! Finds the objects that a `kubectl` command names, and prints them.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::{containers, kube_client::Client};
use crate::practice::{
    host::Host,
    ops::Done,
    shell::{
        args::Args,
        context::{Cx, Ran, fail, lines, unsupported, usage},
        format::{Row, age, columns, row},
    },
};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Resource {
    Node,
    Pod,
    ConfigMap,
    Secret,
}

impl Resource {
    pub fn parse(word: &str) -> Ran<Self> {
        match word.trim_end_matches('s') {
            "node" | "no" => Ok(Self::Node),
            "pod" | "po" => Ok(Self::Pod),
            "configmap" | "cm" => Ok(Self::ConfigMap),
            "secret" => Ok(Self::Secret),
            _ => Err(unsupported(word)),
        }
    }

    pub fn singular(self) -> &'static str {
        match self {
            Self::Node => "node",
            Self::Pod => "pod",
            Self::ConfigMap => "configmap",
            Self::Secret => "secret",
        }
    }

    pub fn url(self, namespace: &str) -> String {
        if self == Self::Node {
            "/api/v1/nodes".into()
        } else {
            format!("/api/v1/namespaces/{namespace}/{}s", self.singular())
        }
    }
}

pub fn namespace<'a>(args: &Args<'a>) -> &'a str {
    args.value("-n").unwrap_or("default")
}

/// The text at a JSON pointer, or else an empty one.
pub fn field<'v>(object: &'v Value, pointer: &str) -> &'v str {
    object.pointer(pointer).and_then(Value::as_str).unwrap_or_default()
}

/// The objects with these names, or else those that the selectors match.
pub fn select(
    cx: &mut Cx<'_>,
    client: &Client,
    resource: Resource,
    names: &[&str],
    args: &Args<'_>,
) -> Ran<Vec<Value>> {
    let mut namespaces = BTreeSet::from([namespace(args).to_owned()]);
    if args.has("-A") && resource != Resource::Node {
        let paths = cx.world.kube.stores.values().flat_map(|store| store.objects.keys());
        namespaces
            .extend(paths.filter_map(|path| Some(path.split_once("/namespaces/")?.1.split('/').next()?.to_owned())));
        namespaces.insert("kube-system".into());
    }
    let mut all = Vec::new();
    for namespace in namespaces {
        let mut items = client.get(cx, &resource.url(&namespace))?["items"].as_array().cloned().unwrap_or_default();
        if resource == Resource::Pod && namespace == "kube-system" {
            items.extend(failed_static_pods(cx));
        }
        items.sort_by_key(|item| field(item, "/metadata/name").to_owned());
        for item in items.iter_mut().filter(|_| resource != Resource::Node) {
            item["metadata"]["namespace"] = namespace.as_str().into();
        }
        for metadata in items.iter_mut().filter_map(|item| item["metadata"].as_object_mut()) {
            metadata.retain(|key, _| key != "managedFields");
        }
        all.extend(items);
    }
    let terms = |flag| args.values(flag).flat_map(|selector: &str| selector.split(','));
    if let Some(term) = terms("-l").chain(terms("--field-selector")).find(|term| term.contains(['!', ' '])) {
        return Err(unsupported(term));
    }
    all.retain(|item| {
        let labels = &item["metadata"]["labels"];
        let has_label =
            |term: &str| term.split_once('=').map_or(!labels[term].is_null(), |(key, value)| labels[key] == value);
        let has_field = |term: &str| {
            term.split_once('=')
                .is_some_and(|(key, value)| field(item, &format!("/{}", key.replace('.', "/"))) == value)
        };
        terms("-l").all(has_label) && terms("--field-selector").all(has_field)
    });
    if names.is_empty() {
        return Ok(all);
    }
    let named = |name: &&str| {
        let found = all.iter().find(|item| field(item, "/metadata/name") == *name).cloned();
        found.ok_or_else(|| fail(format!("Error from server (NotFound): {}s {name:?} not found", resource.singular())))
    };
    names.iter().map(named).collect()
}

/// The simulated API lists a mirror pod only while its container runs.
fn failed_static_pods(cx: &Cx<'_>) -> Vec<Value> {
    let failed = cx.world.kube.processes.iter().filter(|pod| !pod.is_unit && !pod.exists() && pod.failures > 0);
    let mirrors = failed.filter_map(|pod| {
        let node = &cx.world.kube.kubelets.get(&pod.host)?.node;
        let mut mirror = pod.manifest.clone();
        mirror["metadata"]["name"] = format!("{}-{node}", pod.pod).into();
        mirror["spec"]["nodeName"] = node.as_str().into();
        mirror["status"] = json!({ "phase": "Running", "conditions": [{ "type": "Ready", "status": "False" }] });
        Some(mirror)
    });
    mirrors.collect()
}

pub fn host_of<'c>(cx: &'c Cx<'_>, node: &str) -> Option<&'c Host> {
    cx.world.hosts.get(&cx.world.kube.stores.values().find_map(|store| store.nodes.get(node))?.host)
}

pub fn container_of(cx: &Cx<'_>, pod: &Value) -> Option<containers::Container> {
    let all = containers::on(cx.world, &host_of(cx, field(pod, "/spec/nodeName"))?.name);
    all.into_iter().find(|container| container.pod == field(pod, "/metadata/name"))
}

pub fn is_ready(object: &Value) -> bool {
    let mut conditions = object["status"]["conditions"].as_array().into_iter().flatten();
    conditions.any(|condition| condition["type"] == "Ready" && condition["status"] == "True")
}

fn roles(node: &Value) -> String {
    let labels = node["metadata"]["labels"].as_object().into_iter().flatten();
    let roles: Vec<_> = labels.filter_map(|(key, _)| key.strip_prefix("node-role.kubernetes.io/")).collect();
    if roles.is_empty() { "<none>".into() } else { roles.join(",") }
}

/// The cells of an object, including those of `-o wide`.
fn cells(cx: &Cx<'_>, resource: Resource, item: &Value) -> Row {
    let name = field(item, "/metadata/name");
    let created = field(item, "/metadata/creationTimestamp").parse().ok().map(jiff::Timestamp::as_second);
    let since = |at: Option<i64>| age(at.map_or(0, |at| cx.now() - at));
    let entries = item["data"].as_object().map_or(0, serde_json::Map::len);
    match resource {
        Resource::Node => {
            let ready = if is_ready(item) { "Ready" } else { "NotReady" };
            let cordon = if item["spec"]["unschedulable"] == true { ",SchedulingDisabled" } else { "" };
            row![
                name,
                format!("{ready}{cordon}"),
                roles(item),
                since(created),
                field(item, "/status/nodeInfo/kubeletVersion"),
                field(item, "/status/addresses/0/address"),
                "<none>",
                "Debian GNU/Linux 12 (bookworm)",
                "6.1.0-28-amd64",
                field(item, "/status/nodeInfo/containerRuntimeVersion"),
            ]
        }
        Resource::Pod => {
            let node = field(item, "/spec/nodeName");
            let container = container_of(cx, item);
            let status =
                if container.as_ref().is_none_or(|one| one.is_running) { "Running" } else { "CrashLoopBackOff" };
            let restarts = container.as_ref().map_or(0, |one| one.attempt);
            let started = created.or(container.map(|one| one.started));
            let address = host_of(cx, node).map_or_else(|| "<none>".into(), |host| host.address.to_string());
            row![
                name,
                if is_ready(item) { "1/1" } else { "0/1" },
                status,
                restarts,
                since(started),
                address,
                node,
                "<none>",
                "<none>"
            ]
        }
        Resource::ConfigMap => row![name, entries, since(created)],
        Resource::Secret => row![name, item["type"].as_str().unwrap_or("Opaque"), entries, since(created)],
    }
}

pub fn get(cx: &mut Cx<'_>, client: &Client, resource: Resource, names: &[&str], args: &Args<'_>) -> Ran {
    let items = select(cx, client, resource, names, args)?;
    let secrets = items.iter().filter(|_| resource == Resource::Secret).filter_map(|item| item["data"].as_object());
    secrets.flatten().filter_map(|(_, value)| value.as_str()).for_each(|value| cx.terminal.secrets.add(value));
    let whole =
        if names.len() == 1 { items[0].clone() } else { json!({ "apiVersion": "v1", "items": items, "kind": "List" }) };
    match args.value("-o") {
        Some("json") => Ok(lines([format!("{whole:#}")])),
        Some("yaml") => serde_yaml::to_string(&whole).map(Done::out).map_err(fail),
        Some("name") => {
            Ok(lines(items.iter().map(|item| format!("{}/{}", resource.singular(), field(item, "/metadata/name")))))
        }
        None | Some("wide") => Ok(table(cx, resource, &items, args)),
        Some(format) => Err(unsupported(format!("-o {format}"))),
    }
}

/// What `kubectl` prints in place of an empty table.
pub fn none_found(is_everywhere: bool, args: &Args<'_>) -> Done {
    let place = if is_everywhere { String::new() } else { format!(" in {} namespace.", namespace(args)) };
    Done { stderr: format!("No resources found{place}\n"), ..Done::default() }
}

fn table(cx: &Cx<'_>, resource: Resource, items: &[Value], args: &Args<'_>) -> Done {
    if items.is_empty() {
        return none_found(resource == Resource::Node || args.has("-A"), args);
    }
    let (usual, wide) = match resource {
        Resource::Node => (
            "NAME, STATUS, ROLES, AGE, VERSION",
            ", INTERNAL-IP, EXTERNAL-IP, OS-IMAGE, KERNEL-VERSION, CONTAINER-RUNTIME",
        ),
        Resource::Pod => ("NAME, READY, STATUS, RESTARTS, AGE", ", IP, NODE, NOMINATED NODE, READINESS GATES"),
        Resource::ConfigMap => ("NAME, DATA, AGE", ""),
        Resource::Secret => ("NAME, TYPE, DATA, AGE", ""),
    };
    let mut head = usual.to_owned() + if args.has("-o") { wide } else { "" };
    let mut rows: Vec<_> = items.iter().map(|item| cells(cx, resource, item)).collect();
    if args.has("-A") && resource != Resource::Node {
        head.insert_str(0, "NAMESPACE, ");
        for (cells, item) in rows.iter_mut().zip(items) {
            cells.insert(0, field(item, "/metadata/namespace").to_owned());
        }
    }
    lines(columns(&head, &rows).into_iter().skip(args.has("--no-headers").into()))
}

/// The parts of `kubectl describe` for which the simulator has data.
pub fn describe(cx: &Cx<'_>, resource: Resource, item: &Value) -> Ran {
    let fact = |label: &str, value: &str| format!("{label:20}{value}");
    let mut all = vec![fact("Name:", field(item, "/metadata/name"))];
    let head = match resource {
        Resource::Node => {
            all.push(fact("Roles:", &roles(item)));
            all.push(fact("Unschedulable:", &(item["spec"]["unschedulable"] == true).to_string()));
            all.extend(["Addresses:".into(), fact("  InternalIP:", field(item, "/status/addresses/0/address"))]);
            "Type, Status, Reason, Message"
        }
        Resource::Pod => {
            all.push(fact("Namespace:", field(item, "/metadata/namespace")));
            let node = field(item, "/spec/nodeName");
            all.extend(host_of(cx, node).map(|host| fact("Node:", &format!("{node}/{}", host.address))));
            let spec = &item["spec"]["containers"][0];
            all.extend([
                "Containers:".into(),
                format!("  {}:", field(spec, "/name")),
                fact("    Image:", field(spec, "/image")),
            ]);
            all.push("    Command:".into());
            all.extend(
                spec["command"].as_array().into_iter().flatten().map(|word| format!("      {}", field(word, ""))),
            );
            if container_of(cx, item).is_some_and(|container| container.is_running) {
                all.push(fact("    State:", "Running"));
            } else {
                all.extend([fact("    State:", "Waiting"), fact("      Reason:", "CrashLoopBackOff")]);
            }
            "Type, Status"
        }
        Resource::ConfigMap | Resource::Secret => return Err(usage()),
    };
    let conditions = item["status"]["conditions"].as_array().into_iter().flatten();
    let rows = conditions
        .map(|one| ["/type", "/status", "/reason", "/message"].map(|name| field(one, name).to_owned()).into());
    all.push("Conditions:".into());
    all.extend(columns(head, &rows.collect::<Vec<_>>()).iter().map(|line| format!("  {line}")));
    Ok(lines(all))
}

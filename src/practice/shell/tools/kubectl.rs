//! `kubectl`. Its requests go to the simulated apiservers, with the credentials of the kubeconfig.

use base64::{Engine, engine::general_purpose::STANDARD};
use serde_json::{Map, Value, json};

use super::{
    Tool,
    kube_client::Client,
    kubectl_get::{self, Resource, container_of, field, host_of, namespace, select},
};
use crate::practice::kube::layout::version_of;
use crate::practice::{
    ops::Done,
    shell::{
        args::Args,
        context::{Cx, Ran, fail, lines, usage},
        interpreter,
    },
};

pub const TOOLS: &[Tool] = &[Tool::new(
    "kubectl|k",
    "[--kubeconfig FILE] [-s URL] [-n NAMESPACE|-A] ...
     get nodes|pods|configmaps|secrets [NAME] [-l LABEL] [-o wide|yaml|json|name]
     get events
     get --raw /readyz?verbose
     describe node|pod NAME
     logs POD [--tail LINES]
     exec POD -- etcdctl ...
     create configmap NAME [--from-literal KEY=VALUE]
     create secret generic NAME [--from-literal KEY=VALUE]
     delete node|pod|configmap|secret NAME
     label node NAME KEY=VALUE|KEY-
     cordon|uncordon NODE
     version",
    "-n|--namespace= -A|--all-namespaces -o|--output= -l|--selector= --field-selector= --kubeconfig= -s|--server= --raw= \
     --insecure-skip-tls-verify --no-headers --tail= -f|--follow -p|--previous -c= -i -t --from-literal= --force \
     --grace-period= --overwrite --sort-by= --request-timeout=",
    kubectl,
)];

fn kubectl(cx: &mut Cx<'_>, args: &Args<'_>) -> Ran {
    let mut words = args.some()?.to_vec();
    if let ["get" | "describe" | "delete" | "label", object, ..] = words[..] {
        words.splice(1..2, object.splitn(2, '/'));
    }
    let client = &Client::connect(cx, args)?;
    match &words[..] {
        ["version"] => {
            let server = client.get(cx, "/version")?;
            let server = field(&server, "/gitVersion");
            let own = cx.host().program("kubectl").and_then(|binary| version_of(&cx.host().files, &binary));
            Ok(lines([
                format!("Client Version: {}", own.as_deref().unwrap_or(server)),
                format!("Server Version: {server}"),
            ]))
        }
        ["get"] => client.send(cx, "GET", args.required("--raw")?, &Value::Null).map(Done::out),
        ["events"] | ["get", "events" | "event" | "ev"] => super::kubectl_events::get(cx, client, args),
        _ if args.has("--sort-by") => Err(usage()),
        ["get", kind, names @ ..] => kubectl_get::get(cx, client, Resource::parse(kind)?, names, args),
        ["describe", kind, names @ ..] => {
            let resource = Resource::parse(kind)?;
            Done::of_all(
                select(cx, client, resource, names, args)?.iter().map(|item| kubectl_get::describe(cx, resource, item)),
            )
        }
        ["logs", name] => {
            let pods = select(cx, client, Resource::Pod, &[], args)?;
            let pod = pods.iter().find(|pod| field(pod, "/metadata/name") == *name).ok_or_else(|| {
                let place = namespace(args);
                fail(format!("error: error from server (NotFound): pods {name:?} not found in namespace {place:?}"))
            })?;
            container_of(cx, pod).ok_or_else(no_container)?.last_lines(args)
        }
        ["exec", name, command @ ..] if name.starts_with("etcd") && matches!(command, ["etcdctl" | "etcdutl", ..]) => {
            let pod = select(cx, client, Resource::Pod, &[name], args)?.remove(0);
            container_of(cx, &pod).filter(|container| container.is_running).ok_or_else(no_container)?;
            let host = host_of(cx, field(&pod, "/spec/nodeName")).ok_or_else(no_container)?.name.clone();
            Ok(cx.on(host, |cx| {
                cx.terminal.login.variables.clear();
                interpreter::command(cx, &command.iter().map(ToString::to_string).collect::<Vec<_>>())
            }))
        }
        ["create", "configmap" | "cm", name] => create(cx, client, Resource::ConfigMap, name, args),
        ["create", "secret", "generic", name] => create(cx, client, Resource::Secret, name, args),
        ["delete", kind, names @ ..] => delete(cx, client, Resource::parse(kind)?, names, args),
        [verb @ ("cordon" | "uncordon"), node] => {
            patch_node(cx, client, node, verb, &json!({ "spec": { "unschedulable": *verb == "cordon" } }))
        }
        ["label", "node" | "nodes" | "no", node, label] => {
            let (key, value) = match label.split_once('=') {
                Some((key, value)) => (key, Some(value)),
                None => (label.strip_suffix('-').ok_or_else(usage)?, None),
            };
            let verb = if value.is_some() { "label" } else { "unlabel" };
            patch_node(cx, client, node, verb, &json!({ "metadata": { "labels": { key: value } } }))
        }
        _ => Err(usage()),
    }
}

fn no_container() -> Done {
    fail("error: unable to upgrade connection: container not found")
}

fn patch_node(cx: &mut Cx<'_>, client: &Client, node: &str, verb: &str, patch: &Value) -> Ran {
    client.send(cx, "PATCH", &format!("/api/v1/nodes/{node}"), patch)?;
    Ok(lines([format!("node/{node} {verb}ed")]))
}

fn create(cx: &mut Cx<'_>, client: &Client, resource: Resource, name: &str, args: &Args<'_>) -> Ran {
    let is_secret = resource == Resource::Secret;
    let encode = |value: &str| if is_secret { STANDARD.encode(value) } else { value.to_owned() };
    let literals = args.values("--from-literal").filter_map(|literal| literal.split_once('='));
    let data: Map<_, _> = literals.map(|(key, value)| (key.to_owned(), encode(value).into())).collect();
    let kind = if is_secret { "Secret" } else { "ConfigMap" };
    let object = json!({ "apiVersion": "v1", "data": data, "kind": kind, "metadata": { "name": name } });
    client.send(cx, "POST", &resource.url(namespace(args)), &object).map_err(|failure| {
        let why = failure.stderr.split_once(": ").map_or("", |(_, why)| why.trim_end());
        fail(format!("error: failed to create {}: {why}", resource.singular()))
    })?;
    Ok(lines([format!("{}/{name} created", resource.singular())]))
}

fn delete(cx: &mut Cx<'_>, client: &Client, resource: Resource, names: &[&str], args: &Args<'_>) -> Ran {
    if names.is_empty() && !args.has("-l") && !args.has("--field-selector") {
        return Err(fail("error: resource(s) were provided, but no name was specified"));
    }
    Done::of_all(select(cx, client, resource, names, args)?.iter().map(|item| {
        let name = field(item, "/metadata/name");
        // Deleting a mirror pod does not affect its container.
        if resource != Resource::Pod || !name.ends_with(field(item, "/spec/nodeName")) {
            client.send(
                cx,
                "DELETE",
                &format!("{}/{name}", resource.url(field(item, "/metadata/namespace"))),
                &Value::Null,
            )?;
        }
        let place = match field(item, "/metadata/namespace") {
            "" => String::new(),
            namespace => format!(" from {namespace} namespace"),
        };
        Ok(lines([format!("{} {name:?} deleted{place}", resource.singular())]))
    }))
}

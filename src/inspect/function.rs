//! Tests whether the cluster does its job: writes are admitted, Secrets decrypt, and kubelets and aggregated APIs respond.

use futures::future::join_all;
use serde_json::Value;

use super::{Code, Finding, Observed, Ready, Severity, api_at};
use crate::{
    cluster::{Cluster, Node},
    remote::{
        Program, Reader, clean,
        kube::{KubeError, KubeLook},
        script::shell::{q, qp},
    },
};

const WEBHOOKS: [&str; 2] = ["validatingwebhookconfigurations", "mutatingwebhookconfigurations"];
/// The limit for the webhooks and the aggregated APIs that are tested.
const MOST: usize = 40;

/// The first minor version of Kubernetes that is certain to honor a dry run. No kubelet is newer than its apiserver.
const FIRST_WITH_DRY_RUN: u32 = 13;

struct Webhook {
    kind: &'static str,
    configuration: String,
    name: String,
    /// The namespace and the name of its Service. `None` if it has a URL.
    service: Option<(String, String)>,
}

fn text(value: &Value) -> String {
    clean::line(value.as_str().unwrap_or_default())
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

/// The message of an error on the server's side.
fn failure<T>(answer: Result<T, KubeError>) -> Option<String> {
    if let Err(KubeError::Refused { status: 500.., message, .. }) = answer { Some(clean::line(&message)) } else { None }
}

pub(super) async fn check(cluster: &Cluster, remote: &Reader, observed: &Observed, api: &KubeLook) -> Vec<Finding> {
    let kubectl = format!("kubectl --kubeconfig {}", qp(&cluster.layout(&api.route().via).kube.admin_conf));
    let is_recent = |node: &super::NodeSeen| {
        node.version.split('.').nth(1).and_then(|minor| minor.parse().ok()) >= Some(FIRST_WITH_DRY_RUN)
    };
    let has_dry_run =
        observed.nodes.as_ref().is_ok_and(|seen| !seen.nodes.is_empty() && seen.nodes.iter().all(is_recent));
    let tests = cluster.masters.keep.iter().map(|node| through(cluster, remote, observed, node, has_dry_run));
    let (webhooks, mut findings, tested) =
        tokio::join!(read_webhooks(api), check_services(api, &kubectl), join_all(tests));
    let backends = webhooks.iter().flatten().map(|hook| lacks_backend(api, hook));
    let backends = join_all(backends).await;
    findings.extend(tested.into_iter().flatten());
    for (hook, lacks_backend) in webhooks.iter().flatten().zip(backends) {
        let quoted = format!("\"{}\"", hook.name);
        let is_its = |one: &mut Finding| {
            one.code == Code::ApiWritesFail
                && (one.what.contains(&quoted) || (lacks_backend && !one.what.contains("etcd")))
        };
        let effects: Vec<_> = findings.extract_if(.., is_its).collect();
        if lacks_backend || !effects.is_empty() {
            let mut finding = webhook_down(hook, &kubectl);
            effects.into_iter().take(1).for_each(|effect| finding.explain(effect));
            findings.insert(0, finding);
        }
    }
    findings
}

/// Adds the findings of [`check`]. Those that merely follow from a known cause are left out.
pub(super) fn add_findings(findings: &mut Vec<Finding>, tested: Vec<Finding>) {
    for mut new in tested {
        let is_explained = |known: &Finding| {
            (known.severity == Severity::Block || matches!(known.subject, Some(super::Subject::File(_))))
                && (known.host.is_none() || known.host == new.host)
        };
        if new.code == Code::ApiWebhookDown && new.severity == Severity::Block {
            let is_effect = |one: &mut Finding| {
                matches!(one.code, Code::ControllerManagerDown | Code::SchedulerDown | Code::NodeNotReady)
            };
            findings.extract_if(.., is_effect).for_each(|effect| new.explain(effect));
        } else if new.host.is_some() && findings.iter().any(is_explained) {
            continue;
        }
        let at = findings.partition_point(|known| known.severity >= new.severity);
        findings.insert(at, new);
    }
}

/// The webhooks that reject a request if they fail. `None` before Kubernetes 1.16.
async fn read_webhooks(api: &KubeLook) -> Option<Vec<Webhook>> {
    let paths = WEBHOOKS.map(|kind| format!("/apis/admissionregistration.k8s.io/v1/{kind}"));
    let lists = join_all(paths.iter().map(|path| api.get(path))).await;
    let mut all = Vec::new();
    for (kind, list) in WEBHOOKS.into_iter().zip(lists) {
        for configuration in items(&list.ok()?["items"]) {
            for hook in items(&configuration["webhooks"]).filter(|hook| hook["failurePolicy"] == "Fail") {
                let service = Some(&hook["clientConfig"]["service"]).filter(|service| service.is_object());
                all.push(Webhook {
                    kind,
                    configuration: text(&configuration["metadata"]["name"]),
                    name: text(&hook["name"]),
                    service: service.map(|service| (text(&service["namespace"]), text(&service["name"]))),
                });
            }
        }
    }
    all.truncate(MOST);
    Some(all)
}

async fn lacks_backend(api: &KubeLook, hook: &Webhook) -> bool {
    let Some((namespace, name)) = &hook.service else { return false };
    let path = |kind| format!("/api/v1/namespaces/{namespace}/{kind}/{name}");
    match api.find(&path("endpoints")).await {
        Ok(Some(endpoints)) => items(&endpoints["subsets"]).all(|subset| subset["addresses"].is_null()),
        Ok(None) => matches!(api.find(&path("services")).await, Ok(None)),
        Err(_) => false,
    }
}

fn webhook_down(Webhook { kind, configuration, name, .. }: &Webhook, kubectl: &str) -> Finding {
    let object = q(&format!("{kind}/{configuration}"));
    let finding = Finding::block(
        None,
        tr!("the webhook {name} in {kind}/{configuration} has no working backend", name, kind, configuration),
        trs!("The API rejects every request that this webhook matches."),
        tr!(
            "Repair its backend. If that is not possible, run `{kubectl} get {object} -o yaml >{file} && {kubectl} delete {object}` on a master. Its policy is then not enforced until you apply that file again.",
            kubectl,
            object,
            file = q(&format!("/root/{kind}-{}.yaml", configuration.replace('/', "")))
        ),
    );
    Finding { code: Code::ApiWebhookDown, severity: Severity::Warn, ..finding }
}

async fn check_services(api: &KubeLook, kubectl: &str) -> Vec<Finding> {
    let list = api.get("/apis/apiregistration.k8s.io/v1/apiservices").await.unwrap_or_default();
    let unavailable = |service: &Value| {
        let condition = items(&service["status"]["conditions"])
            .find(|one| one["type"] == "Available" && one["status"] == "False")?;
        let name = text(&service["metadata"]["name"]);
        let finding = Finding::block(
            None,
            tr!("the aggregated API {name} is unavailable: {reason}", name, reason = text(&condition["reason"])),
            trs!("Discovery is incomplete, so namespaces cannot finish terminating."),
            tr!(
                "Repair its backend. If it is no longer used, run `{kubectl} delete apiservice {name}` on a master; its resources then disappear from the API.",
                kubectl,
                name = q(&name)
            ),
        );
        Some(Finding { code: Code::ApiServiceDown, severity: Severity::Warn, ..finding })
    };
    items(&list["items"]).filter_map(unavailable).take(MOST).collect()
}

/// The tests whose result can differ from one apiserver to the next.
async fn through(
    cluster: &Cluster,
    remote: &Reader,
    observed: &Observed,
    node: &Node,
    has_dry_run: bool,
) -> Vec<Finding> {
    let is_up =
        observed.host(&node.name).is_some_and(|seen| !seen.outages.iter().any(|one| one.is(Program::Apiserver)));
    let Some(api) = KubeLook::open(remote, &api_at(cluster, node)).await.ok().filter(|_| is_up) else {
        return Vec::new();
    };
    let mut nodes = observed.nodes.iter().flat_map(|seen| &seen.nodes);
    let has_kubelet = observed.host(&node.name).is_some_and(|seen| seen.components.runs(Program::Kubelet));
    let own = nodes.find(|one| has_kubelet && one.has_address(node.address) && one.ready == Ready::Yes);
    let (write, secrets, kubelet) = tokio::join!(
        async { if has_dry_run { failure(api.dry_run_write().await) } else { None } },
        api.raw("/api/v1/secrets?limit=5"),
        async { failure(api.raw(&format!("/api/v1/nodes/{}/proxy/healthz", own?.name)).await) },
    );
    let found = |code, severity, what: String, why: &str, fix: &str| Finding {
        code,
        severity,
        ..Finding::block(Some(&node.name), what, why, fix)
    };
    let write = write.map(|why| {
        found(
            Code::ApiWritesFail,
            Severity::Block,
            tr!("its apiserver fails a dry-run write: {why}", why),
            trs!("Nothing can be created through this apiserver."),
            trs!("banister does not know the cause. Search the apiserver's log for this message."),
        )
    });
    let served = observed.host(&node.name).and_then(|seen| seen.kube.as_ref()?.apiserver.as_ref()?.cert.as_ref().ok());
    if let Err(error @ (KubeError::Tls { .. } | KubeError::Refused { status: 401, .. })) = &secrets
        && served.is_some_and(|cert| cert.sans.contains(&crate::pki::San::Ip(node.address)))
    {
        let why = trs!("Clients and nodes that use this master cannot reach the API.");
        let fix = trs!("Read the log of this apiserver. It may still use certificates that have been replaced.");
        return vec![found(Code::ApiNoAnswer, Severity::Warn, clean::line(&error.to_string()), why, fix)];
    }
    let secrets = failure(secrets).map(|why| {
        found(
            Code::ApiSecretsUnreadable,
            Severity::Warn,
            tr!("its apiserver cannot read Secrets: {why}", why),
            trs!("Pods that mount a Secret cannot start."),
            trs!("Add the key that encrypted them to its encryption configuration, from another master or a backup. Then restart the apiserver."),
        )
    });
    let kubelet = kubelet.map(|why| {
        found(
            Code::ApiKubeletUnreachable,
            Severity::Warn,
            tr!("its apiserver cannot reach its kubelet: {why}", why),
            trs!("`kubectl logs` and `kubectl exec` fail for pods on this master."),
            trs!("Check port 10250, the addresses of the Node, and whether kubelet's certificate request is approved."),
        )
    });
    [write, secrets, kubelet].into_iter().flatten().collect()
}

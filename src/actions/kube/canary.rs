//! Creates a Deployment with one pod, follows that pod until its log can be read, and deletes both again.

use std::{
    sync::{Arc, OnceLock},
    time::Duration,
};

use serde_json::{Value, json};

use super::kubectl::shown;
use crate::{
    actions::{
        Action, ActionContext, ActionError, Shown, fail,
        wait::{Check, Timer, poll},
    },
    guard::Impact,
    inspect::function::{PodSeen, quote},
    lang::listed,
    remote::{
        clean,
        kube::{ApiAt, KubeApi, KubeError, KubeLook, bytes, list},
        short::word,
    },
};

/// The name is fixed, so that a later run finds what a killed one has left.
const NAME: &str = "banister-canary";
const DEPLOYMENTS: &str = "/apis/apps/v1/namespaces/kube-system/deployments";
const REPLICA_SETS: &str = "/apis/apps/v1/namespaces/kube-system/replicasets?labelSelector=app%3Dbanister-canary";
const PODS: &str = "/api/v1/namespaces/kube-system/pods?labelSelector=app%3Dbanister-canary";

pub const MASTER_TAINTS: [&str; 2] = ["node-role.kubernetes.io/control-plane", "node-role.kubernetes.io/master"];

/// The API's words for a refusal by a webhook, an admission policy, Pod Security, a quota, a LimitRange, RBAC or a full etcd.
const DENIALS: [&str; 4] = ["denied the request", "denied request", "is forbidden", "database space exceeded"];

const STARTS: Duration = Duration::from_secs(90);
const ENDS: Duration = Duration::from_secs(30);
const PAUSE: Duration = Duration::from_millis(400);

/// The Nodes that may run the pod, and the image that they have.
#[derive(Debug, Clone)]
pub struct CanaryPlace {
    pub nodes: Vec<String>,
    pub image: String,
}

#[derive(Debug, Clone)]
pub enum CanaryResult {
    Passed(String),
    /// Holds the reason.
    NotTested(String),
}

impl CanaryPlace {
    /// It satisfies the restricted Pod Security level, and requests nothing, so that it preempts no other pod.
    fn deployment(&self) -> Value {
        let labels = json!({ "app": NAME });
        let term = |node| json!({ "matchFields": [{ "key": "metadata.name", "operator": "In", "values": [node] }] });
        let terms: Vec<_> = self.nodes.iter().map(term).collect();
        let container = json!({
            "name": "canary", "image": self.image, "imagePullPolicy": "Never",
            "resources": { "requests": { "cpu": "0", "memory": "0" }, "limits": { "cpu": "500m", "memory": "64Mi" } },
            "securityContext": { "allowPrivilegeEscalation": false, "capabilities": { "drop": ["ALL"] } },
        });
        // A node is tested before its maintenance ends.
        let tolerated = MASTER_TAINTS.into_iter().chain(["node.kubernetes.io/unschedulable"]);
        let pod = json!({
            "containers": [container],
            "automountServiceAccountToken": false,
            "terminationGracePeriodSeconds": 0,
            "securityContext": { "runAsNonRoot": true, "runAsUser": 65535, "seccompProfile": { "type": "RuntimeDefault" } },
            "tolerations": tolerated.map(|key| json!({ "key": key, "operator": "Exists" })).collect::<Value>(),
            "affinity": { "nodeAffinity": { "requiredDuringSchedulingIgnoredDuringExecution": { "nodeSelectorTerms": terms } } },
        });
        json!({
            "apiVersion": "apps/v1", "kind": "Deployment", "metadata": { "name": NAME, "labels": labels },
            "spec": { "replicas": 1, "selector": { "matchLabels": labels }, "template": { "metadata": { "labels": labels }, "spec": pod } },
        })
    }
}

pub async fn canary_exists(api: &KubeLook) -> Result<bool, KubeError> {
    Ok(api.find(&format!("{DEPLOYMENTS}/{NAME}")).await?.is_some() || pod(api).await?.is_some())
}

async fn pod(api: &KubeLook) -> Result<Option<PodSeen>, KubeError> {
    Ok(list(&api.get(PODS).await?["items"]).next().cloned().map(PodSeen))
}

async fn creation_failure(api: &KubeLook) -> Result<Option<String>, KubeError> {
    let deployment = api.get(&format!("{DEPLOYMENTS}/{NAME}")).await?;
    let mut conditions = list(&deployment["status"]["conditions"]);
    let failure = conditions.find(|one| one["type"] == "ReplicaFailure" || one["reason"] == "ReplicaSetCreateError");
    Ok(failure.and_then(|one| one["message"].as_str()).map(quote))
}

fn is_denial(message: &str) -> bool {
    DENIALS.iter().any(|words| message.contains(words))
}

/// How far the pod has got.
enum Stage {
    NotCreated,
    /// The API has refused its ReplicaSet or the pod itself. Holds the message.
    Rejected(String),
    NotScheduled(PodSeen),
    NotStarted(PodSeen),
    NoAddress(PodSeen),
    NoLog(PodSeen, String),
    Passed(PodSeen),
}

impl Stage {
    async fn read(api: &KubeLook) -> Result<Self, KubeError> {
        let Some(pod) = pod(api).await? else {
            let failure = creation_failure(api).await?;
            return Ok(failure.filter(|why| is_denial(why)).map_or(Self::NotCreated, Self::Rejected));
        };
        let status = &pod.0["status"];
        Ok(if pod.node().is_empty() {
            Self::NotScheduled(pod)
        } else if !pod.is_ready() {
            Self::NotStarted(pod)
        } else if !status["podIP"].is_string() || status["podIP"] == status["hostIP"] {
            Self::NoAddress(pod)
        } else {
            match api.raw(&pod.log_path()).await {
                Ok(Some(_)) => Self::Passed(pod),
                Ok(None) => Self::NoLog(pod, "404".into()),
                Err(KubeError::Refused { message, .. }) => Self::NoLog(pod, message),
                Err(error) => Self::NoLog(pod, error.to_string()),
            }
        })
    }

    fn text(&self) -> String {
        match self {
            Self::NotCreated => tr!("the controller-manager has not created the test pod"),
            Self::Rejected(_) => tr!("the API has rejected the test pod"),
            Self::NotScheduled(_) => tr!("the test pod was not scheduled"),
            Self::NotStarted(pod) => tr!("the test pod has not started on {node}", node = pod.node()),
            Self::NoAddress(pod) => tr!("the test pod on {node} has no address in the pod network", node = pod.node()),
            Self::NoLog(pod, why) => {
                tr!("the log of the test pod on {node} cannot be read: {why}", node = pod.node(), why)
            }
            Self::Passed(pod) => tr!(
                "a test pod was created, scheduled and started on {node} with the address {address}, and its log was read",
                node = pod.node(),
                address = clean::line(pod.0["status"]["podIP"].as_str().unwrap_or_default())
            ),
        }
    }

    /// Judges the stage at which the wait has ended.
    async fn conclude(self, api: &KubeLook) -> Result<CanaryResult, ActionError> {
        let evidence = match &self {
            Self::Passed(_) => return Ok(CanaryResult::Passed(self.text())),
            Self::NotCreated => creation_failure(api).await?,
            Self::Rejected(why) => Some(why.clone()),
            Self::NotScheduled(pod) | Self::NotStarted(pod) => Some(pod.trouble(api).await),
            Self::NoAddress(_) | Self::NoLog(..) => None,
        };
        match evidence {
            // Neither full nodes nor a missing image say anything about the cluster.
            Some(why) if why.contains("Too many pods") || why.starts_with("ErrImageNeverPull") => {
                Ok(CanaryResult::NotTested(why))
            }
            Some(why) => fail(format!("{}: {why}", self.text())),
            None => fail(self.text()),
        }
    }
}

#[derive(Debug)]
pub struct RunCanary {
    pub at: ApiAt,
    pub place: CanaryPlace,
    /// Whether a refusal by an admission policy or a quota only means that nothing was tested.
    pub accepts_denial: bool,
    pub result: Arc<OnceLock<CanaryResult>>,
}

impl RunCanary {
    async fn test(&self, cx: &ActionContext, api: &KubeApi) -> Result<CanaryResult, ActionError> {
        if let Err(error) = api.post(DEPLOYMENTS, &bytes(&self.place.deployment())).await {
            return fail(tr!("the Deployment of the test pod was not created: {error}", error));
        }
        let waited = poll(cx, Timer::start(STARTS, PAUSE), || async {
            Ok(match Stage::read(api).await {
                Ok(stage @ (Stage::Passed(_) | Stage::Rejected(_))) => Check::Done(stage),
                Ok(stage) => Check::NotYet(stage.text()),
                Err(error) => Check::NotYet(error.to_string()),
            })
        });
        let stage = match waited.await {
            Err(ActionError::NotVerified(_)) => Stage::read(api).await?,
            other => other?,
        };
        stage.conclude(api).await
    }
}

impl Action for RunCanary {
    fn impacts(&self) -> Vec<Impact> {
        Vec::new()
    }

    fn shown(&self) -> Shown {
        let CanaryPlace { nodes, image } = &self.place;
        let title = tr!(
            "start a test pod with the image {image} on one of {nodes}, and delete it",
            image,
            nodes = listed(nodes)
        );
        let commands = |create| {
            let waits = format!("-n kube-system rollout status deployment {NAME} --timeout {}s", STARTS.as_secs());
            [create, waits, format!("-n kube-system logs deployment/{NAME}"), DeleteCanary::arguments()]
        };
        let exact = format!("-n kube-system create -f - <<< {}", word(&self.place.deployment().to_string()));
        let brief = format!("-n kube-system create deployment {NAME} --image {}", word(image));
        Shown {
            short: shown(&self.at, String::new(), commands(brief)).short,
            ..shown(&self.at, title, commands(exact))
        }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let api = cx.api(&self.at).await?;
        let delete = DeleteCanary { at: self.at.clone() };
        if canary_exists(&api).await? {
            delete.run(cx).await?;
        }
        let result = match self.test(cx, &api).await {
            Err(ActionError::NotVerified(why)) if self.accepts_denial && is_denial(&why) => {
                Ok(CanaryResult::NotTested(why))
            }
            result => result,
        };
        // The run that has taken over the lock may have started its own.
        let deleted = if matches!(result, Err(ActionError::Lock(_))) { Ok(()) } else { delete.run(cx).await };
        match (result, deleted) {
            (Ok(result), Ok(())) => {
                self.result.get_or_init(|| result);
                Ok(())
            }
            (Err(failed), Err(left)) => fail(format!("{failed}; {left}")),
            (Err(error), _) | (_, Err(error)) => Err(error),
        }
    }
}

#[derive(Debug)]
pub struct DeleteCanary {
    pub at: ApiAt,
}

impl DeleteCanary {
    fn arguments() -> String {
        format!("-n kube-system delete deployment,replicaset,pod -l app={NAME}")
    }

    /// It does not rely on the garbage collector, which is part of the controller-manager. Returns whether all is gone.
    async fn delete_all(api: &KubeApi) -> Result<bool, KubeError> {
        if !canary_exists(api).await? {
            return Ok(true);
        }
        for path in [format!("{DEPLOYMENTS}/{NAME}").as_str(), REPLICA_SETS, PODS] {
            api.delete(path).await?;
        }
        Ok(!canary_exists(api).await?)
    }
}

impl Action for DeleteCanary {
    fn impacts(&self) -> Vec<Impact> {
        Vec::new()
    }

    fn shown(&self) -> Shown {
        shown(&self.at, tr!("delete the test pod"), [Self::arguments()])
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let api = cx.api(&self.at).await?;
        let waited = poll(cx, Timer::start(ENDS, PAUSE), || async {
            Ok(match Self::delete_all(&api).await {
                Ok(is_gone) => Check::unless((!is_gone).then(|| tr!("the test pod still exists"))),
                Err(error) => Check::NotYet(error.to_string()),
            })
        });
        match waited.await {
            Err(ActionError::NotVerified(why)) => fail(tr!(
                "the test pod may be left: {why}. Delete it with `kubectl {arguments}`",
                why,
                arguments = Self::arguments()
            )),
            other => other,
        }
    }
}

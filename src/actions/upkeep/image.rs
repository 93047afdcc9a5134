//! Gives the first container of a workload a different image, and keeps everything else.

use std::time::Duration;

use serde_json::json;

use crate::{
    actions::{
        Action, ActionContext, ActionError, Shown,
        kube::kubectl::shown,
        wait::{Check, Timer, poll},
    },
    guard::Impact,
    remote::{
        kube::{ApiAt, Object, bytes},
        script::shell::q,
    },
};

#[derive(Debug, Clone)]
pub struct SetImage {
    pub at: ApiAt,
    pub object: Object,
    pub image: String,
}

impl Action for SetImage {
    fn impacts(&self) -> Vec<Impact> {
        vec![Impact::ChangesObject { at: self.at.clone(), object: self.object.path() }]
    }

    fn shown(&self) -> Shown {
        let Object { kind, namespace, name } = &self.object;
        let command = format!("-n {namespace} set image {kind}/{name} {name}={}", q(&self.image));
        shown(&self.at, tr!("give {name} the image {image}", name, image = self.image), [command])
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let (api, path) = (cx.api(&self.at).await?, self.object.path());
        poll(cx, Timer::start(Duration::from_secs(30), Duration::from_millis(200)), || async {
            let live = api.get(&path).await?;
            let mut containers = live["spec"]["template"]["spec"]["containers"].clone();
            if let Some(first) = containers.get_mut(0) {
                first["image"] = self.image.as_str().into();
            }
            let metadata = json!({ "resourceVersion": live["metadata"]["resourceVersion"] });
            let patch =
                json!({ "metadata": metadata, "spec": { "template": { "spec": { "containers": containers } } } });
            match api.merge(&path, &bytes(&patch)).await {
                Err(error) if error.is_conflict() || error.outcome_unknown() => Ok(Check::NotYet(error.to_string())),
                result => Ok(Check::Done(result.map(drop)?)),
            }
        })
        .await
    }
}

//! Restarts a container of a static pod that banister knows nothing else about, such as kube-vip.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::{
    Action, ActionContext, ActionError, ShortCommand, Shown,
    conditions::check_health,
    crashes::{Watched, watching},
    run::run_op,
    wait::{Check, Timer, poll},
};
use crate::{
    cluster::HostName,
    guard::Impact,
    inspect::outage::Subject,
    remote::{
        Do,
        kube::ApiAt,
        script::{holders::PodContainer, pod_log::StaticContainer},
    },
};

/// kubelet waits up to 5 min before it starts a container that has often ended.
const NEW_CONTAINER: Duration = Duration::from_mins(6);

/// Time that the new container must run. One that cannot use its files ends at once.
const STAYS: Duration = Duration::from_secs(3);

/// Ends the container, and waits until kubelet has started a new one that keeps running. Run logs have it in this form.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RestartInPod {
    pub host: String,
    pub container: PodContainer,
    /// The apiserver on this host can depend on the pod, so it must be healthy before the next host.
    pub api: Option<ApiAt>,
}

impl RestartInPod {
    pub(super) fn op(&self) -> Do {
        Do::EndContainer { container: self.container.clone() }
    }

    /// ID and start time of its processes, the oldest first.
    pub(super) async fn processes(&self, cx: &ActionContext) -> Result<Vec<(u32, u64)>, ActionError> {
        let all = cx.reader().on(&HostName::new(&self.host)).holders(Vec::new()).await?;
        Ok(all.iter().filter(|p| p.container.as_ref() == Some(&self.container)).map(|p| (p.pid, p.start)).collect())
    }

    fn watched(&self) -> Watched {
        let PodContainer { namespace, pod, name } = self.container.clone();
        // kubelet has appended the name of the node. The logs are found by any prefix that ends before a dash.
        let pod = pod.rsplit_once('-').map_or(pod.as_str(), |(prefix, _)| prefix).to_owned();
        let subject = Subject::Pod(StaticContainer { namespace, pod, container: name });
        Watched { host: HostName::new(&self.host), subject }
    }

    async fn check_new(&self, cx: &ActionContext, old: &[(u32, u64)]) -> Result<Check, ActionError> {
        if let Some(new) = self.processes(cx).await?.first().filter(|process| !old.contains(process)) {
            tokio::time::sleep(STAYS).await;
            if self.processes(cx).await?.contains(new) {
                return Ok(Check::Done(()));
            }
        }
        let PodContainer { pod, name, .. } = &self.container;
        Ok(Check::NotYet(tr!("{host}: pod {pod} has no new, stable container {name}", host = self.host, pod, name)))
    }
}

impl Action for RestartInPod {
    fn impacts(&self) -> Vec<Impact> {
        Impact::of(&HostName::new(&self.host), [self.op()])
    }

    fn shown(&self) -> Shown {
        Shown {
            host: Some(HostName::new(&self.host)),
            title: tr!("{action}, then wait until kubelet has started a new one", action = self.op().summary()),
            commands: self.op().script(),
            short: ShortCommand::of(&HostName::new(&self.host), [self.op()]),
        }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let old = self.processes(cx).await?;
        // It reads the files at its next start.
        if old.is_empty() {
            return Ok(());
        }
        run_op(cx, &HostName::new(&self.host), &self.op().into()).await?;
        let timer = Timer::start(NEW_CONTAINER, Duration::from_secs(1));
        watching(cx, &[self.watched()], poll(cx, timer, || self.check_new(cx, &old))).await?;
        let Some(api) = &self.api else { return Ok(()) };
        let healthy = poll(cx, timer, || async {
            let health = check_health(&cx.reader(), api).await;
            Ok(Check::unless(health.err().map(|why| why.to_string())))
        });
        watching(cx, &[self.watched(), Watched::apiserver(api)], Box::pin(healthy)).await
    }
}

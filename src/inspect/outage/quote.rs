//! The line that explains why a step has waited in vain for kubelet, or for one of its static pods.

use super::{LogLine, line::KubeletSays};
use crate::{
    cluster::{HostName, KubeLayout},
    inspect::Manifests,
    remote::{Reader, script::processes::Program},
};

/// kubelet writes many lines without the API.
const JOURNAL: u32 = 1500;

/// `None` if the logs have no error, or cannot be read.
pub async fn last_error(remote: &Reader, host: &HostName, kube: &KubeLayout, program: Program) -> Option<LogLine> {
    let journal = remote.on(host).unit_log(&kube.kubelet_unit(), JOURNAL).await.ok()?;
    let kubelet = remote.on(host).unit(&kube.kubelet_unit()).await.ok()?;
    if kubelet.active != "active" {
        return LogLine::in_failed_unit(&journal);
    }
    if program == Program::Kubelet {
        return LogLine::in_running_unit(&journal);
    }
    let manifests = Manifests::read(remote, host, &kube.manifests).await.ok()?;
    let (manifest, pod) = manifests.of(program)?;
    let log = remote.on(host).pod_log(&pod.main_container(), true).await.unwrap_or_default();
    let own = log.logs.iter().filter_map(|log| LogLine::in_container(log)).min_by_key(|line| !line.is_fatal);
    let said = KubeletSays::about(&pod.name, &manifest, &journal);
    // kubelet's error can be from before the container could start.
    if log.is_running || said.backs_off { own.or(said.error) } else { said.error.or(own) }
}

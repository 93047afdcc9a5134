//! The line that explains why a step has waited in vain for a unit or a static pod.

use super::{
    LogLine,
    failures::unit_of,
    line::{CANNOT_RUN, KubeletSays},
};
use crate::{
    cluster::{HostName, Layout},
    inspect::Manifests,
    remote::{Reader, script::processes::Program},
};

/// kubelet writes many lines without the API.
pub(super) const JOURNAL: u32 = 1500;

/// `None` if the logs have no error, or cannot be read.
pub async fn last_error(remote: &Reader, host: &HostName, layout: &Layout, program: Program) -> Option<LogLine> {
    let manifests = Manifests::read(remote, host, &layout.kube.manifests).await.ok()?;
    let pod = manifests.of(program);
    let unit = unit_of(layout, if pod.is_some() { Program::Kubelet } else { program });
    let journal = remote.on(host).unit_log(&unit, JOURNAL).await.ok()?;
    if remote.on(host).unit(&unit).await.ok()?.active != "active" {
        return LogLine::in_failed_unit(&journal);
    }
    let Some((manifest, pod)) = pod else { return LogLine::in_running_unit(&journal) };
    let log = remote.on(host).pod_log(&pod.main_container(), true).await.unwrap_or_default();
    let own = log.logs.iter().filter_map(|log| LogLine::in_container(log)).min_by_key(|line| !line.is_fatal);
    let said = KubeletSays::about(&pod.name, &manifest, &journal);
    // The log of a container that never ran is empty, so its errors are those of the previous one.
    let never_ran = !log.is_running && said.error.as_ref().is_some_and(|error| error.text.starts_with(CANNOT_RUN));
    let own = own.filter(|line| line.is_fatal || !never_ran);
    // kubelet's error can be from before the container could start.
    if log.is_running || said.backs_off { own.or(said.error) } else { said.error.or(own) }
}

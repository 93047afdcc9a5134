//! Up to Kubernetes 1.34, a kubelet that restarts reports its pods with readiness probes as not Ready for a few seconds.

use std::time::Duration;

use serde_json::Value;

use super::objects::rfc3339;
use crate::{cluster::HostName, practice::world::World, remote::etcd::Version};

/// The time from the start of kubelet to its first report of the pods, and to the end of their probes.
const REPORTS: Duration = Duration::from_secs(3);
const PROBED: Duration = Duration::from_secs(8);

/// The simulated time since an old kubelet has restarted.
fn since_restart(world: &World, host: &HostName) -> Option<Duration> {
    let kubelet = world.kube.kubelets.get(host).filter(|_| world.kube.previous_kubelets.contains_key(host))?;
    (Version::parse(&kubelet.version)? < Version(1, 35, 0)).then(|| world.clock.now().saturating_sub(kubelet.since))
}

/// Whether the kubelet of a host has yet to report its pods as Ready again.
pub fn is_recovering(world: &World, host: &HostName) -> bool {
    since_restart(world, host).is_some_and(|time| time < PROBED)
}

/// Gives a pod the Ready condition that results from the last restart of its kubelet.
pub(super) fn apply(world: &World, etcd: u64, pod: &mut Value) -> Option<()> {
    let containers = pod["spec"]["containers"].as_array()?;
    containers.iter().find(|container| container["readinessProbe"].is_object())?;
    let host = &world.kube.stores.get(&etcd)?.nodes.get(pod["spec"]["nodeName"].as_str()?)?.host;
    let elapsed = since_restart(world, host);
    let current = world.kube.kubelets.get(host).map(|kubelet| kubelet.since);
    let previous = world.kube.previous_kubelets.get(host).copied();
    let reporter_started = current.filter(|_| elapsed >= Some(REPORTS)).or(previous).or(current)?;
    let conditions = pod["status"]["conditions"].as_array_mut()?;
    let ready = conditions.iter_mut().find(|condition| condition["type"] == "Ready")?;
    if elapsed.is_some_and(|time| (REPORTS..PROBED).contains(&time)) {
        ready["status"] = "False".into();
    }
    let since = world.hosts.get(host)?.clock.started_at(reporter_started.as_secs() * 100);
    ready["lastTransitionTime"] = rfc3339(since.as_second()).into();
    Some(())
}

//! Advises waiting for a host that is down only because `banister reboot` is rebooting it.

use std::{collections::HashSet, sync::Arc};

use futures::StreamExt as _;

use super::Job;
use crate::{
    cluster::{HostName, Node, Role},
    inspect::{Checked, Finding, NodeSeen, Severity, side_by_side},
    remote::{Reader, op::BootQuestion},
};

/// The seconds after its shutdown in which a host can still be starting its components.
const TAKES: i64 = 15 * 60;

impl Checked {
    /// The name of a failing host that may be rebooting. Its Node tells that if it is among the `held` ones. Without the API, or
    /// without a Node, the host's own record of its last shutdown does.
    async fn if_rebooting(&self, host: &Node, held: &[&NodeSeen], remote: &Reader) -> Option<HostName> {
        if held.iter().any(|node| node.has_address(host.address) || node.name == self.cluster.node_name(host)) {
            return Some(host.name.clone());
        }
        let seen =
            self.observed.host(&host.name).filter(|_| self.observed.nodes.is_err() || host.role == Role::Etcd)?;
        let shut_down = remote.on(&host.name).boot(BootQuestion::default()).await.ok()?.shut_down?;
        (seen.now() - shut_down < TAKES).then(|| host.name.clone())
    }

    /// Puts that advice before the fix of each such host's findings. A repair or a replacement would fight the reboot.
    pub async fn advise_waiting_for_reboots(&mut self, remote: &Reader) {
        let nodes = self.observed.nodes.iter().flat_map(|seen| &seen.nodes);
        let held: Vec<_> = nodes.filter(|node| node.maintenance == Some(Job::Reboot)).collect();
        let is_failing = |host: &&Node| self.observed.host(&host.name).is_none_or(|seen| !seen.outages.is_empty());
        let failing = self.cluster.hosts().filter(is_failing);
        let asked: Vec<_> = failing.map(|host| self.if_rebooting(host, &held, remote)).collect();
        let rebooting: HashSet<_> = side_by_side(asked).filter_map(std::future::ready).collect().await;
        if rebooting.is_empty() {
            return;
        }
        let is_rebooting = |finding: &Finding| finding.host.as_ref().is_some_and(|host| rebooting.contains(host));
        let findings = Arc::make_mut(&mut self.observed).findings.iter_mut();
        for finding in findings.filter(|finding| finding.severity > Severity::Info && is_rebooting(finding)) {
            finding.fix = tr!(
                "`banister reboot` was working on this host, so it may still be rebooting. Repeat the command in a minute. If the problem remains: {fix}",
                fix = finding.fix
            );
        }
    }
}

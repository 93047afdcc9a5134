//! Advises waiting for a host that is down only because `banister reboot` is rebooting it.

use std::{collections::HashSet, sync::Arc};

use futures::StreamExt as _;

use super::Job;
use crate::{
    cluster::{HostName, Node},
    inspect::{Checked, Code, Finding, Severity, side_by_side},
    remote::{Reader, op::BootQuestion},
};

/// The seconds after its shutdown in which a host can still be starting its components.
const TAKES: i64 = 15 * 60;

impl Checked {
    /// The name of a host that may be rebooting. Its Node tells that, or else the host's own record of its last shutdown.
    async fn if_rebooting(&self, host: &Node, remote: &Reader) -> Option<HostName> {
        let mut nodes = self.observed.nodes.iter().flat_map(|seen| &seen.nodes);
        let name = self.cluster.node_name(host);
        if let Some(node) = nodes.find(|node| node.has_address(host.address) || node.name == name) {
            return (node.maintenance == Some(Job::Reboot)).then(|| host.name.clone());
        }
        let seen = self.observed.host(&host.name).filter(|seen| !seen.outages.is_empty())?;
        let shut_down = remote.on(&host.name).boot(BootQuestion::default()).await.ok()?.shut_down?;
        (seen.now() - shut_down < TAKES).then(|| host.name.clone())
    }

    /// Puts that advice before the fix of each such host's findings. A repair or a replacement would fight the reboot.
    pub async fn advise_waiting_for_reboots(&mut self, remote: &Reader) {
        let is_outage = |finding: &Finding| finding.severity == Severity::Block || finding.code == Code::HostNoAnswer;
        let outages = self.observed.findings.iter().filter(|finding| is_outage(finding));
        let failing: HashSet<_> = outages.filter_map(|finding| finding.host.as_ref()).collect();
        let hosts = self.cluster.hosts().filter(|host| failing.contains(&host.name));
        let asked: Vec<_> = hosts.map(|host| self.if_rebooting(host, remote)).collect();
        let rebooting: HashSet<_> = side_by_side(asked).filter_map(std::future::ready).collect().await;
        if rebooting.is_empty() {
            return;
        }
        let is_rebooting = |finding: &Finding| finding.host.as_ref().is_some_and(|host| rebooting.contains(host));
        let findings = Arc::make_mut(&mut self.observed).findings.iter_mut();
        for finding in findings.filter(|finding| is_rebooting(finding) && is_outage(finding)) {
            finding.fix = tr!(
                "`banister reboot` was working on this host, so it may still be rebooting. Repeat the command in a minute. If the problem remains: {fix}",
                fix = finding.fix
            );
        }
    }
}

//! Which findings mean that the cluster does not work.

use std::collections::HashSet;

use crate::{
    cluster::Role,
    inspect::{Checked, Code, Finding, Remedy, Severity, Subject},
};

/// The symptoms that can pass by themselves once their cause is gone.
const SYMPTOMS: [Code; 15] = [
    Code::CniConfig,
    Code::ApiServiceDown,
    Code::EtcdNoAnswer,
    Code::EtcdNoQuorum,
    Code::EtcdNoLeader,
    Code::EtcdMemberDown,
    Code::EtcdMemberUnhealthy,
    Code::ApiNoAnswer,
    Code::ApiWritesFail,
    Code::ApiSecretsUnreadable,
    Code::KubeadmSettings,
    Code::NodeNotReady,
    Code::NodeMissing,
    Code::HostPodsFail,
    Code::VirtualIpLost,
];

/// The other warnings that describe a fault, and not a risk.
const FAULTS: [Code; 14] = [
    Code::HostAddressChanged,
    Code::NodeRoleMissing,
    Code::KubeadmAdmins,
    Code::HostNoAnswer,
    Code::HostReadOnly,
    Code::EtcdMemberLost,
    Code::EtcdUnitDisabled,
    Code::UnitDisabled,
    Code::SettingWrong,
    Code::CniPluginMissing,
    Code::ApiWebhookDown,
    Code::ApiNameUnresolved,
    Code::NodeNameChanged,
    Code::RestoreUnfinished,
];

pub fn may_pass(finding: &Finding) -> bool {
    let is_of_function = Code::OF_FUNCTION.contains(&finding.code)
        && !matches!(
            finding.code,
            Code::ComponentForbidden | Code::ObjectMissing | Code::NodeNoForwarding | Code::PodsRejected
        );
    // A load can end, and a load balancer can still be waiting for a backend that has just started.
    matches!(finding.code, Code::HostStarved | Code::ComponentStarved | Code::ConnectionBroken)
        || is_of_function
        || SYMPTOMS.contains(&finding.code)
        || Code::OUTAGES.contains(&finding.code)
}

/// What a warning can lead to, the worst first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Consequence {
    /// Something is broken already.
    Fault,
    /// Time alone, or a single failure, stops the cluster or loses its data.
    Outage,
    Other,
    /// The cluster works the same with it.
    Untidy,
}

fn consequence(code: Code) -> Consequence {
    match code {
        Code::ApiOneMaster
        | Code::ApiClientsOneMaster
        | Code::ApiserverOneEtcd
        | Code::VirtualIpLastHolder
        | Code::BalancerDown
        | Code::BalancerMasterMissing
        | Code::CertExpiresSoon
        | Code::EtcdDatabaseFull
        | Code::EtcdForceNewCluster
        | Code::HostSpace
        | Code::HostFirewallAtBoot
        | Code::CaKeyLost
        | Code::BackupNone
        | Code::BackupOld
        | Code::BackupOutdated
        | Code::BackupUploadFailed => Consequence::Outage,
        Code::HostMachineIdShared
        | Code::HostNameShared
        | Code::HostKernel
        | Code::HostDrift
        | Code::VersionUntested
        | Code::ClusterOldEntry
        | Code::NodeNotInFile => Consequence::Untidy,
        _ => Consequence::Other,
    }
}

impl Checked {
    /// Orders the warnings by their consequences. Blockers keep their order, in which causes come first.
    pub fn order_by_consequence(&mut self) {
        let faults: HashSet<_> = problems(self).into_iter().map(|one| (one.code, one.host.clone())).collect();
        let findings = &mut std::sync::Arc::make_mut(&mut self.observed).findings;
        findings.sort_by_cached_key(|one| {
            let is_fault = one.severity != Severity::Warn || faults.contains(&(one.code, one.host.clone()));
            (std::cmp::Reverse(one.severity), if is_fault { Consequence::Fault } else { consequence(one.code) })
        });
    }
}

/// The findings that keep a repair from succeeding. Hosts that the cluster file adds or removes do not count.
pub fn problems(Checked { cluster, observed, .. }: &Checked) -> Vec<&Finding> {
    let is_problem = |finding: &&Finding| {
        let role = finding.host.as_ref().and_then(|host| Some(cluster.node(host)?.role));
        let seen = finding.host.as_ref().and_then(|host| observed.host(host));
        let is_needed =
            matches!((&finding.subject, seen), (Some(Subject::File(path)), Some(seen)) if seen.verifies(path));
        match finding.code {
            Code::EtcdSplit
            | Code::EtcdMemberLost
            | Code::MasterEmpty
            | Code::RestoreOldMember
            | Code::EtcdDeadVoter => true,
            // It is only a warning while lost masters wait for their removal, as they do after a restore.
            Code::TransitionUnfinished if finding.remedy == Some(Remedy::ExtendCas) => true,
            _ if matches!(role, Some(Role::New | Role::Removed)) || finding.severity == Severity::Info => false,
            _ if !finding.corrections.is_empty() => true,
            _ if finding.is_about_removing_all() => false,
            // No stage corrects a clock, and what a wrong one breaks has its own findings.
            Code::HostClock => false,
            Code::CertRequestPending => !finding.causes.is_empty(),
            Code::ConfigChanged
            | Code::ComponentForbidden
            | Code::ObjectMissing
            | Code::NodeNoForwarding
            | Code::PodsRejected
            | Code::ConnectionFiltered
            | Code::ConnectionProxied => true,
            code if code.is_of_backup() => finding.remedy == Some(Remedy::Restore),
            code => finding.severity == Severity::Block || is_needed || may_pass(finding) || FAULTS.contains(&code),
        }
    };
    observed.findings.iter().filter(is_problem).collect()
}

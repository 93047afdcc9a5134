//! Lists the outages that follow from a verified cause under that cause.

use std::cmp::Reverse;

use super::Code;
use crate::{
    inspect::{
        Finding, Observed, POD_PROGRAMS, Severity,
        outage::{Cause, Outage, State},
    },
    remote::Program,
};

/// A need that is not met, and the programs on its host that cannot work because of it.
pub(super) struct RootCause {
    pub finding: Finding,
    pub stops: Vec<Program>,
}

/// Adds the `unmet` needs to the findings of the other rules. Of equally severe findings, they come first.
pub(super) fn put_causes_first(
    mut others: Vec<Finding>,
    mut unmet: Vec<RootCause>,
    observed: &Observed,
) -> Vec<Finding> {
    unmet.sort_by_key(|cause| Reverse(cause.finding.severity));
    let mut all = Vec::new();
    for cause in unmet {
        let is_here = |other: &Finding| other.host == cause.finding.host;
        others.retain(|other| !is_here(other) || other.code != Code::HostReadOnly || cause.finding.code != other.code);
        let has_moved = |other: &&mut Finding| is_here(other) && other.code == Code::HostAddressChanged;
        match others.iter_mut().find(has_moved) {
            Some(moved) => moved.explain(cause.finding),
            None => all.push(cause.with_effects(&mut others, observed)),
        }
    }
    let mut all = merged(all);
    all.append(&mut others);
    all.sort_by_key(|finding| Reverse(finding.severity));
    all
}

/// Makes one finding of the same faulty file on several hosts.
fn merged(mut causes: Vec<Finding>) -> Vec<Finding> {
    let mut all = Vec::new();
    while !causes.is_empty() {
        let first = causes.remove(0);
        let same: Vec<_> = causes.extract_if(.., |other| first.subject.is_some() && other.what == first.what).collect();
        if same.is_empty() {
            all.push(first);
            continue;
        }
        let hosts = super::view::names([&first].into_iter().chain(&same).filter_map(|one| one.host.as_ref()));
        let mut root =
            Finding { host: None, what: format!("{hosts}: {}", first.what), causes: Vec::new(), ..first.clone() };
        [first].into_iter().chain(same).for_each(|one| root.explain(one));
        all.push(root);
    }
    all
}

impl RootCause {
    /// Returns the finding with its effects, which leave `others`.
    fn with_effects(mut self, others: &mut Vec<Finding>, observed: &Observed) -> Finding {
        let effects: Vec<_> = others.extract_if(.., |other| self.explains(other, observed)).collect();
        for mut effect in effects {
            // The line from the log is the evidence.
            if self.stops.iter().any(|program| effect.is_about_component(program.name())) {
                effect.brief = None;
            }
            self.finding.explain(effect);
        }
        self.finding
    }

    fn explains(&self, other: &Finding, observed: &Observed) -> bool {
        let is_here = other.host.is_none() || other.host == self.finding.host;
        let seen = self.finding.host.as_ref().and_then(|host| observed.host(host));
        let outages = || seen.iter().flat_map(|seen| &seen.outages);
        if other.severity == Severity::Info
            || outages().any(|outage| other.is_about_component(outage.part.name()) && is_independent(outage))
        {
            return false;
        }
        let stops = |program| self.stops.contains(&program);
        let stops_api = stops(Program::Etcd) || stops(Program::Apiserver);
        let all_respond = || observed.hosts.iter().all(|host| host.seen.is_ok());
        match other.code {
            Code::NodeNotReady if stops_api => {
                let api = other.host.as_ref().and_then(|host| observed.host(host)?.api.as_ref());
                is_here
                    || api
                        .zip(seen)
                        .is_some_and(|(api, seen)| api.addresses.iter().any(|at| seen.facts.addresses.contains(at)))
            }
            _ if !is_here => false,
            Code::KubeletDown | Code::NodeNotReady => stops(Program::Kubelet),
            Code::EtcdPodDown | Code::EtcdUnitDown | Code::EtcdMemberDown | Code::EtcdMemberUnhealthy => {
                stops(Program::Etcd)
            }
            Code::EtcdConfigUnreadable | Code::EtcdRestarts | Code::EtcdVersionUnknown => stops(Program::Etcd),
            Code::CertOtherCa | Code::CaKeyMismatch => self.finding.code == Code::CaDiffers,
            Code::HostSpace => self.finding.code == Code::HostSpace,
            Code::EtcdNoAnswer => stops_api && all_respond(),
            Code::EtcdNoQuorum | Code::EtcdNoLeader => stops(Program::Etcd) && all_respond(),
            Code::ApiserverDown => stops_api,
            Code::ApiNoAnswer | Code::KubeadmSettings => stops_api || self.stops.is_empty(),
            Code::ControllerManagerDown => stops_api || stops(Program::ControllerManager),
            Code::SchedulerDown => stops_api || stops(Program::Scheduler),
            Code::MastersDiffer => POD_PROGRAMS
                .into_iter()
                .chain([Program::Kubelet])
                .any(|one| stops(one) && other.is_about_component(one.name())),
            _ => false,
        }
    }
}

/// Whether an outage would last even if all needs were met.
fn is_independent(outage: &Outage) -> bool {
    outage.lacks_manifest()
        || matches!(&outage.state, State::Unit(state) if state == "masked")
        || matches!(outage.cause(), Some(Cause::Flag | Cause::Image | Cause::Swap | Cause::CgroupDriver))
}

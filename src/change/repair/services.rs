//! Decides which components to start or restart.

use std::path::Path;

use super::{Replacement, members::has_bad_data};
use crate::{
    cluster::{HostName, Node, Role},
    inspect::{
        Checked, Code, Component, Finding, HINDRANCES, HostSeen, Modified, Runs, Subject,
        needs::{Damage, NeededFile},
        outage::{Cause, Outage, Part, State},
    },
    remote::{Program, etcd::Member},
};

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kick {
    /// It only has to start at boot.
    Enable,
    /// It has no process, or one that ends by itself.
    Start,
    Restart,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Service {
    pub host: HostName,
    pub program: Program,
    pub runs: Runs,
    pub kick: Kick,
}

struct Host<'a> {
    checked: &'a Checked,
    node: &'a Node,
    seen: &'a HostSeen,
}

/// The hosts on which a start can do no harm.
fn hosts(checked: &Checked) -> impl Iterator<Item = Host<'_>> {
    let Checked { cluster, observed, .. } = checked;
    let dangers =
        [Code::EtcdForceNewCluster, Code::HostAddressChanged, Code::RestoreUnfinished, Code::RestoreOldMember];
    let dangers: Vec<_> = observed.all_findings().filter(|one| dangers.contains(&one.code)).collect();
    let settled = cluster.hosts().filter(move |node| {
        !matches!(node.role, Role::New | Role::Removed)
            && !cluster.unfinished.contains(&node.name)
            && dangers.iter().all(|one| one.host.as_ref().is_some_and(|host| *host != node.name))
    });
    settled.filter_map(|node| Some(Host { checked, node, seen: observed.host(&node.name)? }))
}

/// Whether a component of this host may start, even if that starts its etcd too.
pub(super) fn may_start(checked: &Checked, node: &Node) -> bool {
    let has_etcd_pod = |host: Host<'_>| host.seen.etcd.as_ref().is_some_and(|etcd| etcd.layout.is_pod());
    hosts(checked)
        .find(|host| host.node == node)
        .is_some_and(|host| !has_etcd_pod(host) || !has_bad_data(checked, node))
}

/// What is known to need a start: stopped units, and the readers of `files` that are down or have loaded the faulty file.
pub(super) fn known(checked: &Checked, files: &[Replacement]) -> Vec<Service> {
    let mut all = Vec::new();
    for host in hosts(checked) {
        for (program, outage) in host.outages() {
            let is_stopped = outage.state == State::Parked || outage.state == State::Unit("inactive".into());
            if is_stopped
                || (host.kick_for(outage) == Kick::Start && files.iter().any(|file| host.reads(program, file)))
            {
                all.extend(host.service(program, &outage.runs, Kick::Start, files));
            }
        }
        let runtimes = [Program::Dockerd, Program::Containerd, Program::Crio]
            .into_iter()
            .filter_map(|one| host.seen.components.get(one));
        for component in host.seen.needs.iter().flat_map(|needs| &needs.components).chain(runtimes) {
            let program = component.program;
            let is_disabled = matches!(&component.runs, Runs::Unit(unit) if host.seen.needs.iter().any(|needs| needs.disabled.contains(unit)));
            // Until the files are right, banister may be unable to ask etcd whether it can spare this member.
            let must_reload = program != Program::Etcd && files.iter().any(|file| host.has_loaded(program, file));
            let is_started = all.iter().any(|one| one.host == host.node.name && one.program == program);
            let lacks_node = program == Program::Kubelet && host.roots().any(|one| one.code == Code::NodeMissing);
            let has_stale_mount = matches!(component.runs, Runs::StaticPod(_))
                && host.seen.components.runs(program)
                && files.iter().any(|file| file.lacks_dir && host.reads(program, file));
            // kubelet writes its own credentials, so their age does not tell whether it has loaded them.
            let has_other_ca = program == Program::Kubelet
                && host.roots().any(|one| one.code == Code::CaReplaced)
                && files.iter().any(|file| host.reads(program, file));
            if (must_reload || has_other_ca || has_stale_mount || lacks_node) && !is_started {
                all.extend(host.service(program, &component.runs, Kick::Restart, files));
            }
            if is_disabled {
                all.extend(host.service(program, &component.runs, Kick::Enable, files));
            }
        }
    }
    all
}

/// The components that do not work although no cause is known, or no longer. A restart is the remedy that loses least.
pub(super) fn stuck(checked: &Checked) -> Vec<Service> {
    let mut all = Vec::new();
    for host in hosts(checked) {
        for (program, outage) in host.outages() {
            let is_root =
                host.roots().any(|one| Code::OUTAGES.contains(&one.code) && one.is_about_component(program.name()));
            // No restart ends these.
            let is_lasting = outage.cause() == Some(&Cause::EtcdAuth)
                || (outage.cause() == Some(&Cause::Database) && outage.is(Program::Containerd))
                || (outage.cause() == Some(&Cause::Decryption) && !host.seen.may_be_outdated(program));
            if is_root && !outage.lacks_manifest() && !is_lasting {
                all.extend(host.service(program, &outage.runs, host.kick_for(outage), &[]));
            }
        }
        for finding in host.roots() {
            let program = match finding.code {
                Code::EtcdMemberDown | Code::EtcdMemberUnhealthy | Code::EtcdNoAnswer => Program::Etcd,
                Code::ApiNoAnswer => Program::Apiserver,
                Code::ApiSecretsUnreadable if host.seen.may_be_outdated(Program::Apiserver) => Program::Apiserver,
                // A kubelet that reports the state of its network plugin works.
                Code::NodeNotReady if !host.lacks_network() => Program::Kubelet,
                _ => continue,
            };
            let is_serving = checked.observed.member(&checked.cluster, host.node).is_some_and(Member::in_quorum)
                || (checked.observed.etcd.is_err()
                    && checked.observed.nodes.is_ok()
                    && !host.seen.may_be_outdated(Program::Etcd));
            // If no master responds, the fault can be in banister's own access.
            let has_evidence =
                finding.host.is_some() || host.seen.may_be_outdated(program) || host.outages().next().is_some();
            if let Some(running) = host.seen.components.get(program).filter(|one| one.is_running())
                && has_evidence
                && !(program == Program::Etcd && is_serving)
            {
                all.extend(host.service(program, &running.runs, Kick::Restart, &[]));
            }
        }
    }
    all.retain(|one| !is_hindered(checked, Some(&one.host), one.program));
    all.sort_by_key(|one| (one.host.clone(), one.program));
    all.dedup_by_key(|one| (one.host.clone(), one.program));
    all
}

/// Whether a firewall, a broken connection or starvation keeps a program from working, on this host or else on any. A
/// restart would not help then, and would end the connections that it still has.
pub(super) fn is_hindered(checked: &Checked, host: Option<&HostName>, program: Program) -> bool {
    checked.observed.all_findings().any(|one| {
        HINDRANCES.contains(&one.code)
            && one.is_about_component(program.name())
            && one.host.as_ref().zip(host).is_none_or(|(own, host)| own == host)
    })
}

/// The processes that are older than a file which they read only at their start.
pub(super) fn outdated(checked: &Checked) -> impl Iterator<Item = (&HostName, Program)> {
    hosts(checked).flat_map(|host| outdated_on(host.seen).map(move |one| (&host.node.name, one.program)))
}

/// The restarts of those [`outdated`] processes that can start again.
pub(super) fn reloads(checked: &Checked) -> Vec<Service> {
    let of = |host: Host<'_>| -> Vec<Service> {
        outdated_on(host.seen).filter_map(|one| host.service(one.program, &one.runs, Kick::Restart, &[])).collect()
    };
    hosts(checked).flat_map(of).collect()
}

fn outdated_on(seen: &HostSeen) -> impl Iterator<Item = &Component> {
    let running = seen.components.running().filter(|one| one.program != Program::Etcd);
    running.filter(|one| seen.may_be_outdated(one.program))
}

impl Host<'_> {
    /// The runtime comes first, because kubelet needs it.
    fn outages(&self) -> impl Iterator<Item = (Program, &Outage)> {
        let all = self.seen.outages.iter().rev();
        all.filter_map(|outage| if let Part::Program(program) = outage.part { Some((program, outage)) } else { None })
    }

    /// The findings about this host or the whole cluster that no other finding explains.
    fn roots(&self) -> impl Iterator<Item = &Finding> {
        self.checked.observed.findings.iter().filter(|one| one.host.as_ref().is_none_or(|host| *host == self.node.name))
    }

    fn lacks_network(&self) -> bool {
        let mut nodes = self.checked.observed.nodes.iter().flat_map(|seen| &seen.nodes);
        nodes.any(|one| one.is_of(&self.checked.cluster, self.node, self.seen) && one.lacks_network())
    }

    fn kick_for(&self, outage: &Outage) -> Kick {
        let runs = matches!(outage.part, Part::Program(program) if self.seen.components.runs(program));
        if runs && matches!(outage.state, State::NotReady | State::NoLeader) { Kick::Restart } else { Kick::Start }
    }

    fn needed(&self, program: Program, file: &Replacement) -> Option<&NeededFile> {
        let needed = self.seen.needs.as_ref().filter(|_| file.host == self.node.name)?.files.get(&file.path)?;
        needed.readers.contains(&program).then_some(needed)
    }

    fn is_faulty(&self, path: &Path) -> bool {
        let subject = Some(Subject::File(path.to_owned()));
        self.checked
            .observed
            .all_findings()
            .any(|one| one.subject == subject && one.host.as_ref() == Some(&self.node.name))
    }

    fn reads(&self, program: Program, file: &Replacement) -> bool {
        self.needed(program, file).is_some()
    }

    /// Whether a process may have started after its file became faulty. An older one still has the right content in memory.
    fn has_loaded(&self, program: Program, file: &Replacement) -> bool {
        let running = self.seen.components.get(program).filter(|one| one.is_running());
        let can_be_loaded = |old: &&NeededFile| matches!(old.damage, None | Some(Damage::OtherNode(_)));
        let faulty = self.needed(program, file).filter(can_be_loaded).filter(|_| self.is_faulty(&file.path));
        let both = running.zip(faulty.and_then(NeededFile::existing));
        both.is_some_and(|(component, old)| self.seen.modified_since_start(old, component) != Modified::Yes)
    }

    /// `None` if the component could not start, even with the new `files`, or if its start would do harm.
    fn service(&self, program: Program, runs: &Runs, kick: Kick, files: &[Replacement]) -> Option<Service> {
        let has_etcd_pod = self.seen.etcd.as_ref().is_some_and(|etcd| etcd.layout.is_pod());
        let starts_etcd = program == Program::Etcd
            || (has_etcd_pod && (program == Program::Kubelet || matches!(runs, Runs::StaticPod(_))));
        let needs = self.seen.needs.iter().flat_map(|needs| &needs.files);
        let mut faulty = needs.filter(|(path, file)| file.readers.contains(&program) && self.is_faulty(path));
        let stays_faulty =
            faulty.any(|(path, _)| files.iter().all(|new| new.host != self.node.name || new.path != *path));
        let is_hopeless = self.seen.outages.iter().filter(|one| one.is(program)).any(|one| {
            matches!(&one.state, State::Unit(state) if state == "masked" || state == "not-found")
                || matches!(
                    one.cause(),
                    Some(
                        Cause::Flag
                            | Cause::Image
                            | Cause::Swap
                            | Cause::CgroupDriver
                            | Cause::Expired
                            | Cause::Checkpoint
                            | Cause::CriDisabled
                    )
                )
        });
        let is_managed = matches!(runs, Runs::Unit(_) | Runs::StaticPod(_));
        let is_harmful = starts_etcd && has_bad_data(self.checked, self.node);
        (is_managed && !is_harmful && !stays_faulty && !is_hopeless).then(|| Service {
            host: self.node.name.clone(),
            program,
            runs: runs.clone(),
            kick,
        })
    }
}

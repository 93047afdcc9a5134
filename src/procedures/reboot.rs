//! Reboots hosts: one worker first, then the masters one at a time, then the other workers in batches.

use std::sync::Arc;

use futures::future::BoxFuture;

use super::{
    BackUp, Examination, Procedure, Profile, Reversal, Steps, Upgrade, Workplace,
    configure::{blocked, blocks},
    examination::Decision,
    offer::{Form, Next, Offer, Situation, Verdict, Way},
    transition::{context, decided},
};
use crate::{
    cluster::{BackupName, Cluster, HostName, Node, unknown_host},
    engine::{About, Phase},
    inspect::{Checked, Code, Finding, Severity},
    lang::some_of,
    steps::{
        Ctx,
        upkeep::{
            reboot::{self, MASTER, WORKER, WORKERS},
            round::{self, Begin, Finish, Request, Round},
        },
    },
};

const PREPARE: Phase = Phase::BACKUP.titled(mark!("Prepare"));
const FIRST_WORKER: Phase = Phase::ETCD.titled(mark!("First worker"));
const MASTERS: Phase = Phase::KUBERNETES.titled(mark!("Masters"));
const OTHER_WORKERS: Phase = Phase { number: 4, ..Phase::WORKERS.titled(mark!("Other workers")) };

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Reboot(pub Request);

impl Decision for Round {
    fn steps(self: Arc<Self>, cx: &Ctx, steps: &mut Steps) {
        let schedule = &self.schedule;
        let of = |batches| reboot::Reboot { round: self.clone(), batches };
        steps.phase(PREPARE);
        if !schedule.masters.is_empty() {
            steps.on_cluster(BackUp::default().save(cx));
        }
        steps.on_cluster(Begin(self.clone()));
        let is_held = |host: &Node| schedule.node(host).is_some_and(|node| node.maintenance.is_some());
        // A master that an interrupted run has drained returns to service before anything else is drained.
        let (held, masters): (Vec<_>, Vec<_>) = schedule.masters.iter().partition(|host| is_held(host));
        for master in held {
            steps.on_host_as(&MASTER, master, of(vec![vec![master.clone()]]));
        }
        if let Some(worker) = &schedule.first_worker {
            steps.phase(FIRST_WORKER).on_host_as(&WORKER, worker, of(vec![vec![worker.clone()]]));
        }
        for master in masters {
            steps.phase(MASTERS).on_host_as(&MASTER, master, of(vec![vec![master.clone()]]));
        }
        if !schedule.batches.is_empty() {
            steps.phase(OTHER_WORKERS).on_cluster_as(&WORKERS, of(schedule.batches.clone()));
        }
        steps.on_cluster(Finish(self.clone()));
    }
}

/// Adds the findings of a plan to those of the preflight check. Returns whether the plan may run.
pub(super) fn adopt_findings(checked: &mut Checked, findings: Vec<Finding>) -> bool {
    let is_possible = findings.iter().all(|finding| finding.severity < Severity::Block);
    let all = &mut Arc::make_mut(&mut checked.observed).findings;
    // They recommend the command that is running.
    all.retain(|finding| finding.code != Code::NodeInMaintenance);
    all.splice(0..0, findings);
    is_possible
}

/// The hosts of a range as the wizard prints it: `node01-03`, or `ip-10-0-0-1..3`. All of them must exist.
fn range(word: &str, known: &[HostName]) -> Option<Vec<HostName>> {
    let (first, end) = word.rsplit_once("..").or_else(|| word.rsplit_once('-'))?;
    let stem = first.trim_end_matches(|c: char| c.is_ascii_digit());
    let (start, width) = (first[stem.len()..].parse::<u32>().ok()?, first.len() - stem.len());
    let numbers = (start..=end.parse().ok()?).take(known.len() + 1);
    let hosts: Vec<_> = numbers.map(|number| HostName::new(format!("{stem}{number:0width$}"))).collect();
    (!hosts.is_empty() && hosts.iter().all(|host| known.contains(host))).then_some(hosts)
}

impl Reboot {
    /// Reads host names and ranges that are separated by spaces or commas.
    pub(super) fn of_hosts(typed: &str, known: &[HostName]) -> Result<Self, String> {
        let mut hosts = Vec::new();
        for word in typed.split([' ', ',']).filter(|word| !word.is_empty()) {
            let named = known.iter().find(|host| host.as_str() == word).map(|host| vec![host.clone()]);
            let unknown = || unknown_host(word, &known.iter().map(ToString::to_string).collect::<Vec<_>>());
            hosts.extend(named.or_else(|| range(word, known)).ok_or_else(unknown)?);
        }
        hosts.sort();
        hosts.dedup();
        if hosts.is_empty() {
            return Err(tr!("Enter the names of the hosts, such as: node01 node02"));
        }
        Ok(Self(Request { hosts, ..Request::default() }))
    }

    pub(super) fn with_command(typed: &str) -> Result<Self, String> {
        Ok(Self(Request { command: Some(round::command(typed)?), ..Request::default() }))
    }

    /// A worker that does not reboot cannot prevent the reboot of other hosts.
    fn is_blocked_by(&self, cluster: &Cluster, finding: &Finding) -> bool {
        let is_spared =
            |host: &HostName| cluster.is_worker(host) && !self.0.hosts.is_empty() && !self.0.hosts.contains(host);
        // A reboot would end the timer of an unconfirmed change.
        (blocks(finding) || finding.code == Code::SettingUnconfirmed) && !finding.host.as_ref().is_some_and(is_spared)
    }
}

impl Procedure for Reboot {
    fn profile(&self) -> Profile {
        Profile::new("reboot", trs!("Reboot or upgrade"))
    }

    fn examine<'a>(&'a self, checked: &'a mut Checked, workplace: &'a Workplace) -> BoxFuture<'a, Examination> {
        Box::pin(async move {
            let cluster = checked.cluster.clone();
            let Some(cx) = context(checked, workplace, |finding| self.is_blocked_by(&cluster, finding)) else {
                return Examination::default();
            };
            let mut planned = Box::pin(Round::plan(&cx, &self.0, workplace.now().as_second())).await;
            if let Ok(round) = &mut planned
                && !adopt_findings(checked, std::mem::take(&mut round.schedule.findings))
            {
                return Examination::default();
            }
            let mandate = planned.as_ref().map(|round| round.schedule.mandate()).unwrap_or_default();
            Examination { mandate, ..decided(checked, planned) }
        })
    }

    fn offer(&self, now: &Situation) -> Offer {
        let way = |title, next| Way { title, note: String::new(), next };
        let ask = |form, proposal: &str| Next::Ask { form, proposal: proposal.into() };
        let hosts = now.cluster.hosts().map(|node| node.name.clone()).collect();
        let ways = vec![
            way(trs!("Reboot all hosts"), Next::plan(Self::default())),
            way(trs!("Reboot some hosts"), ask(Form::RebootHosts(hosts), "")),
            way(trs!("Patch and reboot all hosts"), ask(Form::RebootCommand, "apt-get update && apt-get -y upgrade")),
            Upgrade::way(now),
        ];
        let note = tr!("one master at a time");
        Offer {
            title: self.profile().title,
            verdict: blocked(now).unwrap_or(Verdict::Possible { note, next: Next::AskWay(ways) }),
        }
    }

    fn backup_name(&self, _: &Cluster, now: jiff::Timestamp) -> BackupName {
        BackupName { at: now, procedure: self.profile().id.into(), hosts: vec![HostName::new(self.0.digest())] }
    }

    fn headline(&self, _: &Cluster, _: &dyn Fn(&Node) -> bool) -> String {
        if self.0.hosts.is_empty() {
            tr!("Reboot all hosts")
        } else {
            tr!("Reboot {hosts}", hosts = some_of(&self.0.hosts))
        }
    }

    fn result_steps(&self) -> &'static [About] {
        &[round::FINISH]
    }

    fn reversal(&self, _: &Cluster) -> Option<Reversal> {
        Some(Reversal::none(trs!("reboots and patches cannot be rolled back")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_wizard_reads_the_ranges_that_it_prints() {
        let known = ["node01", "node02", "node03", "ip-1-9", "ip-1-10", "m1", "m2", "m1-2"].map(HostName::new);
        let read = |typed| Reboot::of_hosts(typed, &known).map(|reboot| some_of(&reboot.0.hosts));
        assert_eq!(read("node01-03"), read("node01, node02 node03"));
        assert_eq!(read("ip-1-9..10"), read("ip-1-9 ip-1-10"));
        assert_eq!(read("m1-2").unwrap(), "m1-2");
        assert!(read("node02-03").is_ok());
        for wrong in ["node01-04", "node03-01", "node01-4000000000", "node1"] {
            assert!(read(wrong).unwrap_err().contains(wrong));
        }
    }
}

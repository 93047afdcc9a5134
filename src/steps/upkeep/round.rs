//! A round of reboots. The masters note which one is in progress, and each host notes in which round it has last rebooted, so
//! any machine can continue it.

use std::{collections::HashMap, sync::Arc};

use futures::{TryStreamExt as _, future::try_join_all};

use super::Schedule;
use crate::{
    cluster::Role,
    inspect::{Code, Ready, Severity, boot::BootCheck, drain::Job, side_by_side},
    remote::{
        Put,
        op::{BootQuestion, Owner, sha256_hex},
        script::boot::HELD,
    },
    steps::prelude::*,
};

pub const BEGIN: About = About::new("reboot.begin", Risk::Reversible, EtcdNeed::NotNeeded);
pub const FINISH: About = About::new("reboot.finish", Risk::Reversible, EtcdNeed::NotNeeded);

const LONGEST_COMMAND: usize = 8 << 10;

/// After this many seconds, the same command starts a new round, because the reboots of an abandoned one no longer count.
const CONTINUES_FOR: i64 = 7 * 24 * 3600;

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Request {
    /// None means all.
    pub hosts: Vec<HostName>,
    pub command: Option<String>,
    /// The time that a host may take to come back.
    pub patience: Duration,
}

impl Default for Request {
    fn default() -> Self {
        Self { hosts: Vec::new(), command: None, patience: Duration::from_mins(15) }
    }
}

/// Validates the operator's command.
pub fn command(text: &str) -> Result<String, String> {
    if text.trim().is_empty() || text.len() > LONGEST_COMMAND || text.contains(char::is_control) {
        Err(tr!("write one line of at most 8 KiB; put anything longer into a script on the hosts"))
    } else if words(text).any(|word| word == "sudo") {
        Err(tr!(
            "leave out sudo: the command runs as root, and sudo would drop the holds on the packages of Kubernetes"
        ))
    } else if let Some(word) = words(text).find(|word| ["reboot", "shutdown", "poweroff", "halt"].contains(word)) {
        Err(tr!(
            "leave out {word}: banister reboots the host itself, after it has stopped the components in order",
            word
        ))
    } else {
        Ok(text.trim().into())
    }
}

fn words(command: &str) -> impl Iterator<Item = &str> {
    command.split(|c: char| c.is_whitespace() || ";&|/()'\"`".contains(c))
}

impl Request {
    /// The file on the masters that has the time at which its round began.
    fn mark(&self) -> PathBuf {
        format!("/var/lib/banister/reboot-round-{}", self.digest()).into()
    }

    /// A short word that is the same only for the same hosts and the same command.
    pub fn digest(&self) -> String {
        let mut hosts: Vec<_> = self.hosts.iter().collect();
        hosts.sort();
        sha256_hex(format!("{}\n{}", join(hosts), self.command.as_deref().unwrap_or_default()).as_bytes())[..8]
            .to_owned()
    }
}

pub struct Round {
    /// The time at which it began, in seconds since the epoch.
    pub id: i64,
    pub request: Request,
    pub schedule: Schedule,
    /// The number of its hosts, including those that are done.
    count: usize,
    pub(super) checks: HashMap<HostName, BootCheck>,
}

async fn read_marks(cx: &Ctx, request: &Request) -> Result<Vec<(HostName, Option<String>)>> {
    let mark = request.mark();
    let texts = try_join_all(cx.answering().map(|master| cx.on(&master.name).lossy_text(&mark))).await?;
    Ok(cx.answering().map(|master| master.name.clone()).zip(texts).collect())
}

fn note(code: Code, what: String, why: &str, fix: &str) -> Finding {
    Finding { code, severity: Severity::Warn, ..Finding::block(None, what, why, fix) }
}

impl Round {
    /// `now` is in seconds since the epoch. The findings of its schedule can block it.
    pub async fn plan(cx: &Ctx, request: &Request, now: i64) -> Result<Self> {
        if let Some(name) = request.hosts.iter().find(|name| cx.cluster.node(name).is_none()) {
            let known: Vec<_> = cx.cluster.hosts().map(|node| node.name.to_string()).collect();
            return fail(crate::cluster::unknown_host(name.as_str(), &known));
        }
        let begun = read_marks(cx, request).await?.into_iter().find_map(|(_, text)| {
            let id: i64 = text?.trim().parse().ok()?;
            (now - id < CONTINUES_FOR).then_some(id)
        });
        let id = begun.unwrap_or(now);
        let chosen = cx.cluster.hosts().filter(|node| request.hosts.is_empty() || request.hosts.contains(&node.name));
        let (reached, silent): (Vec<_>, Vec<_>) = chosen.partition(|node| cx.observed.host(&node.name).is_some());
        let reads: Vec<_> = reached.iter().map(|node| Self::read_host(cx, node, begun)).collect();
        let states: HashMap<_, _> = side_by_side(reads).try_collect().await?;
        let is_served = |host: &Node| states.get(&host.name).is_some_and(Option::is_none);
        let is_due = |host: &Node, node: Option<&crate::inspect::NodeSeen>| {
            states.contains_key(&host.name) && (!is_served(host) || node.is_some_and(|node| node.maintenance.is_some()))
        };
        let api = cx.kube().await?.1;
        let mut schedule = Box::pin(Schedule::plan(cx, &api, Job::Reboot, is_due, |host, _| is_served(host))).await?;
        let mut findings: Vec<_> = silent.iter().map(|host| Self::unreachable(host)).collect();
        let mut checks = HashMap::new();
        let mut states = states;
        for host in schedule.hosts() {
            let Some((check, blockers)) = states.remove(&host.name).flatten() else { continue };
            findings.extend(blockers);
            findings.extend(schedule.node(host).filter(|node| node.ready != Ready::Yes).map(|_| Self::unready(host)));
            checks.insert(host.name.clone(), check);
        }
        let done = reached.len() - checks.len();
        findings.extend((done > 0).then(|| {
            let time = jiff::Timestamp::from_second(id).unwrap_or_default();
            let what = tr!(
                "this continues the reboots of {time}: {done} of {all} hosts have rebooted",
                time,
                done,
                all = reached.len()
            );
            note(Code::NodeLeftOut, what, trs!("Those hosts do not reboot again."), trs!("No action needed."))
        }));
        findings.extend(Self::unlisted(cx).filter(|_| request.hosts.is_empty()));
        if let Some(host) = schedule.hosts().next() {
            findings.extend(Self::updates(cx, request, host).await?);
        }
        schedule.findings.extend(findings);
        Ok(Self { id, request: request.clone(), schedule, count: reached.len(), checks })
    }

    /// The check of a host with its blockers, or `None` if it has rebooted in the round that has `begun`.
    async fn read_host(
        cx: &Ctx,
        node: &Node,
        begun: Option<i64>,
    ) -> Result<(HostName, Option<(BootCheck, Vec<Finding>)>)> {
        let host = node.name.clone();
        if let Some(round) = begun
            && cx.on(&host).boot(BootQuestion::default()).await?.rebooted_in(round).is_some()
        {
            return Ok((host, None));
        }
        let check = BootCheck::of(&cx.cluster, &cx.observed, &cx.remote, node).await?;
        let mut blockers = check.blockers(&cx.remote).await?;
        if let Some(seen) = cx.observed.host(&host) {
            blockers.extend(check.untested_files(&cx.remote, seen).await?);
        }
        if node.role != Role::Worker && blockers.is_empty() && cx.observed.survives_reboot(&host) == Some(false) {
            let what = tr!("its components would not start again");
            let finding = Finding::block(
                Some(&host),
                what,
                trs!("The host might not work after a reboot."),
                trs!("Run `banister repair` first."),
            );
            blockers.push(Finding { code: Code::RebootUnsafe, ..finding });
        }
        Ok((host, Some((check, blockers))))
    }

    fn unreachable(host: &Node) -> Finding {
        Finding::block(
            Some(&host.name),
            tr!("{host} is unreachable", host = host.name),
            trs!("No other host may reboot while one is down."),
            trs!("If it is still rebooting, run again when it is back. Otherwise, fix it, or name the other hosts."),
        )
    }

    fn unready(host: &Node) -> Finding {
        Finding::block(
            Some(&host.name),
            tr!("its Node is not Ready"),
            trs!("Its pods cannot be evicted, and banister could not tell whether it works after the reboot."),
            trs!("Run `banister repair` first, or name the other hosts."),
        )
    }

    /// The warning for Nodes whose hosts banister does not know.
    fn unlisted(cx: &Ctx) -> Option<Finding> {
        let addresses =
            cx.observed.hosts.iter().filter_map(|host| host.seen.as_ref().ok()).flat_map(|seen| &seen.facts.addresses);
        let known: std::collections::HashSet<_> =
            addresses.chain(cx.cluster.hosts().map(|node| &node.address)).collect();
        let nodes = cx.observed.nodes.iter().flat_map(|seen| &seen.nodes);
        let others: Vec<_> =
            nodes.filter(|node| node.addresses.iter().all(|one| !known.contains(one))).map(|node| &node.name).collect();
        let what = tr!("these Nodes are not in the cluster file: {nodes}", nodes = some_of(&others));
        (!others.is_empty())
            .then(|| note(Code::NodeLeftOut, what, trs!("They do not reboot."), trs!("Add them to `workers`.")))
    }

    /// What a command that uses the package manager is likely to install.
    async fn updates(cx: &Ctx, request: &Request, host: &Node) -> Result<Option<Finding>> {
        if !request
            .command
            .as_deref()
            .into_iter()
            .flat_map(words)
            .any(|word| ["apt", "apt-get", "dnf", "yum"].contains(&word))
        {
            return Ok(None);
        }
        let question = BootQuestion { units: vec!["kubelet".into()], dirs: Vec::new(), lists_updates: true };
        let updates = cx.on(&host.name).boot(question).await?.updates;
        let what = if updates.is_empty() {
            tr!("the current package lists of {host} have no updates", host = host.name)
        } else {
            tr!(
                "the current package lists of {host} have updates for: {packages}",
                host = host.name,
                packages = join(updates.iter().take(200))
            )
        };
        let why = tr!(
            "Patches have no rollback. The packages of these binaries are held: {programs}.",
            programs = join(HELD)
        );
        Ok(Some(note(Code::UpgradeNote, what, &why, trs!("No action needed."))))
    }

    fn mark(&self) -> String {
        format!("{}\n", self.id)
    }
}

pub struct Begin(pub Arc<Round>);

impl StepOn<Cluster> for Begin {
    const ABOUT: &'static About = &BEGIN;
    /// The masters that lack the mark.
    type State = Vec<HostName>;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<Self::State> {
        let marks = read_marks(cx, &self.0.request).await?.into_iter();
        Ok(marks.filter(|(_, text)| *text != Some(self.0.mark())).map(|(host, _)| host).collect())
    }

    fn probe(&self, _: &Ctx, _: &Cluster, lacking: &Self::State) -> Probe {
        if lacking.is_empty() {
            Probe::Done(tr!("any machine can continue these reboots"))
        } else {
            Probe::Todo(tr!("the masters have no record of these reboots yet"))
        }
    }

    async fn preview(&self, _: &Ctx, _: &Cluster, lacking: Self::State, plan: &mut Plan) -> Result<()> {
        let path = &self.0.request.mark();
        plan.bookkeeping(|plan| {
            for host in &lacking {
                plan.run(
                    host,
                    Do::MakeDir { path: path.parent().unwrap_or(path).into(), mode: 0o700, owner: Owner::root() },
                );
                let content = Content::Text(self.0.mark());
                plan.run(
                    host,
                    Put::WriteFile { path: path.into(), content, mode: 0o600, owner: Owner::root(), backup: None },
                );
            }
        });
        Ok(())
    }
}

pub struct Finish(pub Arc<Round>);

impl StepOn<Cluster> for Finish {
    const ABOUT: &'static About = &FINISH;
    const HAS_FIXED_PLAN: bool = true;
    /// Whether a master has a mark.
    type State = bool;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<bool> {
        Ok(read_marks(cx, &self.0.request).await?.iter().any(|(_, text)| text.is_some()))
    }

    fn follows(&self, _: &Ctx, _: &bool) -> bool {
        true
    }

    fn probe(&self, _: &Ctx, _: &Cluster, is_marked: &bool) -> Probe {
        if *is_marked {
            return Probe::Todo(tr!("the masters still have the record of these reboots"));
        }
        Probe::Done(tr!(
            "{n} host has rebooted, and works again" | "{n} hosts have rebooted, and work again" % self.0.count
        ))
    }

    async fn preview(&self, cx: &Ctx, _: &Cluster, _: bool, plan: &mut Plan) -> Result<()> {
        plan.bookkeeping(|plan| {
            for master in cx.answering() {
                plan.run(&master.name, Do::RemoveFiles { paths: vec![self.0.request.mark()] });
            }
        });
        Ok(())
    }
}

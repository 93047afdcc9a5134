//! Questions before a step: the trainee predicts the result, and the code knows the right answer.
//!
//! A question belongs to a kind of step and has a type, [`Ask`]. The answer is computed from [`Facts`]. The texts are
//! in `assets/steps.yaml`, with placeholders for computed values.

use std::{collections::BTreeMap, sync::LazyLock};

use serde::Deserialize;

use crate::{
    cluster::{Cluster, Voters, quorum, url},
    engine::{
        Risk, StepId,
        plan::{CertChange, PlanView},
        texts,
    },
    lang::{self, Lang},
    pki::sha256_hex,
    remote::{clean, etcd::Membership},
};

/// Maximum number of choices: the keys 1 to 4.
pub const CHOICES: usize = 4;

/// Types of questions. All answers except `Fixed` are computed from the current state.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Ask {
    /// The data contains the choices, the right one first.
    Fixed,
    /// Number of voters that can fail now.
    MarginNow,
    VotersAfter,
    QuorumAfter,
    /// Number of voters that can fail at the weakest moment of the step.
    MarginDuring,
    /// Number of voters that can fail after the step.
    MarginAfter,
    /// Number of voters that could fail if this host had been added as a voter and had not started yet.
    MarginIfVoter,
    /// The same with two such hosts.
    MarginIfTwo,
    /// Quorum with two such hosts.
    QuorumIfTwo,
    FirstAction,
    /// Action after the one that the question names.
    NextAction,
    /// First action of the undo.
    FirstUndo,
    NextStep,
    Risk,
    /// Service that the step restarts.
    Restarts,
    /// SAN that a certificate lacks.
    AddedSan,
    /// The only file that changes.
    ChangedFile,
    /// The only host that the step changes.
    Host,
    /// Peer URL of the new master.
    PeerUrl,
    Leader,
    /// Whether the new master joins as a learner or a voter. The data contains these choices in this order.
    JoinsAs,
    /// Number of etcd members in the apiserver's manifest after the step.
    EtcdServers,
    /// Number of masters in the configuration of a worker's proxy after the step.
    ProxyServers,
    /// Number of hosts that the step changes.
    HostsTouched,
}

#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
struct Question {
    answer: Ask,
    /// Whether to ask it again when numbers or names have changed.
    #[serde(default)]
    again: bool,
    en: QuestionWords,
    zh: QuestionWords,
}

#[derive(Debug, Clone, Deserialize)]
struct QuestionWords {
    ask: String,
    #[serde(default)]
    choices: Vec<String>,
    why: String,
}

#[derive(Debug, Default, Deserialize)]
struct Questions {
    /// By ID.
    #[serde(default)]
    questions: BTreeMap<String, Question>,
}

/// Questions by kind of step. Invalid data counts as no questions, because it must not stop a training. A test checks that
/// the data is valid.
static QUESTIONS: LazyLock<BTreeMap<String, Questions>> =
    LazyLock::new(|| serde_yaml::from_str(texts::FILE).unwrap_or_default());

/// The state from which answers are computed.
#[derive(Debug, Clone, Copy)]
pub struct Facts<'a> {
    pub cluster: &'a Cluster,
    /// Last known members of etcd.
    pub etcd: Option<&'a Membership>,
    /// The step that will run next.
    pub step: &'a StepId,
    pub plan: &'a PlanView,
    /// Titles of all steps.
    pub steps: &'a [String],
    /// Index of this step in `steps`.
    pub at: usize,
}

/// A question with its choices.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Posed {
    /// Key of the question in the data.
    pub id: String,
    pub ask: String,
    /// Two to [`CHOICES`] answers.
    pub choices: Vec<String>,
    /// Index of the right choice.
    pub right: usize,
    /// Explanation of the right answer.
    pub why: String,
}

/// Selects a question for the step that was not asked before or can be asked again. `asked` counts by ID.
pub fn pick(facts: &Facts<'_>, asked: &BTreeMap<String, u32>) -> Option<Posed> {
    let times = |id: &str| asked.get(id).copied().unwrap_or(0);
    let of_step = &QUESTIONS.get(facts.step.kind)?.questions;
    let mut fitting: Vec<(&String, &Question)> = of_step.iter().filter(|(id, q)| times(id) == 0 || q.again).collect();
    fitting.sort_by_key(|(id, _)| times(id));
    fitting.into_iter().find_map(|(id, q)| pose(id, q, facts, u64::from(times(id))))
}

fn pose(id: &str, question: &Question, facts: &Facts<'_>, round: u64) -> Option<Posed> {
    let words = if chinese() { &question.zh } else { &question.en };
    let (right, wrong) = answer(question.answer, &words.choices, facts)?;
    let mut choices = vec![right.clone()];
    for wrong in wrong {
        if choices.len() < CHOICES && !choices.contains(&wrong) {
            choices.push(wrong);
        }
    }
    if choices.len() < 2 {
        return None;
    }
    // The order looks random, even for numbers. It is the same for everyone at this step, so that people can talk about it.
    choices.sort_by_cached_key(|choice| {
        sha256_hex(format!("{id} {} {} {round} {choice}", facts.step, facts.at).as_bytes())
    });
    let place = choices.iter().position(|c| *c == right)?;
    let mut values = facts.values();
    // First, because the answer can have placeholders too.
    values.insert(0, ("right", right));
    let fill = |text: &str| {
        let text = values.iter().fold(text.trim().to_owned(), |t, (k, v)| t.replace(&format!("{{{k}}}"), v));
        // A placeholder without a value is still there. Then this question cannot be asked now.
        (!text.contains('{')).then(|| clean::line(&text))
    };
    Some(Posed {
        id: id.to_owned(),
        ask: fill(&words.ask)?,
        choices: choices.iter().map(|choice| fill(choice)).collect::<Option<_>>()?,
        right: place,
        why: fill(&words.why)?,
    })
}

impl Facts<'_> {
    fn voters(&self) -> Option<Voters> {
        self.etcd.map(Membership::voters)
    }

    /// Values for the placeholders. Unknown values are missing.
    fn values(&self) -> Vec<(&'static str, String)> {
        let mut values = Vec::new();
        if let Some(host) = &self.step.host {
            values.push(("host", host.to_string()));
            values.extend(self.cluster.node(host).map(|node| ("address", node.address.to_string())));
        }
        let after = self.plan.quorum.map(|change| change.after);
        for (voters, [total, needed, margin]) in
            [(self.voters(), ["voters", "quorum", "margin"]), (after, ["voters_after", "quorum_after", "margin_after"])]
        {
            let Some(voters) = voters else { continue };
            values.extend([
                (total, voters.total.to_string()),
                (needed, quorum(voters.total).to_string()),
                (margin, voters.margin().max(0).to_string()),
            ]);
        }
        values.extend(self.leader().map(|leader| ("leader", leader)));
        values.extend(self.actions().into_iter().next().map(|first| ("act", first)));
        values.extend(self.added_san().map(|cert| ("file", cert.path.display().to_string())));
        values
    }

    /// Titles of the step's actions.
    fn actions(&self) -> Vec<String> {
        distinct(self.plan.actions.iter().map(|a| a.title.clone()))
    }

    /// First certificate that keeps some SANs and gets a new one.
    fn added_san(&self) -> Option<&CertChange> {
        self.plan.certs.iter().find(|c| !c.sans.added.is_empty() && !c.sans.kept.is_empty())
    }

    fn leader(&self) -> Option<String> {
        let etcd = self.etcd?;
        let id = etcd.leader()?;
        etcd.members.iter().find(|m| m.id == id).map(|m| m.name.clone()).filter(|n| !n.is_empty())
    }
}

/// The right answer, and wrong ones with the most useful ones first. [`pose`] removes those equal to the right one.
type Answer = (String, Vec<String>);

fn number(right: isize, wrong: &[isize]) -> Answer {
    let show = |n: isize| n.max(0).to_string();
    let near = [right + 1, right - 1, right + 2, right + 3].into_iter().filter(|n| *n >= 0);
    (show(right), wrong.iter().copied().chain(near).map(show).collect())
}

/// The first item is the right answer.
fn first(all: &[String]) -> Option<Answer> {
    all.split_first().map(|(right, wrong)| (right.clone(), wrong.to_vec()))
}

/// `None` if there is not exactly one item.
fn only(all: Vec<String>) -> Option<String> {
    <[String; 1]>::try_from(all).ok().map(|[only]| only)
}

fn answer(ask: Ask, choices: &[String], facts: &Facts<'_>) -> Option<Answer> {
    let plan = facts.plan;
    let cluster = facts.cluster;
    let change = facts.plan.quorum;
    let size = |n: usize| isize::try_from(n).unwrap_or(0);
    let needed = |voters: Voters| size(quorum(voters.total));
    let hosts = || distinct(plan.actions.iter().filter_map(|a| a.host.as_ref().map(ToString::to_string)));
    Some(match ask {
        Ask::Fixed => first(choices)?,
        Ask::MarginNow => number(facts.voters()?.margin(), &[]),
        Ask::VotersAfter => number(size(change?.after.total), &[size(change?.before.total)]),
        Ask::QuorumAfter => number(needed(change?.after), &[needed(change?.before), size(change?.after.total)]),
        Ask::MarginDuring => number(change?.during.margin(), &[change?.after.margin(), change?.before.margin()]),
        Ask::MarginAfter => number(change?.after.margin(), &[change?.before.margin()]),
        Ask::MarginIfVoter => number(facts.unstarted(1)?.margin(), &[facts.voters()?.margin()]),
        Ask::MarginIfTwo => number(facts.unstarted(2)?.margin(), &[facts.voters()?.margin()]),
        Ask::QuorumIfTwo => number(needed(facts.unstarted(2)?), &[needed(facts.voters()?)]),
        Ask::FirstAction => first(&facts.actions())?,
        Ask::NextAction => first(facts.actions().get(1..)?)?,
        Ask::FirstUndo => first(&distinct(plan.undo.actions.iter().map(|a| a.title.clone())))?,
        Ask::NextStep => first(&distinct(facts.steps.get(facts.at + 1..)?.iter().cloned()))?,
        Ask::Risk => {
            let all = [Risk::ReadOnly, Risk::Reversible, Risk::Disruptive, Risk::Quorum];
            (risk_words(plan.risk), all.map(risk_words).to_vec())
        }
        Ask::Restarts => facts.restarts(choices)?,
        Ask::AddedSan => {
            let sans = &facts.added_san()?.sans;
            (sans.added.first()?.to_string(), sans.kept.iter().rev().map(ToString::to_string).collect())
        }
        Ask::ChangedFile => {
            let etcd = &cluster.usual_layout().etcd;
            let others = [etcd.config.clone(), etcd.unit_file.clone(), etcd.ca(), etcd.data.clone()];
            let changed = distinct(plan.diffs.iter().map(|d| d.path.display().to_string()));
            (only(changed)?, others.map(|p| p.display().to_string()).to_vec())
        }
        Ask::Host => (only(hosts())?, cluster.masters.target().map(|n| n.name.to_string()).collect()),
        Ask::PeerUrl => {
            let node = cluster.node(facts.step.host.as_ref()?)?;
            let by_name = format!("https://{}:{}", node.name, cluster.ports.etcd_peer);
            (cluster.peer_url(node), vec![url(node.address, 2378), cluster.client_url(node), by_name])
        }
        Ask::Leader => {
            let names = facts.etcd?.members.iter().map(|m| m.name.clone());
            (facts.leader()?, names.filter(|n| !n.is_empty()).collect())
        }
        Ask::EtcdServers => facts.counted(|text| {
            let (_, list) = text.split_once("--etcd-servers=")?;
            let list = list.split(['"', '\'', ' ', '\n']).next()?;
            Some(list.split(',').filter(|s| !s.is_empty()).count())
        })?,
        Ask::ProxyServers => facts.counted(|text| {
            let servers = text.lines().filter(|l| l.trim_start().starts_with("server ") && l.contains(':'));
            Some(servers.count()).filter(|n| *n > 0)
        })?,
        Ask::HostsTouched => number(size(hosts().len()), &[1, size(cluster.masters.target().count())]),
        Ask::JoinsAs => {
            let learners = facts.etcd?.lowest_version()?.has_learners();
            (choices.get(usize::from(!learners))?.clone(), choices.to_vec())
        }
    })
}

impl Facts<'_> {
    /// Voters with `more` additional ones that have not started.
    fn unstarted(&self, more: usize) -> Option<Voters> {
        let voters = self.voters()?;
        Some(Voters { total: voters.total + more, ..voters })
    }

    /// A number counted in a changed file. The number before the step is a wrong answer.
    fn counted(&self, count: impl Fn(&str) -> Option<usize>) -> Option<Answer> {
        let count = |text: &str| count(text).and_then(|n| isize::try_from(n).ok());
        let (diff, after) = self.plan.diffs.iter().find_map(|d| Some((d, count(&d.after)?)))?;
        let before: Vec<isize> = diff.before.as_deref().and_then(count).into_iter().collect();
        Some(number(after, &before))
    }

    /// Service that the commands restart. `None` if there is more than one, because a question has one answer. The
    /// first of the `choices` means that nothing restarts.
    fn restarts(&self, choices: &[String]) -> Option<Answer> {
        let known = ["etcd", "kube-apiserver", "kubelet", "nginx-proxy"];
        let service = |line: &str| {
            let words: Vec<&str> = line.split(|c: char| !(c.is_alphanumeric() || "-._".contains(c))).collect();
            let has = |any: &[&str]| words.iter().any(|w| any.contains(w));
            let named = |service: &&str| words.iter().any(|w| w.trim_end_matches(".service") == *service);
            let starts = has(&["restart", "start"]) && has(&["systemctl", "docker"]);
            if starts { known.into_iter().find(named) } else { None }
        };
        let lines = self.plan.actions.iter().flat_map(|a| a.commands.lines());
        let restarted = distinct(lines.filter_map(service).map(str::to_owned));
        let nothing = choices.first()?.clone();
        let right = if restarted.is_empty() { nothing.clone() } else { only(restarted)? };
        Some((right, std::iter::once(nothing).chain(known.map(str::to_owned)).collect()))
    }
}

/// Removes duplicates and empty texts, and keeps the order.
fn distinct(all: impl IntoIterator<Item = String>) -> Vec<String> {
    let mut out: Vec<String> = Vec::new();
    for one in all {
        if !one.is_empty() && !out.contains(&one) {
            out.push(one);
        }
    }
    out
}

fn chinese() -> bool {
    lang::current() == Lang::Chinese
}

fn risk_words(risk: Risk) -> String {
    let (en, zh) = match risk {
        Risk::ReadOnly => ("read-only: changes nothing", "只读：不做改动"),
        Risk::Reversible => ("reversible: can be undone without impact", "可回滚：回滚没有影响"),
        Risk::Disruptive => ("disruptive: restarts a service", "有中断：会重启服务"),
        Risk::Quorum => ("quorum change: adds or removes a voter", "变更 quorum：增加或移除 voter"),
    };
    (if chinese() { zh } else { en }).to_owned()
}

#[cfg(test)]
mod tests;

//! Tests that both languages match, and that right answers are computed.

use std::collections::BTreeSet;

use super::*;
use crate::{
    actions::Shown,
    cluster::{HostName, file},
    engine::plan::{FileDiff, QuorumChange},
    pki::{San, SanDiff},
};

fn cluster() -> Cluster {
    let text = "cluster: c\nmasters:\n  - { name: m1, address: 10.0.0.1 }\n  - { name: m2, address: 10.0.0.2 }\n  - { name: m3, address: 10.0.0.3 }\n  - { name: m4, address: 10.0.0.4 }\n";
    file::parse(text, std::path::Path::new("c.yaml"), None).unwrap()
}

fn id(kind: &'static str, host: &str) -> StepId {
    StepId { kind, host: Some(HostName::new(host)) }
}

fn act(title: &str, commands: &str) -> Shown {
    Shown { host: Some(HostName::new("m4")), title: title.into(), commands: commands.into(), short: Vec::new() }
}

fn found(ask: Ask, plan: &PlanView) -> Option<Answer> {
    let cluster = cluster();
    let step = id("etcd.join", "m4");
    let titles = ["a", "b", "c"].map(str::to_owned);
    let facts = Facts { cluster: &cluster, etcd: None, step: &step, plan, steps: &titles, at: 0 };
    answer(ask, &["nothing".into(), "other".into()], &facts)
}

const PLACEHOLDERS: &str =
    "host address voters quorum margin voters_after quorum_after margin_after right act file leader";

fn placeholders(text: &str) -> BTreeSet<&str> {
    text.split('{').skip(1).filter_map(|part| part.split_once('}')).map(|(name, _)| name).collect()
}

#[test]
fn there_are_enough_questions_and_both_languages_ask_the_same() {
    let steps: BTreeMap<String, Questions> = serde_yaml::from_str(texts::FILE).unwrap();
    let all: Vec<_> = steps.values().flat_map(|s| &s.questions).collect();
    assert!(all.len() >= 25, "{}", all.len());
    assert_eq!(all.iter().map(|(id, _)| id).collect::<BTreeSet<_>>().len(), all.len(), "an ID is used twice");
    for (id, q) in all {
        for (a, b) in [(&q.en.ask, &q.zh.ask), (&q.en.why, &q.zh.why)] {
            assert_eq!(placeholders(a), placeholders(b), "{id}");
            assert!(placeholders(a).is_subset(&PLACEHOLDERS.split(' ').collect()), "{id}: {:?}", placeholders(a));
            assert!(b.chars().any(|c| ('\u{4e00}'..='\u{9fff}').contains(&c)), "{id}: {b}");
        }
        assert_eq!(q.en.choices.len(), q.zh.choices.len(), "{id}");
        match q.answer {
            Ask::Fixed => assert!((2..=CHOICES).contains(&q.en.choices.len()), "{id}"),
            Ask::Restarts => assert_eq!(q.en.choices.len(), 1, "{id}: the word for nothing"),
            Ask::JoinsAs => assert!(q.en.choices.len() >= 2, "{id}"),
            _ => assert!(q.en.choices.is_empty(), "{id} is worked out"),
        }
        // The number of voters is computed, so a question contains no digits.
        let digits = |t: &str| t.chars().any(|c| c.is_ascii_digit());
        assert!(!digits(&q.en.ask) || q.answer == Ask::Fixed, "{id}: {}", q.en.ask);
    }
    // These steps only read, so there are no questions about them.
    let silent = [
        "kube.token",
        "verify.final",
        "certs.verify",
        "restore.verify",
        "repair.verify",
        "change.verify",
        "san.verify",
        "config.verify",
        "config.adopted",
        "encryption.verify",
        "upgrade.trial",
        "upgrade.verify",
    ];
    for kind in crate::procedures::catalog::kinds().iter().map(|about| &about.kind).filter(|k| !silent.contains(k)) {
        assert!(!steps[*kind].questions.is_empty(), "no question at {kind}");
    }
}

#[test]
fn margins_and_quorums_follow_the_voters() {
    let voters = |total, healthy| Voters { total, healthy, learners: 0 };
    let change = QuorumChange { before: voters(3, 3), during: voters(4, 3), after: voters(4, 4) };
    let plan = PlanView { quorum: Some(change), ..PlanView::default() };
    assert_eq!(found(Ask::MarginDuring, &plan).unwrap().0, "0");
    assert_eq!(found(Ask::MarginAfter, &plan).unwrap().0, "1");
    assert_eq!(found(Ask::QuorumAfter, &plan).unwrap().0, "3");
    let five = QuorumChange { before: voters(4, 4), during: voters(5, 5), after: voters(5, 5) };
    let plan = PlanView { quorum: Some(five), ..PlanView::default() };
    assert_eq!(found(Ask::MarginAfter, &plan).unwrap().0, "2");
    assert_eq!(found(Ask::VotersAfter, &plan).unwrap().0, "5");
    assert_eq!(found(Ask::MarginNow, &plan), None, "etcd was not seen");
}

#[test]
fn acts_restarts_and_names_come_from_the_plan() {
    let actions = vec![act("write", "cat > /x"), act("start", "systemctl restart etcd.service"), act("wait", "")];
    let san = |n| San::Ip([10, 0, 0, n].into());
    let sans = SanDiff::between(&[san(1), san(2)], &[san(1), san(2), san(4)]);
    let cert = CertChange {
        host: HostName::new("m1"),
        path: "/p".into(),
        replaces: None,
        sans,
        compared: Vec::new(),
        notes: Vec::new(),
    };
    let plan = PlanView { actions, certs: vec![cert], risk: Risk::Disruptive, ..PlanView::default() };
    assert_eq!(found(Ask::FirstAction, &plan).unwrap().0, "write");
    assert_eq!(found(Ask::NextAction, &plan).unwrap().0, "start");
    assert_eq!(found(Ask::NextStep, &plan).unwrap().0, "b");
    assert_eq!(found(Ask::Restarts, &plan).unwrap().0, "etcd");
    assert_eq!(found(Ask::AddedSan, &plan).unwrap().0, san(4).to_string());
    assert_eq!(found(Ask::Host, &plan).unwrap().0, "m4");
    assert_eq!(found(Ask::PeerUrl, &plan).unwrap().0, "https://10.0.0.4:2380");
    assert!(found(Ask::Risk, &plan).unwrap().0.starts_with("disruptive"));
    let quiet = PlanView { actions: vec![act("look", "cat /x")], ..PlanView::default() };
    assert_eq!(found(Ask::Restarts, &quiet).unwrap().0, "nothing");
    assert_eq!(found(Ask::NextAction, &quiet), None, "one action has none after it");
}

#[test]
fn members_and_masters_are_counted_in_the_files_as_they_will_be() {
    let diff = |before: &str, after: &str| {
        let before = Some(before.into());
        let after = after.into();
        FileDiff { host: HostName::new("m4"), path: "/f".into(), before, after, whole: None }
    };
    let manifest = |list: &str| format!("[\"--x=1\", \"--etcd-servers={list}\"]");
    let change = diff(&manifest("https://10.0.0.1:2379"), &manifest("https://10.0.0.1:2379,https://10.0.0.2:2379"));
    let other = diff("server = one", "nothing of the kind");
    let plan = PlanView { diffs: vec![other.clone(), change], ..PlanView::default() };
    let (right, wrong) = found(Ask::EtcdServers, &plan).unwrap();
    assert_eq!(right, "2");
    assert!(wrong.contains(&"1".to_owned()), "what it is now tempts most: {wrong:?}");
    let conf =
        |n: usize| format!("upstream u {{\n{}}}\nserver {{ listen 6443; }}\n", "  server 10.0.0.1:6443;\n".repeat(n));
    let plan = PlanView { diffs: vec![diff(&conf(3), &conf(5))], ..PlanView::default() };
    assert_eq!(found(Ask::ProxyServers, &plan).unwrap().0, "5");
    assert_eq!(found(Ask::EtcdServers, &plan), None);
    assert_eq!(found(Ask::ProxyServers, &PlanView { diffs: vec![other], ..PlanView::default() }), None);
    let on = |host: &str| Shown { host: Some(HostName::new(host)), ..act("", "") };
    let plan = PlanView { actions: vec![on("n1"), on("n2"), on("n1"), act("here", "")], ..PlanView::default() };
    assert_eq!(found(Ask::HostsTouched, &plan).unwrap().0, "3");
}

#[test]
fn a_question_is_asked_once_and_has_its_right_answer_among_few() {
    let cluster = cluster();
    let step = id("etcd.join", "m4");
    let voters = |total| Voters { total, healthy: total, learners: 0 };
    let plan = PlanView {
        actions: vec![act("write", ""), act("add", ""), act("start", "systemctl start etcd.service")],
        quorum: Some(QuorumChange { before: voters(3), during: voters(3), after: voters(3) }),
        ..PlanView::default()
    };
    let titles = vec!["Join".to_owned(), "Promote".to_owned()];
    let facts = Facts { cluster: &cluster, etcd: None, step: &step, plan: &plan, steps: &titles, at: 0 };
    let mut asked = BTreeMap::new();
    let mut seen = Vec::new();
    for _ in 0..30 {
        let Some(posed) = pick(&facts, &asked) else { break };
        assert!((2..=CHOICES).contains(&posed.choices.len()) && posed.right < posed.choices.len(), "{posed:?}");
        assert!(!posed.ask.contains('{') && !posed.why.contains('{'), "{posed:?}");
        *asked.entry(posed.id.clone()).or_default() += 1;
        seen.push(posed.id);
    }
    let once: BTreeSet<_> = seen.iter().collect();
    assert!(once.len() >= 3, "{once:?}");
    assert_eq!(seen[..once.len()].iter().collect::<BTreeSet<_>>(), once, "new ones first");
}

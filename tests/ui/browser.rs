//! The plan browser, and the same plan as a Markdown runbook.

use std::sync::Arc;

use banister::{
    engine::{
        Forecast, Risk,
        plan::FileDiff,
        questions::{Ahead, Foreseen, foresee},
    },
    ui::{Effect, Msg, Outline, runbook},
};

use crate::{
    support::{
        fixtures::{cluster, host, join_plan, observed, outline},
        harness::TestCluster,
    },
    ui::screens::at,
};

#[test]
fn a_prompt_can_be_reviewed_and_approved_in_the_browser() {
    let mut seat = at("question-group");
    assert!(!seat.types("d").shows("y  run all 2 steps").page().contains("Prepare"), "only its own steps are listed");
    seat.types("j").shows("╭ List all members").types("k").shows("╭ Join master04");
    assert!(!seat.page().contains("umask 077"));
    seat.types("x").shows("umask 077").types("\x1b").shows("╭ Steps");
    assert!(matches!(seat.types("y").did()[..], [Effect::Approve { .. }]));
}

#[tokio::test(start_paused = true)]
async fn three_to_five_masters_can_be_reviewed_on_the_screen_and_in_at_most_600_lines() {
    let desk = TestCluster::new("etcd-3.4");
    let (prepared, steps) = desk.steps().await;
    let cx = &prepared.cx;
    let steps = foresee(&steps, &|_| ()).await;
    let text =
        runbook::markdown(&runbook::Cover::default(), &cx.cluster, &cx.observed.findings, &steps, &prepared.forecast);
    assert!(text.lines().count() <= 600, "{text}");
    assert_eq!(text.matches("etcdctl member add master04").count(), 1, "{text}");
    assert_eq!(
        text.matches("\n### ").count(),
        text.matches("**Verification:**").count() + text.matches("**Already").count()
    );
    assert!(!text.contains("PRIVATE KEY"), "{text}");

    let mut seat = at("plan");
    seat.send(Msg::Outline(Box::new(Outline { cluster: cx.cluster.clone(), steps, ..outline(false) })));
    seat.shows("! master04-05: ").shows("firewalld").types("d").shows("Prepare master04-05");
    seat.types("/member add --learner\r").shows("╭ Join master04 to etcd").shows("match 1 of 2");
    let [Effect::Copy(commands)] = &seat.types("\rc").did()[..] else { panic!("Enter must not start the run here") };
    assert!(commands.contains("\netcdctl member add master04") && commands.lines().count() < 15, "{commands}");
}

/// A runbook of the fixture, with this text wherever a host or a cluster file can put one.
fn runbook_with(text: &str, diffs: Vec<FileDiff>) -> String {
    let mut plan = join_plan(Risk::Disruptive);
    plan.actions[0].short[0].text = text.into();
    plan.notes = vec![text.into()];
    plan.warnings = 1;
    plan.unavailable = Some(text.into());
    plan.undo.short = text.into();
    plan.diffs = diffs;
    let mut steps: Vec<Foreseen> = outline(false).steps;
    steps[0].ahead = Ahead::Done(text.into());
    steps[6].ahead = Ahead::Planned(Arc::new(plan));
    let mut findings = observed(true).findings;
    findings[0].what = text.into();
    findings[0].fix = text.into();
    let cover = runbook::Cover { title: text.into(), notes: vec![text.into()], ..runbook::Cover::default() };
    runbook::markdown(&cover, &cluster(), &findings, &steps, &Forecast::default())
}

fn file(path: &str, before: Option<&str>, after: &str) -> FileDiff {
    FileDiff {
        host: host("master04"),
        path: path.into(),
        before: before.map(Into::into),
        after: after.into(),
        whole: None,
    }
}

#[test]
fn text_from_hosts_cannot_break_out_of_the_runbook() {
    let evil = "x\n```\n````\n# Evil\n<script>![a](b)\x1b[2J";
    let text = runbook_with(evil, vec![file(evil, Some("old\n"), evil)]);
    let mut fence = None;
    for line in text.lines() {
        let ticks = line.trim_start().chars().take_while(|c| *c == '`').count();
        match fence {
            Some(open) => fence = (ticks < open).then_some(open),
            None if ticks >= 3 => fence = Some(ticks),
            None => {
                assert!(!line.starts_with("# Evil") && !line.contains("<script>") && !line.contains("![a]"), "{text}");
            }
        }
    }
    assert!(fence.is_none() && text.contains("Evil") && !text.contains('\x1b'), "{text}");
}

#[test]
fn the_runbook_has_only_the_changed_values_of_a_file() {
    let edited = file("/etc/a", Some("run --odd=hunter2 --servers=a,b\n"), "run --odd=hunter2 --servers=a,b,c\n");
    let text = runbook_with("text", vec![edited, file("/etc/b", None, "hunter2\n")]);
    assert!(text.contains("+ --servers …,c\n") && text.contains("/etc/b") && !text.contains("hunter2"), "{text}");
}

#[test]
fn a_runbook_can_be_attached_as_it_is() {
    let home = tempfile::tempdir().unwrap();
    let mut command = std::process::Command::new(env!("CARGO_BIN_EXE_banister"));
    command
        .args(["plan", "practice:dead-master", "-o", "markdown", "--lang", "en"])
        .env_clear()
        .env("HOME", home.path());
    let text = String::from_utf8(command.output().unwrap().stdout).unwrap();
    let steps = text.lines().filter(|line| line.starts_with("### ")).count();
    assert!(text.contains(&format!("It has {steps} steps")), "{text}");
    assert!(
        text.contains("\n\n| etcd | healthy voters |") && text.contains("| afterwards | 3/3 | 0 | 2 | 1 |\n\n"),
        "{text}"
    );
    assert!(!regex::Regex::new(r"/proc/\d").unwrap().is_match(&text), "{text}");
    assert!(
        regex::Regex::new(r"at \d{4}-\d\d-\d\d \d\d:\d\d UTC \*\*from a simulated").unwrap().is_match(&text),
        "{text}"
    );
    for part in ["--powered-off master03", "\n- Approve this only if master03", "'kind: JoinConfiguration'"] {
        assert!(text.contains(part), "{part}: {text}");
    }
}

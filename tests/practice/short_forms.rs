//! The commands that an expert would type for each action.

use std::{fs, path::Path, process::Command};

use banister::{
    actions::{Action, ShortCommand, Shown, run::RunOp, short_form},
    cluster::HostName,
    engine::{
        Edit, Outcome, Phase, PhasedStep, Plan,
        questions::{Ahead, foresee},
    },
    practice::Scenario,
    procedures::{BackUp, Defrag, Goal, Masters, Renew, Task, Undo},
    remote::{
        Content, Do,
        op::Owner,
        short::{file, over_ssh, sed},
    },
};

use super::restore::outage::{Outage, newest};
use crate::support::harness::TestCluster;

fn sh(dir: &Path, arguments: &[&str]) -> String {
    let out = Command::new("sh").current_dir(dir).args(arguments).output().unwrap();
    assert!(out.status.success(), "{arguments:?}: {}", String::from_utf8_lossy(&out.stderr));
    String::from_utf8(out.stdout).unwrap()
}

fn lines(actions: &[Shown]) -> Vec<String> {
    let line = |command: ShortCommand| {
        let hosts: Vec<_> = command.hosts.iter().map(HostName::as_str).collect();
        format!("{}$ {}", hosts.join(","), command.text)
    };
    short_form(actions).into_iter().map(line).collect()
}

/// Checks the short forms of all steps that can be planned now, and those of their undos.
async fn assert_pasteable(steps: &[PhasedStep]) {
    let mut script = Vec::new();
    for step in steps {
        let Ok(plan) = step.forecast().await else { continue };
        for (action, shown) in plan.actions.iter().zip(&plan.view.actions) {
            let is_bookkeeping =
                ["save configmap", "save secret", "record the", "/api-not-ready", "/api-started", "/certs.nodes"]
                    .iter()
                    .any(|words| shown.title.contains(words));
            let changes = !action.impacts().is_empty() || action.changes_membership();
            assert!(!changes || is_bookkeeping || !shown.short.is_empty(), "{}", shown.title);
        }
        for commands in [&plan.view.actions, &plan.view.undo.actions].map(|actions| short_form(actions)) {
            let first = commands.iter().find(|one| one.text.starts_with("etcdctl") || one.text.starts_with("export "));
            assert!(first.is_none_or(|one| one.text.starts_with("export ") && !one.hosts.is_empty()), "{first:?}");
            script.extend(commands.into_iter().map(|command| command.text));
        }
    }
    assert!(!script.is_empty());
    assert_eq!(script.iter().find(|line| line.contains(char::is_control) || line.contains("-----BEGIN")), None);
    sh(Path::new("/"), &["-n", "-c", &script.join("\n")]);
}

async fn steps_of(scenario: &str, goal: Goal) -> (Outage, Vec<PhasedStep>) {
    let mut outage = Outage::of(&Scenario { keys: 3, ..Scenario::find(scenario).unwrap() });
    let session = outage.session();
    let checked = Box::pin(session.check()).await;
    let start = Box::pin(session.start(&Task::whole(goal), checked)).await;
    (outage, start.prepared.unwrap().unwrap().steps)
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn every_change_of_the_main_procedures_has_valid_commands() {
    for (scenario, goal) in [
        ("etcd-3.4", Masters.into()),
        ("dead-master", Masters.into()),
        ("kubeadm", Masters.into()),
        ("kubeadm", Renew::ALL.into()),
        ("kubeadm", BackUp::default().into()),
        ("full-etcd", Defrag::default().into()),
        ("lost-quorum", newest().into()),
    ] {
        let (_outage, steps) = steps_of(scenario, goal).await;
        assert_pasteable(&steps).await;
    }
}

#[tokio::test(start_paused = true)]
async fn an_undo_has_valid_commands() {
    let desk = TestCluster::new("etcd-3.4");
    assert_eq!(desk.add_through(Phase::ETCD).await.outcome, Outcome::Done);
    assert_pasteable(&desk.prepare(Undo, desk.look().await).await.steps).await;
}

#[tokio::test(start_paused = true)]
async fn each_join_is_planned_ahead_with_the_members_that_it_will_find() {
    for (scenario, new) in [("etcd-3.4", 2), ("kubeadm", 1)] {
        let (_outage, steps) = steps_of(scenario, Masters.into()).await;
        let mut actions = Vec::new();
        for step in foresee(&steps, &|_| ()).await {
            if let Ahead::Planned(plan) = step.ahead {
                actions.extend(plan.actions.clone());
            }
        }
        let lines = lines(&actions);
        for command in ["master01$ etcdctl member add", "master01$ etcdctl member promote"] {
            assert_eq!(lines.iter().filter(|line| line.starts_with(command)).count(), new, "{lines:#?}");
        }
        let on_last = format!("master0{}$ ssh master01 cat", 3 + new);
        let writes = lines.iter().find(|line| line.starts_with(&on_last) && line.contains("| sed"));
        assert!(writes.is_some_and(|line| line.contains("master04")), "{lines:#?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_restore_shows_the_rejoins_before_it_has_begun() {
    let mut outage = Outage::new("kubeadm");
    outage.run(Task::whole(BackUp::default())).await.ends(Outcome::Done);
    outage.lose_all_data();
    let session = outage.session();
    let checked = Box::pin(session.check()).await;
    let steps = Box::pin(session.start(&Task::whole(newest()), checked)).await.prepared.unwrap().unwrap().steps;
    let last = steps.iter().rfind(|step| step.id().kind == "restore.rejoin").unwrap();
    let commands = lines(&last.forecast().await.unwrap().view.actions).join("\n");
    assert!(commands.contains("master01$ etcdctl member add master03 --learner"), "{commands}");
    assert!(last.preview().await.is_err(), "a plan that runs needs the real members");
}

#[test]
fn a_hostile_path_stays_one_word_on_both_ends_of_ssh() {
    let dir = tempfile::tempdir().unwrap();
    let host = HostName::new("m1");
    for name in ["a b", "it's", "$(touch x)`touch x`;touch x", "-rf", "{a,b}*", "~", "!!"] {
        fs::write(dir.path().join(name), "text").unwrap();
        let read = over_ssh(&host, &format!("cat {}", file(name)));
        assert_eq!(sh(dir.path(), &["-c", &format!(r#"ssh() {{ shift; sh -c "$*"; }}; {read}"#)]), "text");
        sh(dir.path(), &["-c", &Do::RemoveFiles { paths: vec![name.into()] }.short().concat()]);
        assert_eq!(fs::read_dir(dir.path()).unwrap().count(), 0, "{name}");
    }
    let op = Do::MakeDir { path: "/a\n\x1bb".into(), mode: 0o700, owner: Owner::root() }.into();
    assert_eq!(lines(&[RunOp { host, op }.shown()]), ["m1$ install -d -m 700 '/a\u{fffd}\u{fffd}b'"]);
    assert!(Do::RemoveTree { path: "/var".into() }.short()[0].starts_with("# banister refuses"));
}

#[test]
fn the_sed_command_produces_exactly_the_new_file() {
    let dir = tempfile::tempdir().unwrap();
    for (before, after) in [
        (
            "O=\"--name m1 --url h://1.1:2 --all m1=h://1.1:2\"\n",
            "O=\"--name m4 --url h://1.4:2 --all m1=h://1.1:2,m4=h://1.4:2\"\n",
        ),
        ("a\nb\nc\nd\n", "first\na\nB\n  - new\nc\n"),
        ("x=[a]|b*^$\\ y\r\n", "x=&|\\1';e\ttouch y\r\n"),
        ("a a a a", "a b a c a"),
    ] {
        fs::write(dir.path().join("file"), before).unwrap();
        assert_eq!(sh(dir.path(), &["-c", &format!("{} file", sed(before, after).unwrap())]), after);
    }
}

#[tokio::test(start_paused = true)]
async fn a_derived_file_shows_no_secret() {
    let desk = TestCluster::new("etcd-3.4");
    let host = HostName::new("master01");
    let path = Path::new("/etc/etcd/etcd.conf");
    let like = desk.reader().on(&host).stat(path).await.unwrap();
    for (new, shown) in [("--name=b --token=hunter1\n", "| sed "), ("--name=b --token=hunter2\n", "# copy ")] {
        let mut plan = Plan::of(&banister::steps::etcd::join::ABOUT);
        let edit = Edit::new(&host, like.clone(), Content::Text(new.into()), "/root/old".into());
        plan.write(edit.derived_from(&host, path, "--name=a --token=hunter1\n"));
        let text = lines(&plan.view.actions).concat();
        assert!(text.contains(shown) && !text.contains("hunter"), "{text}");
    }
}

#[test]
fn the_same_work_is_merged_but_never_moved_before_what_it_needs() {
    let merged = |all: &str| {
        let commands = all.split("; ").map(|line| line.split_once("$ ").unwrap());
        let short = commands.map(|(host, text)| ShortCommand::on(&HostName::new(host), text)).collect();
        lines(&[Shown { host: None, title: String::new(), commands: String::new(), short }]).join("; ")
    };
    assert_eq!(
        merged("a$ stop; a$ name a; a$ go; b$ stop; b$ name b; b$ go"),
        "a,b$ stop; a$ name a; b$ name b; a,b$ go"
    );
    assert_eq!(
        merged("m$ export X; m$ add a; a$ go; m$ export X; m$ add b; b$ go"),
        "m$ export X; m$ add a; a$ go; m$ add b; b$ go"
    );
    let workers: Vec<_> = (0..5000).map(|n| format!("w{n}$ edit; w{n}$ reload")).collect();
    assert_eq!(merged(&workers.join("; ")).matches('$').count(), 2);
}

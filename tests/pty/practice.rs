//! The first screen, and a run of a practice cluster that loses its terminal in the middle.

use std::path::Path;

use crate::support::terminal::{Terminal, banister, closed_port, cluster_file};

/// Stopped by the operator, as `docs/files.md` says.
const STOPPED: u32 = 3;

#[test]
fn without_arguments_it_begins_with_the_files_there_are_and_opens_one() {
    let mut terminal = Terminal::start_in(&banister(), &[], (80, 24), &[], |home| {
        cluster_file(home, closed_port());
        std::fs::create_dir_all(home.join("config/banister")).unwrap();
        std::fs::rename(cluster_file(home, 1), home.join("config/banister/spare.yaml")).unwrap();
        cluster_file(home, closed_port());
    });
    let shown = terminal.sees("Guided tour");
    assert!(shown.contains("▶ 1 prod") && shown.contains("2 prod (spare)"), "{shown}");
    terminal.press("\r");
    let shown = terminal.sees("none of the 5 hosts is reachable");
    assert!(shown.lines().next().is_some_and(|l| l.contains("prod")), "{shown}");
    terminal.press("\u{1b}");
    assert!(terminal.sees("Guided tour").contains("✗ none of the"), "the result of the check is kept");
    terminal.press("q");
    assert_eq!(terminal.ends(), 0);
    terminal.assert_restored();
}

#[test]
fn the_first_screen_is_left_with_q_follows_the_size_and_ends_with_its_terminal() {
    let mut terminal = Terminal::start(&banister(), &[], (80, 24), &[]);
    terminal.sees("Connect to a cluster");
    // Practice is offered too.
    terminal.sees("Drills");
    terminal.resize((50, 12));
    terminal.sees("50x12, needs 80x20");
    terminal.resize((100, 30));
    terminal.sees("Connect to a cluster");
    terminal.press("q");
    assert_eq!(terminal.ends(), 0);
    terminal.assert_restored();
    let mut terminal = Terminal::start(&banister(), &[], (80, 24), &[]);
    terminal.sees("Connect to a cluster");
    terminal.hang_up();
    assert_eq!(terminal.ends(), 0);
}

/// The program's own scenario, with a host so slow that a signal can come in the middle of an action.
fn slow(dir: &Path) {
    let scale_out = include_str!("../../assets/practice/etcd-3.4.yaml");
    let faults = "faults:\n  - { fault: slow-host, host: master01, ms: 250 }\n";
    std::fs::write(dir.join("slow.yaml"), format!("{scale_out}\n{faults}")).unwrap();
}

#[test]
fn a_run_that_loses_its_terminal_finishes_its_action_writes_it_down_and_stops() {
    for signal in ["HUP", "TERM"] {
        let mut terminal = Terminal::start_in(
            &banister(),
            &["practice", "./slow.yaml", "--stop-after", "backup"],
            (80, 24),
            &[],
            slow,
        );
        terminal.sees("Enter start");
        terminal.press("\r");
        terminal.sees("run all 2 steps");
        terminal.answers("y");
        // In the middle of an action: it has an intent and no outcome.
        let records = terminal.waits_for("an action to begin", |home| {
            let records = journal(home);
            records.last().is_some_and(|r| r["record"] == "act-intent").then_some(records)
        });
        let begun = records.len();
        if signal == "HUP" {
            terminal.hang_up();
        } else {
            terminal.signal(signal);
        }
        assert_eq!(terminal.ends(), STOPPED, "{signal}");
        let records = journal(terminal.home());
        let count = |kind: &str| records.iter().filter(|r| r["record"] == kind).count();
        assert_eq!(records[begun]["record"], "act-outcome", "{records:#?}");
        assert!(records[begun]["error"].is_null(), "it was not cut off: {records:#?}");
        assert_eq!(count("act-intent"), count("act-outcome"), "what was begun has an end: {records:#?}");
        let last = records.last().unwrap();
        assert!(last["record"] == "end" && last["code"] == STOPPED, "{signal}: {last}");
        // The next start finds the run log through a cluster file with the same name.
        let state = terminal.home().join("state");
        let next = Terminal::start_in(&banister(), &[], (80, 24), &[], |home| {
            std::os::unix::fs::symlink(&state, home.join("state")).unwrap();
            let file = format!("cluster: {}\nmasters: [{{name: m1, address: 10.0.0.1}}]\n", records[0]["cluster"]);
            std::fs::write(home.join("a.yaml"), file).unwrap();
        });
        next.sees("stopped run: Apply");
        if signal == "TERM" {
            terminal.assert_restored();
        }
    }
}

/// The records of the one journal below a home directory; none before there is one.
fn journal(home: &Path) -> Vec<serde_json::Value> {
    let Ok(clusters) = std::fs::read_dir(home.join("state/banister")) else { return Vec::new() };
    let files: Vec<_> = clusters
        .flat_map(|dir| std::fs::read_dir(dir.unwrap().path()).unwrap())
        .map(|f| f.unwrap().path())
        .filter(|p| p.extension().is_some_and(|e| e == "jsonl"))
        .collect();
    assert!(files.len() <= 1, "{files:?}");
    let Some(file) = files.first() else { return Vec::new() };
    let text = std::fs::read_to_string(file).unwrap();
    // The last line may be in the middle of being written.
    text.lines().map_while(|l| serde_json::from_str(l).ok()).collect()
}

#[test]
fn enter_on_an_estimate_starts_this_plan_and_no_earlier_one() {
    let scenario = include_str!("../../assets/practice/kubeadm.yaml");
    let mut terminal =
        Terminal::start_in(&banister(), &["practice", "./slow.yaml", "--pace", "quick"], (80, 24), &[], |home| {
            let faults = "faults: [{ fault: slow-host, host: master01, ms: 50 }]";
            std::fs::write(home.join("slow.yaml"), format!("{scenario}\n{faults}\n")).unwrap();
        });
    terminal.sees("recommended");
    terminal.press("4");
    terminal.sees("Enter start");
    terminal.press("\u{1b}");
    terminal.sees("recommended");
    terminal.press("\r");
    // On a busy machine, the plan can be complete before the test sees its estimate.
    terminal.sees("nothing has changed yet");
    terminal.press("\r");
    terminal.sees("• Create the files of master04");
}

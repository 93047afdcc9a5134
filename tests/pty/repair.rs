//! A repair with several stages in the terminal UI.

use regex::Regex;

use crate::support::terminal::{Terminal, banister};

const CLUSTER: &str = "prod";

/// Starts the plan that announces this stage, and approves all of its prompts.
fn run_stage(terminal: &mut Terminal, stage: &str) {
    sees_pattern(terminal, &format!("the repair will {stage}.*Enter start"));
    terminal.answers("\r");
    terminal.sees("[Run]");
    for number in 1.. {
        // A crowded header shortens "prompt 1 of 4" to "#1/4".
        let prompt = format!("(?:prompt {number} of |#{number}/).*│ y  ");
        let shown = sees_pattern(terminal, &format!(r"{prompt}|\[Plan\]"));
        if shown.contains("[Plan]") {
            break;
        }
        terminal.answers("y");
        if shown.contains("then type") {
            for (typed, key) in CLUSTER.chars().chain(['\r']).enumerate() {
                terminal.sees(&format!("to approve: {}_", &CLUSTER[..typed]));
                terminal.answers(&key.to_string());
            }
        }
    }
}

fn sees_pattern(terminal: &Terminal, pattern: &str) -> String {
    let regex = Regex::new(&format!("(?s){pattern}")).unwrap();
    terminal.until(pattern, |screen| regex.is_match(&screen.contents()))
}

/// The stage after the restore would update the restored objects, but this cluster has none that need it.
#[test]
fn a_stage_with_nothing_to_do_does_not_end_the_repair() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("expired.yaml");
    let scenario = include_str!("../../assets/practice/lost-quorum.yaml").replace("practice-lost-quorum", CLUSTER);
    std::fs::write(&path, scenario + "certificates_last: 365\ncas_last: 380\n").unwrap();

    let mut terminal = Terminal::start(&banister(), &["practice", path.to_str().unwrap(), "--fast"], (80, 24), &[]);
    terminal.sees("▶ 0 Repair the cluster");
    terminal.press("\r");
    for stage in ["write valid CA certificates", "restore etcd", "extend the CAs"] {
        run_stage(&mut terminal, stage);
    }
    sees_pattern(&terminal, "completed stages of this repair:.*intact source; extend the CAs");
}

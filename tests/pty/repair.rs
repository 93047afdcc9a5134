//! A repair with several stages in the terminal UI.

use regex::Regex;

use crate::support::terminal::{Terminal, banister};

const CLUSTER: &str = "prod";

/// Starts the plan that announces this stage, and approves all of its prompts. Their numbers continue after the `last` one.
fn run_stage(terminal: &mut Terminal, stage: &str, last: &mut usize) {
    sees_pattern(terminal, &format!("the repair will {stage}.*Enter start"));
    terminal.answers("\r");
    terminal.sees("[Run]");
    // A crowded header shortens "prompt 1 of 4" to "#1/4".
    let prompt = Regex::new(r"(?s)(?:prompt (\d+) of |#(\d+)/).*│ y  ").unwrap();
    let number_in = |text: &str| prompt.captures(text)?.iter().skip(1).flatten().next()?.as_str().parse::<usize>().ok();
    loop {
        let approved = *last;
        let shown = terminal.until("the next prompt or plan", |screen| {
            let text = screen.contents();
            text.contains("[Plan]") || number_in(&text).is_some_and(|number| number > approved)
        });
        if shown.contains("[Plan]") {
            break;
        }
        *last = number_in(&shown).unwrap();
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
    let mut last_prompt = 0;
    for stage in ["write valid CA certificates", "restore etcd", "extend the CAs"] {
        run_stage(&mut terminal, stage, &mut last_prompt);
    }
    sees_pattern(&terminal, "completed stages of this repair:.*intact source; extend the CAs");
}

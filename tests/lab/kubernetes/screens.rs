//! All phases on the screens at 80×24, with keys only.

use std::{
    path::Path,
    thread::sleep,
    time::{Duration, Instant},
};

use crate::{
    banister::{BINARY, Desk},
    bar::Figures,
    hosts::{Lab, say, wait_for},
    reader::Reader,
    results::Processes,
    terminal::Terminal,
    writer::Writer,
};

/// How long a person takes to read a question: longer than the screen's guard against a `y` typed too early.
const READS: Duration = Duration::from_secs(1);

/// Answers every question with `y` until the run is over. Returns the numbers of all questions and of those with a name.
fn answer_all(terminal: &Terminal) -> (usize, usize) {
    let mut all = 0;
    let mut names = 0;
    let mut again = 0;
    let mut last = None;
    let question = |screen: &str| {
        let answer = screen.lines().find_map(|line| line.strip_prefix("│ y  "))?.trim_end_matches(['│', ' ']);
        let step = screen.lines().next()?.split_once(" step ")?.1.split_once(' ')?.0;
        Some((format!("{step}: {answer}"), screen.contains("has changed since")))
    };
    loop {
        // The limit is for one group of steps, not for the whole run: a busy machine takes twice as long.
        wait_for("the next question or the end of the run", Duration::from_mins(8), || {
            let screen = terminal.screen();
            let is_stuck =
                ["✗ FAILED", "✗ BLOCKED", "Pasted text", "too soon"].iter().any(|word| screen.contains(word));
            assert!(!is_stuck, "it does not continue:\n{screen}");
            let is_new = question(&screen).is_some() && question(&screen) != last;
            if is_new || screen.contains("✓ DONE") { Ok(()) } else { Err(screen) }
        });
        sleep(READS);
        // The first look can have seen a part of a frame.
        let screen = terminal.screen();
        if screen.contains("✓ DONE") {
            return (all, names);
        }
        let Some((answer, changed)) = question(&screen).filter(|now| Some(now) != last.as_ref()) else { continue };
        say(&screen);
        assert!(
            screen.contains("│ unavailable ") && screen.contains("│ undo "),
            "its impact is not visible:\n{screen}"
        );
        // A live cluster can change a plan, for example with an election. That is rare.
        *if changed { &mut again } else { &mut all } += 1;
        assert!(again <= 2, "{screen}");
        last = Some((answer.clone(), changed));
        assert!(terminal.title().contains("approve?"), "{}", terminal.title());
        terminal.types("y");
        if let Some((_, word)) = answer.split_once("then type ") {
            names += usize::from(!changed);
            for at in 0..=word.len() {
                terminal.shows(&format!("to approve: {}_", &word[..at]), Duration::from_mins(1));
                sleep(READS / 10);
                terminal.types(word.get(at..=at).unwrap_or("\r"));
            }
        }
    }
}

/// From three masters to five on the screens, while a client writes to etcd and another one reads the API through a worker's
/// proxy.
pub fn adds_two_masters(lab: &Lab, desk: &Desk) {
    let modules = ["node01", "node02"].map(|w| lab.on(w, "grep --count load_module /opt/nginx/nginx.conf; true"));
    assert_eq!(modules, ["1\n", "0\n"], "one proxy has its module from the file, one from its container's arguments");
    let before = Processes::of(lab, &lab.masters);
    let writer = Writer::start(lab);
    let reader = Reader::start(lab, "node01");
    let took = by_keys(desk, &lab.cluster_file());
    reader.end();
    let written = writer.end();
    lab.check(5);
    assert_eq!(before, Processes::of(lab, &lab.masters), "etcd was restarted on an existing master");
    written.assert_on_each(lab, &lab.all_masters());
    Figures::of(took, &written, None).report("the screens, by keys");
}

/// Runs all phases with keys in a terminal, checks that the terminal is restored, and returns the duration.
fn by_keys(desk: &Desk, file: &Path) -> Duration {
    let environment = desk.environment();
    let environment: Vec<_> = environment.iter().map(|(name, value)| (*name, value.as_path())).collect();
    let scratch = tempfile::tempdir().expect("a scratch directory");
    let terminal = Terminal::open(scratch.path(), &environment);
    let soon = Duration::from_mins(1);
    terminal.types("stty -a >before; echo all-''set\n");
    terminal.shows("all-set\n", soon);
    let modes = terminal.modes();

    let began = Instant::now();
    terminal.types(&format!("clear; {BINARY} {}; echo code=$?\n", file.display()));
    terminal.shows("recommended: Add master04, master05", Duration::from_mins(2));
    terminal.presses("Enter");
    let chosen = Instant::now();
    terminal.shows("nothing has changed yet", Duration::from_mins(5));
    say(format!("the plan page came after {:.1?}", chosen.elapsed()));
    let plan = terminal.shows("Enter start", Duration::from_mins(5));
    say(format!("its details after {:.1?}:\n{plan}", chosen.elapsed()));
    terminal.presses("Enter");
    let (yes, names) = answer_all(&terminal);
    let took = began.elapsed();
    say(terminal.shows("before 1, now 2", Duration::from_mins(1)));
    terminal.types("q");
    terminal.shows("code=0\n", soon);

    terminal.types("clear; stty -a >after; echo all-''set\n");
    terminal.shows("all-set\n", soon);
    let stty = |name: &str| std::fs::read_to_string(scratch.path().join(name)).expect("stty -a");
    assert_eq!(stty("before"), stty("after"), "the terminal's settings");
    assert_eq!(modes, terminal.modes(), "the terminal's modes");
    assert!(plan.contains(&format!(", {yes} prompts")), "{yes} questions after this plan:\n{plan}");
    assert_eq!(names, 2, "a name for each promotion, which has no way back");
    took
}

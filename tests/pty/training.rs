//! A drill and a quiz from the command line to the end, and the two terminals of a two-person approval.

use ::banister::training::drill::Drill;

use crate::support::terminal::{Terminal, banister};

/// Presses the digit that stands before words on the screen.
fn choose(terminal: &mut Terminal, words: &str) {
    let screen = terminal.sees(words);
    let line = screen.lines().find(|l| l.contains(words)).unwrap();
    let digit = line.chars().find(char::is_ascii_digit).unwrap();
    terminal.press(&digit.to_string());
}

#[test]
fn a_random_drill_is_fixed_in_the_shell_and_leaves_a_transcript() {
    let seed = (0..1000).find(|seed| Drill::shuffled(*seed)[0] == "typo-2378").unwrap().to_string();
    let arguments = ["practice", "--random", "--seed", &seed, "--layout", "hand-built", "--level", "shell", "--fast"];
    let mut terminal = Terminal::start(&banister(), &arguments, (80, 24), &[]);
    assert!(!terminal.sees("Open the shell").contains("2378"));
    terminal.press("\r");
    terminal.sees("root@master01");
    terminal.press("ssh master02\r");
    terminal.sees("root@master02");
    terminal.press("vi notes\r");
    terminal.sees("save and close");
    terminal.press("wrong port\u{13}");
    terminal.sees("+wrong port");
    terminal.press("sed -i s/2378/2380/ /etc/etcd/etcd.co\t");
    terminal.sees("etcd.conf");
    terminal.press("\rsystemctl restart etcd\r");
    terminal.sees("works again: 100 points");
    terminal.signal("TERM");
    terminal.ends();
    let mut files = std::fs::read_dir(terminal.home().join("state/banister/@drills")).unwrap();
    let transcript = std::fs::read_to_string(files.next().unwrap().unwrap().path()).unwrap();
    assert!(transcript.contains("root@master02:~# systemctl restart etcd"), "{transcript}");
}

#[test]
fn a_drill_is_fixed_by_multiple_choice_and_its_points_are_kept() {
    let mut terminal = Terminal::start(&banister(), &["practice", "typo-2378", "--fast"], (80, 24), &[]);
    choose(&mut terminal, "listens for peers on port 2378");
    terminal.sees("ss -ltnp");
    choose(&mut terminal, "Set the port to 2380");
    terminal.sees("Fixed: 100 points");
    terminal.press("\u{1b}");
    terminal.sees(&format!("1 of {} solved", Drill::names().count()));
    terminal.press("q");
    assert_eq!(terminal.ends(), 0);
    terminal.assert_restored();
}

#[test]
fn a_guided_walk_asks_before_the_first_step() {
    let mut terminal = Terminal::start(&banister(), &["practice", "--quiz", "--fast"], (80, 24), &[]);
    terminal.start_run();
    terminal.press("1");
    terminal.sees("On a real host, type:");
    terminal.press("\r");
    terminal.sees("run this step");
    terminal.stop_run();
    assert_eq!(terminal.ends(), 3);
    terminal.sees("of 1 answers correct");
}

#[test]
fn the_second_person_is_paired_by_the_line_of_their_own_terminal() {
    let mut approver = Terminal::start(&banister(), &["approve", "--name", "wang"], (80, 24), &[]);
    let shown = approver.sees("a step and a number");
    let line = shown.lines().map(str::trim).find(|l| l.starts_with("wang ")).unwrap().to_owned();
    let mut terminal = Terminal::start(&banister(), &["practice", "--two-person-approval", "--fast"], (80, 24), &[]);
    terminal.sees("Two-person approval");
    terminal.press("wang AAAA\r");
    terminal.sees("this is not the line from");
    terminal.press(&format!("{line}\r"));
    let preflight = terminal.sees("recommended");
    let letters = line.split(' ').nth(1).unwrap();
    assert!(!preflight.contains(letters), "it is never shown here");
    terminal.press("q");
    assert_eq!(terminal.ends(), 0);
    approver.press("etcd.promote@master04 48213\r");
    approver.sees("Type yes to approve");
    approver.press("yes\r");
    approver.sees("Code: ");
    approver.press("q\r");
    assert_eq!(approver.ends(), 0);
}

#[test]
fn drills_are_listed_with_how_hard_they_are() {
    let mut terminal = Terminal::start(&banister(), &["practice", "--list"], (100, 70), &[]);
    assert_eq!(terminal.ends(), 0);
    terminal.until("stars and names", |s| {
        let text = s.contents();
        let shows = |name: &str, stars: &str| text.lines().any(|l| l.split_whitespace().take(2).eq([name, stars]));
        shows("stuck-learner", "***") && shows("host-down", "*") && text.contains("etcd-3.3")
    });
}

#[test]
fn the_list_is_chinese_but_for_its_names() {
    let mut terminal = Terminal::start(&banister(), &["practice", "--list", "--lang", "zh"], (100, 40), &[]);
    assert_eq!(terminal.ends(), 0);
    terminal.until("every line in Chinese", |s| {
        let text = s.contents();
        let lines: Vec<&str> = text.lines().filter(|l| !l.trim().is_empty()).collect();
        let chinese = |l: &&str| l.chars().any(|c| ('\u{4e00}'..='\u{9fff}').contains(&c));
        lines.len() > 20 && lines.iter().all(chinese)
    });
}

//! The screen between start and end.

use crate::support::terminal::{Terminal, banister, closed_port, cluster_file};

/// banister with unreachable hosts, at the preflight check.
pub fn at_preflight(size: (u16, u16), env: &[(&str, &str)]) -> (Terminal, tempfile::TempDir) {
    let dir = tempfile::tempdir().unwrap();
    let file = cluster_file(dir.path(), closed_port());
    let terminal = Terminal::start(&banister(), &["apply", file.to_str().unwrap()], size, env);
    terminal.sees("BLOCKED");
    (terminal, dir)
}

#[test]
fn it_starts_on_the_alternate_screen_and_says_why_it_can_go_no_further() {
    let (terminal, _dir) = at_preflight((80, 24), &[]);
    let screen = terminal.sees("? help");
    let first = screen.lines().next().unwrap_or_default();
    assert!(first.contains("prod") && first.contains("PLAN"), "{screen}");
    assert!(screen.contains("then press r"), "{screen}");
    terminal.until("alternate screen, paste told apart, no cursor", |s| {
        s.alternate_screen() && s.bracketed_paste() && s.hide_cursor()
    });
}

#[test]
fn a_resize_is_followed_at_once_down_to_where_nothing_fits_and_back() {
    let (mut terminal, _dir) = at_preflight((80, 24), &[]);
    for size in [(132, 43), (60, 10), (300, 100), (80, 24)] {
        terminal.resize(size);
        if size == (60, 10) {
            terminal.sees("60x10, needs 80x20");
            continue;
        }
        // The header ends in the last column, the footer is in the last row.
        let shown = terminal.until("header and footer at the new size", |s| {
            let bar = s.cell(0, size.0 - 4).is_some_and(|cell| cell.contents() == ":");
            let last = s.rows(0, size.0).nth(usize::from(size.1) - 1).unwrap_or_default();
            bar && last.contains("? help")
        });
        assert!(shown.contains("BLOCKED"), "{size:?}:\n{shown}");
    }
}

#[test]
fn without_color_no_color_is_sent() {
    let (terminal, _dir) = at_preflight((80, 24), &[("NO_COLOR", "1")]);
    let colored = |s: &vt100::Screen| has(s, |c| c != vt100::Color::Default);
    terminal.until("a screen without colours", |s| !colored(s));
    let (terminal, _dir) = at_preflight((80, 24), &[]);
    terminal.until("a screen with colours", colored);
}

#[test]
fn colors_are_those_that_the_terminal_has_and_its_background_bears() {
    let (terminal, _dir) = at_preflight((80, 24), &[("COLORTERM", "truecolor"), ("COLORFGBG", "0;15")]);
    let red = vt100::Color::Rgb(0xaf, 0, 0);
    terminal.until("a red for light paper", |s| has(s, |c| c == red));
    let (terminal, _dir) = at_preflight((80, 24), &[("COLORFGBG", "15;0")]);
    terminal.until("a red for dark paper, of the 256", |s| has(s, |c| c == vt100::Color::Idx(210)));
    let (terminal, _dir) = at_preflight((80, 24), &[("TERM", "linux"), ("BANISTER_BACKGROUND", "dark")]);
    terminal.until("the palette's own red", |s| has(s, |c| c == vt100::Color::Idx(1)));
}

/// Whether any cell has a matching color.
fn has(screen: &vt100::Screen, wanted: impl Fn(vt100::Color) -> bool) -> bool {
    let cells = (0..24).flat_map(|row| (0..80).map(move |col| (row, col)));
    cells.filter_map(|(row, col)| screen.cell(row, col)).any(|c| wanted(c.fgcolor()))
}

#[test]
fn r_reads_the_cluster_file_again_and_names_its_mistakes() {
    let (mut terminal, dir) = at_preflight((80, 60), &[]);
    let file = dir.path().join("prod.yaml");
    let text = std::fs::read_to_string(&file).unwrap();
    terminal.press("\u{1b}");
    terminal.sees("[Cluster]");
    for (old, new) in [("address", "adress"), ("master05", "master77")] {
        std::fs::write(&file, text.replacen(old, new, 1)).unwrap();
        terminal.press("r");
        terminal.sees(new);
    }
}

#[test]
fn ctrl_z_and_fg_restore_the_page() {
    let mut terminal = Terminal::start("/bin/sh".as_ref(), &["-i"], (80, 24), &[]);
    terminal.press(&format!("{}\n", banister().display()));
    terminal.sees("Guided tour");
    terminal.press("\u{1a}");
    terminal.until("the shell", |screen| !screen.alternate_screen() && screen.contents().contains("Stopped"));
    terminal.press("fg\n");
    terminal.sees("Guided tour");
    terminal.press("7");
    terminal.sees("*** hard");
}

#[test]
fn a_question_can_be_copied_but_its_answer_cannot_be_pasted() {
    let mut terminal = Terminal::start(&banister(), &["practice", "--fast"], (80, 24), &[]);
    terminal.start_run();
    for pasted in ["y\r", "\u{1b}[200~y\u{1b}[201~"] {
        terminal.answers(pasted);
        terminal.sees("Pasted text cannot approve a step");
        terminal.answers("c");
        assert!(terminal.sees("Copied").starts_with(" PRACTICE"));
    }
    let copied = std::fs::read_to_string(terminal.home().join("state/banister/copied.txt")).unwrap();
    assert!(copied.starts_with("# master01") && copied.contains("tar ") && copied.contains("snapshot"), "{copied}");
    terminal.stop_run();
    assert_eq!(terminal.ends(), 3);
    terminal.sees("stopped at backup.files");
}

#[test]
fn an_estimate_with_the_typed_master_comes_before_the_hosts_are_read_again() {
    let scenario = include_str!("../../assets/practice/dead-master.yaml")
        .replace(", remove: true", "")
        .replace("faults: [", "faults: [{ fault: slow-host, host: master02, ms: 100 }, ");
    let mut terminal = Terminal::start_in(&banister(), &["practice", "./dead.yaml"], (80, 24), &[], |home| {
        std::fs::write(home.join("dead.yaml"), &scenario).unwrap();
    });
    terminal.sees("choose 1");
    terminal.press("1master09 10.10.33.49\r");
    terminal.until("an estimate with both masters", |screen| {
        ["Estimate: ", ", master03  ", ", master09  "].iter().all(|part| screen.contents().contains(part))
    });
    // No such host exists.
    terminal.sees("BLOCKED");
}

#[test]
fn the_cluster_view_shows_what_would_block_a_late_step() {
    let scenario = include_str!("../../assets/practice/etcd-3.4.yaml");
    let mut terminal =
        Terminal::start_in(&banister(), &["practice", "./stray.yaml", "--fast"], (80, 20), &[], |home| {
            let faults = "faults: [{ fault: stray-manifest, host: master02 }]";
            std::fs::write(home.join("stray.yaml"), format!("{scenario}\n{faults}\n")).unwrap();
        });
    terminal.sees("kube-apiserver.json.bak must not be");
    terminal.press("6");
    terminal.sees("blocked: fix the problem on master02 first");
}

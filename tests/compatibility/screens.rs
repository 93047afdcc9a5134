//! Variables and stored files that need a terminal.

use vt100::{Color, Screen};

use super::home::{RELEASES, fixture, write};
use crate::support::terminal::{Terminal, banister};

#[test]
fn a_recording_plays_to_its_end() {
    for release in RELEASES {
        let recording = std::fs::read(fixture(release, "practice.cast")).unwrap();
        let args = ["replay", "practice.cast", "--speed", "1000", "--idle-time-limit", "0.01"];
        let mut terminal = Terminal::start_in(&banister(), &args, (80, 25), &[], |home| {
            write(&home.join("practice.cast"), &recording);
        });
        let shown = terminal.sees("end of the recording");
        assert!(shown.contains("PRACTICE") && shown.contains("practice-3.4"), "{shown}");
        terminal.press("q");
        assert_eq!(terminal.ends(), 0);
    }
}

#[test]
fn the_start_screen_has_the_saved_cluster_and_the_scores() {
    let terminal = Terminal::start_in(&banister(), &[], (120, 30), &[], |home| {
        let cluster = "cluster: prod\nssh: { user: \"root\" }\nmasters:\n  - { name: m1, address: 10.0.0.1 }\n";
        write(&home.join("config/banister/prod.yaml"), cluster);
        write(
            &home.join("state/banister/prod/last-check.json"),
            r#"{"at":1798265798,"worst":"Warn","summary":"slow disk"}"#,
        );
        write(&home.join("state/banister/scores.json"), r#"{"etcd-3.4":17,"host-down":85}"#);
    });
    for text in ["prod", "slow disk", "17 points", "85 points"] {
        terminal.sees(text);
    }
}

fn has_colors(screen: &Screen) -> bool {
    let mut cells = (0..24).flat_map(|row| (0..80).filter_map(move |column| screen.cell(row, column)));
    cells.any(|cell| cell.fgcolor() != Color::Default)
}

#[test]
fn the_variable_sets_the_colors() {
    for (value, is_colored) in [("never", false), ("16", true)] {
        let args = ["practice", "etcd-3.4", "--fast", "--quiz", "--two-person-approval"];
        let terminal = Terminal::start(&banister(), &args, (80, 24), &[("BANISTER_COLOR", value)]);
        terminal.until("the colors", |screen| {
            screen.contents().contains("Two-person approval") && has_colors(screen) == is_colored
        });
    }
}

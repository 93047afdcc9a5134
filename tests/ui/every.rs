//! What holds on every page, at each size, in English and in Chinese.

use std::collections::BTreeSet;

use banister::{
    lang::words,
    ui::{Msg, Theme},
};
use ratatui::buffer::Buffer;
use unicode_width::UnicodeWidthStr as _;

use crate::{
    language,
    support::{
        fixtures::{SCENES, scene, seat},
        look::{draw, settings, text},
    },
};

const SIZES: [(u16, u16); 3] = [(80, 24), (120, 40), (200, 60)];

fn shown(name: &str, size: (u16, u16)) -> String {
    language();
    text(&draw(&scene(name, size, Theme::default()), size))
}

#[test]
fn the_pages_look_as_before_and_differ_without_styles() {
    for size in SIZES {
        let mut seen = BTreeSet::new();
        for name in SCENES {
            let page = shown(name, size);
            if size.0 == 80 || ["cluster-blocked", "question-group", "running"].contains(name) {
                settings().bind(|| insta::assert_snapshot!(format!("{name}@{}x{}", size.0, size.1), page));
            }
            assert!(seen.insert(page), "{name} looks like another state");
        }
    }
}

#[test]
fn each_page_has_the_cluster_etcd_and_its_keys_but_no_placeholder() {
    let placeholder = regex::Regex::new(r"\{[a-z_]+\}").unwrap();
    for (name, size) in SCENES.iter().flat_map(|name| SIZES.map(|size| (*name, size))) {
        let page = shown(name, size);
        let rows: Vec<_> = page.lines().collect();
        assert!(!placeholder.is_match(&page), "{page}");
        assert!(name == "start" || (rows[0].starts_with(" prod") && rows[1].contains("etcd")), "{page}");
        // In an input line, these keys are letters.
        let keys = format!("? {}   q ", words("help"));
        assert!(
            ["secret", "help", "stop", "drill-shell"].contains(&name) || rows[rows.len() - 1].contains(&keys),
            "{page}"
        );
        let is_prompt = name.starts_with("question") && name != "question-details";
        assert!(!is_prompt || rows[4..6].concat().contains(": all 4"), "{page}");
        assert!(rows.iter().all(|row| row.width() <= size.0.into()), "a character is cut in half:\n{page}");
    }
}

#[test]
fn a_run_shows_etcd_nodes_and_logs_and_from_120_columns_also_the_sans() {
    for size in SIZES {
        let page = shown("running", size);
        assert!(["leader", "3/3", "banister:"].iter().all(|part| page.contains(part)), "{page}");
        assert_eq!(page.contains("SAN 10.10.33.40 10.10.33.41"), size.0 >= 120, "{page}");
    }
}

/// Follows each frame from its upper left corner. Returns their number, or `None` if one is not closed.
fn whole_frames(screen: &Buffer) -> Option<usize> {
    let area = screen.area;
    let sign = |x: u16, y: u16| screen[(x, y)].symbol();
    let mut count = 0;
    for corner in area.positions().filter(|at| sign(at.x, at.y) == "╭") {
        let right = (corner.x..area.width).find(|x| sign(*x, corner.y) == "╮")?;
        let sides = |y: u16| [sign(corner.x, y), sign(right, y)];
        let bottom = (corner.y + 1..area.height).find(|y| !matches!(sides(*y), ["│", "│"] | ["├", "┤"]))?;
        let is_covered = (corner.y..=bottom).any(|y| sign(right - 1, y).width() > 1);
        if sides(bottom) != ["╰", "╯"] || is_covered {
            return None;
        }
        count += 1;
    }
    Some(count)
}

#[test]
fn no_frame_breaks_and_each_prompt_shows_its_answer_at_any_size() {
    language();
    for name in SCENES {
        let mut seat = seat(name, SIZES[0], Theme::default());
        for size in [(80, 20), (81, 23), (103, 50), (119, 24), (120, 20), (121, 26), (139, 31), (160, 24), (161, 45)] {
            let screen = draw(&seat.send(Msg::Resize(size.0, size.1)).model, size);
            let page = text(&screen);
            assert!(whole_frames(&screen) > Some(0), "{page}");
            assert!(!name.starts_with("question") || page.contains("│ y  "), "{page}");
        }
    }
}

#[test]
fn each_page_of_a_run_shows_its_phases() {
    for name in ["running", "question-group", "question-details", "failed", "logs", "etcd"] {
        for page in SIZES.map(|size| shown(name, size)) {
            let parts = [&format!("✓ {}", words("Back up")), "▶ etcd", "4/6", "· Kubernetes", "━─"];
            assert!(parts.iter().all(|part| page.contains(part)), "{page}");
        }
    }
}

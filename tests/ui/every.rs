//! What holds on every page, at each size, in English and in Chinese.

use std::collections::BTreeSet;

use banister::{lang::words, ui::Theme};
use unicode_width::UnicodeWidthStr as _;

use crate::{
    language,
    support::{
        fixtures::{SCENES, scene},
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
        assert!(["secret", "help", "stop"].contains(&name) || rows[rows.len() - 1].contains(&keys), "{page}");
        assert!(!name.starts_with("question") || rows[3].contains("all 4 connections"), "{page}");
        assert!(rows.iter().all(|row| row.width() <= size.0.into()), "a character is cut in half:\n{page}");
    }
}

#[test]
fn a_run_shows_etcd_nodes_and_logs_and_from_120_columns_also_the_sans() {
    for size in SIZES {
        let page = shown("running", size);
        assert!(["leader", "3/3", "banister:"].iter().all(|part| page.contains(part)), "{page}");
        assert_eq!(page.contains("+10.10.33.40 +10.10.33.41"), size.0 >= 120, "{page}");
    }
}

//! The docs stay true: their links, paths and lists match the project.

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
};

use banister::training::drill::Drill;
use regex::Regex;

use super::tree::{files, files_ending, root};

pub(super) fn read(path: impl AsRef<Path>) -> String {
    let path = root().join(path);
    std::fs::read_to_string(&path).unwrap_or_else(|e| panic!("{}: {e}", path.display()))
}

/// Compares a page with its regenerated text, or rewrites it if `INSTA_UPDATE` is `always`.
pub(super) fn assert_current(path: impl AsRef<Path>, current: &str) {
    let path = root().join(path);
    let stored = read(&path);
    if stored == current {
        return;
    }
    assert!(
        std::env::var("INSTA_UPDATE").is_ok_and(|mode| mode == "always"),
        "{} is out of date; run this test with INSTA_UPDATE=always. The first difference: {:#?}",
        path.display(),
        stored.lines().zip(current.lines()).find(|(old, new)| old != new)
    );
    std::fs::write(path, current).unwrap();
}

/// All Markdown files.
pub(super) fn pages() -> Vec<PathBuf> {
    let top =
        ["README.md", "README.zh.md", "CHANGELOG.md", "CONTRIBUTING.md", "SECURITY.md"].map(|name| root().join(name));
    let below = ["docs", "tests"].into_iter().flat_map(|dir| files_ending(&root().join(dir), "md"));
    top.into_iter().chain(below).collect()
}

/// The text of all Rust files below a directory.
pub fn code(dir: &str) -> String {
    files_ending(&root().join(dir), "rs").iter().map(read).collect()
}

/// The first group of each match.
pub(super) fn captures(pattern: &str, text: &str) -> Vec<String> {
    Regex::new(pattern).unwrap().captures_iter(text).map(|found| found[1].to_owned()).collect()
}

/// The anchors of a page's headings, as GitHub makes them.
fn anchors(page: &str) -> Vec<String> {
    let anchor = |heading: &String| {
        let kept = heading.to_lowercase().replace(|c: char| !c.is_alphanumeric() && !" -_".contains(c), "");
        kept.replace(' ', "-")
    };
    captures(r"(?m)^#+ (.*)$", page).iter().map(anchor).collect()
}

#[test]
fn every_link_leads_to_a_file_and_a_heading() {
    let mut broken = Vec::new();
    for page in pages() {
        for link in captures(r"\]\(([^):]+)\)", &read(&page)) {
            let (file, anchor) = link.split_once('#').unwrap_or((&link, ""));
            let target = if file.is_empty() { page.clone() } else { page.with_file_name(file) };
            let resolves = target.exists() && (anchor.is_empty() || anchors(&read(&target)).contains(&anchor.into()));
            if !resolves {
                broken.push(format!("{}: {link}", page.display()));
            }
        }
    }
    assert_eq!(broken, [""; 0]);
}

#[test]
fn every_path_of_the_project_in_a_page_exists() {
    let mut missing = Vec::new();
    for page in pages() {
        // A path with a capital has a placeholder, such as NAME.
        for path in captures(r"`((?:src|tests|assets|docs|benches)/[a-z0-9_./-]*)`", &read(&page)) {
            if !root().join(&path).exists() {
                missing.push(format!("{}: {path}", page.display()));
            }
        }
    }
    assert_eq!(missing, [""; 0]);
}

#[test]
fn the_index_has_every_page() {
    assert!(read("README.md").contains("(docs/README.md)"));
    let index = read("docs/README.md");
    let docs = root().join("docs");
    for page in files_ending(&docs, "md").iter().filter(|page| !page.ends_with("README.md")) {
        let link = format!("({})", page.strip_prefix(&docs).unwrap().display());
        assert!(index.contains(&link), "add {link} to docs/README.md");
    }
}

#[test]
fn every_asset_is_compiled_in() {
    let mut included = captures(r#"include_(?:str|bytes)!\(\s*"[./]*(assets/[^"]+)""#, &code("src"));
    for names in captures(r"script!\(([^)]*)\)", &code("src")) {
        included.extend(captures(r#""([^"]+)""#, &names).into_iter().map(|name| format!("assets/scripts/{name}")));
    }
    // A macro makes the paths of the drills from their names.
    let drills = Drill::names().map(|name| format!("assets/practice/drills/{name}.yaml"));
    let compiled: BTreeSet<_> = included.into_iter().chain(drills).map(|path| root().join(path)).collect();
    let unused: Vec<_> = files(&root().join("assets")).into_iter().filter(|file| !compiled.contains(file)).collect();
    assert!(unused.is_empty(), "pages and pictures belong in docs/: {unused:#?}");
}

#[test]
fn every_variable_of_the_program_is_documented() {
    let pages = read("docs/files.md") + &read("tests/README.md");
    let variables = captures(r#""(BANISTER_[A-Z_]+)""#, &code("src"));
    assert!(!variables.is_empty());
    for variable in variables {
        assert!(pages.contains(&format!("`{variable}`")), "add {variable} to docs/files.md");
    }
}

#[test]
fn the_trainers_guides_have_every_drill_with_its_level() {
    let row = |name| format!("{} | `{name}`", "*".repeat(Drill::find(name).unwrap().unwrap().level.into()));
    let drills: Vec<_> = Drill::names().map(row).collect();
    for guide in ["docs/training.md", "docs/training.zh.md"] {
        assert_eq!(captures(r"(?m)^\| (\*+ \| `[^`]+`)", &read(guide)), drills, "{guide}");
    }
}

/// The rows of a page's tables of failures, each with its cells.
fn failures(page: &str) -> Vec<Vec<String>> {
    let cells = |row: &String| row.split('|').map(|cell| cell.trim().to_owned()).collect::<Vec<_>>();
    captures(r"(?m)^\| (.*)\|$", &read(page)).iter().map(cells).filter(|row| row[0] != "failure").collect()
}

#[test]
fn every_fault_has_a_test_that_exists() {
    let test_names = |code: &str| captures(r"#\[(?:tokio::)?test.*\n(?:\s*#\[.*\n)*\s*(?:async )?fn (\w+)\(", code);
    let all_tests = test_names(&(code("src") + &code("tests")));
    let lab_tests = test_names(&code("tests/lab"));
    let faults = failures("tests/faults.md");
    assert!(!faults.is_empty());
    for row in &faults {
        assert!(!row[1].is_empty() && !row[2].is_empty(), "no expected result or no recovery for: {}", row[0]);
        let without_root = captures(r"`(\w+)`", &row[3]);
        let in_lab = captures(r"`(\w+)`", &row[4]);
        assert!(!without_root.is_empty() || !in_lab.is_empty(), "no test for: {}", row[0]);
        for name in without_root {
            assert!(all_tests.contains(&name), "tests/faults.md: {name} is not a test");
        }
        for name in in_lab {
            assert!(lab_tests.contains(&name), "tests/faults.md: {name} is not a test of the lab");
        }
    }
}

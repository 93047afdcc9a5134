//! The shape of `src`: where declarations go, and how long a file can get.

use std::path::{Path, PathBuf};

use crate::sources::tree::{files_ending, root};

/// Lines of a file. A longer one has more than one job.
const LONGEST: usize = 500;

fn sources() -> Vec<PathBuf> {
    let all = files_ending(&root().join("src"), "rs");
    assert!(all.len() > 50, "the sources are missing");
    all
}

fn read(file: &Path) -> String {
    std::fs::read_to_string(file).unwrap()
}

fn assert_none(what: &str, is_wrong: impl Fn(&Path) -> bool) {
    let wrong: Vec<_> = sources().into_iter().filter(|file| is_wrong(file)).collect();
    assert!(wrong.is_empty(), "{what}: {wrong:#?}");
}

#[test]
fn a_mod_rs_has_only_docs_and_re_exports() {
    let starts_an_item = |line: &str| {
        let mut words = line.split_whitespace().skip_while(|word| word.starts_with("pub") || *word == "async");
        words.next().is_some_and(|word| ["fn", "struct", "enum", "trait", "impl", "const", "static"].contains(&word))
    };
    assert_none("move their code to a file with a name", |file| {
        file.ends_with("mod.rs") && read(file).lines().any(starts_an_item)
    });
}

#[test]
fn a_directory_has_a_mod_rs_unless_it_has_only_tests() {
    assert_none("their directories need a mod.rs", |file| {
        let is_top = file.parent() == Some(&root().join("src"));
        !is_top && !file.ends_with("tests.rs") && !file.with_file_name("mod.rs").exists()
    });
    assert_none("put the module where its name says", |file| read(file).contains("#[path"));
}

#[test]
fn no_file_is_too_long() {
    assert_none("split them by job", |file| read(file).lines().count() > LONGEST);
}

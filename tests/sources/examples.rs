//! The examples in the manual show what the program prints on a simulated cluster.
//!
//! An example is a `console` block with one command. The comment above it has the exit code, and can have a regular
//! expression that selects lines of the standard output: `<!-- example: exit=4 lines=^BLOCK -->`.

use std::{collections::HashMap, path::Path, sync::LazyLock};

use regex::{Captures, Regex};

use super::docs::{assert_current, pages, read};
use crate::{compatibility::home::Home, support::terminal::banister};

const EXAMPLE: &str = concat!(
    r"(?<head><!-- example: exit=(?<exit>\d)(?: lines=(?<lines>.+))? -->\n",
    r"```console\n\$ banister (?<arguments>.+)\n)(?<output>(?s:.*?))```\n",
);

/// Timestamps, durations and sizes, which differ between two runs.
static VOLATILE: LazyLock<Regex> = LazyLock::new(|| {
    Regex::new(r"\d{8}T[\d.]+Z|\d{4}-\d\d-\d\d|(?:[\d.]+\s+(?:(?:ms|s|min|h|days|KiB|MiB)\b|秒|分钟?|天)\s*)+").unwrap()
});

/// Also removes whitespace, because a longer value can move a line break.
fn comparable(output: &str) -> String {
    VOLATILE.replace_all(output, "#").split_whitespace().collect()
}

/// Runs banister with an empty home directory and environment, and returns its standard output.
fn run(arguments: &str, exit_code: &str) -> String {
    let words: Vec<_> = arguments.split(' ').collect();
    let is_simulated = words[0] == "practice" || words[1].starts_with("practice:");
    assert!(is_simulated, "an example must use a practice cluster: {arguments}");
    let home = Home::new();
    let output = home.command(&banister()).env("USER", "ops").env("TZ", "UTC").args(words).output().unwrap();
    let text = String::from_utf8(output.stdout).unwrap();
    let errors = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), exit_code.parse().ok(), "banister {arguments}\n{text}{errors}");
    text.replace(home.path("").to_str().unwrap(), "/home/ops/")
}

/// The lines that overlap a match, followed by an ellipsis.
fn excerpt(output: &str, pattern: &str) -> String {
    let matches: Vec<_> = Regex::new(&format!("(?m){pattern}")).unwrap().find_iter(output).collect();
    assert!(!matches.is_empty(), "{pattern} matches nothing in:\n{output}");
    let mut selected = String::new();
    let mut start = 0;
    for line in output.split_inclusive('\n') {
        let end = start + line.len();
        if matches.iter().any(|found| found.start() < end && start < found.end()) {
            selected.push_str(line);
        }
        start = end;
    }
    selected + "...\n"
}

fn check_examples(includes: impl Fn(&Path) -> bool) {
    let examples = Regex::new(EXAMPLE).unwrap();
    let mut outputs = HashMap::new();
    for page in pages().into_iter().filter(|page| includes(page)) {
        let text = read(&page);
        assert_eq!(
            examples.find_iter(&text).count(),
            text.matches("\n$ banister ").count(),
            "{}: each example needs its own block, below a comment with its exit code",
            page.display()
        );
        let current = examples.replace_all(&text, |example: &Captures<'_>| {
            let output = outputs
                .entry((example["arguments"].to_owned(), example["exit"].to_owned()))
                .or_insert_with_key(|(arguments, exit_code)| run(arguments, exit_code));
            let shown = example.name("lines").map_or_else(|| output.clone(), |lines| excerpt(output, lines.as_str()));
            if comparable(&shown) == comparable(&example["output"]) {
                example[0].to_owned()
            } else {
                format!("{}{shown}```\n", &example["head"])
            }
        });
        assert_current(&page, &current);
    }
    assert!(!outputs.is_empty());
}

fn is_chinese(page: &Path) -> bool {
    page.to_string_lossy().contains(".zh.")
}

#[test]
fn the_english_examples_show_real_output() {
    check_examples(|page| !is_chinese(page));
}

#[test]
fn the_chinese_examples_show_real_output() {
    check_examples(is_chinese);
}

#[test]
fn times_may_differ_but_words_and_counts_may_not() {
    assert_eq!(comparable("20261229T023144Z: done in 0.5 s"), comparable("20300101T000000Z: done\n  in 1 min 02 s"));
    assert_ne!(comparable("3 steps"), comparable("4 steps"));
    assert_ne!(comparable("done in 1 s"), comparable("failed in 1 s"));
}

#[test]
fn an_excerpt_has_whole_lines() {
    assert_eq!(excerpt("one\ntwo\nthree\nfour\n", r"^on|ee\n"), "one\nthree\n...\n");
}

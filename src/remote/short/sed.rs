//! Derives the `sed` command that turns one text into another. It names only the values that change.

use std::ops::Range;

use similar::{Algorithm, DiffTag, capture_diff_slices};

use super::quote::word;
use crate::lang::is_hidden;

/// Returns `None` if one printable line cannot express the change.
pub fn sed(before: &str, after: &str) -> Option<String> {
    if before.is_empty() || before.ends_with('\n') != after.ends_with('\n') {
        return None;
    }
    let [old, new] = [before, after].map(|text| text.split_terminator('\n').collect::<Vec<_>>());
    let mut commands = Vec::new();
    for (from, to) in differences(&old, &new) {
        let paired = from.len().min(to.len());
        for (at, line) in from.clone().zip(&new[to.clone()]) {
            commands.extend(substitutions(old[at], line)?.iter().map(|command| format!("{}{command}", at + 1)));
        }
        commands.extend(from.clone().skip(paired).map(|at| format!("{}d", at + 1)));
        if to.len() > paired {
            let added = replacement(&new[to][paired..].join("\n"));
            commands.push(match from.end {
                0 => format!(r"1s|^|{added}\n|"),
                last => format!(r"{last}s|$|\n{added}|"),
            });
        }
    }
    let script = commands.join("; ").replace('\t', r"\t");
    (!script.contains(is_hidden)).then(|| format!("sed {}", word(&script)))
}

/// The ranges of `old` that change, each with the range of `new` that replaces it.
fn differences(old: &[&str], new: &[&str]) -> Vec<(Range<usize>, Range<usize>)> {
    let mut found = Vec::new();
    let (mut from, mut to) = (0..0, 0..0);
    for op in capture_diff_slices(Algorithm::Myers, old, new) {
        from = from.end..from.end + op.old_range().len();
        to = to.end..to.end + op.new_range().len();
        if op.tag() != DiffTag::Equal {
            found.push((from.clone(), to.clone()));
        }
    }
    found
}

/// The substitutions for one line. They go from right to left, so that none changes what a later one counts.
fn substitutions(line: &str, wanted: &str) -> Option<Vec<String>> {
    let [old, new] = [line, wanted].map(|text| text.split_inclusive([' ', '\t', '"', '\'']).collect::<Vec<_>>());
    let mut commands = Vec::new();
    for (from, to) in differences(&old, &new).into_iter().rev() {
        let start = old[..from.start].concat().len();
        commands.push(substitution(line, start, &old[from].concat(), &new[to].concat())?);
    }
    Some(commands)
}

/// Replaces the words `old`, which begin at the byte `start` of the line.
fn substitution(line: &str, start: usize, old: &str, new: &str) -> Option<String> {
    let [old, new] = [old, new].map(values);
    let head = old.iter().zip(&new).take_while(|(a, b)| a == b).count();
    let tail = old[head..].iter().rev().zip(new[head..].iter().rev()).take_while(|(a, b)| a == b).count();
    let mut start = start + old[..head].concat().len();
    let mut found = old[head..old.len() - tail].concat();
    let mut written = replacement(&new[head..new.len() - tail].concat());
    if found.is_empty() {
        // An insertion repeats what precedes it.
        found = values(&line[..start]).pop()?.into();
        start -= found.len();
        written.insert(0, '&');
    }
    let earlier = line.match_indices(&found).position(|(at, _)| at == start)?;
    let number = if earlier == 0 { String::new() } else { (earlier + 1).to_string() };
    Some(format!("s|{}|{written}|{number}", escaped(&found, r"\.*[^$").replace('|', "[|]")))
}

/// Splits a text into names or addresses, and the single characters between them.
fn values(text: &str) -> Vec<&str> {
    let separates = |c: char| !c.is_alphanumeric() && !"-_.".contains(c);
    let pairs = text.split_inclusive(separates).map(|part| part.split_at(part.trim_end_matches(separates).len()));
    pairs.flat_map(<[&str; 2]>::from).filter(|part| !part.is_empty()).collect()
}

fn replacement(text: &str) -> String {
    escaped(text, r"\&|").replace('\n', r"\n")
}

fn escaped(text: &str, special: &str) -> String {
    text.chars().flat_map(|c| special.contains(c).then_some('\\').into_iter().chain([c])).collect()
}

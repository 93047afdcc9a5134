//! Extracts the changes of a step for the run log and the report: edited words of files, and SANs of certificates. The
//! rest of a file may contain secrets, even in the same line: a JSON manifest can be a single line.

use std::fmt::Write as _;

use similar::{Algorithm, DiffOp, TextDiff, capture_diff_slices};

use super::{plan::PlanView, run_log::ChangedFile};
use crate::{pki::San, remote::clean};

/// Lists the changes of a plan to files and certificates.
pub fn changes(view: &PlanView) -> Vec<ChangedFile> {
    let files = view.diffs.iter().map(|d| ChangedFile {
        host: d.host.to_string(),
        path: d.path.clone(),
        diff: d.whole.clone().unwrap_or_else(|| edits(d.before.as_deref().unwrap_or_default(), &d.after)),
    });
    let names = |sign: char, sans: &[San]| {
        sans.iter().flat_map(|s| [sign.to_string(), s.to_string(), "\n".into()]).collect::<String>()
    };
    let certs = view.certs.iter().map(|c| ChangedFile {
        host: c.host.to_string(),
        path: c.path.clone(),
        diff: names('+', &c.sans.added) + &names('-', &c.sans.dropped),
    });
    files.chain(certs).collect()
}

/// Makes a unified diff without context and without the unchanged words of a line.
pub(crate) fn edits(before: &str, after: &str) -> String {
    let diff = TextDiff::from_lines(before, after);
    let mut out = String::new();
    for hunk in diff.unified_diff().context_radius(0).iter_hunks() {
        let _ = writeln!(out, "{}", hunk.header());
        for op in hunk.ops() {
            let old = &diff.old_slices()[op.old_range()];
            let new = &diff.new_slices()[op.new_range()];
            for (sign, lines, others) in [('-', old, new), ('+', new, old)] {
                for (n, line) in lines.iter().enumerate() {
                    let other = others.get(n).copied().unwrap_or_default();
                    let _ = writeln!(out, "{sign}{}", edited(&words(line), &words(other)));
                }
            }
        }
    }
    clean::text(&out)
}

/// Splits a line into words, each with the quote or space after it. The mask of a secret, which is in parentheses, is one word.
fn words(line: &str) -> Vec<&str> {
    const ENDS: [char; 4] = ['"', '\'', ' ', '\t'];
    let mut rest = line.trim_end_matches(['\r', '\n']);
    let mut words = Vec::new();
    while !rest.is_empty() {
        let mask =
            rest.strip_prefix('(').and_then(|inside| inside.find(')')).filter(|length| *length < 40).unwrap_or(0);
        let end = rest.match_indices(ENDS).find(|(at, _)| *at >= mask).map_or(rest.len(), |(at, _)| at + 1);
        words.push(&rest[..end]);
        rest = &rest[end..];
    }
    words
}

/// Shortens the words of a line that the other line has, too.
fn edited(line: &[&str], other: &[&str]) -> String {
    let mut out = String::new();
    let ops = capture_diff_slices(Algorithm::Myers, line, other);
    for (n, op) in ops.iter().enumerate() {
        let words = &line[op.old_range()];
        match op {
            DiffOp::Equal { .. } => out.push_str(&shortened(words, n + 1 < ops.len())),
            _ => out.push_str(&words.concat()),
        }
    }
    out
}

/// Replaces unchanged words with `…`. Keeps the flag or key directly before a change.
fn shortened(words: &[&str], before_change: bool) -> String {
    let is_word = |w: &&str| w.contains(char::is_alphanumeric);
    let Some(last) = words.iter().rposition(is_word) else { return words.concat() };
    let rest = &words[..last];
    let last = words[last..].concat();
    let is_key =
        last.starts_with('-') && !last.contains('=') || last.trim_end_matches(['"', '\'', ' ']).ends_with([':', '=']);
    match before_change && is_key {
        true if rest.iter().any(is_word) => format!("…{last}"),
        true => rest.concat() + &last,
        false => "…".into(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_changed_mask_stays_whole() {
        let line = |length: usize| format!("    client-key-data: (secret, {length} characters)\n");
        assert_eq!(edits(&line(1472), &line(1476)), format!("@@ -1 +1 @@\n-{}+{}", line(1472), line(1476)));
    }

    #[test]
    fn only_edited_words_of_a_line_are_kept() {
        let json = |servers: &str, image: &str| {
            format!(
                r#"{{"env":[{{"name":"P","value":"hunter2"}}],"image":"{image}","command":["a","--etcd-servers={servers}","--token=hunter3"]}}"#
            )
        };
        let diff = edits(&json("https://a", "v1"), &json("https://a,https://b", "v2"));
        let line = |image: &str, servers: &str| format!(r#"…image":"{image}"…--etcd-servers={servers}"…"#);
        let old = line("v1", "https://a");
        let new = line("v2", "https://a,https://b");
        assert_eq!(diff, format!("@@ -1 +1 @@\n-{old}\n+{new}\n"));
        let conf = |n: &str| format!("A=\"--name a \\\n  --initial-cluster a=x{n} \\\n  --token hunter2\"\n");
        let diff = edits(&conf(""), &(conf(",b=y") + "B=1\n"));
        assert_eq!(
            diff,
            "@@ -2 +2 @@\n-  --initial-cluster a=x \\\n+  --initial-cluster a=x,b=y \\\n@@ -3,0 +4 @@\n+B=1\n"
        );
    }
}

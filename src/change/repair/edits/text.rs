//! Applies the edits of one file to its text.

use std::cmp::Reverse;

use serde_json::{Value, json};

use crate::{
    formats::{
        manifest_mount::{Mount, with_mount},
        yaml,
    },
    inspect::trace::Edit,
};

/// `None` if the text is no longer the one that the check has read, or if the result could not be parsed.
pub(super) fn apply<'e>(text: &str, edits: impl IntoIterator<Item = &'e Edit>) -> Option<String> {
    let mut edits: Vec<_> = edits.into_iter().collect();
    // Removing a line changes the numbers of the later ones.
    edits.sort_by_key(|edit| Reverse(if let Edit::Replace { line, .. } = edit { *line } else { 0 }));
    let new = edits.into_iter().try_fold(text.to_owned(), |text, edit| match edit {
        Edit::Mount(file) => with_mount(&text, &Mount::file(file.to_str()?)),
        Edit::Variable { name, value } => with_variable(&text, name, value),
        Edit::Replace { line, old, new } => replace(&text, *line, old, new),
        Edit::Append(line) if text.is_empty() || text.ends_with('\n') => Some(format!("{text}{line}\n")),
        Edit::Append(line) => Some(format!("{text}\n{line}\n")),
        Edit::MoveDuplicate
        | Edit::MoveDamaged
        | Edit::MoveLeftover
        | Edit::KubeletConfig
        | Edit::Copy(_)
        | Edit::Create(_) => None,
    })?;
    let is_json = |text: &str| serde_json::from_str::<Value>(text).is_ok();
    let is_yaml = |text: &str| yaml::parse::<Value>(text).is_ok_and(|document| document["kind"].is_string());
    (new != text && (is_json(&new) || !is_json(text)) && (is_yaml(&new) || !is_yaml(text))).then_some(new)
}

/// Go reads the name in upper case first, so one in lower case can stay.
fn with_variable(manifest: &str, name: &str, value: &str) -> Option<String> {
    let mut lines: Vec<_> = manifest.split_inclusive('\n').map(str::to_owned).collect();
    let first = lines.iter().position(|line| line.trim() == "env:")? + 1;
    let indent = lines.get(first)?.split_once("- ").map(|(indent, _)| indent.to_owned())?;
    let entry = [format!("{indent}- name: {name}\n"), format!("{indent}  value: \"{value}\"\n")];
    let old = lines.iter().position(|line| *line == entry[0]);
    lines.splice(old.map_or(first..first, |at| at..(at + 2).min(lines.len())), entry);
    let new = lines.concat();
    let pod: Value = yaml::parse(&new).ok()?;
    let own: Vec<_> =
        pod["spec"]["containers"][0]["env"].as_array()?.iter().filter(|one| one["name"] == name).collect();
    (own == [&json!({ "name": name, "value": value })]).then_some(new)
}

fn replace(text: &str, number: usize, old: &str, new: &str) -> Option<String> {
    let mut lines: Vec<_> = text.split_inclusive('\n').map(str::to_owned).collect();
    let line = lines.get_mut(number.checked_sub(1)?).filter(|line| line.matches(old).count() == 1)?;
    *line = line.replace(old, new);
    // The line before it may end with a backslash.
    if line.trim().is_empty() && !lines[..number - 1].last().is_some_and(|before| before.trim_end().ends_with('\\')) {
        lines.remove(number - 1);
    }
    Some(lines.concat())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn removal(line: usize, old: &str) -> Edit {
        Edit::Replace { line, old: old.into(), new: String::new() }
    }

    #[test]
    fn other_lines_stay_as_they_are() {
        let edits = [removal(1, "a: 1"), removal(3, "c: 3"), Edit::Append("e: 5".into())];
        assert_eq!(apply("a: 1\nb:  2 # two\nc: 3\nd: 4", &edits).unwrap(), "b:  2 # two\nd: 4\ne: 5\n");
        assert_eq!(apply("Exec=x \\\n --old\nUser=a\n", [&removal(2, "--old")]).unwrap(), "Exec=x \\\n \nUser=a\n");
    }

    #[test]
    fn a_variable_is_replaced_or_added() {
        let pod = |entries: &[(&str, &str)]| {
            let entries = entries.iter().map(|(name, value)| format!("    - name: {name}\n      value: \"{value}\"\n"));
            format!("kind: Pod\nspec:\n  containers:\n  - image: a\n    env:\n{}", entries.collect::<Vec<_>>().concat())
        };
        let edit = [Edit::Variable { name: "B", value: "new".into() }];
        assert_eq!(apply(&pod(&[("A", "a"), ("B", "b")]), &edit), Some(pod(&[("A", "a"), ("B", "new")])));
        assert_eq!(apply(&pod(&[("A", "a")]), &edit), Some(pod(&[("B", "new"), ("A", "a")])));
    }

    #[test]
    fn a_changed_file_and_a_broken_result_are_refused() {
        assert_eq!(apply("b: 2\na: 1\n", [&removal(1, "a: 1")]), None);
        assert_eq!(apply("{\n\"a\": 1,\n\"b\": 2\n}\n", [&removal(3, "\"b\": 2")]), None);
    }
}

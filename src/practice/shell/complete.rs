//! Completes commands, their words and flags, hosts, units and paths.

use std::collections::BTreeSet;

use super::{context::Cx, expand::glob, tools};
use crate::{practice::units, remote::clean};

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Completion {
    /// The text to insert at the cursor.
    pub addition: String,
    /// The possibilities, if they have nothing more in common.
    pub choices: Vec<String>,
}

pub fn last_word(cx: &Cx<'_>, line: &str) -> Completion {
    let command = line.rsplit(['|', ';', '&', '(']).next().unwrap_or(line);
    let typed = command.rsplit([' ', '=', ':', '>']).next().unwrap_or(command);
    let before: Vec<_> =
        command[..command.len() - typed.len()].split_whitespace().filter(|word| *word != "sudo").collect();
    let mut all: BTreeSet<_> = keywords(cx, &before, typed).into_iter().filter(|one| one.starts_with(typed)).collect();
    if all.is_empty() {
        all = paths(cx, typed);
    }
    let rests: Vec<_> = all.iter().filter_map(|one| one.strip_prefix(typed)).collect();
    let (Some(first), Some(last)) = (rests.first(), rests.last()) else { return Completion::default() };
    let mut addition: String = first.chars().zip(last.chars()).take_while(|(a, b)| a == b).map(|(a, _)| a).collect();
    if rests.len() == 1 && !addition.ends_with('/') {
        addition.push(' ');
    }
    let stem = typed.rsplit('/').next().unwrap_or(typed);
    let choices = rests.iter().filter(|_| addition.is_empty()).map(|rest| clean::line(&format!("{stem}{rest}")));
    Completion { choices: choices.collect(), addition: clean::line(&addition) }
}

fn keywords(cx: &Cx<'_>, before: &[&str], typed: &str) -> Vec<String> {
    let Some(tool) = before.first().and_then(|name| tools::find(cx, name)) else {
        return tools::names(cx).map(str::to_owned).collect();
    };
    if typed.starts_with('-') {
        return tool.flags.split([' ', '|', '=']).filter(|flag| *flag != "-NUMBER").map(str::to_owned).collect();
    }
    let mut found = Vec::new();
    for form in tool.forms() {
        let mut parts = form.split(' ').map(|part| part.trim_matches(['[', ']', '.'])).skip(1);
        let fits =
            before[1..].iter().all(|word| parts.next().is_some_and(|part| part.split('|').any(|one| one == *word)));
        match parts.next().filter(|_| fits) {
            Some("COMMAND") => found.extend(tools::names(cx).map(str::to_owned)),
            Some("HOST") => found.extend(cx.world.hosts.keys().map(ToString::to_string)),
            Some("UNIT") => found.extend(units::installed(cx.host())),
            Some(words) if words.starts_with(char::is_lowercase) => found.extend(words.split('|').map(str::to_owned)),
            _ => {}
        }
    }
    found
}

fn paths(cx: &Cx<'_>, typed: &str) -> BTreeSet<String> {
    let found = glob(cx, &format!("{typed}*")).into_iter().filter(|path| !path.ends_with('*'));
    found.map(|path| if cx.host().files.is_dir(&cx.path(&path)) { path + "/" } else { path }).collect()
}

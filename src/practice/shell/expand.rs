//! Turns the text of a command into words: variables, `$(…)`, `~` and wildcards.

use regex_lite::Regex;

use super::{
    context::{Cx, Ran, fail},
    interpreter,
    login::HOME,
    syntax::{Quoting, scan},
};

/// Marks an unquoted `*` while the quotes are removed.
const WILDCARD: char = '\u{e000}';
/// The limit for the expanded command, in bytes.
const LONGEST: usize = 128 << 10;

pub fn words(cx: &mut Cx<'_>, text: &str) -> Ran<Vec<String>> {
    let mut expanded = String::new();
    let mut rest = scan(text)?.into_iter().peekable();
    while let Some((_, c, quoting)) = rest.next() {
        match (c, quoting) {
            ('*', Quoting::Bare) => expanded.push(WILDCARD),
            ('~', Quoting::Bare) if expanded.is_empty() || expanded.ends_with([' ', '=']) => expanded += HOME,
            ('$', Quoting::Bare | Quoting::Double) => {
                let mut name = String::new();
                while let Some((_, c, _)) = rest.next_if(|(_, c, quoting)| continues(&name, *c, *quoting)) {
                    name.push(c);
                }
                let value = value_of(cx, &name)?;
                let is_assigned = assignment(expanded.trim_start().trim_start_matches("export ")).is_some();
                expanded += &match quoting {
                    Quoting::Double => ["\"", &shell_words::quote(&value), "\""].concat(),
                    _ if is_assigned && expanded.ends_with('=') => shell_words::quote(&value).into_owned(),
                    _ => shell_words::join(value.split_whitespace()),
                };
            }
            _ => expanded.push(c),
        }
        if expanded.len() > LONGEST {
            return Err(fail("bash: Argument list too long"));
        }
    }
    let words = shell_words::split(&expanded).map_err(|why| fail(format!("bash: {why}")))?;
    let expand =
        |word: String| if word.contains(WILDCARD) { glob(cx, &word.replace(WILDCARD, "*")) } else { vec![word] };
    Ok(words.into_iter().flat_map(expand).collect())
}

/// The name and the value of `NAME=value`.
pub fn assignment(word: &str) -> Option<(&str, &str)> {
    word.split_once('=').filter(|(name, _)| !name.is_empty() && name.chars().all(is_in_name))
}

fn is_in_name(c: char) -> bool {
    c.is_ascii_alphanumeric() || c == '_'
}

/// Whether a character still belongs to the expression after a `$`.
fn continues(so_far: &str, c: char, quoting: Quoting) -> bool {
    match so_far.chars().next() {
        None => is_in_name(c) || "({?".contains(c),
        Some('(') => quoting == Quoting::Substituted,
        Some('{') => !so_far.ends_with('}'),
        Some('?') => false,
        Some(_) => is_in_name(c),
    }
}

fn value_of(cx: &mut Cx<'_>, expression: &str) -> Ran<String> {
    if let Some(command) = expression.strip_prefix('(').and_then(|rest| rest.strip_suffix(')')) {
        let done = interpreter::run(cx, command);
        if done.status != 0 && !done.stderr.is_empty() {
            return Err(done);
        }
        return Ok(String::from_utf8_lossy(&done.stdout).trim_end_matches('\n').to_owned());
    }
    Ok(match expression.trim_matches(['{', '}']) {
        "" => "$".to_owned(),
        "?" => cx.terminal.status.to_string(),
        name => cx.variable(name).unwrap_or_default().to_owned(),
    })
}

/// Whether a file name matches a pattern with `*`.
pub fn matches(pattern: &str, name: &str) -> bool {
    let pattern = format!("^{}$", regex_lite::escape(pattern).replace(r"\*", ".*"));
    Regex::new(&pattern).is_ok_and(|pattern| pattern.is_match(name))
}

/// The paths that match a pattern, or else the pattern itself.
pub fn glob(cx: &Cx<'_>, pattern: &str) -> Vec<String> {
    let files = &cx.host().files;
    let mut found = vec![String::new()];
    for part in pattern.split_inclusive('/') {
        let (wanted, slash) = part.split_at(part.trim_end_matches('/').len());
        let below = |dir: &String| -> Vec<String> {
            if !wanted.contains('*') {
                return vec![format!("{dir}{part}")];
            }
            let children = files.children(&cx.path(dir));
            let names = children.iter().filter_map(|path| path.file_name()?.to_str());
            let names = names.filter(|name| matches(wanted, name) && name.starts_with('.') == wanted.starts_with('.'));
            names.map(|name| format!("{dir}{name}{slash}")).collect()
        };
        found = found.iter().flat_map(below).take(1000).collect();
    }
    found.retain(|path| files.entry(&cx.path(path)).is_some());
    if found.is_empty() { vec![pattern.to_owned()] } else { found }
}

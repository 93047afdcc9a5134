//! Finds the operators in a command line. `shell-words` splits the text between them.

use super::context::{Ran, fail, unsupported};

/// How a character is quoted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Quoting {
    Bare,
    Double,
    /// In single quotes, or after a backslash.
    Literal,
    /// Within the parentheses of `$(…)`, including them.
    Substituted,
}

/// Each character with its offset and quoting.
pub fn scan(line: &str) -> Ran<Vec<(usize, char, Quoting)>> {
    let mut scanned: Vec<(usize, char, Quoting)> = Vec::new();
    // The characters that close what is open.
    let mut open = Vec::new();
    let mut is_escaped = false;
    for (at, c) in line.char_indices() {
        let inner = open.last().copied();
        let is_literal = is_escaped || inner == Some('\'');
        let starts_substitution = c == '(' && !is_literal && line[..at].ends_with('$');
        let quoting = match inner {
            _ if starts_substitution || open.contains(&')') => Quoting::Substituted,
            _ if is_literal => Quoting::Literal,
            Some(_) => Quoting::Double,
            None if c == '#' && scanned.last().is_none_or(|(_, last, _)| *last == ' ') => break,
            None => Quoting::Bare,
        };
        scanned.push((at, c, quoting));
        match c {
            _ if is_escaped => is_escaped = false,
            _ if inner == Some(c) => drop(open.pop()),
            _ if is_literal => {}
            _ if starts_substitution => open.push(')'),
            '\\' => is_escaped = true,
            '\'' | '"' if inner != Some('"') => open.push(c),
            _ => {}
        }
    }
    match open.last() {
        Some(missing) => Err(fail(format!("bash: unexpected EOF while looking for matching `{missing}'"))),
        None => Ok(scanned),
    }
}

/// A piece of a line, with the operator before it. The first piece has an empty operator.
pub struct Piece<'a> {
    pub operator: &'static str,
    pub text: &'a str,
}

/// Splits a line at unquoted operators, and drops a comment. Longer operators must come first.
pub fn split<'a>(line: &'a str, operators: &[&'static str]) -> Ran<Vec<Piece<'a>>> {
    let scanned = scan(line)?;
    let end = scanned.last().map_or(0, |(at, c, _)| at + c.len_utf8());
    let mut pieces = Vec::new();
    let mut operator = "";
    let mut start = 0;
    for (at, _, quoting) in scanned {
        if at >= start
            && quoting == Quoting::Bare
            && let Some(next) = operators.iter().find(|next| line[at..].starts_with(**next))
        {
            pieces.push(Piece { operator, text: &line[start..at] });
            operator = next;
            start = at + next.len();
        }
    }
    pieces.push(Piece { operator, text: &line[start..end] });
    Ok(pieces)
}

/// Refuses a line before any part of it runs, if it uses syntax that the interpreter would misread.
pub fn check(line: &str) -> Ran<()> {
    const KNOWN: [&str; 4] = ["&&", "2>&1", "&>", "${"];
    const UNKNOWN: [&str; 6] = ["<<", ">&", "&", "`", "(", "{"];
    for piece in split(line, &[&KNOWN[..], &UNKNOWN, &[";", "|"]].concat())? {
        let first = piece.text.split_whitespace().next().unwrap_or_default();
        if UNKNOWN.contains(&piece.operator) {
            return Err(unsupported(piece.operator));
        }
        if ["for", "while", "until", "if", "case"].contains(&first) {
            return Err(unsupported(first));
        }
    }
    Ok(())
}

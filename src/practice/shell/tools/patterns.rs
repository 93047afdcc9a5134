//! `grep` and `sed`.

use regex_lite::{Regex, RegexBuilder};

use super::{Tool, listing::walk};
use crate::practice::{
    files::Kind,
    ops::Done,
    shell::{
        args::Args,
        context::{Cx, Ran, fail, lines, usage},
    },
};

pub const TOOLS: &[Tool] = &[
    Tool::new(
        "grep",
        "[-i] [-v] [-n] [-c] [-l] [-o] [-r] [-w] [-E|-F] [-A|-B|-C LINES] PATTERN [FILE...]",
        "-i -v -n -c -l -o -r|-R -w -E|-P -F -e= -A= -B= -C= --color",
        grep,
    ),
    Tool::new(
        "sed",
        "[-i] [-E] 's/OLD/NEW/[g]' [FILE...]\n[-i] '/PATTERN/d' [FILE...]\n[-i] '/PATTERN/a\\LINE' [FILE...]\n-n 'FIRST,LASTp' [FILE]",
        "-i -i.bak -n -E|-r -e=",
        sed,
    ),
];

/// Translates a basic regular expression, in which these characters are special only after a backslash.
fn extended(basic: &str) -> String {
    const SPECIAL: &str = "|()+?{}";
    let mut pattern = String::new();
    let mut chars = basic.chars();
    while let Some(c) = chars.next() {
        match c {
            '\\' => match chars.next() {
                Some(next) if SPECIAL.contains(next) => pattern.push(next),
                next => pattern.extend([c].into_iter().chain(next)),
            },
            c if SPECIAL.contains(c) => pattern.extend(['\\', c]),
            c => pattern.push(c),
        }
    }
    pattern
}

fn compile(pattern: &str, args: &Args<'_>, ignores_case: bool) -> Ran<Regex> {
    let pattern = match (args.has("-F"), args.has("-E")) {
        (true, _) => regex_lite::escape(pattern),
        (_, true) => pattern.to_owned(),
        _ => extended(pattern),
    };
    let pattern = if args.has("-w") { format!(r"\b(?:{pattern})\b") } else { pattern };
    let built = RegexBuilder::new(&pattern).case_insensitive(ignores_case).build();
    built.map_err(|why| Done::failed(2, format!("invalid regular expression: {why}\n")))
}

/// The values of `-e` or else the first operand, and the number of operands that they take up.
fn expressions<'a>(args: &Args<'a>) -> Ran<(Vec<&'a str>, usize)> {
    Ok(if args.has("-e") { (args.values("-e").collect(), 0) } else { (vec![args.some()?[0]], 1) })
}

fn grep(cx: &mut Cx<'_>, args: &Args<'_>) -> Ran {
    let (patterns, skipped) = expressions(args)?;
    let patterns: Vec<_> = patterns.iter().map(|one| compile(one, args, args.has("-i"))).collect::<Ran<_>>()?;
    let around = args.number("-C")?.unwrap_or(0);
    let before: usize = args.number("-B")?.unwrap_or(around);
    let after: usize = args.number("-A")?.unwrap_or(around);
    let mut files = Vec::new();
    for operand in args.operands_or(skipped, if args.has("-r") { "." } else { "-" }) {
        if args.has("-r") {
            files.extend(
                walk(cx, "grep", operand)?
                    .into_iter()
                    .filter(|one| matches!(one.entry.kind, Kind::File(_)))
                    .map(|one| one.name),
            );
        } else {
            files.push(operand.to_owned());
        }
    }
    let mut has_match = false;
    let search = |file: &String| {
        let text = cx.text("grep", file).map_err(|error| Done { status: error.status.max(2), ..error })?;
        let hits: Vec<_> =
            text.lines().map(|line| patterns.iter().any(|one| one.is_match(line)) != args.has("-v")).collect();
        let count = hits.iter().filter(|hit| **hit).count();
        has_match |= count > 0;
        let name = |sign| if files.len() > 1 || args.has("-r") { format!("{file}{sign}") } else { String::new() };
        if args.has("-c") {
            return Ok(lines([format!("{}{count}", name(':'))]));
        }
        if args.has("-l") {
            return Ok(lines((count > 0).then_some(file)));
        }
        if text.contains('\0') {
            return Ok(lines((count > 0).then(|| format!("grep: {file}: binary file matches"))));
        }
        let mut shown = Vec::new();
        for (at, line) in text.lines().enumerate() {
            let sign = if hits[at] { ':' } else { '-' };
            let lead = if args.has("-n") { format!("{}{}{sign}", name(sign), at + 1) } else { name(sign) };
            if args.has("-o") {
                shown.extend(
                    patterns
                        .iter()
                        .flat_map(|one| one.find_iter(line))
                        .filter(|hit| !hit.is_empty())
                        .map(|hit| lead.clone() + hit.as_str()),
                );
            } else if hits[at.saturating_sub(after)..=at.saturating_add(before).min(hits.len() - 1)].contains(&true) {
                shown.push(lead + line);
            }
        }
        Ok(lines(shown))
    };
    let done = Done::of_all(files.iter().map(search))?;
    Ok(Done { status: (!has_match).into(), ..done })
}

/// The lines that a command of `sed` applies to.
enum Address {
    Matching(Regex),
    Numbers(std::ops::RangeInclusive<usize>),
}

enum Edit {
    /// A `limit` of 0 replaces all matches.
    Replace {
        old: Regex,
        new: String,
        limit: usize,
    },
    Delete,
    Print,
    Append(String),
}

/// Splits a text at the first delimiter that has no backslash.
fn until(text: &str, delimiter: char) -> Ran<(String, &str)> {
    let end = text.match_indices(delimiter).find(|(at, _)| !text[..*at].ends_with('\\'));
    let (at, sign) = end.ok_or_else(|| fail("sed: -e expression #1: unterminated command"))?;
    Ok((text[..at].replace(&format!("\\{sign}"), sign), &text[at + sign.len()..]))
}

/// Translates `&` and `\1` for the regex library.
fn replacement(text: &str) -> String {
    let mut new = String::new();
    let mut chars = text.chars();
    while let Some(c) = chars.next() {
        match (c, if c == '\\' { chars.next() } else { None }) {
            ('&', _) => new += "${0}",
            ('$', _) | (_, Some('$')) => new += "$$",
            (_, Some('n')) => new.push('\n'),
            (_, Some(digit @ '0'..='9')) => new.extend(['$', '{', digit, '}']),
            (c, escaped) => new.push(escaped.unwrap_or(c)),
        }
    }
    new
}

fn parse(script: &str, args: &Args<'_>) -> Ran<(Address, Edit)> {
    let (address, command) = match script.strip_prefix('/') {
        Some(rest) => {
            let (pattern, command) = until(rest, '/')?;
            (Address::Matching(compile(&pattern, args, false)?), command)
        }
        None => {
            let command = script.trim_start_matches(|c: char| c.is_ascii_digit() || c == ',');
            let numbers = &script[..script.len() - command.len()];
            let (first, last) = numbers.split_once(',').unwrap_or((numbers, numbers));
            (Address::Numbers(first.parse().unwrap_or(1)..=last.parse().unwrap_or(usize::MAX)), command)
        }
    };
    let edit = match command.trim_start().split_at_checked(1) {
        Some(("d", "")) => Edit::Delete,
        Some(("p", "")) => Edit::Print,
        Some(("a", line)) => Edit::Append(line.trim_start().trim_start_matches('\\').replace("\\ ", " ")),
        Some(("s", rest)) => {
            let delimiter = rest.chars().next().ok_or_else(usage)?;
            let (old, rest) = until(&rest[delimiter.len_utf8()..], delimiter)?;
            let (new, flags @ ("" | "g")) = until(rest, delimiter)? else { return Err(usage()) };
            Edit::Replace { old: compile(&old, args, false)?, new: replacement(&new), limit: flags.is_empty().into() }
        }
        _ => return Err(usage()),
    };
    Ok((address, edit))
}

fn apply(text: &str, (address, edit): &(Address, Edit), is_quiet: bool) -> String {
    let edit_line = |(whole, number): (&str, usize)| {
        let (line, end) = whole.split_at(whole.trim_end_matches('\n').len());
        let applies = match address {
            Address::Matching(pattern) => pattern.is_match(line),
            Address::Numbers(numbers) => numbers.contains(&number),
        };
        match edit {
            Edit::Print if applies => whole.repeat(if is_quiet { 1 } else { 2 }),
            _ if is_quiet => String::new(),
            Edit::Delete if applies => String::new(),
            Edit::Append(new) if applies => format!("{line}\n{new}\n"),
            Edit::Replace { old, new, limit } if applies => old.replacen(line, *limit, new).into_owned() + end,
            _ => whole.to_owned(),
        }
    };
    text.split_inclusive('\n').zip(1..).map(edit_line).collect()
}

fn sed(cx: &mut Cx<'_>, args: &Args<'_>) -> Ran {
    let (scripts, skipped) = expressions(args)?;
    let commands: Vec<_> = scripts.iter().map(|script| parse(script, args)).collect::<Ran<_>>()?;
    Done::of_all(args.operands_or(skipped, "-").into_iter().map(|file| {
        let old = cx.text("sed", file)?;
        let new = commands.iter().fold(old.clone(), |text, command| apply(&text, command, args.has("-n")));
        if args.has("-i.bak") {
            cx.write("sed", &format!("{file}.bak"), old)?;
        } else if !args.has("-i") {
            return Ok(Done::out(new));
        }
        cx.write("sed", file, new).map(|()| Done::default())
    }))
}

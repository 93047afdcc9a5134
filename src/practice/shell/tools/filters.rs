//! Commands that print, shorten or compare text.

use std::ops::Range;

use similar::{DiffOp, DiffTag, TextDiff};

use super::Tool;
use crate::{
    pki::sha256_hex,
    practice::{
        ops::Done,
        shell::{
            args::Args,
            context::{Cx, LARGEST, Ran, lines, usage},
            format::parse_size,
        },
    },
};

pub const TOOLS: &[Tool] = &[
    Tool::new("cat|less|more", "[-n] [-A] FILE...", "-n -A|-e|-E", cat),
    Tool::new("head", "[-n LINES] [FILE]", "-n|--lines|-NUMBER=", head),
    Tool::new("tail", "[-n LINES] [FILE]", "-n|--lines|-NUMBER=", tail),
    Tool::new("cut", "-d CHARACTER -f FIELD,... [FILE]", "-d= -f=", cut),
    Tool::new("sort", "[-h] [-n] [-r] [-u] [FILE]", "-h|-n -r -u", sort),
    Tool::new("wc", "-l|-c [FILE]", "-l -c", wc),
    Tool::new("diff", "[-u] FILE FILE", "-u", diff),
    Tool::new("sha256sum", "FILE...", "", sha256sum),
];

/// The content of all operands, or standard input.
fn input(cx: &mut Cx<'_>, tool: &str, args: &Args<'_>) -> Ran<Vec<u8>> {
    let mut all = Vec::new();
    for file in args.operands_or(0, "-") {
        all.extend(cx.read(tool, file)?);
        all.truncate(LARGEST);
    }
    Ok(all)
}

fn text(cx: &mut Cx<'_>, tool: &str, args: &Args<'_>) -> Ran<String> {
    Ok(String::from_utf8_lossy(&input(cx, tool, args)?).into_owned())
}

fn cat(cx: &mut Cx<'_>, args: &Args<'_>) -> Ran {
    if args.flags.is_empty() {
        return input(cx, "cat", args).map(Done::out);
    }
    let mut text = text(cx, "cat", args)?;
    if args.has("-A") {
        text = text.replace('\n', "$\n");
    }
    let numbered = text.lines().zip(1..).map(|(line, number)| format!("{number:6}\t{line}"));
    Ok(if args.has("-n") { lines(numbered) } else { Done::out(text.as_str()) })
}

fn head(cx: &mut Cx<'_>, args: &Args<'_>) -> Ran {
    Ok(lines(text(cx, "head", args)?.lines().take(args.number("-n")?.unwrap_or(10))))
}

fn tail(cx: &mut Cx<'_>, args: &Args<'_>) -> Ran {
    let text = text(cx, "tail", args)?;
    let count: usize = args.number("-n")?.unwrap_or(10);
    let is_start = args.value("-n").is_some_and(|value| value.starts_with('+'));
    let skipped = if is_start { count.saturating_sub(1) } else { text.lines().count().saturating_sub(count) };
    Ok(lines(text.lines().skip(skipped)))
}

fn cut(cx: &mut Cx<'_>, args: &Args<'_>) -> Ran {
    let separator = args.value("-d").unwrap_or("\t");
    let fields: Vec<usize> =
        args.required("-f")?.split(',').map(|one| one.parse().map_err(|_| usage())).collect::<Ran<_>>()?;
    Ok(lines(text(cx, "cut", args)?.lines().map(|line| {
        let kept = line.split(separator).zip(1..).filter(|(_, at)| fields.contains(at) || !line.contains(separator));
        kept.map(|(field, _)| field).collect::<Vec<_>>().join(separator)
    })))
}

fn sort(cx: &mut Cx<'_>, args: &Args<'_>) -> Ran {
    let text = text(cx, "sort", args)?;
    let mut all: Vec<_> = text.lines().collect();
    all.sort_by_key(|line| (line.split_whitespace().next().filter(|_| args.has("-h")).and_then(parse_size), *line));
    if args.has("-u") {
        all.dedup();
    }
    if args.has("-r") {
        all.reverse();
    }
    Ok(lines(all))
}

fn wc(cx: &mut Cx<'_>, args: &Args<'_>) -> Ran {
    let count = match (&args.flags[..], args.operands.len()) {
        ([("-l", _)], ..2) => text(cx, "wc", args)?.matches('\n').count(),
        ([("-c", _)], ..2) => input(cx, "wc", args)?.len(),
        _ => return Err(usage()),
    };
    Ok(lines([format!("{count} {}", args.operands.concat()).trim_end()]))
}

/// It always prints the unified format.
fn diff(cx: &mut Cx<'_>, args: &Args<'_>) -> Ran {
    let [left, right] = args.operands[..] else { return Err(usage()) };
    let old = cx.text("diff", left)?;
    let new = cx.text("diff", right)?;
    let diff = TextDiff::from_lines(&old, &new);
    let status = (old != new).into();
    if args.has("-u") {
        return Ok(Done { status, ..Done::out(diff.unified_diff().header(left, right).to_string()) });
    }
    let numbers = |range: &Range<usize>| match range.len() {
        0 | 1 => range.end.to_string(),
        _ => format!("{},{}", range.start + 1, range.end),
    };
    let mut all = Vec::new();
    for (tag, removed, added) in diff.ops().iter().map(DiffOp::as_tag_tuple) {
        let letter = match tag {
            DiffTag::Equal => continue,
            DiffTag::Delete => 'd',
            DiffTag::Insert => 'a',
            DiffTag::Replace => 'c',
        };
        all.push(format!("{}{letter}{}", numbers(&removed), numbers(&added)));
        all.extend(old.lines().take(removed.end).skip(removed.start).map(|line| format!("< {line}")));
        all.extend((tag == DiffTag::Replace).then(|| "---".to_owned()));
        all.extend(new.lines().take(added.end).skip(added.start).map(|line| format!("> {line}")));
    }
    Ok(Done { status, ..lines(all) })
}

fn sha256sum(cx: &mut Cx<'_>, args: &Args<'_>) -> Ran {
    let sum = |file| Ok(lines([format!("{}  {file}", sha256_hex(&cx.read("sha256sum", file)?))]));
    Done::of_all(args.operands_or(0, "-").into_iter().map(sum))
}

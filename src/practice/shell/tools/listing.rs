//! Commands that list files and disk space.

use std::path::PathBuf;

use super::Tool;
use crate::practice::{
    etcd::disk,
    files::{Entry, Errno, Kind, size},
    ops::{Done, complain},
    shell::{
        args::Args,
        context::{Cx, Ran, lines, usage},
        expand::matches,
        format::{binary_size, columns, parse_size, row, time},
    },
};

pub const TOOLS: &[Tool] = &[
    Tool::new("ls", "[-l] [-a] [-h] [-d] [-t] [-r] [PATH...]", "-l -a|-A -h -d -t -r -1", ls),
    Tool::new(
        "find",
        "[PATH...] [-name PATTERN] [-type f|d] [-size +SIZE] [-maxdepth N]",
        "-name= -type= -size= -maxdepth= -xdev",
        find,
    ),
    Tool::new("du", "[-h] [-s] [-a] [-d DEPTH] [PATH...]", "-h -s -a -x -d|--max-depth=", du),
    Tool::new("df", "[-h] [PATH...]", "-h", df),
];

/// The space of the operating system, whose files are not simulated.
const SYSTEM: u64 = 4 << 30;

pub struct Found {
    /// Its path, beginning with the operand as it was typed.
    pub name: String,
    /// Its path below the operand.
    pub below: PathBuf,
    pub entry: Entry,
}

impl Found {
    fn depth(&self) -> usize {
        self.below.iter().count()
    }
}

/// An entry and everything below it, parents first.
pub fn walk(cx: &Cx<'_>, tool: &str, operand: &str) -> Ran<Vec<Found>> {
    let files = &cx.host().files;
    let root = files
        .real(&cx.path(operand))
        .filter(|_| !operand.is_empty())
        .and_then(|root| Some((files.entry(&root)?, root)));
    let (entry, root) = root.ok_or(Errno::NotThere).map_err(complain(format!("{tool} '{operand}'")))?;
    let found = [(&root, entry)].into_iter().chain(files.below(&root)).map(|(path, entry)| {
        let below = path.strip_prefix(&root).unwrap_or(path).to_owned();
        let name =
            if *path == root { operand.to_owned() } else { PathBuf::from(operand).join(&below).display().to_string() };
        let database = path.ends_with("db").then(|| disk::entry(cx.world, cx.host(), path)).flatten();
        Found { name, below, entry: database.unwrap_or_else(|| entry.clone()) }
    });
    Ok(found.collect())
}

fn long_line(name: &str, entry: &Entry, size: &str) -> String {
    let (kind, links, target) = match &entry.kind {
        Kind::File(_) => ('-', 1, String::new()),
        Kind::Dir => ('d', 2, String::new()),
        Kind::Link(to) => ('l', 1, format!(" -> {}", to.display())),
    };
    let bits =
        "rwxrwxrwx".char_indices().map(|(at, letter)| if entry.mode & (0o400 >> at) == 0 { '-' } else { letter });
    let mode: String = bits.collect();
    let date = time(entry.mtime.as_second(), "%b %e %H:%M");
    format!("{kind}{mode} {links} {} {} {size} {date} {name}{target}", entry.owner.user, entry.owner.group)
}

fn ls(cx: &mut Cx<'_>, args: &Args<'_>) -> Ran {
    let size_of =
        |one: &Found| if args.has("-h") { binary_size(size(&one.entry)) } else { size(&one.entry).to_string() };
    Done::of_all(args.operands_or(0, ".").into_iter().map(|operand| {
        let mut found = walk(cx, "ls: cannot access", operand).map_err(|error| Done { status: 2, ..error })?;
        let mut shown = Vec::new();
        let is_opened = found[0].entry.kind == Kind::Dir && !args.has("-d");
        found.retain(|one| one.depth() == usize::from(is_opened));
        if is_opened {
            for one in &mut found {
                one.name = one.below.display().to_string();
            }
            found.retain(|one| args.has("-a") || !one.name.starts_with('.'));
            shown.extend((args.operands.len() > 1).then(|| format!("{operand}:")));
            shown.extend(args.has("-l").then(|| format!("total {}", amount(found.iter().map(on_disk).sum(), args))));
        }
        if args.has("-t") {
            found.sort_by_key(|one| std::cmp::Reverse(one.entry.mtime));
        }
        if args.has("-r") {
            found.reverse();
        }
        let width = found.iter().map(|one| size_of(one).len()).max().unwrap_or(0);
        let long = |one: &Found| long_line(&one.name, &one.entry, &format!("{:>width$}", size_of(one)));
        shown.extend(found.iter().map(|one| if args.has("-l") { long(one) } else { one.name.clone() }));
        Ok(lines(shown))
    }))
}

fn find(cx: &mut Cx<'_>, args: &Args<'_>) -> Ran {
    let deepest = args.number("-maxdepth")?.unwrap_or(usize::MAX);
    let smallest = args.value("-size").map_or(Some(0), |size| parse_size(size.strip_prefix('+')?)).ok_or_else(usage)?;
    let is_wanted = |one: &Found| {
        let name = one.name.rsplit('/').next().unwrap_or_default();
        let kind = match one.entry.kind {
            Kind::File(_) => "f",
            Kind::Dir => "d",
            Kind::Link(_) => "l",
        };
        one.depth() <= deepest
            && size(&one.entry) >= smallest
            && args.value("-name").is_none_or(|pattern| matches(pattern, name))
            && args.value("-type").is_none_or(|wanted| wanted == kind)
    };
    let search = |dir| Ok(lines(walk(cx, "find:", dir)?.into_iter().filter(is_wanted).map(|one| one.name)));
    Done::of_all(args.operands_or(0, ".").into_iter().map(search))
}

fn on_disk(found: &Found) -> u64 {
    size(&found.entry).next_multiple_of(4096)
}

fn amount(bytes: u64, args: &Args<'_>) -> String {
    if args.has("-h") { binary_size(bytes) } else { (bytes / 1024).to_string() }
}

fn du(cx: &mut Cx<'_>, args: &Args<'_>) -> Ran {
    let deepest = if args.has("-s") { 0 } else { args.number("-d")?.unwrap_or(usize::MAX) };
    Done::of_all(args.operands_or(0, ".").into_iter().map(|operand| {
        let all = walk(cx, "du: cannot access", operand)?;
        let is_shown = |one: &&Found| {
            one.depth() == 0 || one.depth() <= deepest && (one.entry.kind == Kind::Dir || args.has("-a"))
        };
        Ok(lines(all.iter().rev().filter(is_shown).map(|dir| {
            let total = all.iter().filter(|one| one.below.starts_with(&dir.below)).map(on_disk).sum();
            format!("{}\t{}", amount(total, args), dir.name)
        })))
    }))
}

fn df(cx: &mut Cx<'_>, args: &Args<'_>) -> Ran {
    let used = SYSTEM + walk(cx, "df:", "/")?.iter().map(on_disk).sum::<u64>();
    let free = cx.host().files.free;
    let percent = format!("{}%", (used * 100).div_ceil(used + free));
    let disk = row!["/dev/vda1", amount(used + free, args), amount(used, args), amount(free, args), percent, "/"];
    let head = if args.has("-h") { "Size, Used, Avail" } else { "1K-blocks, Used, Available" };
    Ok(lines(columns(&format!("Filesystem, {head}, Use%, Mounted on"), &vec![disk; args.operands.len().max(1)])))
}

//! Commands that change files.

use std::path::{Path, PathBuf};

use super::{
    Tool,
    listing::{Found, walk},
};
use crate::{
    practice::{
        files::{Entry, Errno, Kind, sparse},
        ops::{Done, complain},
        shell::{
            Document,
            args::Args,
            context::{Cx, LARGEST, Ran, fail, usage},
            format::parse_size,
        },
    },
    remote::op::Owner,
};

pub const TOOLS: &[Tool] = &[
    Tool::new("vi|vim|nano|edit", "FILE", "", |cx, args| open(cx, args.some()?[args.operands.len() - 1])),
    Tool::new("cp", "[-a] [-r] [-p] SOURCE... TARGET", "-a -r|-R -p -f -i", cp),
    Tool::new("mv", "SOURCE... TARGET", "-f", mv),
    Tool::new("rm", "[-r] [-f] PATH...", "-r|-R -f", rm),
    Tool::new("mkdir", "[-p] DIRECTORY...", "-p", mkdir),
    Tool::new("touch", "FILE...", "", touch),
    Tool::new("chmod", "[-R] OCTAL-MODE PATH...", "-R", chmod),
    Tool::new("chown", "[-R] USER[:GROUP] PATH...", "-R", chown),
    Tool::new("truncate", "-s [-]SIZE FILE...", "-s|--size=", truncate),
    Tool::new("fallocate", "-l SIZE FILE", "-l=", fallocate),
];

/// Does the same for each operand, even after one has failed.
fn each(operands: &[&str], mut work: impl FnMut(&str) -> Ran<()>) -> Ran {
    if operands.is_empty() || operands.contains(&"") {
        return Err(usage());
    }
    Done::of_all(operands.iter().map(|operand| work(operand).map(|()| Done::default())))
}

pub fn open(cx: &mut Cx<'_>, file: &str) -> Ran {
    let path = cx.path(file);
    let files = &cx.host().files;
    let is_new = files.entry(&path).is_none() && path.parent().is_some_and(|dir| files.is_dir(dir));
    let text = if is_new { String::new() } else { cx.text("vi", file)? };
    if text.contains(|c: char| c.is_control() && !c.is_whitespace()) {
        return Err(fail(tr!("{file} is not a text file.", file)));
    }
    cx.terminal.document = Some(Document { host: cx.name(), path, text: cx.terminal.secrets.hide(&text) });
    Ok(Done::default())
}

/// Where a source ends up. `are_several` says whether the command has other sources, too.
pub fn destination(cx: &Cx<'_>, source: &str, target: &str, are_several: bool) -> Result<PathBuf, Errno> {
    let path = cx.path(target);
    let files = &cx.host().files;
    if files.is_dir(&path) {
        let name = Path::new(source).file_name().filter(|_| !source.ends_with("/."));
        Ok(path.iter().chain(name).collect())
    } else if are_several || target.ends_with('/') && !files.is_dir(&cx.path(source)) {
        Err(Errno::NotDir)
    } else if path.parent().is_some_and(|dir| files.is_dir(dir)) {
        Ok(path)
    } else {
        Err(Errno::NotThere)
    }
}

/// Writes copies. Unless they keep their attributes, new files belong to root, and existing ones keep their own.
pub fn place(cx: &mut Cx<'_>, tool: &str, tree: Vec<Found>, to: &Path, keeps_attributes: bool) -> Ran<()> {
    let files = cx.files()?;
    for Found { below, entry, .. } in tree {
        let path: PathBuf = to.iter().chain(&below).collect();
        let (mode, owner) = match files.entry(&path) {
            _ if keeps_attributes => (entry.mode, entry.owner),
            Some(old) => (old.mode, old.owner.clone()),
            None => (entry.mode, Owner::root()),
        };
        let placed = match entry.kind {
            Kind::File(bytes) => files.put(&path, bytes, mode, owner),
            Kind::Dir => files.make_dirs(&path, mode).and_then(|()| files.set(&path, mode, &owner)),
            Kind::Link(target) => files.link(&path, &target),
        };
        placed.map_err(complain(format!("{tool}: cannot create '{}'", path.display())))?;
    }
    Ok(())
}

fn cp(cx: &mut Cx<'_>, args: &Args<'_>) -> Ran {
    let (target, sources) = args.operands.split_last().ok_or_else(usage)?;
    each(sources, |source| {
        let tree = walk(cx, "cp: cannot stat", source)?;
        if tree[0].entry.kind == Kind::Dir && !args.has("-r") && !args.has("-a") {
            return Err(fail(format!("cp: -r not specified; omitting directory '{source}'")));
        }
        let to = destination(cx, source, target, sources.len() > 1);
        let to = to.map_err(complain(format!("cp: cannot create regular file '{target}'")))?;
        if to.starts_with(cx.path(source)) {
            return Err(fail(format!("cp: cannot copy '{source}' into itself")));
        }
        place(cx, "cp", tree, &to, args.has("-a") || args.has("-p"))
    })
}

fn mv(cx: &mut Cx<'_>, args: &Args<'_>) -> Ran {
    let (target, sources) = args.operands.split_last().ok_or_else(usage)?;
    each(sources, |source| {
        walk(cx, "mv: cannot stat", source)?;
        let cannot = format!("mv: cannot move '{source}' to '{target}'");
        let from = cx.path(source);
        let to = destination(cx, source, target, sources.len() > 1).map_err(complain(&cannot))?;
        if to.starts_with(&from) {
            return Err(fail(format!("{cannot}: Invalid argument")));
        }
        if !cx.host().files.children(&to).is_empty() {
            return Err(fail(format!("{cannot}: Directory not empty")));
        }
        cx.files()?.rename(&from, &to).map_err(complain(cannot))
    })
}

fn rm(cx: &mut Cx<'_>, args: &Args<'_>) -> Ran {
    each(&args.operands, |operand| {
        let path = cx.path(operand);
        let files = cx.files()?;
        let removed = match files.entry(&path) {
            None if !args.has("-f") => Err(Errno::NotThere),
            Some(Entry { kind: Kind::Dir, .. }) if !args.has("-r") => Err(Errno::IsDir),
            _ if path.parent().is_none() => return Err(fail("rm: it is dangerous to operate recursively on '/'")),
            _ => files.remove(&path),
        };
        removed.map_err(complain(format!("rm: cannot remove '{operand}'")))
    })
}

fn mkdir(cx: &mut Cx<'_>, args: &Args<'_>) -> Ran {
    each(&args.operands, |operand| {
        let cannot = format!("mkdir: cannot create directory '{operand}'");
        let path = cx.path(operand);
        if !args.has("-p") {
            if cx.host().files.entry(&path).is_some() {
                return Err(fail(format!("{cannot}: File exists")));
            }
            destination(cx, "/", operand, false).map_err(complain(&cannot))?;
        }
        cx.files()?.make_dirs(&path, 0o755).map_err(complain(cannot))
    })
}

fn touch(cx: &mut Cx<'_>, args: &Args<'_>) -> Ran {
    each(&args.operands, |file| {
        let content = cx.host().files.read(&cx.path(file)).unwrap_or_default();
        cx.write("touch", file, content)
    })
}

/// Changes the mode or the owner of all operands but the first.
fn set(cx: &mut Cx<'_>, tool: &str, args: &Args<'_>, change: impl Fn(&mut Entry)) -> Ran {
    each(&args.operands[1..], |operand| {
        let tree = walk(cx, &format!("{tool}: cannot access"), operand)?;
        for Found { name, mut entry, .. } in tree.into_iter().take(if args.has("-R") { usize::MAX } else { 1 }) {
            change(&mut entry);
            let path = cx.path(&name);
            cx.files()?.set(&path, entry.mode, &entry.owner).map_err(complain(format!("{tool}: changing '{name}'")))?;
        }
        Ok(())
    })
}

fn chmod(cx: &mut Cx<'_>, args: &Args<'_>) -> Ran {
    let mode = u32::from_str_radix(args.some()?[0], 8).map_err(|_| usage())?;
    set(cx, "chmod", args, |entry| entry.mode = mode & 0o7777)
}

fn chown(cx: &mut Cx<'_>, args: &Args<'_>) -> Ran {
    let owner = args.some()?[0];
    let (user, group) = match owner.split_once([':', '.']) {
        Some((user, "")) => (user, Some(user)),
        Some((user, group)) => (user, Some(group)),
        None => (owner, None),
    };
    if !cx.host().users.contains(user) || group.is_some_and(|group| !cx.host().groups.contains(group)) {
        return Err(fail(format!("chown: invalid user: '{owner}'")));
    }
    set(cx, "chown", args, |entry| {
        entry.owner = Owner { user: user.into(), group: group.unwrap_or(&entry.owner.group).into() };
    })
}

fn truncate(cx: &mut Cx<'_>, args: &Args<'_>) -> Ran {
    let wanted = args.required("-s")?;
    let size =
        parse_size(wanted.trim_start_matches('-')).and_then(|size| usize::try_from(size).ok()).ok_or_else(usage)?;
    each(&args.operands, |file| {
        let mut content = cx.bytes(file).unwrap_or_default().to_vec();
        content.resize(
            if wanted.starts_with('-') { content.len().saturating_sub(size) } else { size.min(LARGEST + 1) },
            0,
        );
        cx.write("truncate", file, content)
    })
}

/// Like the real one, it leaves the disk full if the file does not fit.
fn fallocate(cx: &mut Cx<'_>, args: &Args<'_>) -> Ran {
    let size = parse_size(args.required("-l")?).ok_or_else(usage)?;
    let free = cx.host().files.free;
    cx.write("fallocate", args.some()?[0], sparse(size.min(free)))?;
    if size > free { Err(complain("fallocate: fallocate failed")(Errno::NoSpace)) } else { Ok(Done::default()) }
}

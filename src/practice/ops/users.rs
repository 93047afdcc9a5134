//! Operations on users and the hostname.

use std::{
    collections::BTreeMap,
    fmt::Write as _,
    path::{Path, PathBuf},
};

use super::{Done, complain};
use crate::{
    practice::{files::Errno, host::Host},
    remote::op::Owner,
};

const PASSWD: &str = "/etc/passwd";

pub fn set_hostname(host: &mut Host, name: &str) -> Result<(), Done> {
    put(host, "/etc/hostname", format!("{name}\n")).map_err(complain("Could not set static hostname"))
}

fn put(host: &mut Host, path: &str, text: String) -> Result<(), Errno> {
    host.files.put(Path::new(path), text.into(), 0o644, Owner::root())
}

pub fn add_user(host: &mut Host, name: &str, home: &Path) -> Result<(), Done> {
    let failed = |status, why: &str, e: Errno| Done::failed(status, format!("{why} ({})\n", e.words()));
    let locked = "groupadd: cannot lock /etc/group; try again later.";
    host.files.writable().map_err(|e| failed(10, locked, e))?;
    if !host.users.contains(name) {
        // The IDs depend on the number of users.
        let number = 990 - host.users.len();
        let line = format!("{name}:x:{number}:{number}::{}:/usr/sbin/nologin\n", home.display());
        let passwd = host.files.text(PASSWD).unwrap_or_default() + &line;
        let unwritten = "useradd: failure while writing changes to /etc/passwd";
        put(host, PASSWD, passwd).map_err(|e| failed(1, unwritten, e))?;
        host.users.insert(name.to_owned());
    }
    host.groups.insert(name.to_owned());
    Ok(())
}

pub fn remove_user(host: &mut Host, name: &str) -> Result<(), Done> {
    if !host.users.contains(name) && !host.groups.contains(name) {
        return Ok(());
    }
    let locked = |e: Errno| format!("userdel: cannot lock /etc/passwd; try again later. ({})\n", e.words());
    host.files.writable().map_err(|e| Done::failed(1, locked(e)))?;
    host.users.remove(name);
    host.groups.remove(name);
    let text = host.files.text(PASSWD).unwrap_or_default();
    let kept = text.split_inclusive('\n').filter(|l| !l.starts_with(&format!("{name}:"))).collect();
    put(host, PASSWD, kept).map_err(complain("userdel: cannot rewrite /etc/passwd"))
}

pub fn set_group(host: &mut Host, name: &str, exists: bool) -> Result<(), Done> {
    host.files.writable().map_err(|_| Done::failed(10, "cannot lock /etc/group; try again later.\n"))?;
    if exists {
        host.groups.insert(name.to_owned());
    } else {
        host.groups.remove(name);
    }
    Ok(())
}

/// A group has the ID of the user with its name. Without such a user, the ID is derived from the name.
fn id_of(host: &Host, name: &str) -> u32 {
    if name == "root" {
        return 0;
    }
    let passwd = host.files.text(PASSWD).unwrap_or_default();
    let line = passwd.lines().find(|line| line.split(':').next() == Some(name));
    let number = line.and_then(|line| line.split(':').nth(2)).unwrap_or(name);
    number.parse().unwrap_or_else(|_| 200 + name.bytes().map(u32::from).sum::<u32>() % 700)
}

pub fn look_up(host: &Host, keys: &[String]) -> Done {
    let mut out = String::new();
    for (kind, names) in [("user", &host.users), ("group", &host.groups)] {
        for key in keys {
            if let Some(name) = names.iter().find(|name| *name == key || id_of(host, name).to_string() == *key) {
                let _ = writeln!(out, "{kind}:{}:{name}:", id_of(host, name));
            }
        }
    }
    Done::out(out)
}

pub fn owners(host: &Host, paths: &[PathBuf], trees: &[PathBuf], except: &[PathBuf]) -> Done {
    let named = paths.iter().chain(trees).filter_map(|path| Some((path, host.files.followed(path)?)));
    let below = trees.iter().flat_map(|tree| host.files.below(tree));
    let below = below.filter(|(path, _)| !except.iter().any(|left_out| path.starts_with(left_out)));
    let mut lines = BTreeMap::new();
    let mut add = |path: &Path, owner: &Owner| {
        for (kind, name) in [("user", &owner.user), ("group", &owner.group)] {
            let key = format!("{kind}:{}", id_of(host, name));
            lines.entry(key).or_insert_with_key(|key| format!("{key}:{name}:{}\n", path.display()));
        }
    };
    add(Path::new("/"), &Owner::root());
    for (path, entry) in named.chain(below) {
        add(path, &entry.owner);
    }
    Done::out(lines.into_values().collect::<String>())
}

//! Operations on users and the hostname.

use std::path::Path;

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

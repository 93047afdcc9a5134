//! Read-only operations.

use std::{
    collections::BTreeSet,
    fmt::Write as _,
    path::{Path, PathBuf},
};

use super::{Done, complain, sh};
use crate::{
    practice::{
        etcd::{disk, tools},
        files::{Entry, Errno, Kind, sha256, size},
        host::Host,
        kube, units,
        world::World,
    },
    remote::{
        etcd::wal,
        script::stat::{LARGEST_FILE, MOST_ENTRIES},
    },
};

/// `cat`, with status 44 if the file does not exist.
pub fn read(host: &Host, path: &Path) -> Done {
    match host.files.read(path) {
        Ok(bytes) => Done::out(bytes.to_vec()),
        Err(Errno::NotThere) => Done::not_there(),
        Err(e) => complain(format!("cat: {}", path.display()))(e),
    }
}

/// User and group of an entry, as `stat` prints them.
pub fn owner(host: &Host, entry: &Entry) -> String {
    let known = |name: &String, list: &BTreeSet<String>| {
        if list.contains(name) || name.parse::<u32>().is_ok() { name.clone() } else { "UNKNOWN".into() }
    };
    format!("{} {}", known(&entry.owner.user, &host.users), known(&entry.owner.group, &host.groups))
}

/// Line of `stat` with the SHA-256, as the function `st` in the shell script prints it.
fn stat_line(host: &Host, path: &Path, largest: u64) -> String {
    let Some(own) = host.files.entry(path) else { return format!("absent - - - - - - {}\n", path.display()) };
    let entry = host.files.followed(path).unwrap_or(own);
    let kind = match &entry.kind {
        Kind::File(_) => "file",
        Kind::Dir => "dir",
        Kind::Link(_) => "link",
    };
    let link = if std::ptr::eq(own, entry) { "" } else { "link:" };
    let owner = owner(host, entry);
    let size = size(entry);
    let sum = sha256(entry).filter(|_| size <= largest).unwrap_or_else(|| "-".into());
    format!("{link}{kind} {:o} {owner} {size} {} {sum} {}\n", entry.mode, entry.mtime.as_second(), path.display())
}

pub fn stat(host: &Host, paths: &[PathBuf]) -> Done {
    Done::out(paths.iter().map(|p| stat_line(host, p, u64::MAX)).collect::<String>())
}

pub fn stat_small(host: &Host, paths: &[PathBuf], trees: &[PathBuf]) -> Done {
    let entries = trees.iter().flat_map(|dir| below(host, dir).into_iter().take(MOST_ENTRIES + 1));
    Done::out(paths.iter().cloned().chain(entries).map(|p| stat_line(host, &p, LARGEST_FILE)).collect::<String>())
}

pub fn list_tree(host: &Host, dir: &Path) -> Done {
    stat(host, &below(host, dir))
}

/// Sorts by bytes, as `sort` does in the C locale.
fn below(host: &Host, dir: &Path) -> Vec<PathBuf> {
    if !host.files.is_dir(dir) {
        return Vec::new();
    }
    // `find` prints paths that begin with the directory as it was given.
    let real = host.files.real(dir).unwrap_or_else(|| dir.to_owned());
    let below = host.files.below(dir).filter_map(|(p, _)| p.strip_prefix(&real).ok());
    let mut paths: Vec<PathBuf> = below.map(|p| dir.join(p)).collect();
    paths.sort_by(|a, b| a.as_os_str().cmp(b.as_os_str()));
    paths
}

pub fn list_dir(host: &Host, dir: &Path) -> Done {
    let paths = if host.files.is_dir(dir) { host.files.children(dir) } else { Vec::new() };
    let mut names: Vec<_> = paths.iter().filter_map(|p| p.file_name()).collect();
    names.sort_unstable();
    Done::out(names.iter().flat_map(|n| [n.to_string_lossy(), "\n".into()]).collect::<String>())
}

/// `journalctl`. Without any lines, it prints `-- No entries --` and has status 0.
pub fn journal(host: &Host, unit: &str, lines: u32) -> Done {
    let lines = host.journal(unit, lines as usize, false);
    if lines.is_empty() {
        return Done::out("-- No entries --\n");
    }
    Done::out(lines.join("\n") + "\n")
}

/// The user who logs in is the one with the ID 1000 in `/etc/passwd`, or else root.
pub fn homes(host: &Host) -> Done {
    let users = host.files.text("/etc/passwd").unwrap_or_default();
    let own = users.lines().find(|line| line.split(':').nth(2) == Some("1000")).and_then(|line| line.split(':').nth(5));
    Done::out(["/root"].into_iter().chain(own).flat_map(|home| [home, "\n"]).collect::<String>())
}

/// `getent ahosts`, from `/etc/hosts`.
pub fn resolve(host: &Host, name: &str) -> Done {
    let hosts = host.files.text("/etc/hosts").unwrap_or_default();
    let is_it = |line: &&str| line.split_whitespace().skip(1).any(|word| word == name);
    let known = hosts.lines().filter(is_it).filter_map(|line| line.split_whitespace().next());
    let own = name.parse::<std::net::IpAddr>().is_ok().then_some(name);
    Done::out(known.chain(own).flat_map(|address| [address, "\n"]).collect::<String>())
}

/// The record with the IDs, as `od` prints it from a real write-ahead log. The simulated one has them as JSON.
pub fn stored_member(host: &Host, data: &Path) -> Done {
    if !host.files.is_dir(&data.join("member")) {
        return Done::not_there();
    }
    let Some(ids) = disk::stored_in(host, data) else { return Done::default() };
    let field = |key: u8, number: u64| {
        let groups: Vec<_> =
            (0..10).map(|n| (number >> (7 * n)).to_le_bytes()[0] & 0x7f | u8::from(n < 9) << 7).collect();
        [vec![key], groups].concat()
    };
    let ids = [field(0x08, ids.member), field(0x10, ids.cluster)].concat();
    let record = [field(0x08, wal::METADATA), field(0x1a, ids.len() as u64), ids].concat();
    let frame = (record.len() as u64).to_le_bytes();
    Done::out(frame.iter().chain(&record).flat_map(|byte| format!(" {byte:02x}").into_bytes()).collect::<Vec<_>>())
}

pub fn etcd_version(host: &Host, bin: &Path) -> Done {
    let program = bin.join("etcd");
    if !host.files.is_program(&program) {
        return Done::not_there();
    }
    match host.files.read(&program).ok().and_then(|b| tools::version_of(&b)) {
        Some(text) => Done::out(text),
        None => Done::failed(126, sh(2, &format!("{}: Exec format error", program.display()))),
    }
}

/// Prints the keys of [`crate::remote::script::facts`].
pub fn facts(world: &World, host: &Host, ports: &[u16], space: &[PathBuf], programs: &[String]) -> Done {
    let clock = || {
        let ms = host.epoch_ms();
        format!("clock={}.{:03}000000\n", ms.div_euclid(1000), ms.rem_euclid(1000))
    };
    let mut out = clock();
    let mut add = |key: &str, value: &str| {
        let _ = writeln!(out, "{key}={value}");
    };
    add("uid", "0");
    let release = host.files.text("/etc/os-release").unwrap_or_default();
    if let Some(os) = release.lines().find_map(|l| l.strip_prefix("PRETTY_NAME=")) {
        add("os", os);
    }
    add("arch", "x86_64");
    add("hostname", &host.hostname());
    add("machine_id", host.files.text("/etc/machine-id").unwrap_or_default().trim());
    add("boot", &host.clock.boot().to_string());
    for address in super::balancer::addresses_of(world, host) {
        add("addr", &address.to_string());
    }
    for path in space {
        if host.files.read_only {
            add("readonly", &path.display().to_string());
        }
        add("free", &format!("{} {}", host.files.free / 1024, path.display()));
        if host.files.is_dir(path) {
            add("entries", &format!("{} {}", host.files.children(path).len(), path.display()));
        }
    }
    for program in programs {
        if let Some(path) = host.program(program) {
            add("program", &format!("{program} {}", path.display()));
        }
    }
    if !ports.is_empty() {
        let on = |active: bool| if active { "active" } else { "inactive" };
        add("firewalld", if host.firewalld.is_none() { "absent" } else { on(host.firewalld_active()) });
        if host.firewalld_active() != units::enabled(host, "firewalld") {
            add(if host.firewalld_active() { "until_boot" } else { "at_boot" }, "firewalld");
        }
        add("ufw", host.ufw.as_ref().map_or("absent", |(active, _)| on(*active)));
        let selinux = |enforcing: bool| if enforcing { "Enforcing" } else { "Permissive" };
        add("selinux", host.selinux.map_or("absent", selinux));
        let config = host.files.text(super::firewall::SELINUX).unwrap_or_default();
        if host.selinux == Some(false) && config.lines().any(|line| line.starts_with("SELINUX=enforcing")) {
            add("at_boot", "selinux");
        }
    }
    for port in ports {
        // One line per listener: etcd has one for each address.
        let own = world.etcd.processes.iter().filter(|p| p.host == host.name);
        let addresses = own.flat_map(|p| p.config.listen_client.iter().chain(&p.config.listen_peer));
        let mut listeners = vec!["etcd".to_owned(); addresses.filter(|a| a.port() == *port).count()];
        if listeners.is_empty() {
            listeners.extend(kube::listener(world, &host.name, *port));
        }
        for program in listeners {
            add("listen", &format!("{port} {program}"));
        }
    }
    Done::out(out + &clock() + "end=1\n")
}

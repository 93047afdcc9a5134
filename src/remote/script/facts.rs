//! Script for [`Look::Facts`](crate::remote::Look::Facts): collects facts about a host in one round trip.
//!
//! The script prints `key=value` lines; [`parse`] parses them. Keys may repeat:
//!
//! | key | value | from |
//! |---|---|---|
//! | `clock` | seconds since the epoch, a dot, nanoseconds if `date` has them | at the start and at the end |
//! | `uid` | effective user id | `id -u` |
//! | `os` | `PRETTY_NAME`, still quoted | os-release(5) |
//! | `arch` | machine architecture | `uname -m` |
//! | `hostname` | static hostname | `/etc/hostname`, else `hostnamectl --static`, else `uname -n` |
//! | `machine_id` | machine-id(5) | `/etc/machine-id`, else D-Bus's |
//! | `boot` | time of the last boot, in seconds since the epoch | `/proc/stat` |
//! | `addr` | an address on an interface other than `lo` | `ip -o addr`, else `/proc/net/fib_trie` |
//! | `addr6` | the same, 32 hex digits | `/proc/net/if_inet6`, if there is no `ip` |
//! | `free` | free KiB, a space, the requested path | `df -Pk` of the nearest directory that exists |
//! | `readonly` | a requested path that cannot be written | `test -w` of the same directory |
//! | `noinodes` | a requested path whose file system has no free inodes | `stat -f` of the same directory |
//! | `entries` | number of entries, a space, the requested path | `ls -A`, if the path is a directory |
//! | `firewalld`, `ufw` | `active`, `inactive`, `absent` | the unit; `ufw.conf` |
//! | `selinux` | `Enforcing`, `Permissive`, `Disabled`, `absent` | selinuxfs, `getenforce`; like the firewalls, only with ports |
//! | `at_boot` | `firewalld` or `selinux`, if it is off only until a reboot | the unit; `/etc/selinux/config`; only with ports |
//! | `until_boot` | `firewalld`, if it is on only until a reboot | the unit; only with ports |
//! | `filter` | a unit that loads firewall rules at boot | its link in `/etc/systemd/system`; only with ports |
//! | `listen` | port, a space, program (may be empty) | `ss -ltnp`, else `/proc/net/tcp` and `tcp6` |
//! | `program` | requested name, a space, path | `command -v` |
//! | `end` | `1`, always the last line: without it the answer was cut off | |
//!
//! The script also runs under dash and busybox, changes nothing and resolves no names. If `timeout` exists, every tool
//! that connects to a daemon gets at most 5 s.

use std::{
    collections::{BTreeMap, HashSet},
    net::{IpAddr, Ipv6Addr},
    path::PathBuf,
    time::{SystemTime, UNIX_EPOCH},
};

use super::{Script, as_words, firewall::Protections, script, shell::bad_line};
use crate::remote::clean;

/// Facts about one host.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct Facts {
    /// `PRETTY_NAME` of os-release.
    pub os: String,
    /// Output of `uname -m`.
    pub arch: String,
    /// Host clock minus operator clock in milliseconds, corrected by half of the round trip.
    pub clock_offset_ms: i64,
    /// How wrong the offset can be: half of the round trip.
    pub clock_error_ms: u64,
    /// Static hostname.
    pub hostname: String,
    pub machine_id: String,
    /// Time of the last boot, in seconds since the epoch. 0 if unknown.
    pub boot: i64,
    /// Addresses of the interfaces, without loopback.
    pub addresses: Vec<IpAddr>,
    /// Free space in bytes, by requested directory.
    pub free: BTreeMap<PathBuf, u64>,
    /// Requested directories that cannot be written.
    pub read_only: Vec<PathBuf>,
    /// The requested paths whose file system has no free inodes.
    pub no_inodes: Vec<PathBuf>,
    /// Number of entries, by requested directory that exists.
    pub entries: BTreeMap<PathBuf, usize>,
    /// `active`, `inactive` or `absent`.
    pub firewalld: String,
    /// `active`, `inactive` or `absent`.
    pub ufw: String,
    /// `Enforcing`, `Permissive`, `Disabled` or `absent`.
    pub selinux: String,
    /// The protections that are off now, but that the next boot turns on.
    pub off_until_reboot: Protections,
    /// The protections that are on now, but not after the next boot. Only firewalld is checked for this.
    pub on_until_reboot: Protections,
    /// The unit that loads rules of nftables or iptables at boot.
    pub packet_filter: Option<String>,
    /// Port and program of each listener on the requested ports. The program is empty if it is unknown.
    pub listeners: Vec<(u16, String)>,
    /// Paths of the programs that were found, by name.
    pub programs: BTreeMap<String, PathBuf>,
    /// Effective user ID of the operations.
    pub uid: u32,
}

/// Script for the given ports, directories and programs (names or absolute paths).
pub fn script(ports: &[u16], space: &[PathBuf], programs: &[String]) -> String {
    let port_facts = if ports.is_empty() { Script::default() } else { script!("lib/port-facts.sh") };
    port_facts
        .then(script!("facts.sh"))
        .words("ports", ports)
        .each("each_dir", as_words(space).map(|dir| [dir]))
        .each("each_program", programs.iter().map(|program| [program]))
        .render()
}

/// Maximum size of an answer, in bytes: enough for 200,000 addresses.
const LARGEST: usize = 4 << 20;

/// Parses the output of one [`Look::Facts`](crate::remote::Look::Facts) and removes control characters. Both times are from
/// the operator's clock. Output without its last line, its clock or its user ID is an error.
pub fn parse(stdout: &str, asked_at: SystemTime, answered_at: SystemTime) -> Result<Facts, String> {
    if stdout.len() > LARGEST {
        return Err(tr!(
            "the response is larger than {size} MiB; check the host for an unusual number of IP addresses",
            size = LARGEST >> 20
        ));
    }
    if stdout.lines().next_back().is_none_or(|l| l.trim() != "end=1") {
        return Err(tr!(
            "the response is incomplete; run again, and check the host for a full disk or killed processes"
        ));
    }
    let mut facts = Facts::default();
    let mut clocks = Vec::new();
    let mut uid = None;
    let mut addresses = HashSet::new();
    let mut listeners = HashSet::new();
    for raw in stdout.lines() {
        let Some((key, value)) = raw.split_once('=') else { continue };
        let value = clean::line(value.trim_end());
        match key {
            "clock" => {
                clocks.push(clock_ms(&value).ok_or_else(|| bad_line(raw, trs!("time is not a number")))?);
            }
            "uid" => uid = value.parse().ok(),
            "os" => facts.os = unquoted(&value),
            "arch" => facts.arch = value,
            "hostname" => facts.hostname = value,
            "machine_id" => facts.machine_id = value,
            "boot" => facts.boot = value.parse().unwrap_or_default(),
            "addr" | "addr6" => {
                facts.addresses.extend(address(&value).filter(|a| !a.is_loopback() && addresses.insert(*a)));
            }
            "noinodes" => facts.no_inodes.push(value.into()),
            "readonly" => facts.read_only.push(value.into()),
            "free" => facts.free.extend(counted(&value).map(|(path, kib): (_, u64)| (path, kib.saturating_mul(1024)))),
            "entries" => facts.entries.extend(counted(&value)),
            "firewalld" => facts.firewalld = value,
            "ufw" => facts.ufw = value,
            "at_boot" if value == "firewalld" => facts.off_until_reboot.firewalld = true,
            "at_boot" if value == "selinux" => facts.off_until_reboot.selinux = true,
            "until_boot" if value == "firewalld" => facts.on_until_reboot.firewalld = true,
            "filter" => facts.packet_filter = Some(value),
            "selinux" => facts.selinux = value,
            "listen" => {
                let (port, program) = value.split_once(' ').unwrap_or((&value, ""));
                let port = port.parse().map_err(|_| bad_line(raw, trs!("port is not a number")))?;
                let listener = (port, program.to_owned());
                if listeners.insert(listener.clone()) {
                    facts.listeners.push(listener);
                }
            }
            "program" => {
                facts.programs.extend(value.split_once(' ').map(|(name, path)| (name.to_owned(), PathBuf::from(path))));
            }
            _ => {}
        }
    }
    let missing =
        |what: &str| tr!("the response does not contain {what}; check that `id` and `date` work on the host", what);
    facts.uid = uid.ok_or_else(|| missing(trs!("the user ID")))?;
    facts.clock_offset_ms = offset(&clocks, asked_at, answered_at).ok_or_else(|| missing(trs!("the clock")))?;
    let took = clocks.iter().max().zip(clocks.iter().min()).map_or(0, |(last, first)| last - first);
    let waited = epoch_ms(answered_at).saturating_sub(epoch_ms(asked_at));
    facts.clock_error_ms = waited.saturating_sub(took).unsigned_abs() / 2;
    Ok(facts)
}

/// Middle of the host's times minus the middle of the operator's. Assumes that both directions take the same time, so
/// the error is at most half of the round trip.
fn offset(clocks: &[i64], asked_at: SystemTime, answered_at: SystemTime) -> Option<i64> {
    let middle = |ms: &[i64]| {
        let sum: i128 = ms.iter().copied().map(i128::from).sum();
        i64::try_from(sum / i128::try_from(ms.len()).ok().filter(|n| *n > 0)?).ok()
    };
    middle(clocks)?.checked_sub(middle(&[epoch_ms(asked_at), epoch_ms(answered_at)])?)
}

fn epoch_ms(at: SystemTime) -> i64 {
    at.duration_since(UNIX_EPOCH).ok().and_then(|d| i64::try_from(d.as_millis()).ok()).unwrap_or(0)
}

/// Parses `SECONDS.NANOSECONDS`. If `date` has no nanoseconds (busybox prints `%N`), uses the middle of the second.
fn clock_ms(text: &str) -> Option<i64> {
    let (seconds, fraction) = text.split_once('.').unwrap_or((text, ""));
    let nanos = (fraction.len() == 9).then(|| fraction.parse::<u32>().ok()).flatten();
    seconds.parse::<i64>().ok()?.checked_mul(1000)?.checked_add(nanos.map_or(500, |n| i64::from(n / 1_000_000)))
}

/// Removes the single or double quotes that os-release values can have (os-release(5)).
fn unquoted(value: &str) -> String {
    let inner = |q| value.strip_prefix(q).and_then(|v: &str| v.strip_suffix(q));
    inner('"').or_else(|| inner('\'')).unwrap_or(value).to_owned()
}

/// Parses an address as text, or as the 32 hex digits in `/proc/net/if_inet6`.
fn address(text: &str) -> Option<IpAddr> {
    text.parse().ok().or_else(|| {
        let hex = (text.len() == 32).then(|| u128::from_str_radix(text, 16).ok()).flatten()?;
        Some(Ipv6Addr::from_bits(hex).into())
    })
}

/// Parses a number and the path that it belongs to.
fn counted<T: std::str::FromStr>(value: &str) -> Option<(PathBuf, T)> {
    let (number, path) = value.trim_start().split_once(' ')?;
    Some((PathBuf::from(path), number.parse().ok()?))
}

#[cfg(test)]
mod tests;

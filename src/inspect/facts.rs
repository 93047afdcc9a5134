//! Parses the output of the script in [`crate::remote::script::facts`].

use std::{
    collections::HashSet,
    net::{IpAddr, Ipv6Addr},
    path::PathBuf,
    time::{SystemTime, UNIX_EPOCH},
};

use super::{Facts, parse::bad_line};
use crate::remote::clean;

/// Maximum size of an answer, in bytes: enough for 200,000 addresses.
const LARGEST: usize = 4 << 20;

/// Parses the output of one [`Look::Facts`](crate::remote::Look::Facts) and removes control characters. Both times are from
/// the operator's clock. Output without its last line, its clock or its user ID is an error.
pub fn parse(stdout: &str, asked_at: SystemTime, answered_at: SystemTime) -> Result<Facts, String> {
    if stdout.len() > LARGEST {
        return Err(tr!(
            "the answer is larger than {size} MiB; check the host for an unusual number of IP addresses",
            size = LARGEST >> 20
        ));
    }
    if stdout.lines().next_back().is_none_or(|l| l.trim() != "end=1") {
        return Err(tr!("the answer is incomplete; run again, and check the host for a full disk or killed processes"));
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
            "readonly" => facts.read_only.push(value.into()),
            "free" => facts.free.extend(counted(&value).map(|(path, kib): (_, u64)| (path, kib.saturating_mul(1024)))),
            "entries" => facts.entries.extend(counted(&value)),
            "firewalld" => facts.firewalld = value,
            "ufw" => facts.ufw = value,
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
        |what: &str| tr!("the answer does not contain {what}; check that `id` and `date` work on the host", what);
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
mod tests {
    use std::time::Duration;

    use super::*;

    const ANSWER: &str = "clock=1700000000.100000000\nuid=0\nos=\"CentOS Linux 7 (Core)\"\narch=x86_64\n\
        hostname=master04\nmachine_id=0123456789abcdef\naddr=10.10.33.40\naddr=10.10.33.40\naddr=127.0.0.1\n\
        addr6=fe80000000000000021122fffe334455\nfirewalld=active\nufw=absent\nselinux=Enforcing\n\
        free=2048 /var/lib/etcd\nentries=3 /var/lib/etcd\nfree= /odd place\nprogram=tar /usr/bin/tar\n\
        listen=2379 etcd\nlisten=2379 etcd\nlisten=2380 \nclock=1700000000.300000000\nend=1\n";

    fn at(ms: u64) -> SystemTime {
        UNIX_EPOCH + Duration::from_millis(ms)
    }

    fn read(text: &str) -> Result<Facts, String> {
        parse(text, at(1_699_999_990_000), at(1_699_999_990_400))
    }

    #[test]
    fn every_key_lands_in_its_place() {
        let facts = read(ANSWER).unwrap();
        assert_eq!(facts.os, "CentOS Linux 7 (Core)");
        assert_eq!((facts.arch.as_str(), facts.hostname.as_str(), facts.uid), ("x86_64", "master04", 0));
        let addresses: Vec<String> = facts.addresses.iter().map(ToString::to_string).collect();
        assert_eq!(addresses, ["10.10.33.40", "fe80::211:22ff:fe33:4455"]);
        assert_eq!(facts.free, [("/var/lib/etcd".into(), 2 << 20)].into());
        assert_eq!(facts.entries, [("/var/lib/etcd".into(), 3)].into());
        assert_eq!(facts.listeners, [(2379, "etcd".into()), (2380, String::new())]);
        assert_eq!(facts.programs, [("tar".into(), "/usr/bin/tar".into())].into());
        assert_eq!((facts.firewalld.as_str(), facts.selinux.as_str()), ("active", "Enforcing"));
    }

    #[test]
    fn the_clock_is_compared_in_the_middle_of_the_round_trip() {
        // The host's middle is …000.200, the operator's …990.200.
        assert_eq!(read(ANSWER).unwrap().clock_offset_ms, 10_000);
        // Of 400 ms, the host needed 200.
        assert_eq!(read(ANSWER).unwrap().clock_error_ms, 100);
        let busybox = ANSWER.replace(".100000000", ".%N").replace(".300000000", ".");
        assert_eq!(read(&busybox).unwrap().clock_offset_ms, 10_300);
    }

    #[test]
    fn a_cut_off_answer_is_never_taken_for_a_whole_one() {
        let cut = ANSWER.strip_suffix("end=1\n").unwrap();
        for (answer, why) in
            [(cut, "incomplete"), ("", "incomplete"), (ANSWER.replace("uid=0", "uid=").as_str(), "the user ID")]
        {
            assert!(read(answer).unwrap_err().contains(why), "{answer}");
        }
        assert!(read(&ANSWER.replace("clock=1700000000.1", "clock=never.1")).is_err());
    }

    /// Comparing each line with all earlier ones would take minutes here.
    #[test]
    fn an_answer_of_addresses_alone_is_read_up_to_a_limit() {
        let addresses = |count: u32| {
            let lines = (0..count).map(|n| format!("addr={}\n", std::net::Ipv4Addr::from_bits(0x0a00_0000 + n)));
            lines.collect::<String>() + ANSWER
        };
        assert_eq!(read(&addresses(200_000)).unwrap().addresses.len(), 200_000 + 2);
        assert!(read(&addresses(400_000)).unwrap_err().contains("larger than 4 MiB"));
    }

    #[test]
    fn escape_sequences_of_a_host_do_not_survive() {
        let facts = read(&ANSWER.replace("master04", "a\u{1b}[2Jb\u{202e}")).unwrap();
        assert_eq!(facts.hostname, "ab");
    }

    #[test]
    fn what_this_machine_answers_can_be_read() {
        let dir = tempfile::tempdir().unwrap();
        let script = crate::remote::script::facts::script(&[22], &[dir.path().into()], &["sh".into()]);
        let asked = SystemTime::now();
        let out = std::process::Command::new("sh").args(["-c", &script]).output().unwrap();
        let facts = parse(&String::from_utf8(out.stdout).unwrap(), asked, SystemTime::now()).unwrap();
        assert!(facts.clock_offset_ms.abs() <= 1000, "{}", facts.clock_offset_ms);
        assert!(facts.free[dir.path()] > 0);
        assert_eq!(facts.entries[dir.path()], 0);
        assert!(!facts.arch.is_empty() && !facts.hostname.is_empty());
    }
}

use std::{net::TcpListener, process::Command, time::Duration};

use super::*;

fn run(shell: &[&str], script: &str) -> String {
    let out = Command::new(shell[0]).args(&shell[1..]).arg("-c").arg(script).output().unwrap();
    assert_eq!(String::from_utf8_lossy(&out.stderr), "");
    assert!(out.status.success());
    String::from_utf8(out.stdout).unwrap()
}

fn values<'a>(out: &'a str, key: &str) -> Vec<&'a str> {
    out.lines().filter_map(|l| l.split_once('=')).filter(|(k, _)| *k == key).map(|(_, v)| v).collect()
}

#[test]
fn every_key_is_answered_on_this_machine() {
    let dir = tempfile::tempdir().unwrap();
    std::fs::write(dir.path().join("one"), "").unwrap();
    let odd = dir.path().join("it's $HOME; a \"dir\"");
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    let script =
        script(&[port], &[dir.path().into(), odd.clone()], &["sh".into(), "no-such-program".into(), "/bin/sh".into()]);
    let out = run(&["sh"], &script);
    assert_eq!(out.lines().last(), Some("end=1"), "{out}");
    for key in ["uid", "arch", "hostname", "firewalld", "ufw", "selinux"] {
        assert_eq!(values(&out, key).len(), 1, "{key} in {out}");
    }
    assert_eq!(values(&out, "clock").len(), 2);
    let free = values(&out, "free");
    assert_eq!(free.len(), 2);
    for (line, path) in free.iter().zip([dir.path(), &odd]) {
        let (kib, shown) = line.split_once(' ').unwrap();
        assert!(kib.parse::<u64>().is_ok(), "{line}");
        assert_eq!(shown, path.to_str().unwrap());
    }
    assert_eq!(values(&out, "entries"), [format!("1 {}", dir.path().display())]);
    let programs = values(&out, "program");
    assert_eq!(programs.len(), 2, "{programs:?}");
    assert!(programs[0].starts_with("sh /") && programs[1] == "/bin/sh /bin/sh");
    assert!(values(&out, "listen")[0].starts_with(&format!("{port} ")), "{out}");
}

#[test]
fn a_port_is_found_without_any_tool() {
    // `ss` fails here, so the script reads `/proc/net/tcp`.
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = listener.local_addr().unwrap().port();
    let out = run(&["sh"], &format!("exec 2>/dev/null\nPATH=/nonexistent\n{}", script(&[port, 1], &[], &[])));
    assert_eq!(values(&out, "listen"), [format!("{port} ")]);
}

#[test]
fn it_ends_even_where_there_is_not_one_tool() {
    // A loop that waits for the output of a missing tool would hang here.
    let bare = script(&[2379], &["/no/such/dir".into(), "relative".into()], &["tar".into()]);
    let bare = format!("PATH=/nonexistent\n{bare}");
    let out = Command::new("sh").args(["-c", &bare]).output().unwrap();
    let text = String::from_utf8(out.stdout).unwrap();
    assert!(values(&text, "program").is_empty(), "the tools were not hidden: {text}");
    assert_eq!(values(&text, "free"), [" /no/such/dir", " relative"]);
    assert_eq!(text.lines().last(), Some("end=1"));
}

#[test]
fn without_ports_there_is_no_empty_case() {
    let out = run(&["sh"], &script(&[], &[], &[]));
    assert!(values(&out, "listen").is_empty());
    assert_eq!(out.lines().last(), Some("end=1"));
}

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
    let script = script(&[22], &[dir.path().into()], &["sh".into()]);
    let asked = SystemTime::now();
    let out = Command::new("sh").args(["-c", &script]).output().unwrap();
    let facts = parse(&String::from_utf8(out.stdout).unwrap(), asked, SystemTime::now()).unwrap();
    assert!(facts.clock_offset_ms.abs() <= 1000, "{}", facts.clock_offset_ms);
    assert!(facts.free[dir.path()] > 0);
    assert_eq!(facts.entries[dir.path()], 0);
    assert!(!facts.arch.is_empty() && !facts.hostname.is_empty());
}

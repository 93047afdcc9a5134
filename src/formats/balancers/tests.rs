//! Tests of both editors, with the files of kubeadm's guide and with random ones.

use std::net::IpAddr;

use super::{
    haproxy::{self, Haproxy},
    keepalived::{self, Keepalived, NewHost},
    *,
};
use crate::formats::{EditError, chance::Chance};

const HAPROXY: &str = "global\n    user haproxy\ndefaults\n    errorfile 503 /etc/haproxy/503.http\nlisten stats\n    bind 10.0.0.1:9000\n    stats auth admin:hunter2\nfrontend api\n    bind *:8443\n    default_backend masters\nbackend masters\n    server a 10.0.0.1:6443 check\n    server b m2:6443 check\n    server c 10.0.0.3:6443  check id 3 addr 10.0.0.3 # was hunter2\nbackend ingress\n    server a 10.0.0.1:443\n";

const KEEPALIVED: &str = "! old: hunter2\nglobal_defs {\n    router_id m1\n    script_user check\n}\nvrrp_script api {\n    script \"/etc/keepalived/check.sh -q\"\n}\nvrrp_instance VI_1\n{\n    state MASTER\n    interface eth0\n    priority 101\n    authentication { auth_type PASS auth_pass hunter2 }\n    unicast_src_ip 10.0.0.1\n    unicast_peer {\n        10.0.0.2\n        10.0.0.3 # third\n    }\n    virtual_ipaddress {\n        10.0.0.11/24 dev eth0 label eth0:1\n    }\n}\n";

fn master(n: u8) -> Master {
    let address = IpAddr::from([10, 0, 0, n]);
    let name = format!("m{n}");
    Master { names: vec![name.clone()], name, address, addresses: vec![address, [192, 168, 7, 100 + n].into()] }
}

fn change(add: &[u8], remove: &[u8]) -> ListChange {
    let masters = |numbers: &[u8]| numbers.iter().copied().map(master).collect::<Vec<_>>();
    ListChange { known: masters(&[1, 2, 3, 4, 5]), add: masters(add), remove: masters(remove) }
}

fn servers(text: &str, add: &[u8], remove: &[u8]) -> Result<String, EditError> {
    haproxy::with_change(text, &change(add, remove), 6443)
}

fn peers(text: &str, add: &[u8], remove: &[u8]) -> Result<String, EditError> {
    keepalived::with_change(text, &change(add, remove), &master(1))
}

fn refused_at(result: Result<String, EditError>) -> usize {
    match result {
        Err(EditError::Unclear { line, why }) if !why.contains("hunter2") => line,
        other => panic!("{other:?}"),
    }
}

#[test]
fn haproxy_gets_and_loses_servers_only_in_the_list_of_apiservers() {
    let added =
        HAPROXY.replace("hunter2\nbackend", "hunter2\n    server m4 10.0.0.4:6443  check addr 10.0.0.4\nbackend");
    assert_eq!(servers(HAPROXY, &[4], &[]).unwrap(), added);
    assert_eq!(servers(&added, &[4], &[]).unwrap(), added);
    let removed = HAPROXY.replace("    server a 10.0.0.1:6443 check\n    server b m2:6443 check\n", "");
    assert_eq!(servers(HAPROXY, &[], &[1, 2]).unwrap(), removed);
    let own = haproxy::for_new_master(HAPROXY, &master(1), &master(4)).unwrap();
    assert_eq!(own, HAPROXY.replace("10.0.0.1:9000", "10.0.0.4:9000"));

    let conf = Haproxy::parse(HAPROXY).unwrap();
    let ports: Vec<_> = conf.api_binds(&[master(2)], 6443).iter().map(|bind| (bind.address, bind.port)).collect();
    assert_eq!(ports, [(None, 8443)]);
    assert_eq!((conf.user(), conf.files()), (Some("haproxy"), vec!["/etc/haproxy/503.http".into()]));
}

#[test]
fn a_new_keepalived_is_a_backup_with_its_own_address_and_interface() {
    let text = peers(KEEPALIVED, &[4], &[]).unwrap();
    assert_eq!(text, KEEPALIVED.replace("# third\n", "# third\n        10.0.0.4\n"));
    let interfaces = [("eth0".to_owned(), "ens3".to_owned())];
    let host = NewHost { source: &master(1), new: &master(4), interfaces: &interfaces, priority: &|_| 98 };
    let changes = [
        ("router_id m1", "router_id m4"),
        ("MASTER", "BACKUP"),
        ("eth0", "ens3"),
        ("priority 101", "priority 98"),
        ("src_ip 10.0.0.1", "src_ip 10.0.0.4"),
        ("# third\n", "# third\n        10.0.0.1\n"),
    ];
    let expected = changes.iter().fold(KEEPALIVED.to_owned(), |text, (old, new)| text.replace(old, new));
    assert_eq!(keepalived::for_new_master(&text, &host).unwrap(), expected);

    let conf = Keepalived::parse(KEEPALIVED).unwrap();
    assert_eq!(conf.instances[0].addresses, [IpAddr::from([10, 0, 0, 11])]);
    assert_eq!((conf.commands(), conf.users()), (vec!["/etc/keepalived/check.sh -q"], vec!["check"]));
}

#[test]
fn peers_stay_in_their_network_and_the_last_one_stays() {
    let other = KEEPALIVED.replace("10.0.0.2", "192.168.7.102").replace("10.0.0.3", "192.168.7.103");
    assert!(
        peers(&other, &[4], &[2]).unwrap().contains("{\n        192.168.7.103 # third\n        192.168.7.104\n    }")
    );
    assert!(peers(KEEPALIVED, &[], &[2, 3]).unwrap().contains("unicast_peer {\n        10.0.0.2\n    }"));
}

#[test]
fn what_is_unclear_is_refused_with_its_line() {
    assert_eq!(refused_at(servers(HAPROXY, &[], &[1, 2, 3])), 14);
    assert_eq!(refused_at(servers(&HAPROXY.replace("admin:", "\"admin:"), &[4], &[])), 7);
    assert_eq!(refused_at(servers(&HAPROXY.replace("1:443", "1:443 track masters/c"), &[], &[3])), 16);
    assert_eq!(refused_at(servers(&HAPROXY.replace("    server c", ".if x\n    server c"), &[4], &[])), 15);
    assert_eq!(refused_at(servers(&" ".repeat(2 << 20), &[4], &[])), 1);
    for (old, new, line) in [
        ("    priority 101", "@m1 priority 101", 13),
        ("10.0.0.3 # third\n    }", "10.0.0.3 }", 18),
        ("10.0.0.11/24", "$VIP", 21),
        ("    state MASTER", "    include more.conf", 11),
        ("label eth0:1\n    }", "", 9),
        ("! old: hunter2", "virtual_server 10.0.0.11 443 {\nreal_server 10.0.0.1 6443\n}", 1),
    ] {
        assert_eq!(refused_at(peers(&KEEPALIVED.replace(old, new), &[4], &[])), line, "{new}");
    }
    assert_eq!(refused_at(peers(&"a {\n".repeat(10_000), &[4], &[])), 9);
}

#[test]
fn no_password_is_shown() {
    let more = "auth_pass hunter2\nuser x insecure-password hunter2\noption httpchk GET / Bearer\\ hunter2\nstate { auth_pass hunter2\nHunter2\n";
    for text in [HAPROXY, KEEPALIVED, more] {
        let shown = masked(text);
        assert!(!shown.to_lowercase().contains("hunter2"), "{shown}");
        assert_eq!(shown.lines().count(), text.lines().count());
    }
    assert!(masked(HAPROXY).contains("    server a 10.0.0.1:6443 check\n"));
    assert!(masked(KEEPALIVED).contains("        10.0.0.3\n"));
}

/// The same settings with other blanks, comments and newlines.
fn restyle(chance: &mut Chance, text: &str) -> String {
    let newline = chance.pick(&["\n", "\r\n"]);
    let mut out = String::new();
    for line in text.lines() {
        let indent = chance.pick(&["", "\t", "      "]);
        let end = chance.pick(&["", " ", " # server x 10.0.0.4:6443 {", "\t#\"é"]);
        out.extend([indent, line.trim(), end, newline, chance.pick(&["", newline])]);
    }
    out
}

#[test]
fn adding_and_removing_a_master_keeps_every_other_byte() {
    type Edit = fn(&str, &[u8], &[u8]) -> Result<String, EditError>;
    for seed in 0..200 {
        let mut chance = Chance(seed);
        for (sample, edit) in [(HAPROXY, servers as Edit), (KEEPALIVED, peers as Edit)] {
            let text = restyle(&mut chance, sample);
            let added = edit(&text, &[4, 5], &[]).unwrap();
            assert_eq!(added.lines().count(), text.lines().count() + 2, "seed {seed}");
            assert_eq!(edit(&added, &[4, 5], &[]).unwrap(), added, "seed {seed}");
            assert_eq!(edit(&added, &[], &[4, 5]).unwrap(), text, "seed {seed}");

            // A damaged file is refused, or keeps all of its lines.
            let damaged = chance.damage(&text);
            if let Ok(edited) = edit(&damaged, &[4], &[]) {
                let mut lines = edited.lines();
                assert!(damaged.lines().all(|old| lines.any(|line| line.trim_end() == old.trim_end())), "seed {seed}");
            }
            let host = NewHost { source: &master(1), new: &master(4), interfaces: &[], priority: &|_| 1 };
            if let Ok(own) = keepalived::for_new_master(&damaged, &host) {
                assert!(Keepalived::parse(&own).is_ok(), "seed {seed}");
            }
        }
    }
}

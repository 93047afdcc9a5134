use Severity::{Block, Info, Warn};

use super::*;
use crate::{
    cluster::HostName,
    inspect::{
        CertOnDisk,
        findings::fixture::{Base, DAY, NOW, cert},
    },
    pki::CertInfo,
};

/// Server certificate of a host, for a test to change.
fn server<'b>(base: &'b mut Base, host: &str) -> &'b mut CertOnDisk {
    base.on(host).certs.get_mut(&EtcdPair::Server).unwrap()
}

fn info_of<'b>(base: &'b mut Base, host: &str) -> &'b mut CertInfo {
    server(base, host).cert.as_mut().unwrap()
}

fn ca_of<'b>(base: &'b mut Base, host: &str) -> &'b mut CertInfo {
    base.on(host).ca.as_mut().unwrap().cert.as_mut().unwrap()
}

#[test]
fn a_ca_that_differs_between_masters_blocks_on_the_one_that_differs() {
    let base = Base::with(|b| ca_of(b, "master02").fingerprint = "f".repeat(64));
    let found = base.only(Block, "its etcd CA differs from that of master01, master03");
    assert_eq!(found.host, Some(HostName::new("master02")));
    assert!(found.why.contains("ffffffffffffffff…") && found.fix.contains("Never create a new CA"));
}

#[test]
fn a_ca_left_over_on_a_new_master_only_warns_until_it_is_a_member() {
    let mut old = cert("ca", "CN=etcd-ca", true);
    old.cert.as_mut().unwrap().fingerprint = "e".repeat(64);
    let mut base = Base::with(|b| b.on("master04").ca = Some(old.clone()));
    base.assert_found(Warn, "its etcd CA differs", "leftover");
    base.assert_unblocked();
    base.joined("master04");
    base.on("master04").ca = Some(old);
    base.only(Block, "its etcd CA differs");
}

#[test]
fn a_certificate_of_another_ca_blocks_even_if_the_name_is_the_same() {
    let mut base = Base::with(|b| server(b, "master03").issued_by_ca = Some(false));
    base.assert_found(Block, "server.crt is not signed by the CA in ca.crt", "openssl verify");
    server(&mut base, "master03").issued_by_ca = None;
    info_of(&mut base, "master03").issuer = "CN=other-ca".into();
    base.only(Block, "server.crt is not signed by the CA in ca.crt");
}

#[test]
fn dates_are_judged_to_the_day() {
    let at = |not_before: i64, not_after: i64| {
        Base::with(|b| {
            let info = info_of(b, "master01");
            (info.not_before, info.not_after) = (NOW + not_before, NOW + not_after);
        })
    };
    at(-DAY, -3 * DAY).assert_found(Block, "server.crt expired 3 days ago", "banister renew");
    at(90, DAY).assert_found(Block, "not valid yet: it becomes valid in 90 s", "clocks");
    at(-DAY, 29 * DAY).only(Warn, "server.crt expires in 29 days");
    at(-DAY, 30 * DAY).assert_quiet();
    at(-DAY, 5 * 3600).only(Block, "server.crt expires in 5 hours");
    at(-DAY, 7 * DAY).only(Warn, "server.crt expires in 7 days");
    for (days, severity) in [(364, Warn), (89, Block)] {
        Base::with(|b| ca_of(b, "master01").not_after = NOW + days * DAY).only(severity, "ca.crt expires in");
    }
    let several = Base::with(|b| {
        for (host, days) in [("master01", 3), ("master02", 2)] {
            info_of(b, host).not_after = NOW - days * DAY;
        }
    });
    several.only(Block, "2 certificates have expired; the first was /etc/etcd/ssl/server.crt on master01, 3 days ago");
    Base::with(|b| ca_of(b, "master01").not_after = NOW - 5 * DAY).assert_found(
        Block,
        "ca.crt expired 5 days ago",
        "banister ca extend",
    );
}

#[test]
fn a_key_that_is_not_its_certificates_blocks() {
    let mut base = Base::with(|b| server(b, "master02").key_matches = Some(false));
    base.assert_found(Block, "server.crt does not match its private key", "matching");
    server(&mut base, "master02").key_matches = None;
    base.only(Warn, "the private key of /etc/etcd/ssl/server.crt is missing");
}

#[test]
fn missing_and_unreadable_certificates_of_an_existing_master_block() {
    let base = Base::with(|b| drop(b.on("master02").certs.remove(&EtcdPair::Peer)));
    base.assert_found(Block, "peer.crt is missing", "etcd.pki");
    Base::with(|b| b.on("master02").ca = None).only(Block, "ca.crt is missing");
    let base = Base::with(|b| server(b, "master02").cert = Err("no PEM".into()));
    base.assert_found(Block, "server.crt cannot be read: no PEM", "openssl x509");
    Base::with(|b| ca_of(b, "master02").is_ca = false).only(Block, "is not a CA certificate");
}

#[test]
fn what_an_earlier_try_left_on_a_new_master_only_warns() {
    let mut old = cert("server", "CN=etcd-server", false);
    old.cert.as_mut().unwrap().not_after = NOW - DAY;
    old.key_matches = Some(false);
    let base = Base::with(|b| drop(b.on("master04").certs.insert(EtcdPair::Server, old)));
    base.only(Warn, "expired 1 day ago");
    base.only(Warn, "does not match its private key");
    base.assert_unblocked();
}

#[test]
fn the_cas_key_has_to_lie_on_an_existing_master_and_on_no_more_than_one() {
    let mut base = Base::with(|b| b.on("master01").ca_key = None);
    base.assert_found(Block, "no existing master has /etc/etcd/ssl/ca.key", "0600");
    base.down("master03");
    let what = "no reachable master has /etc/etcd/ssl/ca.key: the only copy may be on master03";
    base.assert_found(Block, what, "copy the key from a backup");
    assert!(!base.findings().iter().any(|f| f.what.contains("no existing master has")));
    base.cluster.masters.add.clear();
    base.only(Warn, what);

    let mut base = Base::with(|b| b.down("master01"));
    assert!(!base.findings().iter().any(|f| f.what.contains("/opt/kubernetes")), "the others have the key");
    for host in ["master02", "master03"] {
        base.seen(host).ca_keys.clear();
    }
    base.only(Block, "no reachable master has /opt/kubernetes/pki/ca-key.pem: the only copy may be on master01");

    let mut base = Base::healthy();
    base.on("master02").ca_key = Some(true);
    base.on("master04").ca_key = Some(true);
    let what = "CA key is on several masters: master01, master02, master04";
    base.assert_found(Warn, what, "remove /etc/etcd/ssl/ca.key");
}

#[test]
fn a_ca_key_of_another_ca_blocks_unless_the_right_one_is_there_too() {
    let mut base = Base::with(|b| b.on("master01").ca_key = Some(false));
    base.assert_found(Block, "does not match ca.crt", "the key of ca.crt");
    base.on("master02").ca_key = Some(true);
    base.only(Warn, "does not match ca.crt");
    base.assert_unblocked();
}

#[test]
fn keys_that_others_may_read_are_listed_with_their_modes() {
    let mut base = Base::healthy();
    for (file, mode) in base.on("master02").files.iter_mut().zip([0o644, 0o640]) {
        file.mode = mode;
    }
    base.seen("master02").open_keys = base.on("master02").files[..2].to_vec();
    base.assert_found(Warn, "server.key (0644), /etc/etcd/ssl/peer.key (0640)", "chmod 0600");
}

#[test]
fn a_certificate_without_names_warns_except_a_clients() {
    let mut base = Base::healthy();
    for pair in [EtcdPair::Server, EtcdPair::Client] {
        base.on("master01").certs.get_mut(&pair).unwrap().cert.as_mut().unwrap().sans.clear();
    }
    base.only(Warn, "server.crt has no SANs");
    assert!(!base.findings().iter().any(|f| f.what.contains("client.crt")));
}

#[test]
fn shared_keys_and_keys_of_their_own_are_told_apart() {
    let mut base = Base::healthy();
    base.only(Info, "server, peer, client: same private key on all existing masters");
    for host in ["master01", "master02", "master03"] {
        info_of(&mut base, host).key_fingerprint = host.into();
    }
    base.only(Info, "server: separate private key on each existing master");
    base.only(Info, "peer, client: same private key on all");
    info_of(&mut base, "master02").key_fingerprint = "master01".into();
    base.only(Info, "server: same private key on some");
}

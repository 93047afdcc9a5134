//! Findings about etcd's certificates on new masters, and about the one that only etcdctl uses. `files` verifies the others.

use super::{Code, View, expiry::check_dates, names};
use crate::{
    cluster::{EtcdPair, Node, Role},
    inspect::{CertOnDisk, EtcdOnHost, Severity},
};

pub(super) fn check_host<'a>(view: &View<'a>, node: &'a Node, etcd: &'a EtcdOnHost) {
    check_ca(view, node, etcd);
    for pair in EtcdPair::ALL {
        match etcd.certs.get(&pair) {
            Some(on_disk) => check_leaf(view, node, etcd, on_disk),
            None if view.verifies(node, &etcd.layout.cert(pair)) => {}
            // The clients of an etcd host are on the masters.
            None if node.role == Role::Existing || (node.role == Role::Etcd && pair != EtcdPair::Client) => view.on(node).about_file(&etcd.layout.cert(pair)).block(
                Code::CertMissing,
                tr!("{pair} is missing", pair = etcd.layout.cert(pair).display()),
                tr!("To re-issue the {pair} certificate, banister needs the subject, key, usages and lifetime of the current one.",
                    pair
                ),
                trs!("Set `layout.etcd.pki` in the cluster file to the directory with ca.crt, server.crt, peer.crt and client.crt. If the files have other names, create links with these names."),
            ),
            None => {}
        }
    }
}

fn check_ca<'a>(view: &View<'a>, node: &'a Node, etcd: &'a EtcdOnHost) {
    let host = view.on(node);
    let path = etcd.layout.ca();
    let path = path.display();
    let cert = etcd.ca.as_ref().and_then(|on_disk| check_dates(view, node, on_disk, view.where_it_serves(node)));
    if view.verifies(node, &etcd.layout.ca()) {
        return;
    }
    if etcd.ca.is_none() && node.role != Role::New {
        host.about_file(&etcd.layout.ca()).block(
            Code::CertMissing,
            tr!("{path} is missing", path),
            trs!("Without the CA certificate, banister cannot verify the other certificates on this host."),
            trs!("Set `layout.etcd.pki` in the cluster file to the directory with ca.crt, server.crt, peer.crt and client.crt."),
        );
    } else if cert.is_some_and(|cert| !cert.is_ca) {
        host.add(
            Code::CertNotCa,
            view.where_it_serves(node),
            tr!("{path} is not a CA certificate", path),
            trs!("etcd rejects certificates that are signed with it."),
            trs!("Set `layout.etcd.pki` in the cluster file to the directory that contains etcd's CA certificate as ca.crt."),
        );
    }
}

fn check_leaf<'a>(view: &View<'a>, node: &'a Node, etcd: &'a EtcdOnHost, on_disk: &'a CertOnDisk) {
    let host = view.on(node);
    let severity = view.where_it_serves(node);
    let path = on_disk.path.display();
    let Some(cert) = check_dates(view, node, on_disk, severity) else { return };
    if view.verifies(node, &on_disk.path) && !cert.sans.is_empty() {
        return;
    }
    let cas: Vec<_> = etcd.ca.iter().flat_map(CertOnDisk::cas).chain(&on_disk.rest).collect();
    let has_other_name = || !cas.is_empty() && cas.iter().all(|ca| ca.subject != cert.issuer);
    if on_disk.issued_by_ca.map_or_else(has_other_name, |is_issued| !is_issued) {
        host.add(
            Code::CertOtherCa,
            severity,
            tr!("{path} is not signed by the CA in ca.crt", path),
            trs!("It was signed by a different CA, possibly one with the same name. Members and clients that \
                 trust ca.crt reject it."),
            trs!("Check it with `openssl verify -CAfile ca.crt`, and replace it with a certificate from the cluster's CA."),
        );
    }
    if on_disk.key_matches == Some(false) {
        host.add(
            Code::CertKeyMismatch,
            severity,
            tr!("{path} does not match its private key", path),
            trs!("The next TLS handshake or restart of etcd will fail."),
            trs!("Restore a matching certificate and key, for example from a backup of this directory."),
        );
    } else if on_disk.key_matches.is_none() && view.serves(node) {
        host.warn(
            Code::CertKeyUnreadable,
            tr!("the private key of {path} is missing or cannot be read", path),
            trs!("banister cannot check whether certificate and key match. etcd cannot use a key with a passphrase."),
            trs!("Check which certificate files etcd uses, and correct `layout.etcd.pki` in the cluster file."),
        );
    }
    if cert.sans.is_empty() && on_disk.path != etcd.layout.cert(EtcdPair::Client) && view.serves(node) {
        host.warn(
            Code::CertWithoutSans,
            tr!("{path} has no SANs", path),
            trs!("Newer clients, including banister, reject a server certificate without SANs."),
            trs!("No action needed: adding a master re-issues it with the addresses of all masters."),
        );
    }
}

/// Checks that all masters trust the same CA: the one that most existing masters have.
pub(super) fn compare_cas(view: &View<'_>) {
    let fingerprint = |etcd: &EtcdOnHost| Some(etcd.ca.as_ref()?.cert.as_ref().ok()?.fingerprint.clone());
    let all: Vec<(&Node, String)> =
        view.masters().filter_map(|(node, seen)| Some((node, fingerprint(seen.etcd.as_ref()?)?))).collect();
    let existing = || all.iter().filter(|(node, _)| node.role != Role::New);
    let count = |fingerprint: &String| existing().filter(|(_, f)| f == fingerprint).count();
    // If several are equally frequent, the first one.
    let Some((_, reference)) = existing().rev().max_by_key(|(_, f)| count(f)) else { return };
    let holders = names(existing().filter(|(_, f)| f == reference).map(|(node, _)| &node.name));
    let short = |fingerprint: &str| fingerprint.chars().take(16).collect::<String>() + "…";
    // A bundle can stand for another of its CAs on each host.
    let trusts = |node: &Node| {
        let own = view.masters().filter(|(other, _)| other.name == node.name);
        let mut cas = own.filter_map(|(_, seen)| seen.etcd.as_ref()?.ca.as_ref()).flat_map(CertOnDisk::cas);
        cas.any(|ca| ca.fingerprint == *reference)
    };
    for (node, fingerprint) in all.iter().filter(|(node, f)| {
        f != reference && !trusts(node) && !view.verifies(node, &view.cluster.layout(*node).etcd.ca())
    }) {
        view.on(*node).add(
            Code::CaDiffers,
            view.where_it_serves(node),
            tr!("its etcd CA differs from that of {holders}", holders),
            tr!(
                "Its SHA-256 fingerprint is {fingerprint} instead of {reference}. Members with different CAs \
                 reject each other's new connections.",
                fingerprint = short(fingerprint),
                reference = short(reference)
            ),
            if view.serves(node) {
                trs!("Find the CA that signed the certificates in use, and install it on all masters before you add new ones. Never create a new CA for a running cluster.")
            } else {
                trs!("No action needed if it is a leftover: banister replaces it with the cluster's CA.")
            },
        );
    }
}

/// Reports the first certificate of a kind that banister cannot verify. etcd can, so it may well be healthy.
pub(super) fn check_kinds(view: &View<'_>) {
    let mut found = view.current().filter_map(|(node, seen)| {
        let etcd = seen.etcd.as_ref()?;
        let mut doubtful = etcd.certs.values().filter(|file| view.etcd.is_none() || file.issued_by_ca.is_none());
        doubtful.find_map(|file| {
            let cas = etcd.ca.iter().flat_map(CertOnDisk::cas).chain(&file.rest);
            Some((node, file, file.cert.as_ref().ok()?.unsupported_kind(cas)?))
        })
    });
    let Some((node, file, kind)) = found.next() else { return };
    view.on(None).add(
        Code::CertUnsupported,
        if view.etcd.is_none() { Severity::Block } else { Severity::Warn },
        tr!(
            "banister cannot verify this kind of certificate: {kind}, in {path} on {host}",
            kind,
            path = file.path.display(),
            host = node.name
        ),
        trs!(
            "etcd itself may be healthy. banister supports RSA with at least 2048 bits, Ed25519, and ECDSA \
             P-256 and P-384 with SHA-256 or SHA-384."
        ),
        trs!(
            "Check etcd with `etcdctl endpoint health`. To use banister, re-issue the certificates, or \
             their CA, with a supported algorithm."
        ),
    );
}

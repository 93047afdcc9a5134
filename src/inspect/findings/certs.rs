//! Findings about private keys: where those of the CAs are, and who can read or shares the others. Also runs the
//! rules for the certificates.

use std::collections::{BTreeMap, BTreeSet};

use super::{Code, View, etcd_certs, expiry, names};
use crate::{
    cluster::{EtcdPair, EtcdRuns, Installed, Node, Role},
    inspect::{EtcdOnHost, HostSeen, Severity},
};

pub(super) fn check(view: &View<'_>) {
    for (node, seen) in view.masters() {
        let Some(on_host) = &seen.etcd else { continue };
        etcd_certs::check_host(view, node, on_host);
        check_key_modes(view, node, on_host);
    }
    expiry::check(view);
    etcd_certs::compare_cas(view);
    etcd_certs::check_kinds(view);
    check_ca_keys(view);
    check_lost_keys(view);
    compare_keys(view);
}

/// Whether Kubernetes reads the key of etcd's CA on a host, because it has the same CA. A component that is down has no flags.
fn needs_ca_key(view: &View<'_>, node: &Node, seen: &HostSeen) -> bool {
    let layout = view.cluster.layout(node);
    let key = seen.etcd.as_ref().map_or(&layout.etcd, |etcd| &etcd.layout).ca_key();
    seen.components.running().any(|component| component.names(&key)) || layout.kube.ca_keys().contains(&key)
}

/// Checks the location of etcd's CA key: one existing master needs it, and every other copy is a risk, unless Kubernetes
/// reads it.
fn check_ca_keys(view: &View<'_>) {
    let holding: Vec<(&Node, bool)> = view.masters().filter_map(|(n, s)| Some((n, s.etcd.as_ref()?.ca_key?))).collect();
    let existing = || holding.iter().filter(|(n, _)| n.role != Role::New);
    let path = etcd_ca_key(view);
    let path = path.display();
    let is_needed = view.masters().any(|(node, seen)| needs_ca_key(view, node, seen));
    // For masters that were not reached, see `check_lost_keys`.
    let all_seen = view.current().filter(|(_, seen)| seen.etcd.is_some()).count() == view.cluster.members().count();
    // Only new members need it. A renewal checks its own needs.
    let must_sign = !view.cluster.etcd().add.is_empty();
    if existing().next().is_none() && all_seen && view.current().next().is_some() {
        view.on(None).add(
            Code::CaKeyMissing,
            if must_sign { Severity::Block } else { Severity::Info },
            tr!("no existing master has {path}", path),
            trs!("banister needs the CA key to sign certificates for new members."),
            if is_needed {
                tr!("Copy the CA key to {path} on each master (mode 0600), because Kubernetes also reads it.", path)
            } else {
                tr!("Copy the CA key to {path} on one existing master (mode 0600). Remove it after you have added the masters.", path)
            },
        );
    }
    let usable = existing().any(|(_, matches)| *matches);
    // The rule for files reports these, with the way to repair them.
    let is_reported = |node: &Node| {
        let needs = view.current().find(|(own, _)| *own == node).and_then(|(_, seen)| seen.needs.as_ref());
        (usable || !must_sign)
            && needs.is_some_and(|needs| needs.has_wrong_ca_key(&view.cluster.layout(node).etcd.ca_key()))
    };
    for (node, _) in existing().filter(|(node, matches)| !matches && !is_reported(node)) {
        view.on(*node).add(
            Code::CaKeyMismatch,
            if usable || !must_sign { Severity::Warn } else { Severity::Block },
            tr!("{path} does not match ca.crt or cannot be read", path = view.cluster.layout(node).etcd.ca_key().display()),
            trs!("Members reject certificates that are signed with it."),
            if is_needed {
                trs!("Kubernetes reads this file, so keep it. Compare it with the key of ca.crt on the other masters.")
            } else {
                trs!("Replace it with the key of ca.crt, without a passphrase. If another existing master has the right key, just remove this one.")
            },
        );
    }
    if holding.len() > 1 {
        let name = names(holding.iter().map(|(n, _)| &n.name));
        // kubeadm copies it to every master, and needs it there.
        let everywhere = view
            .current()
            .filter(|(_, seen)| seen.etcd.is_some())
            .all(|(node, _)| holding.iter().any(|(holder, _)| holder.name == node.name));
        view.on(None).add(
            Code::CaKeyCopies,
            if everywhere || is_needed { Severity::Info } else { Severity::Warn },
            if view.cluster.has_external_etcd() { tr!("the etcd CA key is on several hosts: {name}", name) } else { tr!("the etcd CA key is on several masters: {name}", name) },
            trs!("Anyone who can read it on one of them can issue certificates for the whole cluster. etcd does not need it."),
            if is_needed {
                tr!("No action needed: Kubernetes components cannot start without {path}.", path)
            } else if everywhere && (view.cluster.has_external_etcd() || (view.cluster.installed() == Installed::Kubeadm && view.cluster.etcd_runs() == EtcdRuns::Unit)) {
tr!("No action needed if an installer keeps a copy on each member. Otherwise, keep one in a safe place, and remove the others.")
} else if everywhere {
                trs!("No action needed with kubeadm, which needs a copy on each master. Otherwise, keep one in a \
                     safe place, and remove the others.").into()
            } else {
                tr!("After you have added the masters, keep one copy in a safe place and remove {path} from the other hosts.", path)
            },
        );
    }
}

/// Where the key of etcd's CA belongs.
fn etcd_ca_key(view: &View<'_>) -> std::path::PathBuf {
    let external = view.of(Role::Etcd).find_map(|(_, seen)| seen.etcd.as_ref());
    external.map_or(&view.cluster.usual_layout().etcd, |etcd| &etcd.layout).ca_key()
}

/// Reports each CA key that may only exist on masters that were not reached. If they are gone, so is the key.
fn check_lost_keys(view: &View<'_>) {
    let reached: Vec<(&Node, &HostSeen)> = view.current().collect();
    let is_silent = |node: &&Node| !reached.iter().any(|(n, _)| n.name == node.name);
    if reached.is_empty() {
        return;
    }
    let etcd = reached.iter().any(|(_, seen)| seen.etcd.as_ref().is_some_and(|etcd| etcd.ca_key.is_some()));
    let is_kube_key = |node: &Node, key| view.cluster.layout(node).kube.ca_keys().contains(key);
    let kube = reached.iter().any(|(node, seen)| seen.ca_keys.iter().any(|key| is_kube_key(node, key)));
    let of_etcd = (!etcd).then(|| (view.cluster.etcd(), etcd_ca_key(view)));
    let of_kube = (!kube).then(|| (&view.cluster.masters, view.cluster.usual_layout().kube.issuing_ca_key()));
    for (hosts, path) in of_etcd.into_iter().chain(of_kube) {
        let silent = names(hosts.keep.iter().chain(&hosts.remove).filter(is_silent).map(|node| &node.name));
        if silent.is_empty() {
            continue;
        }
        view.on(None).add(
            Code::CaKeyLost,
            // New masters need certificates from this CA.
            if hosts.add.is_empty() { Severity::Warn } else { Severity::Block },
            tr!("no reachable master has {path}: the only copy may be on {silent}",
                path = path.display(),
                silent
            ),
            trs!("Without this CA key, banister cannot sign certificates. If it is lost, you have to replace the CA and all its certificates."),
            tr!("Start {silent} again. If that is not possible, copy the key from a backup to {path} on another existing master (mode 0600).",
                silent,
                path = path.display()
            ),
        );
    }
}

fn check_key_modes(view: &View<'_>, node: &Node, etcd: &EtcdOnHost) {
    // Where there are certificates, there are files.
    if etcd.files.is_empty() && !etcd.certs.is_empty() && view.serves(node) {
        view.on(node).warn(
            Code::KeysModesUnknown,
            trs!("the permissions of the private keys are unknown"),
            trs!("The list of etcd's files could not be read, so other users may have access to the keys."),
            tr!("Check the permissions with `ls -l {dir}`.", dir = etcd.layout.pki.display()),
        );
    }
}

/// Reports whether the existing masters share their keys, as in the written runbook.
fn compare_keys(view: &View<'_>) {
    let mut by_kind: BTreeMap<&str, Vec<String>> = BTreeMap::new();
    for pair in EtcdPair::ALL {
        let key = |etcd: &EtcdOnHost| Some(etcd.certs.get(&pair)?.cert.as_ref().ok()?.key_fingerprint.clone());
        let keys: Vec<String> = view.current().filter_map(|(_, seen)| key(seen.etcd.as_ref()?)).collect();
        let kind = match keys.iter().collect::<BTreeSet<_>>().len() {
            _ if keys.len() < 2 => continue,
            1 => trs!("same private key on all existing masters"),
            different if different == keys.len() => trs!("separate private key on each existing master"),
            _ => trs!("same private key on some existing masters only"),
        };
        by_kind.entry(kind).or_default().push(pair.to_string());
    }
    for (kind, pairs) in by_kind {
        view.on(None).info(
            Code::KeysShared,
            format!("{}: {kind}", pairs.join(", ")),
            trs!("banister keeps these keys and sets up the new masters the same way."),
            trs!("No action needed. If a shared key is stolen, all members that use it are affected."),
        );
    }
}

#[cfg(test)]
mod tests;

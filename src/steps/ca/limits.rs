//! The reasons why a CA cannot be extended or rotated. All are found before the first change.

use crate::{
    cluster::Role,
    inspect::{
        needs::HostNeeds,
        transition::{ClusterCa, Purpose},
    },
    pki::{CertInfo, PkiError},
    remote::Program,
    steps::{prelude::*, transition::Draft},
};

pub(super) fn read_cas(cx: &Ctx) -> Result<Vec<ClusterCa>> {
    let cas = ClusterCa::all(&cx.cluster, &cx.observed);
    let needs = cx.observed.needs(&cx.cluster);
    let is_known = |node: &&Node| {
        let program = if node.role == Role::Etcd { Program::Etcd } else { Program::Apiserver };
        needs.iter().any(|host| host.node == *node && host.needs.component(program).is_some())
    };
    let unknown = cx.staying_hosts().find(|node| node.role != Role::Worker && !is_known(node));
    if unknown.is_none() && !cas.is_empty() {
        return Ok(cas);
    }
    Err(ActionError::Blocked(vec![Finding::block(
        unknown.map(|node| &node.name),
        trs!("banister cannot tell which CAs the control plane uses"),
        trs!("It reads them from the flags of the apiserver and etcd, which must be systemd units or static pods."),
        trs!("Fix what `banister check` reports for this host, or make this change with the cluster's installer."),
    )]))
}

pub(super) fn unsigned(ca: &CertInfo, why: &PkiError) -> ActionError {
    ActionError::Pki { what: ca.subject.clone(), why: why.to_string() }
}

fn obstacle(ca: &CertInfo) -> String {
    if ca.is_self_issued() {
        tr!("no reachable host has the key of the CA {issuer}", issuer = ca.subject)
    } else {
        tr!("the CA {name} was issued by the external CA {issuer}", name = ca.subject, issuer = ca.issuer)
    }
}

pub(super) fn cannot_extend(ca: &ClusterCa) -> Finding {
    let path = ca.files.first().map(|(host, path)| format!("{host}:{}", path.display())).unwrap_or_default();
    let external = tr!(
        "Have its owner sign it again with the same key and subject, and put the result into {path}. Then run again to distribute it.",
        path
    );
    let fix = if ca.cert.is_self_issued() {
        tr!("Copy its key next to {path}, and run again. If it is an external CA: {external}", path, external)
    } else {
        external
    };
    Finding::block(None, obstacle(&ca.cert), trs!("Only the key that has signed a CA can extend it."), fix)
}

pub(super) fn cannot_rotate(ca: &ClusterCa) -> Finding {
    let others = Purpose::flag(Purpose::ALL.iter().filter(|purpose| !ca.purposes.contains(purpose)));
    Finding::block(
        None,
        obstacle(&ca.cert),
        trs!("A rotation would replace it with a self-signed CA whose key is on the masters."),
        tr!(
            "To keep this CA, add `--only {others}`. If you have its key, copy that next to the CA certificate on a master. To replace it without its key, add `--key-lost`; the round `switch` then cannot be rolled back.",
            others
        ),
    )
}

/// Each round has to end on all nodes before the next one starts.
pub(super) fn check_nodes(draft: &mut Draft<'_>) {
    let absent = draft.absent_nodes();
    if !absent.is_empty() {
        draft.blockers.push(Finding::block(
            None,
            tr!("these nodes are unreachable or not in the cluster file: {names}", names = some_of(&absent)),
            trs!("A node that misses a round loses its connection to the cluster in the next one."),
            trs!("Make them reachable over SSH, and list them. If a node is permanently gone, remove it from the cluster and from the file."),
        ));
    }
}

pub(super) fn check_tokens(draft: &mut Draft<'_>, rotates_key: bool) {
    let cx = draft.cx;
    for HostNeeds { node, needs } in cx.observed.needs(&cx.cluster) {
        let Some(apiserver) = needs.component(Program::Apiserver) else { continue };
        let is_for_tls = |path: &PathBuf| {
            needs.is_anchor(path)
                || needs.pairs.iter().any(|pair| pair.key == *path || pair.cert == *path)
                || cx.observed.host(&node.name).is_some_and(|seen| seen.ca_keys.contains(path))
        };
        if needs.token_verifiers.is_empty() || needs.token_signers.union(&needs.token_verifiers).any(is_for_tls) {
            return draft.blockers.push(Finding::block(
                None,
                trs!("service account tokens use the same files as a CA or a TLS certificate"),
                trs!("Tokens and certificates change their keys in different ways, so they cannot share a file during a rotation."),
                trs!("On each master, copy the key that signs tokens to sa.key in the same directory. Set --service-account-key-file, --service-account-signing-key-file and --service-account-private-key-file to that copy where they apply, restart those components, and run again."),
            ));
        }
        let manager = needs.component(Program::ControllerManager);
        let has_accounts =
            manager.and_then(|one| one.flag("use-service-account-credentials")).is_some_and(|value| value != "false");
        if rotates_key && has_accounts && apiserver.flag("service-account-signing-key-file").is_none() {
            return draft.blockers.push(Finding::block(
                None,
                trs!("the apiserver has no --service-account-signing-key-file"),
                trs!("The controllers use stored tokens then, and would stop working when those are replaced."),
                trs!("Add `--only kubernetes,front-proxy,etcd`, and rotate the service account key after an upgrade to Kubernetes 1.20."),
            ));
        }
    }
}

/// Blocks if a kubeconfig has a copy of a token. A network plugin writes its own again when it restarts.
pub(super) fn check_stored_tokens(draft: &mut Draft<'_>, key: &crate::pki::token::PublicKey) {
    let mut places = Vec::new();
    for host in &draft.survey.0 {
        for document in host.documents.iter().filter(|document| !document.file.path.starts_with("/etc/cni")) {
            let mut words = document.text().split([' ', '"', '\'', '\r', '\n']);
            if words.any(|word| word.starts_with("eyJ") && key.has_signed(word.as_bytes())) {
                places.push(format!("{}:{}", host.node.name, document.file.path.display()));
            }
        }
    }
    if !places.is_empty() {
        draft.blockers.push(Finding::block(
None,
tr!("these files contain a service account token: {names}", names = some_of(&places)),
trs!("The token stops working when its key is replaced, and banister does not issue tokens for files."),
trs!("Give these kubeconfigs a client certificate instead, or start the rotation with `--only kubernetes,front-proxy,etcd`."),
));
    }
}

//! Findings about differences between the masters, and about what a new one cannot get from them.

use std::collections::BTreeMap;

use super::{Code, View, names};
use crate::{
    cluster::{HostName, Node, Role},
    inspect::{
        Finding, Severity, Subject,
        kubeadm::PATCHES,
        parity::{Need, Parity, Why},
    },
    remote::{clean, op::RollbackTimer},
};

pub(super) fn check(view: &View<'_>, parity: &Parity) {
    let new: Vec<_> = view.of(Role::New).map(|(node, _)| node).filter(|node| view.member(node).is_none()).collect();
    let for_new = |blocks: bool| if blocks && !new.is_empty() { Severity::Block } else { Severity::Warn };
    for (host, why) in &parity.unreadable {
        view.on(view.cluster.node(host)).add(
            Code::HostUnreadable,
            for_new(true),
            tr!("its settings cannot be compared with those of the other masters: {why}", why),
            trs!("It is unknown whether a new master would run like the others."),
            trs!("Fix this error, then run again."),
        );
    }
    for difference in &parity.differences {
        let (hosts, settings) = (names(&difference.usual), difference.words());
        let (place, what) = match difference.odd.as_slice() {
            [only] => (view.cluster.node(only), tr!("differs from {hosts}: {settings}", hosts, settings)),
            odd => (None, tr!("{odd} differ from {hosts}: {settings}", odd = names(odd), hosts, settings)),
        };
        let why = if difference.is_vital {
            trs!(
                "Clients get different results depending on the master. If the encryption settings differ, one \
                 master cannot read the Secrets that another writes. A new master can match only one of them."
            )
        } else {
            trs!("The cluster behaves differently depending on which master handles a request or is the leader.")
        };
        let fix = trs!(
            "Compare these manifests and files on the masters, and give all of them the right settings, one master at a time."
        );
        view.on(place).about(Subject::Components(difference.names.keys().cloned().collect())).add(
            Code::MastersDiffer,
            for_new(difference.is_vital),
            what,
            why,
            fix,
        );
    }
    for host in &parity.unconfirmed {
        view.on(view.cluster.node(host)).block(
            Code::SettingUnconfirmed,
            tr!("an unconfirmed change is about to be rolled back"),
            trs!("Unless the run that has made it confirms it, a timer restores the old files and restarts their components within three minutes."),
            tr!(
                "If that run was interrupted, repeat its command. To roll the change back now, execute `sh {dir}/rollback` on this host.",
                dir = RollbackTimer::DIR
            ),
        );
    }
    check_edits(view, parity);
    if parity.has_unfinished_key {
        view.on(None).warn(
            Code::EncryptionUnfinished,
            tr!("a change of the key that encrypts Secrets is unfinished"),
            trs!("All Secrets are readable, but some may still have the old key or none."),
            tr!("Run `banister encryption rotate {cluster}` to finish it.", cluster = view.cluster.argument()),
        );
    }
    let Some(model) = parity.model.as_ref().filter(|_| !new.is_empty()) else { return };
    for (node, outlook) in new.iter().filter_map(|node| Some((node, parity.new.get(&node.name)?))) {
        view.found.borrow_mut().extend(outlook.needs.iter().map(|need| need_blocker(node, model, need)));
    }
    for program in parity.new.values().take(1).flat_map(|outlook| &outlook.unknown) {
        view.on(view.cluster.node(model)).block(
            Code::KubeadmPodUnknown,
            tr!(
                "has no readable manifest for {component}, and no other healthy master has a complete set",
                component = program.name()
            ),
            trs!("A new master gets the manifests of an existing one."),
            tr!("Restore it in {dir}.", dir = view.cluster.layout(model).kube.manifests.display()),
        );
    }
}

/// Reports the settings that an upgrade would lose.
fn check_edits(view: &View<'_>, parity: &Parity) {
    let words = |all: &BTreeMap<&str, Vec<String>>| {
        all.iter()
            .map(|(component, names)| format!("{component} ({})", names.join(", ")))
            .collect::<Vec<_>>()
            .join(", ")
    };
    // An edit may be why a component fails, and must not become permanent then.
    let has_outage = view.of(Role::Existing).any(|(_, seen)| !seen.outages.is_empty());
    if !parity.by_hand.is_empty() && !has_outage && parity.unconfirmed.is_empty() {
        let finding = Finding::block(
            None,
            tr!("`kubeadm upgrade` would revert these settings: {settings}", settings = words(&parity.by_hand)),
            trs!(
                "These settings come from manual edits or patches, and new masters inherit them. However, an \
                 upgrade regenerates the files from kubeadm's ConfigMaps."
            ),
            tr!(
                "To keep them, run `banister config adopt {cluster}` if all hosts have the same edits, and otherwise add --from HOST or --per-host. It restarts nothing.",
                cluster = view.cluster.argument()
            ),
        );
        view.found.borrow_mut().push(Finding { code: Code::KubeadmPodDiffers, severity: Severity::Warn, ..finding });
    }
    if !parity.patched.is_empty() {
        view.on(None).add(
            Code::KubeadmPatches,
            Severity::Info,
            tr!("only patches keep these settings: {settings}", settings = words(&parity.patched)),
            trs!("kubeadm does not remember the directory of its patches."),
            tr!("Add `--patches {dir}` to each `kubeadm upgrade`.", dir = PATCHES),
        );
    }
}

/// The blocker for something that the operator must bring to a new master.
pub fn need_blocker(node: &Node, model: &HostName, need: &Need) -> Finding {
    let path = clean::line(&need.path.display().to_string());
    let program = &need.readers;
    let lacks = tr!("lacks {path}, which {program} needs", path, program);
    let by_hand = tr!("Create {path} based on the file on {model}, using this host's own values.", path, model);
    let (what, why, fix) = match &need.why {
        Why::Socket => (
            lacks,
            tr!("On {model}, a host service listens on this socket. banister copies only static pods.", model),
            tr!("Install and start that service on this host. `ss -xlp` on {model} shows which process it is.", model),
        ),
        Why::OfHost => (
            lacks,
            trs!("banister does not copy binaries, devices or system files.").into(),
            tr!("Install or create it on this host, as on {model}.", model),
        ),
        Why::Credentials => (
            lacks,
            trs!("Each master has its own certificate or key in this file, and kubeadm does not issue it.").into(),
            tr!("Issue one for this host, modeled on the one on {model}, and save it at this path.", model),
        ),
        Why::TooLarge => (
            lacks,
            trs!("banister copies files up to 1 MiB, and directories with up to 200 entries.").into(),
            tr!("Copy it from {model}, preserving its mode and owner.", model),
        ),
        Why::Interface(interface) => (
            tr!("has no network interface {interface}, which {program} needs", interface, program),
            trs!("This master would be unable to hold the virtual IP.").into(),
            trs!(
                "Give the interface this name, or remove `vip_interface` from the manifests of the masters: \
                 kube-vip then uses the interface of the default route."
            )
            .into(),
        ),
        Why::Address(address) => (
            lacks,
            tr!(
                "On {model}, the file contains the address {address}, but this host has no address in that network.",
                model,
                address
            ),
            by_hand,
        ),
        Why::OwnFlag(flag) => (
            tr!("its kubelet has no --{flag}", flag),
            trs!("Each master has its own value, so a copy would describe another machine.").into(),
            tr!("Create {path} on this host with this flag. Take the other settings from {model}.", path, model),
        ),
        Why::NotConverted(why) => (lacks, tr!("The file of {model} cannot be converted: {why}", model, why), by_hand),
    };
    Finding { code: Code::MasterLacks, ..Finding::block(Some(&node.name), what, why, fix) }
}

//! Findings about etcd on each host: unit, configuration, programs, data directory, ports.

use super::{Code, View, names};
use crate::{
    cluster::{Node, Role},
    formats::flags::is_on,
    inspect::{EtcdOnHost, HostSeen, Remedy, Severity, WrongStorage},
    remote::etcd::{Member, Membership, Version},
};

pub(super) fn check(view: &View<'_>) {
    for (node, seen) in view.masters() {
        let Some(etcd) = &seen.etcd else { continue };
        match node.role {
            Role::Existing | Role::Etcd => check_existing(view, node, etcd),
            _ => check_new_master(view, node, seen, etcd),
        }
    }
    check_initial_state(view);
}

fn check_existing(view: &View<'_>, node: &Node, etcd: &EtcdOnHost) {
    if !etcd.layout.is_pod() {
        check_unit(view, node, etcd);
    }
    check_config(view, node, etcd);
    check_version(view, node, etcd);
    let data = etcd.layout.data.display();
    if etcd.data_entries.unwrap_or(0) == 0 {
        view.on(node).fixed_by(Remedy::Restore).block(
            Code::EtcdDataMissing,
            tr!("{data} is empty or missing", data),
            trs!("etcd stores its data in another directory, so the cluster file is wrong. New members would use the wrong directory, too."),
            trs!("Set `layout.etcd.data` in the cluster file to etcd's data directory on this host; for a static pod, that is the hostPath of its volume. If most members have lost their data, use `banister restore`."),
        );
    }
}

fn check_unit(view: &View<'_>, node: &Node, etcd: &EtcdOnHost) {
    let name = &etcd.layout.unit;
    let unit = &etcd.unit;
    if unit.load == "not-found" {
        view.on(node).block(
            Code::EtcdUnitMissing,
            tr!("{name}.service does not exist", name),
            trs!("etcd runs in another unit or without systemd, so banister cannot check or restart it."),
            trs!("Find the unit with `systemctl list-units '*etcd*'`. Then set `layout.etcd.unit` and `layout.etcd.unit_file` in the cluster file."),
        );
        return;
    }
    if !unit.boots() {
        view.on(node).warn(
            Code::EtcdUnitDisabled,
            tr!("{name}.service is {state}", name, state = unit.enabled_word()),
            trs!("After a reboot, etcd does not start on this host."),
            tr!("Run `systemctl enable {name}` on this host.", name),
        );
    }
    if unit.restarts > 0 {
        view.on(node).info(
            Code::EtcdRestarts,
            tr!("automatic restarts of {name}.service: {restarts}", name, restarts = unit.restarts),
            trs!("etcd has exited unexpectedly since its last manual start."),
            tr!("Before you add masters, find the cause with `journalctl -u {name}`.", name),
        );
    }
    if etcd.unit_text.is_none() {
        let file = etcd.layout.unit_file.display();
        view.on(node).warn(
            Code::EtcdUnitUnreadable,
            tr!("the unit file {file} cannot be read", file),
            trs!("It may set dangerous options, such as `--force-new-cluster`, and banister cannot check that."),
            tr!(
                "Find the file with `systemctl cat {name}`, and set `layout.etcd.unit_file` in the cluster file.",
                name
            ),
        );
    }
}

fn check_config(view: &View<'_>, node: &Node, etcd: &EtcdOnHost) {
    let layout = &etcd.layout;
    let file = layout.flags_file().display();
    let Some(flags) = &etcd.flags else {
        view.on(node).block(
            Code::EtcdConfigUnreadable,
            tr!("{file} cannot be read", file),
            trs!(
                "banister creates the new members' configuration from this file, and updates `--initial-cluster` in it."
            ),
            trs!("Set `layout.etcd.config` in the cluster file to the file with etcd's options."),
        );
        return;
    };
    if let Some(wrong) = WrongStorage::find(layout, flags, etcd.config.as_deref()) {
        view.on(node).warn(
            Code::EtcdDataElsewhere,
            wrong.what(layout),
            trs!("New members would use the wrong directory, and banister checks the wrong one on this host."),
            wrong.fix(layout),
        );
    }
    if flags.get("force-new-cluster").is_some_and(|value| is_on(value)) {
        view.on(node).block(
            Code::EtcdForceNewCluster,
            trs!("--force-new-cluster is set"),
            trs!("On its next restart, this member will remove all other members and become a one-member cluster."),
            tr!("Remove it from {file} or from the unit before etcd restarts.", file),
        );
    }
    if let Some(list) = flags.get("initial-cluster") {
        check_initial_cluster(view, node, etcd, list);
    }
    if flags.get("strict-reconfig-check").is_some_and(|value| !value.is_empty() && !is_on(value)) {
        view.on(node).warn(
            Code::EtcdStrictCheckOff,
            trs!("--strict-reconfig-check is off"),
            trs!(
                "etcd no longer rejects membership changes that would lose quorum. Only banister's safety \
                 checks remain."
            ),
            tr!("Remove the option from {file}. It is on by default since etcd 3.1.", file),
        );
    }
}

/// Compares `--initial-cluster` with etcd's member list. The written runbook has port 2378 in a peer URL by mistake,
/// and a member can have another name than its host.
fn check_initial_cluster(view: &View<'_>, node: &Node, etcd: &EtcdOnHost, list: &str) {
    let Some(seen) = view.etcd else { return };
    let file = etcd.layout.flags_file().display();
    let members = seen.initial_cluster();
    // Editing a manifest restarts its pod, so banister does that only on request.
    let fix = if etcd.layout.is_pod() {
        trs!(
            "Not urgent: apply the cluster file with `restart_etcd: true`. Each etcd member and its \
              apiserver will be down for about a minute, one master at a time."
        )
    } else {
        trs!("No action needed: banister corrects the list when it adds masters.")
    };
    for (name, url) in list.split(',').filter_map(|entry| entry.split_once('=')) {
        if members.iter().any(|(n, u)| n == name && u == url) {
            continue;
        }
        let theirs = members.iter().filter(|(n, u)| n == name || u == url).map(|(n, u)| format!("{n}={u}"));
        let theirs = theirs.collect::<Vec<_>>().join(", ");
        if theirs.is_empty() {
            if etcd.layout.is_pod() {
                view.on(node).info(
                    Code::EtcdInitialCluster,
                    tr!("{file} lists {name}, which is not a member", file, name),
                    trs!("etcd ignores `--initial-cluster` while it has data. With an empty data directory, a member with this list cannot start."),
                    fix,
                );
            }
            continue;
        }
        view.on(node).warn(
            Code::EtcdInitialCluster,
            tr!("{file} says {name}={url}, but etcd says {theirs}",
                file,
                name,
                url,
                theirs
            ),
            trs!("etcd ignores `--initial-cluster` while it has data. With an empty data directory, a member with this list cannot start."),
            fix,
        );
    }
}

/// One finding for all existing masters, because the written runbook sets this on each of them.
fn check_initial_state(view: &View<'_>) {
    let is_new = |etcd: &EtcdOnHost| {
        etcd.flags.as_ref().is_some_and(|f| f.get("initial-cluster-state").is_some_and(|v| v == "new"))
    };
    let on = view.current().filter(|(_, seen)| seen.etcd.as_deref().is_some_and(is_new));
    let on = names(on.map(|(node, _)| &node.name));
    if on.is_empty() {
        return;
    }
    view.on(None).info(
        Code::EtcdInitialState,
        tr!("--initial-cluster-state is new on {on}", on),
        trs!(
            "etcd ignores this while it has data. But a master that loses its data directory starts a second cluster."
        ),
        tr!(
            "Not urgent: set it to `existing` in {config}. This needs no restart.",
            config = view.cluster.usual_layout().etcd.flags_file().display()
        ),
    );
}

/// Compares the version on disk with the running one.
fn check_version(view: &View<'_>, node: &Node, etcd: &EtcdOnHost) {
    let program = etcd.layout.bin.join("etcd");
    let Some(disk) = etcd.version.as_deref() else {
        view.on(node).warn(
            Code::EtcdVersionUnknown,
            tr!("the version of {program} is unknown", program = program.display()),
            trs!("The next restart may change this member's version, and new members may get the wrong version."),
            tr!("Check `{program} --version` on this host.", program = program.display()),
        );
        return;
    };
    let running = view.member(node).and_then(|m| m.status.as_ref().ok()).map(|s| s.version.as_str());
    // A member that does not answer has a finding of its own.
    let Some(running) = running else { return };
    if Version::parse(disk) == Version::parse(running) {
        return;
    }
    view.on(node).warn(
        Code::EtcdVersionOnDisk,
        tr!("{program} is version {disk}, but {running} is running",
            program = program.display(),
            disk,
            running
        ),
        trs!("The next restart will change this member's version, and new members may get the wrong version."),
        tr!("Restore etcd {running}, or finish the upgrade on all masters first. If etcd runs from another directory, correct `layout.etcd.bin` in the cluster file.",
            running
        ),
    );
}

fn check_new_master(view: &View<'_>, node: &Node, seen: &HostSeen, etcd: &EtcdOnHost) {
    let member = view.member(node);
    check_ports(view, node, seen, etcd, member);
    check_data(view, node, etcd, member);
    let wanted = view.etcd.and_then(Membership::lowest_version);
    if let (Some(disk), Some(wanted)) = (etcd.version.as_deref(), wanted)
        && Version::parse(disk) != Some(wanted)
    {
        view.on(node).info(
            Code::EtcdVersionOnDisk,
            tr!("etcd {disk} is installed, but the cluster runs {wanted}", disk, wanted),
            trs!("A new member must run the same version as the others."),
            trs!("No action needed: banister installs the cluster's version."),
        );
    }
}

/// Checks that no other program uses etcd's ports on a new master.
fn check_ports(view: &View<'_>, node: &Node, seen: &HostSeen, etcd: &EtcdOnHost, member: Option<&Member>) {
    let layout = &etcd.layout;
    let ports = view.cluster.ports;
    let unit = &layout.unit;
    // If etcd did not answer, it is unknown whether this host is a member.
    let stranger = view.etcd.is_some() && member.is_none();
    if stranger && etcd.unit.active == "active" {
        view.on(node).block(
            Code::EtcdOtherCluster,
            trs!("etcd is running, but not as a member of this cluster"),
            trs!("It belongs to another cluster, or is left over from one. Adding this host would overwrite it."),
            tr!("Find out which cluster it belongs to. If it is not needed, run `systemctl disable --now {unit}` and move {data} away.",
                unit,
                data = layout.data.display()
            ),
        );
        return;
    }
    for (port, program) in &seen.facts.listeners {
        let is_ours = !stranger && (program.is_empty() || program == "etcd");
        if [ports.etcd_client, ports.etcd_peer].contains(port) && !is_ours {
            let who = if program.is_empty() { trs!("another process") } else { program };
            view.on(node).block(
                Code::HostPortTaken,
                tr!("port {port} is in use by {who}", port, who),
                trs!("etcd needs this port. Without it, the new member cannot start."),
                trs!("Find the process with `ss -ltnp`. Stop it, or move it to another port."),
            );
        }
    }
}

fn check_data(view: &View<'_>, node: &Node, etcd: &EtcdOnHost, member: Option<&Member>) {
    let entries = etcd.data_entries.unwrap_or(0);
    if entries == 0 || member.is_some_and(Member::started) {
        return;
    }
    let data = etcd.layout.data.display();
    let why = if member.is_some() {
        trs!(
            "This member was added but has not started. Data from a failed start does no harm. With data from another cluster, etcd cannot start."
        )
    } else {
        trs!(
            "With old data, etcd cannot start: it reports a member count mismatch, or that the member was permanently removed."
        )
    };
    view.on(node).add(
        Code::EtcdDataLeft,
        if member.is_some() || view.etcd.is_none() { Severity::Warn } else { Severity::Block },
        tr!("{data} is not empty ({n} entry)" | "{data} is not empty ({n} entries)" % entries, data),
        why,
        tr!("Find out which cluster the data belongs to, then move it away: `mv {data}/member {data}/member.old-$(date +%F)`.", data),
    );
}

#[cfg(test)]
mod tests;

//! Findings about the hosts: connection, root access, programs, clock, disk space, architecture.

use super::{Code, View, firewall};
use crate::{
    cluster::{BinarySource, Node, Role},
    inspect::{HostSeen, Remedy, Severity, host::needed_programs, show::bytes},
    lang::sentence,
    remote::{
        Facts, RemoteError,
        etcd::{Member, Membership, Version},
    },
};

const MIB: u64 = 1 << 20;

pub(super) fn check(view: &View<'_>) {
    check_connections(view);
    for (node, seen) in view.seen.iter().copied() {
        check_components(view, node, seen);
        check_user(view, node, &seen.facts);
        check_programs(view, node, &seen.facts);
        check_clock(view, node, &seen.facts);
    }
    check_own_clock(view);
    for (node, seen) in view.masters() {
        check_space(view, node, &seen.facts, seen.etcd.as_ref().and_then(|e| e.version.as_deref()));
        firewall::check(view, node, &seen.facts);
    }
    compare_architectures(view);
}

/// Blocks for masters. A worker only causes a warning, because only the last steps change it.
fn unless_worker(node: &Node) -> Severity {
    if node.role == Role::Worker { Severity::Warn } else { Severity::Block }
}

fn check_connections(view: &View<'_>) {
    for host in view.hosts {
        let (Some(node), Err(error)) = (view.cluster.node(&host.name), &host.seen) else { continue };
        if view.cluster.rejoins(node).is_some() {
            continue;
        }
        if node.role == Role::Removed {
            view.on(node).info(
                unread(error),
                trs!("is unreachable, and is marked for removal"),
                trs!(
                    "An unreachable host may still be running. If it comes back, its kubelet will register the \
                     node again."
                ),
                trs!("Power it off before you remove it, and wipe it before you reconnect it to the network."),
            );
            continue;
        }
        let is_dead = unread(error) == Code::HostNoAnswer && view.member(node).is_some_and(|member| !member.healthy());
        let why = match node.role {
            Role::Existing | Role::Etcd if is_dead => trs!("etcd is missing a member, so it tolerates fewer failures."),
            Role::Existing | Role::Etcd => {
                trs!("banister cannot check its certificates and its etcd member, so adding masters may be unsafe.")
            }
            Role::New if view.member(node).is_some() => trs!(
                "etcd lists it as a member that has not finished joining. If the host is gone, use `etcdctl member remove`."
            ),
            Role::New => trs!("banister cannot prepare this host or add it to the cluster."),
            Role::Worker | Role::Removed => {
                trs!(
                    "banister cannot renew its certificates or update the list of masters in its proxy. Other \
                     steps do not need this host."
                )
            }
        };
        let what = tr!("check failed: {error}", error = error.what());
        // Often, others operate these hosts.
        let works = node.role == Role::Etcd
            && view.cluster.etcd_hosts.is_none()
            && view.member(node).is_some_and(Member::healthy);
        let severity = if works { Severity::Warn } else { unless_worker(node) };
        let is_minority = (1..=view.cluster.masters.keep.len() / 2).contains(&view.current().count());
        let lacks_quorum = match view.etcd {
            Some(etcd) => is_dead && etcd.voters().margin() < 0,
            None => unread(error) == Code::HostNoAnswer && is_minority,
        };
        let can_be_replaced = is_dead || (view.cluster.has_external_etcd() && unread(error) == Code::HostNoAnswer);
        let remedy = match node.role {
            Role::Existing if lacks_quorum => Some(Remedy::Restore),
            Role::Existing if can_be_replaced => Some(Remedy::Replace),
            _ => None,
        };
        let fix = if remedy == Some(Remedy::Restore) {
            tr!("Start the host: etcd needs it for quorum. If too many masters are permanently lost, power \
                 them off and run `banister repair`, which fixes what `banister restore` needs and then runs it.")
        } else if node.role == Role::Etcd && is_dead && !lacks_quorum {
            tr!(
                "{advice} If it is permanently lost, power it off and replace it: give it `remove: true` in \
                 the cluster file, list a new host in `etcd` and run `banister apply`.",
                advice = advice(error)
            )
        } else if remedy == Some(Remedy::Replace) {
            tr!(
                "{advice} If it is permanently lost, power it off and replace it: run `banister ADDRESS` and \
                 choose \"Replace a dead master\", or give it `remove: true` in the cluster file, list a new \
                 master and run `banister apply`.",
                advice = advice(error)
            )
        } else {
            advice(error)
        };
        view.on(node).fixed_by(remedy).add(unread(error), severity, what, why, fix);
    }
}

fn check_components(view: &View<'_>, node: &Node, seen: &HostSeen) {
    let Some(error) = &seen.unread else { return };
    view.on(node).add(
        Code::HostUnreadable,
        unless_worker(node),
        tr!("its processes cannot be read: {error}", error = error.what()),
        trs!(
            "Without the process list, banister cannot tell which components are running or which \
             certificates they use."
        ),
        advice(error),
    );
}

pub(in crate::inspect) fn unread(error: &RemoteError) -> Code {
    match error {
        RemoteError::Unreachable { .. }
        | RemoteError::Lost { .. }
        | RemoteError::Timeout { .. }
        | RemoteError::Stalled { .. } => Code::HostNoAnswer,
        RemoteError::UnknownHostKey { .. } | RemoteError::ChangedHostKey { .. } => Code::HostKey,
        RemoteError::Auth { .. } => Code::HostLogin,
        RemoteError::Busy { .. }
        | RemoteError::Failed { .. }
        | RemoteError::Dial { .. }
        | RemoteError::File(_)
        | RemoteError::Unexpected { .. } => Code::HostUnreadable,
    }
}

fn advice(error: &RemoteError) -> String {
    let advice = match error {
        RemoteError::Unreachable { .. } => trs!(
            "Start the host and its sshd, or correct its address, `ssh.host`, `ssh.port` or `ssh.proxy_jump` in the cluster file."
        ),
        RemoteError::UnknownHostKey { known_hosts, .. } => {
            return tr!(
                "Check the fingerprint on the host with `ssh-keygen -lf`. Then add the key to {known_hosts}, or run banister in a terminal and accept the key.",
                known_hosts
            );
        }
        RemoteError::ChangedHostKey { known_hosts, .. } => {
            return tr!(
                "Find out whether the host was reinstalled. Only if it was, remove its old key from \
                 {known_hosts} and add the new one.",
                known_hosts
            );
        }
        // The error itself has the best advice, because it knows which login was tried.
        RemoteError::Auth { fix, .. } => return sentence(fix),
        RemoteError::Lost { .. }
        | RemoteError::Timeout { .. }
        | RemoteError::Stalled { .. }
        | RemoteError::Busy { .. } => {
            trs!("Run the preflight check again. If it fails again, check the host's load, disk and network.")
        }
        RemoteError::Unexpected { what, .. } if what == trs!("checking the host key") => {
            trs!("Fix this on your own machine, then check again.")
        }
        RemoteError::Failed { .. }
        | RemoteError::Dial { .. }
        | RemoteError::File(_)
        | RemoteError::Unexpected { .. } => trs!(
            "Log in as the same user and check that it can run commands as root. If it needs sudo, set `sudo: true` under `ssh` in the cluster file."
        ),
    };
    advice.to_owned()
}

fn check_user(view: &View<'_>, node: &Node, facts: &Facts) {
    if facts.uid != 0 {
        view.on(node).add(
            Code::HostNotRoot,
            unless_worker(node),
            tr!("commands run as user {uid}, not as root", uid = facts.uid),
            trs!("banister needs root to read keys, write files and start units."),
            trs!("In the cluster file, set `user: root` under `ssh`. Or set `sudo: true` there, and allow this user to run sudo without a password."),
        );
    }
}

fn check_programs(view: &View<'_>, node: &Node, facts: &Facts) {
    let etcd = &view.cluster.layout(node).etcd;
    let mut missing = needed_programs(view.cluster, node);
    // etcd 3.6 has no `etcdctl snapshot status` any more.
    if node.role == Role::Existing
        && !etcd.is_pod()
        && !view.cluster.has_external_etcd()
        && view.etcd.and_then(Membership::lowest_version).is_some_and(|v| v >= Version(3, 6, 0))
    {
        missing.push(etcd.bin.join("etcdutl").display().to_string());
    }
    missing.retain(|name| !facts.programs.contains_key(name));
    if !missing.is_empty() {
        let missing = missing.join(", ");
        view.on(node).block(
            Code::HostProgramsMissing,
            tr!("binaries are missing: {missing}", missing),
            trs!("The steps on this host need them."),
            tr!(
                "Install {missing}. If the etcd binaries are in another directory, correct `layout.etcd.bin` \
                 in the cluster file.",
                missing
            ),
        );
    }
    if node.role != Role::Worker && !facts.programs.contains_key("journalctl") {
        view.on(node).warn(
            Code::HostProgramsMissing,
            trs!("journalctl is missing"),
            trs!("banister cannot show etcd's journal while etcd starts."),
            trs!("Install it (it is part of systemd), or read etcd's log on the host."),
        );
    }
}

fn check_clock(view: &View<'_>, node: &Node, facts: &Facts) {
    let Some(median) = view.median_offset_ms() else { return };
    // Under load, an answer takes seconds.
    let apart = facts.clock_offset_ms.abs_diff(median).saturating_sub(facts.clock_error_ms);
    let seconds = view.cluster.thresholds.clock_seconds;
    if apart <= u64::from(seconds.warning) * 1000 {
        return;
    }
    let (code, severity) = if apart > u64::from(seconds.blocker) * 1000 {
        (Code::HostClock, unless_worker(node))
    } else {
        (Code::HostDrift, Severity::Warn)
    };
    let way = if facts.clock_offset_ms > median { trs!("ahead of") } else { trs!("behind") };
    view.on(node).add(
        code,
        severity,
        tr!("its clock is {apart} s {way} the median of all hosts", apart = apart / 1000, way),
        trs!("The host may reject valid certificates and tokens as expired or not yet valid."),
        trs!("Correct the clock and start chronyd, ntpd or systemd-timesyncd. Check the result with `chronyc tracking` or `timedatectl`."),
    );
}

/// Checks this machine's clock, because it sets the start time of new certificates.
fn check_own_clock(view: &View<'_>) {
    let limit = u64::from(view.cluster.thresholds.clock_seconds.blocker) * 1000;
    let Some(median) = view.median_offset_ms().filter(|ms| ms.unsigned_abs() > limit) else { return };
    let way = if median > 0 { trs!("behind") } else { trs!("ahead of") };
    view.on(None).warn(
        Code::OwnClock,
        tr!("this machine's clock is {apart} s {way} the hosts' clocks", apart = median.unsigned_abs() / 1000, way),
        trs!(
            "New certificates get their dates from this machine's clock. If it is more than an hour ahead, the hosts \
             reject them at first."
        ),
        trs!("Correct this machine's clock. Check it with `timedatectl`."),
    );
}

fn check_space(view: &View<'_>, node: &Node, facts: &Facts, version: Option<&str>) {
    let answered = view.etcd.iter().flat_map(|e| &e.members).filter_map(|m| m.status.as_ref().ok());
    let db = answered.map(|s| u64::try_from(s.db_size).unwrap_or(0)).max().unwrap_or(0);
    let layout = &view.cluster.layout(node).etcd;
    let is_new = node.role == Role::New && view.cluster.has_etcd(node);
    let mut needs = Vec::new();
    if node.role == Role::Existing && !view.cluster.has_external_etcd() {
        let need = db.saturating_mul(2) + 64 * MIB;
        needs.push((&view.cluster.backup_dir, need, trs!("the snapshot and its test restore")));
    }
    if is_new && !view.serves(node) {
        let need = db.saturating_mul(3) + 256 * MIB;
        needs.push((&layout.data, need, trs!("the database, its WAL and a snapshot")));
    }
    let lowest = view.etcd.and_then(Membership::lowest_version);
    if is_new && (lowest.is_none() || version.and_then(Version::parse) != lowest) {
        needs.push((&layout.bin, 100 * MIB, trs!("the etcd binaries")));
    }
    for (path, need, what_for) in needs {
        let shown = path.display();
        match facts.free.get(path) {
            Some(free) if *free >= need => {}
            Some(free) => view.on(node).block(
                Code::HostSpace,
                tr!("{free} free in {shown}, {need} needed", free = bytes(*free), shown, need = bytes(need)),
                tr!("The space is needed for {what_for}. A full disk can stop etcd.", what_for),
                tr!(
                    "Free up space in {shown}. To store rollback copies in another directory, set \
                     `layout.backup_dir` in the cluster file.",
                    shown
                ),
            ),
            None => view.on(node).warn(
                Code::HostSpaceUnknown,
                tr!("free space in {shown} is unknown", shown),
                tr!("The space is needed for {what_for}.", what_for),
                tr!("Check with `df -h {shown}` that {need} is free.", shown, need = bytes(need)),
            ),
        }
    }
}

fn compare_architectures(view: &View<'_>) {
    let Some((first, existing)) = view.of(Role::Existing).next().filter(|(_, s)| !s.facts.arch.is_empty()) else {
        return;
    };
    for (node, seen) in view.of(Role::New) {
        let theirs = &existing.facts.arch;
        let own = &seen.facts.arch;
        if own == theirs || own.is_empty() {
            continue;
        }
        let what = tr!("architecture is {own}, but {name} has {theirs}", own, name = first.name, theirs);
        match view.cluster.binaries {
            BinarySource::Existing => view.on(node).block(
                Code::HostArchitecture,
                what,
                trs!("etcd copied from an existing master cannot run on this host."),
                tr!("Set `etcd_binaries.tarball` in the cluster file to an etcd release tarball for {own}, or use a host with the same architecture.",
                    own
                ),
            ),
            BinarySource::Tarball { .. } => view.on(node).warn(
                Code::HostArchitecture,
                what,
                trs!("The etcd tarball in the cluster file must match this architecture."),
                tr!("Check that the tarball is for {own}.", own),
            ),
        }
    }
}

#[cfg(test)]
mod tests;

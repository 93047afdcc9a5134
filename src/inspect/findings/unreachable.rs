//! Findings about hosts that this machine cannot find or reach at all.

use super::{Code, View};
use crate::{inspect::Finding, remote::RemoteError};

pub(super) fn check(view: &View<'_>) {
    for host in &view.cluster.unresolved {
        view.on(None).warn(
            Code::HostUnresolved,
            tr!("the worker {host} was skipped: it is unreachable, and its IP address is unknown", host),
            trs!("banister cannot check or update this worker, and does not write it to a cluster file."),
            trs!("Check that its name resolves on this machine, or set its `ip` in the inventory."),
        );
    }
    merge_if_none_is_reachable(view);
}

/// If several hosts are all unreachable, the cause is more likely on this machine than on each of them.
fn merge_if_none_is_reachable(view: &View<'_>) {
    let [first, _, ..] = view.hosts else { return };
    let Err(error) = &first.seen else { return };
    if !view.hosts.iter().all(|host| matches!(host.seen, Err(RemoteError::Unreachable { .. }))) {
        return;
    }
    let mut cause = Finding::block(
        None,
        tr!("none of the {count} hosts is reachable from this machine", count = view.hosts.len()),
        tr!(
            "Quorum is unknown, and the cluster may well be healthy. The error for {host} is: {error}",
            host = first.name,
            error = error.what()
        ),
        trs!(
            "Check this machine's VPN, its route to the hosts, the bastion and the SSH port. If they work, check whether the hosts are running."
        ),
    );
    cause.code = Code::HostNoAnswer;
    let mut found = view.found.borrow_mut();
    found.retain(|finding| finding.code != Code::HostNoAnswer);
    cause.causes = found.extract_if(.., |finding| finding.code == Code::EtcdNoAnswer).collect();
    found.push(cause);
}

//! Finds the processes that have to restart because a transition changes their files.

use futures::TryStreamExt;

use super::Draft;
use crate::{
    change::FileChange,
    cluster::Role,
    formats::hosts_file,
    inspect::{
        HostSeen, POD_PROGRAMS, side_by_side,
        transition::{HostSurvey, Pending, Runner},
    },
    remote::Program,
    steps::{
        certs::holders,
        prelude::*,
        rollout::readers::{OF_NODES, must_restart},
    },
};

/// The network plugin's files, which no component reads.
const OF_NETWORK: [&str; 2] = ["/etc/cni", "/etc/calico"];

/// The search for holders finds its own processes, because the paths are among their arguments.
const OF_THE_SEARCH: [&str; 5] = ["sh", "bash", "sudo", "timeout", "grep"];

pub(super) async fn add_due(draft: &mut Draft<'_>, pending: &mut Pending) -> Result<()> {
    let cx = draft.cx;
    let mut searches = Vec::new();
    for (host, (node, seen)) in draft.survey.0.iter().zip(&draft.seen) {
        let changes: Vec<_> =
            draft.transition.files.iter().filter(|one| one.host == node.name && one.balancer.is_none()).collect();
        if changes.is_empty() {
            continue;
        }
        let has_moved = pending.moves.values().any(|address| *address == node.address);
        for program in POD_PROGRAMS.into_iter().chain(OF_NODES) {
            let component = seen.components.get(program);
            let is_there = component.is_some() || (program == Program::Kubelet && node.role == Role::Worker);
            if !is_there || !(has_moved || changes.iter().any(|change| reads(host, seen, program, change))) {
                continue;
            }
            if component.is_some_and(|component| !component.is_managed()) {
                draft.blockers.push(Finding::block(
                    Some(&node.name),
                    tr!("{name} is neither a unit nor a static pod", name = program.name()),
                    trs!("banister cannot restart it, so it would keep using the old files."),
                    trs!("Run it as a systemd unit or a static pod, or make this change with the cluster's installer."),
                ));
            }
            // On a master, a restart of kubelet also ends the back-off of the static pods.
            let runner = Runner::Component(program);
            if node.role != Role::Worker || !pending.token_holders.on(&node.name).any(|later| *later == runner) {
                pending.readers.add(&node.name, runner);
            }
        }
        let paths: Vec<_> = changes
            .iter()
            .map(|one| one.path().to_owned())
            .filter(|path| path != Path::new(hosts_file::PATH))
            .collect();
        searches.push(async move { holders::find(cx, &cx.remote.cached(), node, &paths).await });
    }
    let mut found: Vec<_> = side_by_side(searches).try_concat().await?;
    found.retain(|holding| holding.process.is_static || !OF_THE_SEARCH.contains(&holding.process.program.as_str()));
    let (pods, others): (Vec<_>, Vec<_>) = found.into_iter().partition(|holding| holding.restart.is_some());
    // While a component's container starts, its process still has the name of the runtime.
    let is_component = |name: &str| POD_PROGRAMS.iter().any(|program| program.name() == name);
    for restart in
        pods.into_iter().filter_map(|holding| holding.restart).filter(|restart| !is_component(&restart.container.name))
    {
        pending.readers.add(&HostName::new(&restart.host), Runner::Container(restart.container));
    }
    // The pods of workloads have their own step.
    let others: Vec<_> =
        others.into_iter().filter(|holding| holding.process.container.is_none() || holding.process.is_static).collect();
    draft.transition.leftovers.extend(holders::remark(&others));
    Ok(())
}

fn reads(host: &HostSurvey, seen: &HostSeen, program: Program, change: &FileChange) -> bool {
    let has_needs = seen.needs.as_ref().is_some_and(|needs| needs.component(program).is_some());
    host.paths_of(change.path()).any(|path| match seen.components.get(program) {
        Some(component) if has_needs || program == Program::Etcd => must_restart(seen, component, path, change.holds),
        // Its configuration has not been read, so it can name any file.
        _ => OF_NETWORK.iter().all(|dir| !path.starts_with(dir)),
    })
}

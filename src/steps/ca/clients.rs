//! The workloads that hold a CA or a token: which of them a change concerns, and which of them hold up a round.

use std::collections::BTreeSet;

use super::rotation::{Options, Turn};
use crate::{
    inspect::{
        Code,
        transition::{NewKeys, Pods, Purpose, Rotation, Round},
        workloads::{Accepted, Age, Client, Clients, Restart, WorkloadName},
    },
    lang::closest,
    steps::prelude::*,
};

/// Adds the workloads that hold keys with these purposes.
pub(super) fn choose_pods(cx: &Ctx, purposes: &BTreeSet<Purpose>, only_system: bool, pods: &mut Pods) {
    let has = |purpose| purposes.contains(&purpose);
    let concerns_applications =
        has(Purpose::Kubernetes) || has(Purpose::ServiceAccount) || (pods.api_clients && !pods.spares_applications);
    // Of the front proxy's CA, only aggregated APIs have a copy.
    pods.api_clients |= concerns_applications || has(Purpose::FrontProxy);
    pods.spares_applications = !concerns_applications;
    pods.only_system = only_system || !concerns_applications;
    pods.using.extend(has(Purpose::Etcd).then(|| cx.cluster.usual_layout().kube.calico.secret.clone()));
}

/// The keys that the pods have to learn. `None` for a canceled rotation, because all pods know the old ones.
pub(super) fn new_keys(rotation: &Rotation) -> Option<NewKeys> {
    let of_cas = rotation.cas.iter().map(|ca| ca.certs.new.key_fingerprint.clone());
    let id = of_cas.chain(rotation.token_keys.iter().map(|keys| keys.new.fingerprint())).next()?;
    (rotation.round != Round::Cancel).then_some(NewKeys { id, deadline: None })
}

/// Whether clients that know only the old CA can still verify the apiservers after the round `switch`.
pub(super) fn has_bridge(rotation: &Rotation) -> bool {
    rotation.cas.iter().all(|ca| ca.bridge.is_some() || !ca.purposes.contains(&Purpose::Kubernetes))
}

/// Blocks a round that would cut off a workload. `to` is `None` before the first round. Returns a warning if the last
/// round has to be repeated first, because banister can still restart those workloads.
pub(super) async fn check(
    cx: &Ctx,
    rotation: &Rotation,
    to: Option<Round>,
    options: &Options,
    turn: Turn,
) -> Result<Option<String>> {
    let recorded = cx.observed.transitions().pods;
    let stamp = to.map_or(0, |_| recorded.stamp);
    let mut pods = Pods { stamp, keys: new_keys(rotation), ..Pods::default() };
    choose_pods(cx, &rotation.purposes(), options.only_system, &mut pods);
    let clients = Clients::read(&cx.kube().await?.1, &pods, &options.restart).await?;
    let mut blockers = if turn.is_first { check_names(&clients, options) } else { Vec::new() };
    let round = to.unwrap_or(Round::Trust);
    // Release 0.2.0 has not recorded which containers were running, so every container counts as old, even after a restart.
    // Repeating its last round records them. Only then can the operator get past a blocker by restarting a workload.
    let is_unmarked = to.is_some() && recorded.keys.is_none() && clients.new_marks.is_some();
    let (due, stuck): (Vec<_>, Vec<_>) = endangered(&clients, rotation, round, options)
        .into_iter()
        .partition(|client| turn.is_first && (client.is_due() || is_unmarked));
    let mut later = endangered(&clients, rotation, Round::Drop, options);
    later.retain(|client| turn.is_first && turn.runs_all && !client.is_due() && client.restart != Restart::Begun);
    if !stuck.is_empty() {
        blockers.push(blocker(&stuck, round, true));
    } else if !later.is_empty() {
        blockers.push(blocker(&later, Round::Drop, false));
    }
    if !blockers.is_empty() {
        return Err(ActionError::Blocked(blockers));
    }
    Ok((!due.is_empty()).then(|| {
        tr!(
            "the restarts of the round `{round}` are repeated first, because these workloads lack the new CAs: {names}",
            round = rotation.round.name(),
            names = some_of(&due)
        )
    }))
}

/// The clients that can lose their access in this round, unless the operator has accepted that.
fn endangered<'c>(clients: &'c Clients, rotation: &Rotation, round: Round, options: &Options) -> Vec<&'c Client> {
    let rotates_etcd = rotation.purposes().contains(&Purpose::Etcd);
    let is_cut_off = |client: &Client| match round {
        Round::Drop => true,
        Round::Switch => !has_bridge(rotation) || (rotates_etcd && client.uses_settings),
        Round::Trust | Round::Cancel => false,
    };
    let is_accepted = |client: &Client| options.accept_old_ca.iter().any(|accepted| accepted.covers(&client.object));
    clients.all.iter().filter(|one| one.age == Age::BeforeKeys && is_cut_off(one) && !is_accepted(one)).collect()
}

/// Blocks a round because of these clients. `has_begun` is false if other rounds come before it.
fn blocker(clients: &[&Client], round: Round, has_begun: bool) -> Finding {
    let names = some_of(clients);
    let (what, restart) = if has_begun {
        (
            tr!("these API clients have not restarted since the new CAs were published: {names}", names),
            trs!("Restart them or replace their pods, and run this command again."),
        )
    } else {
        (
            tr!("banister does not restart these clients of the API: {names}", names),
            trs!("Run one round at a time with --round, and restart them after `switch`."),
        )
    };
    let held = clients.iter().find(|client| matches!(client.restart, Restart::Held(_)));
    let select = held.map(|client| {
        tr!(
            "To let banister restart one despite the risk, add `--restart {name}`.",
            name = WorkloadName::of(&client.object)
        )
    });
    let accept = clients.first().map(|client| {
        tr!(
            "If one reloads the CA or does not need the API, add `--accept-old-ca {name}`.",
            name = WorkloadName::of(&client.object)
        )
    });
    let why = tr!(
        "A program that reads the CA only at startup loses its access in the round `{round}`.",
        round = round.name()
    );
    let in_wizard = has_begun.then(|| tr!("In the terminal UI, pick \"Choose workloads, then continue\"."));
    let fix = [Some(restart.to_owned()), select, accept, in_wizard].into_iter().flatten().collect::<Vec<_>>().join(" ");
    Finding { code: Code::WorkloadOldCa, ..Finding::block(None, what, why, fix) }
}

/// Blocks a name that matches no workload, and a selected workload that banister cannot restart.
fn check_names(clients: &Clients, options: &Options) -> Vec<Finding> {
    let accepted =
        options.accept_old_ca.iter().filter_map(|one| if let Accepted::Named(name) = one { Some(name) } else { None });
    let known: Vec<_> = clients.names.iter().map(ToString::to_string).collect();
    let unknown = options.restart.iter().chain(accepted).filter(|name| !clients.names.contains(name)).map(|name| {
        let fix = match closest(&name.to_string(), known.iter().map(String::as_str)) {
            Some(near) => tr!("Correct the name, which may be {near}, or leave it out.", near),
            None => tr!("Use the name of the pods' controller, or leave it out."),
        };
        Finding::block(None, tr!("no workload named {name} has running pods", name), "", fix)
    });
    let manual = clients.all.iter().filter(|client| {
        client.restart == Restart::Manual && options.restart.contains(&WorkloadName::of(&client.object))
    });
    let manual = manual.map(|client| {
        Finding::block(
            None,
            tr!("banister cannot restart {client}", client),
            trs!("Only a Deployment, DaemonSet or StatefulSet with a complete rolling update replaces its pods on request."),
            trs!("Leave it out of --restart, and replace its pods yourself after the round `switch`."),
        )
    });
    unknown.chain(manual).collect()
}

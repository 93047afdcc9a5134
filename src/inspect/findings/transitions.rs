//! Findings about a rotation that is paused, and about transitions that were interrupted.

use super::{Code, view::View};
use crate::inspect::{
    Remedy, Severity,
    transition::{Record, Rotation, Round, Work},
};

pub(super) fn check(view: &View<'_>, record: &Record) {
    for (node, seen) in view.current() {
        if let Some(Err(why)) = &seen.transitions {
            view.on(node).warn(
                Code::TransitionUnreadable,
                tr!("{path} cannot be read: {why}", path = Record::PATH, why),
                trs!("banister cannot tell whether a CA rotation is in progress."),
                trs!("Copy the file from another master or from the rollback copies. Delete it only if no rotation is in progress."),
            );
        }
    }
    for work in record.pending.keys() {
        report_unfinished(view, record, *work);
    }
    if let Some(rotation) = record.open_rotation().filter(|_| !record.pending.contains_key(&Work::Rotation)) {
        report_pause(view, rotation);
    }
}

fn report_unfinished(view: &View<'_>, record: &Record, work: Work) {
    let target = view.cluster.argument();
    let (what, remedy, command) = match work {
        Work::Extension => {
            (tr!("the extension of the CAs is unfinished"), Remedy::ExtendCas, format!("ca extend {target}"))
        }
        Work::Move => {
            (tr!("the change of addresses is unfinished"), Remedy::FollowAddresses, format!("repair {target}"))
        }
        Work::Rotation => {
            let round = record.rotation.as_ref().map_or("trust", Rotation::last_flag);
            let what = tr!("the round `{round}` of the CA rotation is unfinished", round);
            (what, Remedy::RotateCas, format!("ca rotate {target} --round {round}"))
        }
    };
    // A rotation cannot continue until a dead master has been removed.
    let only_removes = !view.cluster.masters.remove.is_empty() && view.cluster.new_hosts().next().is_none();
    view.on(None).fixed_by(remedy).add(
        Code::TransitionUnfinished,
        if only_removes && work != Work::Move { Severity::Warn } else { Severity::Block },
        what,
        trs!("Some components and pods may still use the old files, and open connections can hide that."),
        tr!("Unless it is still running, continue it with `banister {command}`.", command),
    );
}

fn report_pause(view: &View<'_>, rotation: &Rotation) {
    let command = format!("banister ca rotate {} --round", view.cluster.argument());
    let fix = if rotation.round == Round::Trust {
        tr!("Give the CA bundle to the clients outside the cluster, then run `{command} switch`.", command)
    } else {
        tr!("Give new certificates to the clients outside the cluster, then run `{command} drop`.", command)
    };
    view.on(None).fixed_by(Remedy::RotateCas).add(
        Code::CaRotation,
        if view.cluster.new_hosts().next().is_some() { Severity::Block } else { Severity::Warn },
        tr!("a CA rotation is paused after the round `{round}`", round = rotation.round.name()),
        trs!("The cluster trusts both the old and the new keys. Do not add masters, upgrade or run an installer until the rotation has ended."),
        fix,
    );
}

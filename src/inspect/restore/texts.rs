//! The findings of the decision tree.

use super::{
    Chosen, LastRestore, Overwrite, Request, Source, Survivor,
    candidate::Candidate,
    loss::{Fate, Loss},
};
use crate::{
    cluster::{Cluster, HostName},
    inspect::{Code, Finding, Severity},
    lang,
    remote::{
        RemoteError,
        script::shell::{q, qp},
    },
};

/// Objects of each fate that are listed by name.
const NAMED: usize = 30;

pub(super) fn finding(
    code: Code,
    severity: Severity,
    what: impl Into<String>,
    why: impl Into<String>,
    fix: impl Into<String>,
) -> Finding {
    Finding { code, severity, ..Finding::block(None, what, why, fix) }
}

fn hosts(survivors: &[&Survivor]) -> String {
    survivors.iter().map(|one| one.host().as_str()).collect::<Vec<_>>().join(", ")
}

fn date(seconds: i64) -> String {
    jiff::Timestamp::from_second(seconds).unwrap_or_default().strftime("%Y-%m-%d %H:%M UTC").to_string()
}

fn between(from: i64, until: i64) -> String {
    lang::age(until.saturating_sub(from).try_into().unwrap_or(0))
}

pub(super) fn source(source: &Source, now: i64) -> Finding {
    let place = &source.place;
    let what = match &source.contents {
        Ok(contents) => tr!(
            "{place}: revision {revision}, {age} old, {size}",
            place,
            revision = contents.revision,
            age = between(source.time(), now),
            size = lang::bytes(source.size)
        ),
        Err(why) => tr!("{place} is not used: {why}", place, why),
    };
    finding(Code::RestoreSource, Severity::Info, what, "", "")
}

pub(super) fn loss(source: &Source, newer: Option<&Source>, now: i64) -> String {
    let time = date(source.time());
    match newer {
        Some(newer) => {
            tr!("lost: all changes made in the {age} after {time}", time, age = between(source.time(), newer.time()))
        }
        None if source.lacks_log => tr!(
            "its write-ahead log is unusable, so writes that had not reached its database may be lost, usually those \
             from the last 100 ms before etcd stopped at about {time}",
            time
        ),
        None if source.is_current => tr!(
            "lost: only writes that this member has not received; its last write was {age} ago",
            age = between(source.time(), now)
        ),
        None => tr!("lost: all changes after {time}, at most {age}", time, age = between(source.time(), now)),
    }
}

pub(super) fn chosen(chosen: &Chosen, is_newest: bool, all: usize) -> Finding {
    let place = &chosen.source.place;
    let loss = &chosen.loss;
    let what = if is_newest {
        tr!(
            "restores {place}, the only source; {loss}" | "restores {place}, the newest of {n} sources; {loss}" % all,
            place,
            loss
        )
    } else {
        tr!("restores {place}, which is NOT the newest source; {loss}", place, loss)
    };
    let why = if chosen.source.is_current && is_newest {
        ""
    } else {
        trs!(
            "Newer pods are terminated, deleted objects reappear, and Secrets revert to their old values. \
             With Calico, two pods may get the same IP address."
        )
    };
    finding(Code::RestoreLoss, Severity::Warn, what, why, "")
}

pub(super) fn lost_objects(newer: &Source, loss: &Loss) -> Finding {
    let place = &newer.place;
    let count = loss.objects.len();
    let what = if loss.is_whole {
        tr!("objects that are newer in {place}: {count}", place, count)
    } else {
        tr!("objects that are newer in {place}: at least {count}; it was only partly read", place, count)
    };
    let mut lists = Vec::new();
    for (fate, label) in [
        (Fate::Created, trs!("will be lost")),
        (Fate::Changed, trs!("will revert")),
        (Fate::Deleted, trs!("will reappear")),
    ] {
        let names: Vec<_> =
            loss.objects.iter().filter(|(_, own)| **own == fate).map(|(name, _)| name.as_str()).collect();
        if !names.is_empty() {
            let more = if names.len() > NAMED { ", …" } else { "" };
            lists.push(format!("{label} ({}): {}{more}", names.len(), names[..names.len().min(NAMED)].join(", ")));
        }
    }
    finding(
        Code::RestoreLoss,
        Severity::Warn,
        what,
        lists.join("; "),
        tr!("To keep them, choose `--snapshot {place}`.", place),
    )
}

pub(super) fn continues(last: &LastRestore) -> Finding {
    let what = tr!(
        "continues the restore started at {time} from {place}",
        time = date(last.name.at.as_second()),
        place = last.record.source
    );
    finding(Code::RestoreSource, Severity::Info, what, "", "")
}

pub(super) fn other_source(last: &LastRestore) -> Finding {
    let place = &last.record.source;
    finding(
        Code::RestoreUnfinished,
        Severity::Block,
        tr!("a restore from {place} is not complete", place),
        trs!("This run would use a different source."),
        tr!("Continue it with `--snapshot {place}`, or run `banister undo` first.", place),
    )
}

/// `has_other_data` is true if the operator can have a reason to overwrite it.
pub(super) fn has_quorum(working: &[&Survivor], has_other_data: bool) -> Finding {
    let fix = if has_other_data {
        trs!(
            "To get deleted objects back, use `banister recover`, which keeps all later writes. To replace all data, add --overwrite-etcd, or run without --no-tui."
        )
    } else {
        trs!(
            "To get deleted objects back, use `banister recover`, which keeps all later writes. If a member is down \
             or damaged, `banister check` shows how to repair or replace it. To return to older data, specify it with --snapshot."
        )
    };
    let what = tr!("etcd has quorum on {hosts}", hosts = hosts(working));
    finding(
        Code::RestoreNotNeeded,
        Severity::Block,
        what,
        trs!("A restore would stop the API, and replace data that is in use."),
        fix,
    )
}

pub(super) fn can_start(whole: &[&Survivor], voters: usize) -> Finding {
    let down: Vec<_> = whole.iter().copied().filter(|one| one.status.is_none()).collect();
    let first = if down.is_empty() {
        tr!("Fix the network between them")
    } else {
        tr!("Start etcd on {hosts}", hosts = hosts(&down))
    };
    finding(
        Code::RestoreNotNeeded,
        Severity::Block,
        tr!(
            "no restore is needed: {count} of {voters} voters have their data ({hosts})",
            count = whole.len(),
            voters,
            hosts = hosts(whole)
        ),
        trs!("Once they are running, etcd regains quorum without losing data."),
        tr!("{first}; `banister check` shows the cause. If their data is damaged, add --overwrite-etcd.", first),
    )
}

pub fn unusable(place: &str, why: &str) -> Finding {
    let what = tr!("{place} cannot be restored: {why}", place, why);
    finding(
        Code::RestoreNoSource,
        Severity::Block,
        what,
        "",
        trs!("Fix this, or choose another source with --snapshot."),
    )
}

pub(super) fn command(cluster: &Cluster, request: &Request, source: &str) -> String {
    let mut words = vec![format!("banister restore {} --snapshot {}", cluster.argument(), q(source))];
    words.extend(request.identity.iter().map(|file| format!("--identity {}", qp(file))));
    words.extend((request.overwrite == Overwrite::Always).then(|| "--overwrite-etcd".to_owned()));
    words.join(" ")
}

fn describe(source: &Candidate) -> String {
    let mut sentences = vec![tr!(
        "{place} has revision {revision} and dates from {time}.",
        place = source.name,
        revision = source.point.revision,
        time = source.point.time.strftime("%Y-%m-%d %H:%M:%S UTC")
    )];
    let created = source.point.history.created();
    sentences.extend(created.map(|created| tr!("Its cluster was created at {time}.", time = date(created))));
    sentences.extend(source.lineage.restored.map(|_| tr!("Its revision was raised by a restore.")));
    sentences.extend(source.is_foreign.then(|| tr!("It does not appear to come from these masters.")));
    sentences.extend(source.lineage.suspicion.map(|why| tr!("It is suspect: {why}.", why)));
    sentences.join(" ")
}

/// Blocks if the source with the highest revision has a rival, or is suspect.
pub(super) fn ambiguous(
    cluster: &Cluster,
    request: &Request,
    best: &Candidate,
    rival: Option<&Candidate>,
) -> Option<Finding> {
    let first = command(cluster, request, &best.name);
    let blocker = |what: &str, why, fix| finding(Code::RestoreAmbiguous, Severity::Block, what, why, fix);
    let Some(rival) = rival else {
        let fix = tr!("To restore it anyway, run `{first}`.", first);
        return best.lineage.suspicion.map(|_| blocker(trs!("only suspect backups were found"), describe(best), fix));
    };
    Some(blocker(
        trs!(
            "two sources may belong to different histories, so the higher revision may not be the data \
             that you want"
        ),
        format!("{} {}", describe(best), describe(rival)),
        tr!("Choose one: run `{first}` or `{second}`.", first, second = command(cluster, request, &rival.name)),
    ))
}

/// Blocks if the best source has no Kubernetes objects, unless the operator has chosen that history before.
pub(super) fn without_objects(cluster: &Cluster, request: &Request, best: &Candidate) -> Option<Finding> {
    best.lacks_objects().then(|| {
        finding(
            Code::RestoreAmbiguous,
            Severity::Block,
            tr!("the best source, {place}, has no kube-system namespace", place = best.name),
            trs!("It probably comes from an etcd that had started empty, so the restored cluster would have no objects."),
            tr!(
                "Specify a snapshot or backup of this cluster with --snapshot. To restore this source anyway, run `{command}`.",
                command = command(cluster, request, &best.name)
            ),
        )
    })
}

/// `host` is `None` for this machine.
pub(super) fn not_searched(host: Option<&HostName>, dir: &str) -> Finding {
    let place = host.map_or_else(|| "PATH".to_owned(), |host| format!("{host}:PATH"));
    let warning = finding(
        Code::RestoreNotSearched,
        Severity::Warn,
        tr!("{dir} was not searched fully, because it is too large, too slow or unreadable", dir),
        trs!("It may contain a newer snapshot than the sources that are listed."),
        tr!("If it does, specify that file with `--snapshot {place}`.", place),
    );
    Finding { host: host.cloned(), ..warning }
}

/// `best` is the newest source that an incomplete search has found.
pub(super) fn needs_choice(cluster: &Cluster, request: &Request, best: &str) -> Finding {
    finding(
        Code::RestoreNotSearched,
        Severity::Block,
        tr!("the search for snapshots is incomplete, so {best} may not be the newest data", best),
        trs!("Restoring older data would lose the writes that a newer snapshot has."),
        tr!(
            "Look for a newer snapshot in the directories that were not searched. If there is none, run `{command}`.",
            command = command(cluster, request, best)
        ),
    )
}

pub(super) fn no_source() -> Finding {
    finding(
        Code::RestoreNoSource,
        Severity::Block,
        trs!("no usable data directory, snapshot or backup of this cluster was found"),
        trs!("banister searches the usual directories of the masters, and its own backups on this machine."),
        trs!("Specify one with --snapshot FILE, or with --snapshot HOST:PATH."),
    )
}

pub(super) fn no_survivor(cluster: &Cluster) -> Finding {
    if cluster.has_external_etcd() {
        let what = trs!("no reachable etcd host has the etcd configuration and certificates");
        return finding(
            Code::RestoreNoMaster,
            Severity::Block,
            what,
            "",
            trs!("Start an etcd host, or install etcd on one with your installer. Then run again."),
        );
    }
    finding(
        Code::RestoreNoMaster,
        Severity::Block,
        trs!("no reachable master has the etcd configuration and certificates"),
        trs!("A snapshot alone contains no private keys or configuration files."),
        trs!(
            "Start a master. Or list an empty host in the cluster file, and specify a file created by \
             `banister backup` with --snapshot."
        ),
    )
}

pub fn unread(error: &RemoteError) -> Finding {
    let why = trs!("This host may have the newest data.");
    finding(Code::HostUnreadable, Severity::Block, error.to_string(), why, trs!("Fix this, then run again."))
}

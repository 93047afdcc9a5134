//! Chooses the backup directory. All runs of a procedure share one, so that its backups are from before the first change.

use super::{begun, prelude::*};
use crate::{
    cluster::{Cluster, Stamp, stamp},
    engine::run_log::{Line, Record},
    old_names,
    remote::{Io, Look, Reader, SharedRemote, op::Owner, run_ok},
};

/// Maximum age of a directory that another machine has begun.
const REUSE: Duration = Duration::from_hours(24);

/// Name for a run that begins `now`: that of a recent run of this procedure for the same masters, or else a new one.
pub async fn choose(procedure: &str, cluster: &Cluster, remote: &Reader, now: jiff::Timestamp) -> String {
    let new = fresh(procedure, cluster, now);
    let op = Look::ListDir { dir: cluster.backup_dir.clone() };
    for master in &cluster.masters.keep {
        if let Ok(out) = remote.run(&master.name, &op, Io::default()).await {
            let names = out.text().lines().map(str::to_owned).collect();
            let recent = |s: &Stamp| now.duration_since(s.at).unsigned_abs() < REUSE;
            let latest = new.hosts.first().and_then(|host| stamp::latest(&names, host));
            let found = latest.filter(|(s, complete)| !complete && same(s, &new) && recent(s));
            return found.map_or(new, |(s, _)| s).to_string();
        }
    }
    new.to_string()
}

pub fn is_recent(stamp: &str, now: jiff::Timestamp) -> bool {
    Stamp::parse(stamp).is_some_and(|stamp| now.duration_since(stamp.at).unsigned_abs() < REUSE)
}

fn fresh(procedure: &str, cluster: &Cluster, now: jiff::Timestamp) -> Stamp {
    let hosts = cluster.masters.add.iter().map(|n| n.name.clone()).collect();
    Stamp { at: now, procedure: procedure.into(), hosts }
}

fn same(a: &Stamp, b: &Stamp) -> bool {
    (&a.procedure, &a.hosts) == (&b.procedure, &b.hosts)
}

/// The name in the run logs, if a run for this cluster continues them: they have changed something, are not complete, and
/// are about the same masters. `last` is the kind of the last step. Their age does not matter, because the backups are from
/// before the first change.
pub fn unfinished<'a>(procedure: &str, last: &str, cluster: &Cluster, lines: &'a [Line]) -> Option<&'a str> {
    let Record::Run { stamp, .. } = &lines.first()?.record else { return None };
    let mut ended = false;
    for line in lines {
        match &line.record {
            Record::Outcome { step, error: None, .. } | Record::Found { step, .. } => {
                ended |= old_names::STEP_KINDS.today(step) == last
            }
            Record::ActionUndone { .. } => ended = false,
            _ => {}
        }
    }
    let same = Stamp::of_cluster(stamp, cluster).is_some_and(|s| same(&s, &fresh(procedure, cluster, s.at)));
    (same && !ended && (!begun(lines).is_empty() || super::last_removal(lines).is_some())).then_some(stamp)
}

/// Marks the procedure as complete on all masters, or as unfinished. While it is unfinished, the next run treats its masters
/// as new ones, and continues with them. One mark is enough, so a master that does not answer is no error.
pub async fn mark(remote: &SharedRemote, cx: &Ctx, complete: bool) {
    let path = cx.complete_mark();
    let op =
        if complete { Do::MakeDir { path, mode: 0o700, owner: Owner::root() } } else { Do::RemoveEmptyDir { path } };
    let op = op.into();
    futures::future::join_all(cx.with_new().map(|m| run_ok(&**remote, &m.name, &op))).await;
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{actions::UndoAction, cluster::file::parse};

    #[test]
    fn masters_that_were_begun_keep_their_directory_until_the_end() {
        let text = "cluster: c\nmasters: [{name: m1, address: 10.0.0.1}, {name: m2, address: 10.0.0.2}]\n";
        let cluster = parse(text, Path::new("c.yaml"), None).unwrap().adding(|n| n.name.as_str() == "m2");
        let run = |stamp: &str| Record::Run {
            cluster: "c".into(),
            file: "c.yaml".into(),
            operator: "ops@jump".into(),
            banister: "0".into(),
            stamp: stamp.into(),
        };
        let intent = |step: &str| Record::Intent {
            step: step.into(),
            risk: Risk::Reversible,
            confirmed_by: "operator".into(),
            actions: Vec::new(),
            undo: vec![UndoAction::run(&HostName::new("m2"), Do::DaemonReload)],
            changes: Vec::new(),
        };
        let stamp = fresh("add", &cluster, "2026-11-10T18:00:00Z".parse().unwrap()).to_string();
        let continues = |records: Vec<Record>| {
            let lines: Vec<_> = records.into_iter().map(|record| Line { v: 3, at: "t".into(), record }).collect();
            unfinished("add", "verify.final", &cluster, &lines).is_some()
        };
        assert!(continues(vec![run(&stamp), intent("etcd.host@m2")]));
        assert!(!continues(vec![run("banister-20261110T180000Z-add-m3"), intent("etcd.host@m2")]), "other masters");
        assert!(!continues(vec![run(&stamp), intent("backup.files")]), "nothing was changed");
        let ended = Record::Found { step: "verify.final".into(), seen: "all".into() };
        assert!(!continues(vec![run(&stamp), intent("etcd.host@m2"), ended]));
    }
}

//! Shows the files of a rollout in a plan: their certificates, and the lines that change besides them.

use std::collections::BTreeMap;

use crate::{
    change::{Diff, FileChange, NewCert},
    engine::plan::FileDiff,
    formats::changed_lines,
    pki::{CertInfo, day, now},
    remote::clean,
    steps::prelude::*,
};

const DAY: i64 = 86_400;

/// Workers with the same change share one diff.
pub(super) fn show<'c>(cx: &Ctx, changes: impl Iterator<Item = &'c FileChange>, plan: &mut Plan) {
    let mut alike: BTreeMap<_, Vec<_>> = BTreeMap::new();
    for change in changes {
        plan.view.certs.extend(
            change.certs.iter().map(|NewCert { old, new, notes }| {
                compare(&change.host, change.path(), old.as_ref(), new, notes.clone())
            }),
        );
        let Some(diff) = diff_of(change) else { continue };
        if cx.cluster.is_worker(&change.host) {
            let hosts = alike.entry((change.path(), diff.before.clone(), diff.after.clone())).or_default();
            hosts.push(&change.host);
            if hosts.len() > 1 {
                continue;
            }
        }
        let masking = match change.diff {
            _ if change.balancer.is_some() => Masking::Balancer,
            Diff::ChangedLines => Masking::Objects,
            _ => Masking::Settings,
        };
        plan.show_excerpt(diff, masking);
    }
    for ((path, ..), hosts) in alike.iter().filter(|(_, hosts)| hosts.len() > 1) {
        let names: Vec<_> = hosts[1..].iter().map(ToString::to_string).collect();
        let same = tr!("same diff as on {name}: {names}", name = hosts[0], names = some_of(&names));
        plan.note(clean::line(&format!("{}: {same}", path.display())));
    }
}

fn diff_of(change: &FileChange) -> Option<FileDiff> {
    let FileChange { old, new, .. } = change;
    let (before, after, whole) = match &change.diff {
        Diff::Hidden => return None,
        Diff::Only([before, after]) => (Some(before.clone()), after.clone(), None),
        Diff::Whole => {
            let before = old.file.sha256.as_ref().map(|_| old.text().to_owned());
            (before, new.text().to_owned(), Some(FileDiff::sum(new.content().expose())))
        }
        Diff::ChangedLines => {
            let [old, new] = [old.settings(), new.settings()];
            if old.trim() == new.trim() {
                return None;
            }
            let [removed, added] = changed_lines(&old, &new);
            (Some(removed), added, None)
        }
    };
    Some(FileDiff { host: change.host.clone(), path: change.path().to_owned(), before, after, whole })
}

pub fn compare(host: &HostName, path: &Path, old: Option<&CertInfo>, new: &CertInfo, notes: Vec<String>) -> CertChange {
    let shown = old.map_or(Previous::Sans(&[]), Previous::Cert).change_to(&new.sans, host, path, notes);
    CertChange { compared: old.map(|old| fields(old, new)).unwrap_or_default(), ..shown }
}

fn fields(old: &CertInfo, new: &CertInfo) -> Vec<[String; 3]> {
    let expiry = |at: i64| match (at - now()).div_euclid(DAY) {
        days @ 0.. => tr!("{day}, in {days} days", day = day(at), days),
        _ => tr!("{day}, EXPIRED", day = day(at)),
    };
    let field = |label: &str, old: &str, new: &str| {
        [label, old, if old == new { trs!("unchanged") } else { new }].map(str::to_owned)
    };
    let key = if old.key_fingerprint == new.key_fingerprint { &old.key_type } else { trs!("a new key") };
    let mut all = vec![
        [trs!("expires").into(), expiry(old.not_after), expiry(new.not_after)],
        field(trs!("subject"), &old.subject, &new.subject),
        field("CA", &old.issuer, &new.issuer),
        field(trs!("private key"), &old.key_type, key),
        field(trs!("usages"), &old.usages.join(" "), &new.usages.join(" ")),
    ];
    all.retain(|[_, old, _]| !old.is_empty());
    all
}

//! Checks the backup of a return to an older minor version. Its restore comes last, which is too late to find it unusable.

use super::{Route, route::finding};
use crate::{
    backups::{Backup, is_backup},
    inspect::{Code, Severity},
    steps::prelude::*,
};

/// Why the file of `--snapshot` cannot be restored, if it cannot.
fn flaw(cx: &Ctx, route: &Route, path: &Path) -> Option<String> {
    let identity = route.request.identity.as_deref();
    // A plain snapshot does not tell which version has written it.
    if path.is_file() && !is_backup(path) {
        return Some(tr!("{path} is not a backup that banister has taken", path = path.display()));
    }
    let backup = match Backup::open(path, identity).and_then(|backup| backup.verify(drop).map(|()| backup)) {
        Ok(backup) => backup,
        Err(error) => return Some(error.to_string()),
    };
    let image = format!("kube-apiserver:v1.{}.", route.from.1);
    if !backup.masters.iter().any(|saved| cx.answering().any(|master| master.address == saved.address)) {
        Some(tr!("{path} has none of the masters of this cluster", path = path.display()))
    } else if backup.contents.values().any(|file| String::from_utf8_lossy(file.expose()).contains(&image)) {
        Some(tr!(
            "{path} was taken after the upgrade to {version} had begun",
            path = path.display(),
            version = route.from
        ))
    } else {
        None
    }
}

pub(super) fn obstacle(cx: &Ctx, route: &Route) -> Option<Finding> {
    let what = flaw(cx, route, route.request.snapshot.as_ref().filter(|_| route.leads_back())?)?;
    let why = trs!("The old version needs the data from before the upgrade.");
    Some(finding(Code::UpgradeVersion, Severity::Block, what, why, advice(cx, route)))
}

pub(super) fn advice(cx: &Ctx, route: &Route) -> String {
    let previous = route.from.1 - 1;
    if route.to.1 < previous {
        return tr!(
            "Return by one minor version at a time, each with its own backup. Begin with `banister upgrade {target} {version} --snapshot FILE`.",
            target = cx.cluster.argument(),
            version = format!("1.{previous}")
        );
    }
    tr!(
        "Add --snapshot FILE with that backup after the version. This machine keeps its backups in {dir}.",
        dir = cx.local_dir.display()
    )
}

//! Checks that the new host resolves the names in the control plane's settings. A backup does not contain `/etc/hosts`.

use std::collections::BTreeSet;

use futures::StreamExt as _;

use super::model::{File, NewMaster, blocker};
use crate::{
    formats::host_names::in_urls,
    inspect::{Code, Finding, Severity, side_by_side},
    remote::HostReader,
};

/// Only warns, because it is unknown whether the old master could resolve a name.
pub(super) async fn check(host: HostReader<'_>, master: &NewMaster) -> Vec<Finding> {
    let names: BTreeSet<_> = settings(master).into_iter().flat_map(|file| in_urls(file.text())).collect();
    let lookups: Vec<_> = names.iter().map(|name| host.resolve(name)).collect();
    let results: Vec<_> = side_by_side(lookups).collect().await;
    let unresolved = names.iter().zip(results).filter(|(_, found)| !found.as_ref().is_ok_and(|all| !all.is_empty()));
    let warning = |name: &String| {
        let what = tr!("{name} does not resolve on this host", name);
        let fix = tr!("Correct the DNS settings of this host, or add the name to its /etc/hosts.");
        Finding {
            code: Code::HostNameUnresolved,
            severity: Severity::Warn,
            ..blocker(Some(&master.node.name), what, fix)
        }
    };
    unresolved.map(|(name, _)| warning(name)).collect()
}

/// The manifests of the control plane, and the files that they name directly or through other files.
fn settings(master: &NewMaster) -> Vec<&File> {
    let mut found: Vec<_> = master.manifests.iter().collect();
    let mut others: Vec<_> = master.files.iter().collect();
    let names = |file: &File, other: &File| {
        file.text().contains(&*other.path.file_name().unwrap_or_default().to_string_lossy())
    };
    while let Some(at) = others.iter().position(|other| found.iter().any(|file| names(file, other))) {
        found.push(others.swap_remove(at));
    }
    found
}

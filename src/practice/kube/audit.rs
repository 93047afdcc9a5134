//! The audit log. It records only banister's test requests, so that other reads leave the files of a host as they are.

use std::path::Path;

use serde_json::json;

use super::{api::Asked, process::Process};
use crate::{
    cluster::HostName,
    formats::flags::flag,
    practice::{files::Files, world::World},
    remote::op::Owner,
};

/// Fails if an apiserver with this command line could not open its log.
pub(super) fn check_log(files: &Files, args: &[String]) -> Result<(), String> {
    match flag(args, "audit-log-path").filter(|path| files.is_dir(path.as_ref())) {
        Some(path) => Err(format!("ensureLogFile: open {path}: is a directory")),
        None => Ok(()),
    }
}

pub(super) fn record(world: &mut World, host: &HostName, pid: u32, asked: &Asked<'_>) -> Option<()> {
    asked.path.rsplit('/').next().filter(|name| name.starts_with("banister-audit-"))?;
    let process = world.kube.processes.iter().find(|one| one.host == *host && one.pid == pid)?;
    let path = Path::new(flag(&process.args, "audit-policy-file").and(flag(&process.args, "audit-log-path"))?);
    let files = &mut world.hosts.get_mut(host).filter(|_| reaches_host(process, path))?.files;
    let event = json!({ "kind": "Event", "level": "Metadata", "requestURI": asked.path, "verb": "get" });
    files.make_dirs(path.parent()?, 0o755).ok()?;
    files.put(path, format!("{}{event}\n", files.text(path).unwrap_or_default()).into(), 0o600, Owner::root()).ok()
}

/// Without a writable mount, a pod keeps its log inside its container.
fn reaches_host(process: &Process, path: &Path) -> bool {
    let mut mounts = process.manifest["spec"]["containers"][0]["volumeMounts"].as_array().into_iter().flatten();
    process.is_unit
        || mounts
            .any(|one| one["readOnly"] != true && one["mountPath"].as_str().is_some_and(|dir| path.starts_with(dir)))
}

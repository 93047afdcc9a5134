//! Compares the files that must be the same on every master: CA, service-account keys, front-proxy CA, encryption
//! configuration. Their paths come from the manifests or units, because they differ between clusters. Keys and certificates are
//! compared by public key, other files by content.

use crate::{
    inspect::{Component, ControlPlane, SharedFlag},
    remote::script::processes::Program,
    steps::{prelude::*, safety::all_or_findings},
};

/// A file that all masters must share.
pub struct SharedFile {
    flag: SharedFlag,
    /// Path on the source master, and so on new masters.
    pub path: PathBuf,
}

/// The control plane of a master, as its files are now.
struct Master<'a> {
    host: &'a HostName,
    /// `None` for a new master: it gets those of the source master.
    plane: Option<ControlPlane>,
}

impl<'a> Master<'a> {
    async fn read(cx: &Ctx, node: &'a Node) -> Result<Self> {
        let host = &node.name;
        let is_new = cx.cluster.masters.add.contains(node);
        let plane = if is_new { None } else { Some(read_control_plane(cx, host).await?) };
        Ok(Self { host, plane })
    }

    fn path_of(&self, file: &SharedFile) -> PathBuf {
        let component = self.plane.as_ref().and_then(|plane| plane.get(file.flag.program));
        component.and_then(|component| component.file(file.flag.flag)).unwrap_or_else(|| file.path.clone())
    }
}

/// Reads the manifests and units that a host has now.
pub(in crate::steps) async fn read_control_plane(cx: &Ctx, host: &HostName) -> Result<ControlPlane> {
    Ok(ControlPlane::read(&cx.remote.cached(), host, &cx.layout(host).kube).await?)
}

/// `None` if a program has neither a unit nor a manifest. A broken manifest with the program's name is an error.
pub(in crate::steps) fn find_component(
    host: &HostName,
    plane: &ControlPlane,
    program: Program,
) -> Result<Option<Component>> {
    let component = plane.get(program);
    let manifests = &plane.manifests;
    let mut named = manifests.files.iter().filter(|(name, _)| name.starts_with(program.name()));
    match named.find_map(|(name, pod)| Some((manifests.dir.join(name), pod.as_ref().err()?))) {
        Some((path, why)) if component.is_none() => {
            fail(tr!("{host}: {path}: {why}; fix it, then run again", host, path = path.display(), why))
        }
        _ => Ok(component),
    }
}

/// The files to compare, with the paths from the source master's flags.
pub async fn find_shared(cx: &Ctx) -> Result<Vec<SharedFile>> {
    let host = &cx.source().name;
    let plane = read_control_plane(cx, host).await?;
    let mut found: Vec<SharedFile> = Vec::new();
    for flag in SharedFlag::ALL {
        let Some(component) = find_component(host, &plane, flag.program)? else {
            return fail(tr!(
                "{host}: no {component}.json or .yaml in {manifests}; set `layout.kubernetes.manifests` to the right directory",
                host,
                manifests = plane.manifests.dir.display(),
                component = flag.program.name()
            ));
        };
        // A file that no volume mounts must be reported, not skipped.
        let unmounted = component.flag(flag.flag).map(PathBuf::from).filter(|path| path.is_absolute());
        if let Some(path) = component.file(flag.flag).or(unmounted)
            && !found.iter().any(|file| file.path == path)
        {
            found.push(SharedFile { flag, path });
        }
    }
    Ok(found)
}

/// Fingerprint of a file on a host. Follows links. `None` if the file does not exist.
async fn read_fingerprint(cx: &Ctx, master: &Master<'_>, file: &SharedFile) -> Result<Option<String>> {
    let host = master.host;
    let path = master.path_of(file);
    let Some(bytes) = cx.on(host).secret(&path).await? else { return Ok(None) };
    file.flag.kind.fingerprint(bytes.expose()).map(Some).ok_or_else(|| ActionError::Pki {
        what: format!("{host}: {} ({})", path.display(), file.flag.what()),
        why: trs!("not a readable certificate or key; compare it with the file on the other masters").into(),
    })
}

/// Compares every file that all masters must share. Returns one line for each, or the findings that block the start of
/// another apiserver.
pub async fn compare(cx: &Ctx, masters: &[&Node]) -> Result<Result<Vec<String>, Vec<Finding>>> {
    let files = find_shared(cx).await?;
    let masters = futures::future::try_join_all(masters.iter().map(|node| Master::read(cx, node))).await?;
    let paths_on = |master: &Master<'_>| files.iter().map(|file| master.path_of(file)).collect();
    let fetches: Vec<_> = masters.iter().map(|master| cx.on(master.host).prepare_secrets(paths_on(master))).collect();
    futures::future::join_all(fetches).await;
    let results = futures::future::try_join_all(files.iter().map(|f| compare_file(cx, &masters, f))).await?;
    Ok(all_or_findings(results))
}

async fn compare_file(cx: &Ctx, masters: &[Master<'_>], file: &SharedFile) -> Result<Result<String, Finding>> {
    let prints = masters.iter().map(|m| read_fingerprint(cx, m, file));
    let prints = futures::future::try_join_all(prints).await?;
    let hosts = masters.iter().map(|m| m.host);
    Ok(compare_prints(file, &hosts.zip(prints).collect::<Vec<_>>()))
}

fn compare_prints(file: &SharedFile, prints: &[(&HostName, Option<String>)]) -> Result<String, Finding> {
    let what = file.flag.what();
    let path = file.path.display();
    // A master with a different file seems to work until it writes.
    let Some(first) = prints.iter().find_map(|(_, print)| print.as_ref()) else {
        return Err(Finding::block(
            None,
            tr!("{what} ({path}) is missing on all masters", what, path),
            trs!("if a new apiserver uses a different one, the others cannot read the data it writes"),
            trs!("mount the file from the host (hostPath) in the manifest on every master, then run again"),
        ));
    };
    let (there, missing): (Vec<_>, Vec<_>) = prints.iter().partition(|(_, print)| print.is_some());
    let differing: Vec<_> = there.into_iter().filter(|(_, print)| print.as_ref() != Some(first)).collect();
    let (wrong, how) = match (differing.is_empty(), missing.is_empty()) {
        (true, true) => {
            return Ok(tr!(
                "{what}: the same {kind} {print}… on all {masters} masters",
                what,
                kind = if file.flag.kind.compares_content() { trs!("content") } else { trs!("public key") },
                print = &first[..12],
                masters = prints.len()
            ));
        }
        (false, _) => (differing, trs!("differs")),
        (true, false) => (missing, trs!("is missing")),
    };
    let hosts: Vec<_> = wrong.iter().map(|(host, _)| *host).collect();
    Err(Finding::block(
        Some(hosts[0]),
        tr!("{what} ({path}) {how} on {hosts}", what, path, how, hosts = listed(&hosts)),
        trs!(
            "masters with different keys reject each other's tokens and certificates, so clients get intermittent errors"
        ),
        trs!("copy the right file to every master and restart the components that use it, then run again"),
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn different_keys_are_named_with_their_hosts() {
        let flag =
            SharedFlag::ALL.into_iter().find(|shared| shared.flag == "service-account-private-key-file").unwrap();
        let file = SharedFile { flag, path: "/k/sa.key".into() };
        let hosts = ["m1", "m2", "m3"].map(HostName::new);
        let compare = |prints: [&str; 3]| {
            let prints = hosts.iter().zip(prints.map(|p| Some(p.repeat(64)))).collect::<Vec<_>>();
            compare_prints(&file, &prints)
        };
        assert!(compare(["a", "a", "a"]).is_ok());
        let found = compare(["a", "b", "c"]).unwrap_err();
        assert_eq!(found.what, "service-account private key (/k/sa.key) differs on m2 and m3");
        assert!(found.why.contains("intermittent errors"));
    }
}

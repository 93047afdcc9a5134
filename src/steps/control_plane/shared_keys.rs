//! Compares the files that must be the same on every master: CA, service-account keys, front-proxy CA, encryption
//! configuration. Their paths come from the manifests, because they differ between clusters. Keys and certificates are
//! compared by public key, other files by content.

use crate::{
    inspect::{StaticPod, fingerprint},
    steps::{context::all_or_findings, prelude::*},
};

/// A file that all masters must share, named by a flag.
pub struct SharedFile {
    /// Description for messages.
    what: &'static str,
    /// Path on every master.
    pub path: PathBuf,
    /// Whether to compare the whole content instead of the public key.
    whole: bool,
}

/// Component, flag, description, and whether to compare the whole content.
const FLAGS: [(&str, &str, &str, bool); 9] = [
    ("kube-apiserver", "client-ca-file", mark!("cluster CA"), false),
    ("kube-apiserver", "service-account-key-file", mark!("service-account public key"), false),
    ("kube-apiserver", "service-account-signing-key-file", mark!("service-account signing key"), false),
    ("kube-apiserver", "requestheader-client-ca-file", mark!("front-proxy CA"), false),
    ("kube-apiserver", "encryption-provider-config", mark!("encryption config"), true),
    // Name of this flag before Kubernetes 1.13.
    ("kube-apiserver", "experimental-encryption-provider-config", mark!("encryption config"), true),
    ("kube-controller-manager", "cluster-signing-key-file", mark!("cluster CA key"), false),
    ("kube-controller-manager", "service-account-private-key-file", mark!("service-account private key"), false),
    ("kube-controller-manager", "root-ca-file", mark!("root CA"), false),
];

/// Static pod of a component on a host; `None` if it has no manifest.
pub(in crate::steps) async fn find_pod(cx: &Ctx, host: &HostName, component: &str) -> Result<Option<StaticPod>> {
    for ending in ["json", "yaml", "yml", "manifest"] {
        let path = cx.cluster.kube.manifests.join(format!("{component}.{ending}"));
        let Some(text) = cx.on(host).text(&path).await? else { continue };
        return StaticPod::parse(&text).map(Some).or_else(|why| {
            fail(tr!("{host}: {path}: {why}; fix it, then run again", host, path = path.display(), why))
        });
    }
    Ok(None)
}

/// The files to compare, with the paths from the source master's manifests.
pub async fn find_shared(cx: &Ctx) -> Result<Vec<SharedFile>> {
    let host = &cx.source().name;
    let mut found: Vec<SharedFile> = Vec::new();
    for component in ["kube-apiserver", "kube-controller-manager"] {
        let Some(pod) = find_pod(cx, host, component).await? else {
            return fail(tr!(
                "{host}: no {component}.json or .yaml in {manifests}; set `layout.kubernetes.manifests` to the right directory",
                host,
                manifests = cx.cluster.kube.manifests.display(),
                component
            ));
        };
        for (_, flag, what, whole) in FLAGS.into_iter().filter(|(c, ..)| *c == component) {
            if let Some(path) = pod.file(flag)
                && !found.iter().any(|f| f.path == path)
            {
                found.push(SharedFile { what: crate::lang::words(what), path, whole });
            }
        }
    }
    Ok(found)
}

/// Fingerprint of a file on a host. Follows links. `None` if the file does not exist.
async fn read_fingerprint(cx: &Ctx, host: &HostName, file: &SharedFile) -> Result<Option<String>> {
    let Some(bytes) = cx.on(host).secret(&file.path).await? else { return Ok(None) };
    fingerprint(bytes.expose(), file.whole).map(Some).ok_or_else(|| ActionError::Pki {
        what: format!("{host}: {} ({})", file.path.display(), file.what),
        why: trs!("not a readable certificate or key; compare it with the file on the other masters").into(),
    })
}

/// Compares every file that all masters must share. Returns one line for each, or the findings that block the start of
/// another apiserver.
pub async fn compare(cx: &Ctx, masters: &[&Node]) -> Result<Result<Vec<String>, Vec<Finding>>> {
    let files = find_shared(cx).await?;
    let results = futures::future::try_join_all(files.iter().map(|f| compare_file(cx, masters, f))).await?;
    Ok(all_or_findings(results))
}

async fn compare_file(cx: &Ctx, masters: &[&Node], file: &SharedFile) -> Result<Result<String, Finding>> {
    let prints = masters.iter().map(|m| read_fingerprint(cx, &m.name, file));
    let prints = futures::future::try_join_all(prints).await?;
    let hosts = masters.iter().map(|m| &m.name);
    Ok(compare_prints(file, &hosts.zip(prints).collect::<Vec<_>>()))
}

fn compare_prints(file: &SharedFile, prints: &[(&HostName, Option<String>)]) -> Result<String, Finding> {
    let what = file.what;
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
                kind = if file.whole { trs!("content") } else { trs!("public key") },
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
        let file = SharedFile { what: "service-account private key", path: "/k/sa.key".into(), whole: false };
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

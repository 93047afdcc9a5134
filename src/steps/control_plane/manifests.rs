//! Finds the apiserver's manifest on a master, and files next to it that kubelet would use as well.

use std::collections::BTreeMap;

use serde_yaml::Value;

use super::flag_file::FlagFile;
use crate::{
    formats::yaml,
    inspect::{FlagSource, Manifests, StaticPod},
    remote::script::{container::unparked, processes::Program},
    steps::prelude::*,
};

/// Reads the manifests directory. kubelet uses every file whose name does not begin with a dot.
pub(super) async fn read(cx: &Ctx, host: &HostName) -> Result<FlagFile> {
    let dir = &cx.layout(host).kube.manifests;
    let states = cx.on(host).tree(dir).await?;
    let files = states.into_iter().filter(|s| s.path.parent() == Some(dir) && s.kind != FileKind::Dir);
    let (hidden, used): (Vec<PathBuf>, Vec<PathBuf>) = files.map(|s| s.path).partition(|p| name_of(p).starts_with('.'));
    let texts = futures::future::try_join_all(used.iter().map(|p| cx.on(host).need_text(p))).await?;
    let mut texts: BTreeMap<PathBuf, String> = used.into_iter().zip(texts).collect();
    let stray = stray(host, &texts);
    if let Some((path, text)) = chosen(dir, &texts).and_then(|path| texts.remove_entry(&path)) {
        return Ok(FlagFile { source: FlagSource::Manifest(path), text, parked: false, stray });
    }
    for there in hidden {
        let Some(path) = unparked(&there) else { continue };
        let text = cx.on(host).need_text(&there).await?;
        if StaticPod::parse(&text).is_ok_and(|pod| pod.is(Program::Apiserver)) {
            return Ok(FlagFile { source: FlagSource::Manifest(path), text, parked: true, stray });
        }
    }
    fail(tr!(
        "{host}: no manifest of {pod} in {dir}; restore it from a backup, or fix `layout.kubernetes.manifests`",
        host,
        pod = Program::Apiserver.name(),
        dir = dir.display()
    ))
}

fn name_of(path: &Path) -> String {
    path.file_name().map(|n| n.to_string_lossy().into_owned()).unwrap_or_default()
}

/// The apiserver's manifest. If there are several, `stray` reports them.
fn chosen(dir: &Path, texts: &BTreeMap<PathBuf, String>) -> Option<PathBuf> {
    let files = texts.iter().map(|(path, text)| (name_of(path), StaticPod::parse(text))).collect();
    Manifests { dir: dir.to_owned(), files }.of(Program::Apiserver).map(|(path, _)| path)
}

/// Whether the file has an extension that manifests usually have.
fn usual(path: &Path) -> bool {
    path.extension().is_some_and(|e| ["json", "yaml", "yml", "manifest"].iter().any(|u| e == *u))
}

fn stray(host: &HostName, texts: &BTreeMap<PathBuf, String>) -> Vec<Finding> {
    let pods: Vec<_> = texts.iter().map(|(path, text)| (path, pod_name(text).unwrap_or_default())).collect();
    let finding = |(path, pod): &(&PathBuf, String)| {
        let alike = pods.iter().filter(|(other, name)| usual(other) && !name.is_empty() && name == pod).count();
        let why = if !usual(path) {
            trs!("kubelet treats every file in that directory as a manifest, so a copy may override the real one")
                .to_owned()
        } else if alike > 1 {
            tr!("{paths} files define the pod {pod}, and kubelet may use any of them", paths = alike, pod)
        } else {
            return None;
        };
        Some(Finding::block(
            Some(host),
            tr!("{path} must not be in the manifests directory", path = path.display()),
            why,
            trs!("move it to another directory, then run again"),
        ))
    };
    pods.iter().filter_map(finding).collect()
}

/// `metadata.name` of a pod.
fn pod_name(text: &str) -> Option<String> {
    let pod: Value = yaml::parse(text).ok()?;
    Some(pod.get("metadata")?.get("name")?.as_str()?.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn files(all: &[(&str, &str)]) -> BTreeMap<PathBuf, String> {
        let pod = |name: &str| {
            format!("{{\n\t\"metadata\": {{\"name\": \"{name}\"}},\n\t\"spec\": {{\"containers\": [{{}}]}} }}")
        };
        all.iter().map(|(f, n)| (PathBuf::from(format!("/m/{f}")), pod(n))).collect()
    }

    #[test]
    fn three_manifests_are_in_order_and_other_pods_are_welcome() {
        let texts = files(&[
            ("kube-apiserver.json", "kube-apiserver"),
            ("kube-scheduler.json", "kube-scheduler"),
            ("haproxy.yaml", "haproxy"),
        ]);
        assert_eq!(stray(&HostName::new("m"), &texts), []);
        assert_eq!(chosen(Path::new("/m"), &texts), Some("/m/kube-apiserver.json".into()));
    }

    #[test]
    fn a_copy_under_any_name_is_stray() {
        let named = |all: &[(&str, &str)]| -> Vec<String> {
            stray(&HostName::new("m"), &files(all)).into_iter().map(|f| f.what).collect()
        };
        let bak = named(&[("kube-apiserver.json", "kube-apiserver"), ("kube-apiserver.json.bak", "kube-apiserver")]);
        assert_eq!(bak, ["/m/kube-apiserver.json.bak must not be in the manifests directory"]);
        let twice = named(&[("kube-apiserver.json", "kube-apiserver"), ("old.yaml", "kube-apiserver")]);
        assert_eq!(twice.len(), 2, "nobody knows which of the two is meant: {twice:?}");
    }

    #[test]
    fn a_parked_manifest_is_known_by_its_name() {
        let path = PathBuf::from("/m/kube-apiserver.json");
        assert_eq!(unparked(&crate::remote::script::container::parked(&path)), Some(path));
        assert_eq!(unparked(Path::new("/m/.kube-apiserver.json.swp")), None);
    }
}

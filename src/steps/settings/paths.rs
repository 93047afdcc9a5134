//! Gives each host the files that new flags name, and each static pod a mount for them.

use super::{Draft, Flag, refuse};
use crate::{
    change::{Diff, settings::AUDIT_POLICY},
    formats::{manifest_mount::Mount, yaml},
    inspect::{Component, ContainerPath, Runs, StaticPod, settings::Key, transition::Document},
    remote::{Program, SecretBytes},
    steps::prelude::*,
};

/// The flags that name a file which the component writes.
pub(super) const OUTPUTS: [&str; 3] = ["audit-log-path", "log-file", "log-outputs"];

/// The same limit as for the files that a new master gets.
const LARGEST: u64 = 1 << 20;

/// Reads a file of the operator's machine.
pub(super) async fn read_local(path: &Path) -> Result<SecretBytes> {
    // A shell does not expand the tilde in `KEY=@~/FILE`.
    let in_home = path.strip_prefix("~").ok().zip(std::env::home_dir()).map(|(below, home)| home.join(below));
    let path = in_home.as_deref().unwrap_or(path);
    let failed = |why: String| ActionError::Local { path: path.to_owned(), why };
    let about = tokio::fs::metadata(path).await.map_err(|error| failed(error.to_string()))?;
    if !about.is_file() || about.len() == 0 || about.len() > LARGEST {
        return Err(failed(tr!("it must be a regular file with 1 byte to 1 MiB")));
    }
    let content = SecretBytes::new(tokio::fs::read(path).await.map_err(|error| failed(error.to_string()))?);
    let text = str::from_utf8(content.expose()).map_err(|_| failed(tr!("it is not UTF-8 text; save it as UTF-8")))?;
    Ok(SecretBytes::new(text.trim_start_matches('\u{feff}').into()))
}

/// The path for the operator's file. If the flag names a file of the host already, that one is replaced.
pub(super) fn upload_path(key: &Key, local: &Path, component: &Component) -> String {
    let current = component.flag(&key.name).filter(|_| component.file(&key.name).is_some());
    let extension =
        local.extension().and_then(|own| own.to_str()).filter(|own| own.chars().all(|c| c.is_ascii_alphanumeric()));
    let new = || {
        format!(
            "/etc/kubernetes/{}-settings/{}.{}",
            key.program.name(),
            key.name.replace('/', "-"),
            extension.unwrap_or("conf")
        )
    };
    current.map_or_else(new, str::to_owned)
}

/// The path on the host for a path in a flag.
pub(super) fn on_host(component: &Component, value: &str) -> PathBuf {
    component.on_host(value).unwrap_or_else(|| value.into())
}

/// Only the files of Kubernetes' own configuration kinds are shown. Any other, such as a kubeconfig or a list of tokens, can have a
/// credential in a place that masking does not know.
fn can_be_shown(file: &Document) -> bool {
    let kind = yaml::parse::<serde_json::Value>(file.text()).unwrap_or_default()["kind"].clone();
    let is_plain =
        |kind: &str| kind == "Policy" || (kind.ends_with("Configuration") && !kind.starts_with("Encryption"));
    file.file.kind == FileKind::Absent || (file.blocks.is_empty() && kind.as_str().is_some_and(is_plain))
}

fn path_in(flag: &Flag) -> Option<&str> {
    flag.value.as_deref().filter(|value| value.starts_with('/') && !value.starts_with("/dev/") && !value.contains(','))
}

/// A directory is mounted, because the mount of a file misses its replacement. But a general one, such as `/etc/kubernetes`,
/// would hide files of the image or expose credentials.
pub fn mount_for(pod: &StaticPod, path: &Path, is_writable: bool) -> Mount {
    let is_own = |dir: &&Path| {
        dir.components().count() > 3 && !pod.mounts.sources().any(|mounted| mounted.starts_with(dir) && mounted != dir)
    };
    let dir = path.parent().filter(is_own);
    Mount { path: dir.unwrap_or(path).display().to_string(), is_dir: dir.is_some(), is_writable }
}

impl Draft<'_> {
    /// Adds the files that the `flags` name, and returns the mounts that they need. `uploads` are contents by the names of their
    /// flags. Any other file that this host lacks comes from one of the `peers`.
    pub(super) async fn provide(
        &mut self,
        component: &Component,
        flags: &[Flag],
        uploads: &[(String, SecretBytes)],
        peers: &[&Node],
    ) -> Result<Vec<Mount>> {
        let mut mounts = Vec::new();
        for (flag, value) in flags.iter().filter_map(|flag| Some((flag, path_in(flag)?))) {
            let path = on_host(component, value);
            let is_output = OUTPUTS.contains(&flag.name.as_str());
            let kind = if is_output { FileKind::Other } else { self.cx.on(self.host()).stat(&path).await?.kind };
            let upload = uploads.iter().find(|(name, _)| *name == flag.name);
            if upload.is_some() || kind == FileKind::Absent {
                let (content, origin) = match upload {
                    Some((_, content)) => (content.clone(), None),
                    None => self.find_elsewhere(component.program, flag, value, peers).await?,
                };
                let change = self.put(self.read(&path).await?, content.expose().to_vec(), Some(component));
                change.diff =
                    if [&change.old, &change.new].into_iter().all(can_be_shown) { Diff::Whole } else { Diff::Hidden };
                change.origin = origin;
                change.may_be_unread = true;
            }
            let Some(mount) = self.mount(component, value, is_output).await? else { continue };
            if is_output && !mount.is_dir {
                return refuse(
                    None,
                    tr!("{path} is not in a directory of its own", path = value),
                    trs!("The pod needs write access to the whole directory in order to rotate its logs."),
                    trs!("Choose a path such as /var/log/kubernetes/audit/audit.log."),
                );
            }
            mounts.push(if kind == FileKind::Dir {
                Mount { path: value.into(), is_dir: true, ..mount }
            } else {
                mount
            });
        }
        mounts.sort_by_key(|mount| (mount.path.clone(), !mount.is_writable));
        mounts.dedup_by(|later, first| later.path == first.path);
        Ok(mounts)
    }

    /// The mount for a path in a flag, unless the component is no static pod, or kubeadm has a mount for it. It may exist already.
    pub async fn mount(&self, component: &Component, value: &str, is_writable: bool) -> Result<Option<Mount>> {
        let Runs::StaticPod(manifest) = &component.runs else { return Ok(None) };
        let pod = StaticPod::parse(self.read_text(manifest).await?.text());
        let pod = pod.or_else(|why| fail(format!("{}: {}: {why}", self.host(), manifest.display())))?;
        let Some(inside) = ContainerPath::new(value) else { return Ok(None) };
        let mount = mount_for(&pod, inside.inside(), is_writable);
        // An interrupted run can have added it to the manifest, but not to kubeadm's settings.
        let is_this = pod.mounts.sources().any(|source| source == Path::new(&mount.path))
            && pod.mounts.on_host(&inside).as_deref() == Some(inside.inside());
        Ok((is_this || pod.mounts.on_host(&inside).is_none()).then_some(mount))
    }

    /// The content of a file that this host lacks, and where it comes from.
    async fn find_elsewhere(
        &self,
        program: Program,
        flag: &Flag,
        value: &str,
        peers: &[&Node],
    ) -> Result<(SecretBytes, Option<String>)> {
        for peer in peers {
            let Some(component) = self.cx.observed.host(&peer.name).and_then(|seen| seen.components.get(program))
            else {
                continue;
            };
            let path = on_host(component, value);
            let state = self.cx.on(&peer.name).stat(&path).await?;
            if state.kind == FileKind::File && state.size <= LARGEST {
                return Ok((
                    self.cx.on(&peer.name).need_secret(&path).await?,
                    Some(tr!("copied from {host}", host = peer.name)),
                ));
            }
        }
        if value == AUDIT_POLICY.0 {
            return Ok((SecretBytes::new(AUDIT_POLICY.1.into()), None));
        }
        refuse(
            Some(self.host()),
            tr!("{path} does not exist", path = value),
            tr!("{name} would not start without it, and no other host has a copy.", name = program.name()),
            tr!(
                "Correct the path, or upload a file from this machine with {key}=@FILE.",
                key = Key::new(program, &flag.name)
            ),
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_file_that_cannot_hold_credentials_is_shown() {
        let is_shown = |text: &str| {
            let file = FileState {
                path: "/a".into(),
                kind: FileKind::File,
                link: false,
                mode: 0o600,
                user: "root".into(),
                group: "root".into(),
                size: 1,
                changed: 0,
                sha256: None,
            };
            can_be_shown(&Document::new(file, text.into()))
        };
        assert!(is_shown(AUDIT_POLICY.1));
        for text in ["31ada4fd,alice,1\n", "kind: Config\nusers: []\n", "kind: EncryptionConfiguration\n", "[1]"] {
            assert!(!is_shown(text), "{text}");
        }
    }
}

//! The serving certificate that a kubelet signs for itself. No CA can renew it, but kubelet makes a new one, with a new
//! key, if it starts without the files.

use super::{hosts::DueWithin, restart::NODES};
use crate::{
    actions::{copy::CopyFile, restart::Daemon},
    inspect::{
        Component, HostSeen, Runs,
        kubelet::{Serving, read_serving},
    },
    pki::CertInfo,
    remote::{Reader, op::Owner, script::processes::Program},
    steps::prelude::*,
};

/// The kubelet of a host. Any user can start another process of this name.
pub(super) fn kubelet_of(seen: &HostSeen) -> Option<&Component> {
    let all = seen.components.running().filter(|c| c.program == Program::Kubelet);
    all.min_by_key(|c| matches!(c.runs, Runs::Other(_)))
}

/// Whether a kubelet has made this file: the subject is `NODE@TIME`, and the issuer `NODE-ca@TIME`.
pub(super) fn is_made_by_kubelet(path: &Path, cert: &CertInfo) -> bool {
    let node_in = |name: &str, mark: &str| {
        let (node, time) = name.strip_prefix("CN=")?.rsplit_once(mark)?;
        time.parse::<u64>().is_ok().then(|| node.to_owned())
    };
    let node = node_in(&cert.subject, "@");
    path.ends_with("kubelet.crt") && node.is_some() && node == node_in(&cert.issuer, "-ca@")
}

/// What the kubelet of a host does with the certificate that it has made. [`Serving::Other`] if there is none.
pub(super) async fn serving(cx: &Ctx, remote: &Reader, node: &Node, seen: &HostSeen) -> Result<Serving> {
    let made = || seen.readable_certificates().filter(|(path, cert)| is_made_by_kubelet(path, cert));
    if made().next().is_none() {
        return Ok(Serving::Other);
    }
    let serving = read_serving(remote, &node.name, kubelet_of(seen), &cx.layout(node).kube.kubelet_unit_file).await?;
    Ok(match &serving {
        Serving::Makes(file) | Serving::Reads(file) if made().any(|(path, _)| path == file) => serving,
        _ => Serving::Other,
    })
}

/// Backup of the certificate. It exists once this procedure has begun to replace it.
pub(super) async fn backup(cx: &Ctx, node: &Node) -> Result<FileState> {
    Ok(cx.on(&node.name).stat(&kept(cx, Path::new("kubelet.crt"))).await?)
}

fn backup_dir(cx: &Ctx) -> PathBuf {
    cx.backup_path(NODES.kind, Path::new("kubelet"))
}

fn kept(cx: &Ctx, file: &Path) -> PathBuf {
    backup_dir(cx).join(file.file_name().unwrap_or_default())
}

/// Key and certificate that are due.
pub struct DuePair {
    files: Vec<FileState>,
    /// ID and start time of the kubelet that has read them.
    process: (u32, u64),
}

impl DuePair {
    pub async fn find(
        cx: &Ctx,
        remote: &Reader,
        node: &Node,
        seen: &HostSeen,
        backup: &FileState,
        due: DueWithin,
    ) -> Result<Option<Self>> {
        let Serving::Makes(path) = serving(cx, remote, node, seen).await? else { return Ok(None) };
        if !seen.readable_certificates().any(|(file, cert)| *file == path && due.includes(cert)) {
            return Ok(None);
        }
        let mut files = cx.on(&node.name).stat_all(vec![path.with_extension("key"), path]).await?;
        let is_renewed = backup.kind == FileKind::File && files.iter().all(|file| file.sha256 != backup.sha256);
        files.retain(|file| file.kind == FileKind::File);
        let running = kubelet_of(seen).and_then(|kubelet| kubelet.process.as_ref());
        let process = running.map(|process| (process.pid, process.start)).unwrap_or_default();
        Ok((!is_renewed).then_some(Self { files, process }))
    }

    /// Moves the files to the backup, and restarts kubelet before anything changes on the next host.
    pub fn replace(self, cx: &Ctx, kubelet: &Daemon, plan: &mut Plan) {
        let host = &kubelet.host;
        plan.bookkeeping(|plan| {
            plan.run(host, Do::MakeDir { path: backup_dir(cx), mode: 0o700, owner: Owner::root() });
        });
        for file in &self.files {
            let backup = kept(cx, &file.path);
            let copy =
                CopyFile { to_path: backup.clone(), secret: true, backup: None, ..cx.copy(&NODES, host, file, host) };
            plan.bookkeeping(|plan| plan.add(copy));
            plan.undo_run(host, Do::RestoreFile { path: file.path.clone(), backup });
        }
        plan.run(host, Do::RemoveFiles { paths: self.files.into_iter().map(|file| file.path).collect() });
        plan.undo(UndoAction::Restart { restart: kubelet.restart().into(), unless: self.process });
        plan.restart(kubelet);
    }
}

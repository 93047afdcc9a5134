//! Brings files of an existing master to a new one: which of them it lacks, and how to write them.

use std::collections::{BTreeMap, BTreeSet};

use super::join::absent;
use crate::{
    actions::copy::{CopyFile, CopyFiles},
    inspect::{
        FlagSource,
        kubeadm::manifest,
        parity::{Blueprint, Made, Wanted},
    },
    remote::{
        SecretBytes,
        op::{Owner, sha256_hex},
        script::processes::Program,
    },
    steps::{context::cannot_edit, control_plane::rollout::edit_flags, prelude::*},
};

/// What a new master needs to be like the source master, as that is now.
pub(super) async fn blueprint(cx: &Ctx, node: &Node) -> Result<Blueprint> {
    let mut blueprint =
        Box::pin(Blueprint::read(&cx.cluster, &cx.remote, &cx.observed, &cx.source().name, node)).await?;
    // Such members join before any new apiserver starts. With the final list, it needs no restart.
    if cx.cluster.etcd_runs() == EtcdRuns::Unit {
        let path = manifest(&cx.layout(node).kube, Program::Apiserver);
        for wanted in blueprint.first_pods.iter_mut().filter(|wanted| wanted.path == path) {
            let edited = edit_flags(
                &cx.cluster,
                &MasterList::of(&cx.cluster),
                &FlagSource::Manifest(path.clone()),
                wanted.text(),
            );
            let (text, _) = edited.map_err(cannot_edit(&cx.source().name, &wanted.like.path))?;
            wanted.made = Made::Text(SecretBytes::new(text.into()));
        }
    }
    Ok(blueprint)
}

/// Files for a new master, each with its current state there.
pub struct Carried {
    from: HostName,
    to: HostName,
    files: Vec<(Wanted, FileState)>,
}

fn is_stale(wanted: &Wanted, now: &FileState) -> bool {
    match &wanted.made {
        Made::Copy => now.sha256 != wanted.like.sha256,
        Made::CopyIfMissing | Made::Empty => now.kind == FileKind::Absent,
        Made::Secret(text) | Made::Text(text) => now.sha256 != Some(sha256_hex(text.expose())),
    }
}

impl Carried {
    pub async fn read(cx: &Ctx, from: &HostName, to: &HostName, wanted: Vec<Wanted>) -> Result<Self> {
        let mut files = Vec::new();
        if !wanted.is_empty() {
            let states =
                cx.on(to).stat_small(wanted.iter().map(|file| file.path.clone()).collect(), Vec::new()).await?;
            files.extend(wanted.into_iter().filter_map(|file| states.get(&file.path).cloned().map(|now| (file, now))));
        }
        Ok(Self { from: from.clone(), to: to.clone(), files })
    }

    pub fn count(&self) -> usize {
        self.files.len()
    }

    /// Those that are missing or differ.
    pub fn stale(&self) -> impl Iterator<Item = &Wanted> {
        self.files.iter().filter(|(wanted, now)| is_stale(wanted, now)).map(|(wanted, _)| wanted)
    }

    /// The first one that exists with other content.
    pub fn replaced(&self) -> Option<&Path> {
        let found = self.files.iter().find(|(wanted, now)| now.kind != FileKind::Absent && is_stale(wanted, now));
        found.map(|(wanted, _)| wanted.path.as_path())
    }

    /// Creates the missing directories with mode and owner of their counterparts, and returns them, parents first.
    pub async fn make_dirs(cx: &Ctx, all: &[&Self], plan: &mut Plan) -> Result<Vec<PathBuf>> {
        let Some(first) = all.first() else { return Ok(Vec::new()) };
        let mut counterparts: BTreeMap<&Path, &Path> = BTreeMap::new();
        for wanted in all.iter().flat_map(|files| files.stale()) {
            let dirs = wanted.path.ancestors().zip(wanted.like.path.ancestors());
            counterparts.extend(dirs.skip(usize::from(wanted.like.kind != FileKind::Dir)));
        }
        if counterparts.is_empty() {
            return Ok(Vec::new());
        }
        let dirs = absent(cx, &first.to, counterparts.keys().map(PathBuf::from).collect()).await?;
        let paths: BTreeSet<_> = dirs.iter().map(|dir| counterparts[dir.as_path()].to_owned()).collect();
        let models = cx.on(&cx.source_for(&first.to).name).stat_small(paths.into_iter().collect(), Vec::new()).await?;
        for path in &dirs {
            let model = models.get(counterparts[path.as_path()]).filter(|model| model.kind == FileKind::Dir);
            let (mode, owner) = model.map_or((0o755, Owner::root()), |dir| (dir.mode, dir.owner()));
            plan.run(&first.to, Do::MakeDir { path: path.clone(), mode, owner });
        }
        Ok(dirs)
    }

    /// Adds the files that are missing or differ, with their undo. `diff` gives the texts before and after for a file that
    /// can be shown.
    pub fn write(
        &self,
        cx: &Ctx,
        step: &About,
        plan: &mut Plan,
        diff: impl Fn(&str) -> Option<(Option<String>, String)>,
    ) {
        let mut copies = Vec::new();
        for wanted in self.stale().filter(|wanted| wanted.like.kind == FileKind::File) {
            // No other user may write a setting of the control plane.
            let like = FileState { mode: wanted.like.mode & !0o002, ..wanted.like.clone() };
            let edit = |content: &SecretBytes| {
                let file = FileState { path: wanted.path.clone(), ..like.clone() };
                cx.write_like(step, &self.to, file, Content::Secret(content.clone()))
            };
            match &wanted.made {
                Made::Copy | Made::CopyIfMissing => {
                    copies
                        .push(CopyFile { secret: true, ..cx.copy_as(step, &self.from, &like, &self.to, &wanted.path) });
                    plan.undo_run(&self.to, cx.restore(step, &wanted.path));
                }
                // An undo keeps logs.
                Made::Empty => plan.write_without_undo(edit(&SecretBytes::new(Vec::new()))),
                Made::Secret(text) => plan.write(edit(text).adapted_from(&self.from)),
                Made::Text(text) => plan.write(match diff(wanted.text()) {
                    Some((before, after)) => edit(text).adapted_from(&self.from).with_whole_diff(before, after),
                    None => edit(text).adapted_from(&self.from),
                }),
            }
        }
        if !copies.is_empty() {
            let title = tr!("{n} shared files from {host}", n = copies.len(), host = self.from);
            plan.add(CopyFiles { title, files: copies });
        }
    }
}

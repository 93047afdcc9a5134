//! Writes the files of the new master, and in a later step its parked manifests.

use std::sync::Arc;

use crate::{
    change::rebuild::{File, NewMaster},
    pki::sha256_hex,
    remote::{Put, op::UnitVerb},
    steps::{kubeadm::join::absent, prelude::*},
};

pub const FILES: About = About::new("rebuild.files", Risk::Reversible, EtcdNeed::NotNeeded);
/// etcd's manifest is the last change of a rebuild. With it, the host counts as a master.
pub const MANIFESTS: About = About::new("rebuild.manifests", Risk::Reversible, EtcdNeed::NotNeeded);

pub struct WriteFiles(pub Arc<NewMaster>);

pub struct WriteManifests(pub Arc<NewMaster>);

async fn find_stale(cx: &Ctx, node: &Node, files: &[File]) -> Result<Vec<File>> {
    let states = cx.on(&node.name).stat_all(files.iter().map(|file| file.path.clone()).collect()).await?;
    let stale = files.iter().zip(states).filter(|(file, now)| now.sha256 != Some(sha256_hex(file.content.expose())));
    Ok(stale.map(|(file, _)| file.clone()).collect())
}

fn probe(stale: &[File], all: &[File]) -> Probe {
    if stale.is_empty() {
        return Probe::Done(tr!("all {count} files match their checksums", count = all.len()));
    }
    Probe::Todo(tr!("{stale} of {count} files are missing or differ", stale = stale.len(), count = all.len()))
}

/// The undo has the reverse order.
fn write(cx: &Ctx, step: &About, host: &HostName, files: Vec<File>, plan: &mut Plan) {
    for file in files.iter().rev() {
        plan.undo_run(host, cx.restore(step, &file.path));
    }
    for File { path, mode, owner, content } in files {
        let backup = Some(cx.backup_path(step.kind, &path));
        plan.run(host, Put::WriteFile { path, content: Content::Secret(content), mode, owner, backup });
    }
}

pub(super) fn systemctl(verb: UnitVerb, unit: &str) -> Do {
    Do::Systemctl { verb, unit: unit.to_owned() }
}

impl WriteFiles {
    /// The units that run with the settings of their packages. Such a kubelet restarts until it finds its files.
    async fn find_running(&self, cx: &Ctx, node: &Node, stale: &[File]) -> Result<Vec<String>> {
        let is_stale = |path: &PathBuf| stale.iter().any(|file| file.path == *path);
        let changed =
            self.0.old.balancers.iter().filter(|balancer| balancer.files.iter().any(|file| is_stale(&file.on_host)));
        let mut units: Vec<_> = changed.filter_map(|balancer| balancer.unit().map(str::to_owned)).collect();
        units.push(cx.layout(node).kube.kubelet_unit());
        let mut running = Vec::new();
        for unit in units {
            if ["active", "activating"].contains(&cx.on(&node.name).unit(&unit).await?.active.as_str()) {
                running.push(unit);
            }
        }
        Ok(running)
    }
}

impl StepOn<Node> for WriteFiles {
    const ABOUT: &'static About = &FILES;
    type State = Vec<File>;

    async fn read(&self, cx: &Ctx, node: &Node) -> Result<Vec<File>> {
        find_stale(cx, node, &self.0.files).await
    }

    fn probe(&self, _: &Ctx, _: &Node, stale: &Vec<File>) -> Probe {
        probe(stale, &self.0.files)
    }

    async fn preview(&self, cx: &Ctx, node: &Node, stale: Vec<File>, plan: &mut Plan) -> Result<()> {
        let host = &node.name;
        let running = self.find_running(cx, node, &stale).await?;
        for unit in &running {
            plan.run(host, systemctl(UnitVerb::Stop, unit));
        }
        let missing = absent(cx, host, self.0.dirs.iter().map(|dir| dir.path.clone()).collect()).await?;
        for dir in self.0.dirs.iter().filter(|dir| missing.contains(&dir.path)) {
            plan.run(host, Do::MakeDir { path: dir.path.clone(), mode: dir.mode, owner: dir.owner.clone() });
        }
        // Before the files, so that they tell whether the step is done.
        if let Some(link) = &self.0.link {
            plan.run(host, Do::Link { path: link.clone(), target: NewMaster::linked(link) });
            plan.undo_run(host, Do::RemoveFiles { paths: vec![link.clone()] });
        }
        write(cx, &FILES, host, stale, plan);
        for path in missing.into_iter().rev() {
            plan.undo_run(host, Do::RemoveEmptyDir { path });
        }
        plan.undo_run(host, Do::DaemonReload);
        for unit in &running {
            plan.undo_run(host, systemctl(UnitVerb::Start, unit));
        }
        plan.note(tr!("{host} gets the files and keys that {old} had", host, old = self.0.old.name));
        Ok(())
    }
}

impl StepOn<Node> for WriteManifests {
    const ABOUT: &'static About = &MANIFESTS;
    type State = Vec<File>;

    async fn read(&self, cx: &Ctx, node: &Node) -> Result<Vec<File>> {
        find_stale(cx, node, &self.0.manifests).await
    }

    fn probe(&self, _: &Ctx, _: &Node, stale: &Vec<File>) -> Probe {
        probe(stale, &self.0.manifests)
    }

    async fn preview(&self, cx: &Ctx, node: &Node, stale: Vec<File>, plan: &mut Plan) -> Result<()> {
        let host = &node.name;
        let kubelet = cx.layout(node).kube.kubelet_unit();
        // A restore or a reboot can have started kubelet by then.
        plan.undo_run(host, systemctl(UnitVerb::Stop, &kubelet));
        plan.undo_run(host, Do::StopPods);
        plan.run(host, Do::DaemonReload);
        if !cx.on(host).unit(&kubelet).await?.boots() {
            plan.run(host, systemctl(UnitVerb::Enable, &kubelet));
            plan.undo_run(host, systemctl(UnitVerb::Disable, &kubelet));
        }
        write(cx, &MANIFESTS, host, stale, plan);
        Ok(())
    }
}

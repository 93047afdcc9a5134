//! Rewrites files that mention the source master for the new master, then searches the new master for other mentions.

use super::{
    copied,
    derived_file::{self, DerivedFile, describe, for_new_master},
    directories::Missing,
    host_checks,
};
use crate::{
    formats::new_master::{Mention, mentions},
    steps::{context::cannot_edit, prelude::*},
};

pub const ABOUT: About = About::new("kube.addresses", Risk::Reversible, EtcdNeed::CanLoseOne);

pub struct Addresses;

pub struct AddressFiles {
    made: Vec<DerivedFile>,
    /// Mentions of the source master in other files on the new master.
    elsewhere: Vec<(PathBuf, Mention)>,
    running: bool,
}

impl AddressFiles {
    fn stale(&self) -> impl Iterator<Item = &DerivedFile> {
        self.made.iter().filter(|m| !m.right() && !m.by_hand)
    }

    fn unexplained(&self) -> Vec<String> {
        let others = self.elsewhere.iter().filter(|(_, m)| m.explained.is_none()).map(|(path, m)| describe(path, m));
        self.made.iter().flat_map(DerivedFile::unexplained).chain(others).collect()
    }

    fn explained(&self) -> Vec<String> {
        let made = self.made.iter().flat_map(|f| f.mentions.iter().map(|m| (&f.source.path, m)));
        let all = made.chain(self.elsewhere.iter().map(|(p, m)| (p, m)));
        all.filter_map(|(p, m)| Some(format!("{}:{}: {}, {}", p.display(), m.line, m.what, m.explained?))).collect()
    }
}

fn blockers(cx: &Ctx, node: &Node, seen: &AddressFiles) -> Vec<Finding> {
    derived_file::blockers(cx, node, seen.unexplained().into_iter())
}

impl StepOn<Node> for Addresses {
    const ABOUT: &'static About = &ABOUT;
    type State = AddressFiles;

    async fn read(&self, cx: &Ctx, node: &Node) -> Result<AddressFiles> {
        let conversion = cx.conversion_for(node);
        let running = host_checks::is_running(cx, node).await?;
        // A master that leaves goes from the lists on one master after the other, so their files differ for a while.
        let is_node =
            cx.observed.nodes.iter().flat_map(|seen| &seen.nodes).any(|seen| seen.address == Some(node.address));
        if running && is_node && !cx.cluster.masters.remove.is_empty() {
            return Ok(AddressFiles { made: Vec::new(), elsewhere: Vec::new(), running });
        }
        let special = copied::find_special(cx, node).await?;
        // Once kubelet runs, Calico's agent rewrites its own files.
        let ours = |path: &PathBuf| !running || path.starts_with(&cx.layout(node).kube.dir);
        DerivedFile::prepare(cx, node, &special.named).await;
        let mut made = Vec::new();
        for file in special.named.iter().filter(|f| ours(&f.path)) {
            let text = for_new_master(cx, file, &conversion).map_err(cannot_edit(&cx.source().name, &file.path))?;
            made.push(DerivedFile::read(cx, node, &conversion, file, text).await?);
        }
        let mut paths = copied::find_mentions(cx, &node.name).await?;
        let known: Vec<_> = special.made().collect();
        paths.retain(|path| !known.contains(&path) && ours(path));
        let mut elsewhere = Vec::new();
        for file in copied::read_all(cx, &node.name, paths).await? {
            elsewhere.extend(mentions(file.text(), &conversion).into_iter().map(|m| (file.path.clone(), m)));
        }
        Ok(AddressFiles { made, elsewhere, running })
    }

    async fn blockers_at_start(&self, cx: &Ctx, node: &Node) -> Result<Vec<Finding>> {
        Ok(blockers(cx, node, &self.read(cx, node).await?))
    }

    /// It can create the directory of kube-proxy's settings, which the plan for the units depends on.
    fn ends_question(&self, cx: &Ctx, node: &Node) -> bool {
        cx.layout(node).kube.units.proxy.is_some()
    }

    fn probe(&self, cx: &Ctx, node: &Node, seen: &AddressFiles) -> Probe {
        let blockers = blockers(cx, node, seen);
        if !blockers.is_empty() {
            return Probe::Blocked(blockers);
        }
        let stale = join(seen.stale().map(|m| m.source.path.display()));
        if stale.is_empty() {
            let count = seen.made.len();
            return Probe::Done(tr!("{n_files} files are correct for {name}", n_files = count, name = node.name));
        }
        if seen.running {
            return Probe::Blocked(vec![host_checks::must_stop(cx, node)]);
        }
        Probe::Todo(tr!("files to write: {stale}", stale))
    }

    async fn safety_check(&self, cx: &Ctx, node: &Node) -> Result<Vec<Finding>> {
        let mut findings = host_checks::check_stopped(cx, node).await?;
        findings.extend(blockers(cx, node, &self.read(cx, node).await?));
        Ok(findings)
    }

    async fn preview(&self, cx: &Ctx, node: &Node, seen: AddressFiles, plan: &mut Plan) -> Result<()> {
        let source = &cx.source().name;
        let missing = Missing::above(cx, node, seen.stale().map(|made| made.source.path.clone()).collect()).await?;
        missing.make(plan, &node.name);
        for made in seen.stale() {
            made.write(plan, cx, node, &ABOUT);
        }
        missing.remove(plan, &node.name);
        if seen.stale().any(DerivedFile::absent) {
            plan.note(tr!(
                "for files that are new on {name}, the diff is against the file on {source}",
                name = node.name,
                source
            ));
        }
        let explained = seen.explained();
        plan.note(tr!(
            "{explained} references to {name} are correct and are kept:",
            explained = explained.len(),
            name = source
        ));
        plan.view.notes.extend(explained);
        Ok(())
    }

    async fn verify(&self, cx: &Ctx, _: &Node, seen: AddressFiles, found: String) -> Result<Vec<String>> {
        Ok(vec![
            found,
            tr!(
                "{explained} references to {name} remain, all of them correct",
                explained = seen.explained().len(),
                name = cx.source().name
            ),
        ])
    }
}

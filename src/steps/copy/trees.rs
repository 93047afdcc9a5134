//! Copies directories from the source master through this machine, and writes Calico's name for the node.

use futures::future::try_join_all;

use super::{copied, host_checks};
use crate::{
    actions::{copy::CopyFile, tree::CopyTree},
    inspect::parity::copied::NODENAME,
    remote::script::tree::{Entry, Listing},
    steps::prelude::*,
};

pub const ABOUT: About = About::new("kube.trees", Risk::Reversible, EtcdNeed::CanLoseOne);
/// Before etcd, if that has files in these directories.
pub const EARLY: About = ABOUT.renamed("etcd.trees");
/// Used instead of `ABOUT.kind` in the backup path of Calico's nodename file; `preview` says why.
const KEPT_NODENAME: &str = "kube.nodename";
/// The same for the files that are updated in place.
const KEPT_FILES: &str = "kube.updated";

/// Free space needed in addition to the copies, in bytes.
const MARGIN: u64 = 64 << 20;

/// Maximum number of paths in a message.
const NAMED: usize = 4;

#[derive(PartialEq, Eq)]
pub enum Trees {
    /// Those that can be replaced as a whole.
    Unused,
    /// The one that the new master's etcd already uses. This is a step of its own: if the first one ran again, an undo
    /// would reach it before it has removed the member.
    InUse,
}

/// Whether an earlier run has started etcd with files in the copied directories.
pub fn are_in_use(cx: &Ctx, node: &Node) -> bool {
    copied::holds_etcd(cx) && cx.observed.member(&cx.cluster, node).is_some_and(|member| member.status.is_ok())
}

/// A directory of the source master, compared with the new master's.
struct Tree {
    root: PathBuf,
    source: Listing,
    /// Paths that differ on the new master.
    wrong: Vec<PathBuf>,
    /// Whether the new master's etcd has joined with files in this directory, which therefore must not be replaced.
    is_in_use: bool,
}

/// Calico's file with the node name.
struct Nodename {
    /// On the source master.
    theirs: FileState,
    /// Whether the new master's is right.
    right: bool,
}

pub struct CopiedTrees {
    trees: Vec<Tree>,
    except: Vec<PathBuf>,
    running: bool,
    /// `None` if the source master has no such file.
    nodename: Option<Nodename>,
}

impl Tree {
    fn size(&self) -> u64 {
        self.source.values().map(|e| e.size).sum()
    }

    /// Blocks on the differences of a directory in use that a copy of single files does not resolve.
    fn blocker(&self, cx: &Ctx, node: &Node) -> Option<Finding> {
        let others = self.wrong.iter().filter(|path| !self.source.get(*path).is_some_and(Entry::is_file));
        let paths: Vec<_> = others.take(NAMED).map(|path| self.root.join(path).display().to_string()).collect();
        (self.is_in_use && !paths.is_empty()).then(|| {
            Finding::block(
                Some(&node.name),
                tr!("missing or different: {lacking}", lacking = join(paths)),
                tr!(
                    "etcd already uses {root}, so banister only updates regular files there.",
                    root = self.root.display()
                ),
                tr!(
                    "Create or remove these paths so that they match {source}, then run again.",
                    source = cx.source().name
                ),
            )
        })
    }

    /// Copies the files that have changed on the source master since an earlier run copied the directory.
    async fn update(&self, cx: &Ctx, host: &HostName, plan: &mut Plan) -> Result<()> {
        let source = &cx.source().name;
        for file in cx.on(source).stat_all(self.wrong.iter().map(|path| self.root.join(path)).collect()).await? {
            let backup = cx.backup_path(KEPT_FILES, &file.path);
            plan.add(CopyFile { secret: true, backup: Some(backup.clone()), ..cx.copy(&ABOUT, source, &file, host) });
            plan.undo_run(host, Do::RestoreFile { path: file.path, backup });
        }
        Ok(())
    }

    fn describe_wrong(&self) -> String {
        match self.wrong.first() {
            Some(first) if first.as_os_str().is_empty() => self.root.display().to_string(),
            _ => tr!(
                "{root} ({wrong} in total: {value})",
                root = self.root.display(),
                wrong = self.wrong.len(),
                value = join(self.wrong.iter().take(NAMED).map(|p| p.display()))
            ),
        }
    }
}

impl CopiedTrees {
    fn wrong(&self) -> impl DoubleEndedIterator<Item = &Tree> {
        self.trees.iter().filter(|t| !t.wrong.is_empty())
    }

    fn replaced(&self) -> impl DoubleEndedIterator<Item = &Tree> {
        self.wrong().filter(|tree| !tree.is_in_use)
    }
}

/// Paths that differ from the source master. Once kubelet runs, it and Calico write to /var/lib, /etc/cni and /opt/cni, so
/// only the existence of these directories is checked.
fn find_wrong(cx: &Ctx, root: &Path, source: &Listing, mine: &Listing, running: bool) -> Vec<PathBuf> {
    let settings = root.starts_with(&cx.layout(cx.source()).kube.dir) || root.starts_with("/etc/calico");
    if running && !settings {
        return if mine.is_empty() { vec![PathBuf::new()] } else { Vec::new() };
    }
    let differs = |path: &&PathBuf| !mine.get(*path).is_some_and(|m| source[*path].same(m));
    let mut wrong: Vec<_> = source.keys().filter(differs).cloned().collect();
    // Extra files here would be used as manifests or networks.
    if !running && root.starts_with("/etc") {
        wrong.extend(mine.keys().filter(|p| !source.contains_key(*p)).cloned());
    }
    wrong
}

async fn list_all(cx: &Ctx, host: &HostName, roots: &[PathBuf], except: &[PathBuf]) -> Result<Vec<Listing>> {
    let listings: Vec<_> = roots.iter().map(|root| cx.on(host).listing(root, except)).collect();
    Ok(try_join_all(listings).await?)
}

impl StepOn<Node> for Trees {
    const ABOUT: &'static About = &ABOUT;
    type State = CopiedTrees;

    async fn read(&self, cx: &Ctx, node: &Node) -> Result<CopiedTrees> {
        let except = copied::find_special(cx, node).await?.left_out(cx);
        let running = host_checks::is_running(cx, node).await?;
        let mut trees = Vec::new();
        let roots = copied::roots(cx);
        let (theirs, own) = tokio::try_join!(
            list_all(cx, &cx.source().name, &roots, &except),
            list_all(cx, &node.name, &roots, &except)
        )?;
        for (root, (source, mine)) in roots.into_iter().zip(theirs.into_iter().zip(own)) {
            if !source.is_empty() {
                let wrong = find_wrong(cx, &root, &source, &mine, running);
                let is_in_use = are_in_use(cx, node) && !mine.is_empty() && root == cx.layout(cx.source()).kube.dir;
                trees.push(Tree { root, source, wrong, is_in_use });
            }
        }
        trees.retain(|tree| tree.is_in_use == (*self == Self::InUse));
        let path = Path::new(NODENAME);
        let theirs = cx.on(&cx.source().name).stat(path).await?;
        let nodename = if theirs.kind == FileKind::Absent {
            None
        } else {
            let right = cx.on(&node.name).text(path).await? == Some(cx.cluster.node_name(node));
            Some(Nodename { theirs, right })
        };
        Ok(CopiedTrees { trees, except, running, nodename })
    }

    fn probe(&self, cx: &Ctx, node: &Node, seen: &CopiedTrees) -> Probe {
        let nodename =
            seen.nodename.iter().filter(|file| !file.right).map(|file| file.theirs.path.display().to_string());
        let lacking = seen.wrong().map(Tree::describe_wrong).chain(nodename).collect::<Vec<_>>().join("; ");
        match (lacking.is_empty(), seen.running) {
            (true, false) => {
                Probe::Done(tr!("{trees} directories match {name}", trees = seen.trees.len(), name = cx.source().name))
            }
            (true, true) => Probe::Done(trs!("the directories exist, and kubelet uses them").into()),
            (false, false) => Probe::Todo(tr!("missing or different: {lacking}", lacking)),
            (false, true) => Probe::Blocked(vec![host_checks::must_stop(cx, node)]),
        }
    }

    async fn safety_check(&self, cx: &Ctx, node: &Node) -> Result<Vec<Finding>> {
        Ok([host_checks::check_stopped(cx, node).await?, self.blockers_at_start(cx, node).await?].concat())
    }

    async fn blockers_at_start(&self, cx: &Ctx, node: &Node) -> Result<Vec<Finding>> {
        let seen = self.read(cx, node).await?;
        let mut findings: Vec<_> = seen.wrong().filter_map(|tree| tree.blocker(cx, node)).collect();
        let needed: u64 = seen.wrong().map(Tree::size).sum();
        let space = seen.trees.iter().map(|t| t.root.clone()).collect();
        let facts = cx.on(&node.name).facts(&[], space).await?;
        if let Some((dir, free)) = facts.free.iter().min_by_key(|(_, free)| **free)
            && *free < needed + MARGIN
            && seen.wrong().next().is_some()
        {
            findings.push(Finding::block(
                Some(&node.name),
                tr!(
                    "not enough space at {dir}: {free} MiB free, {needed} MiB to copy",
                    free = free >> 20,
                    dir = dir.display(),
                    needed = needed >> 20
                ),
                trs!("a full disk can also stop other programs"),
                tr!("free up space on {name}, then run again", name = node.name),
            ));
        }
        Ok(findings)
    }

    async fn preview(&self, cx: &Ctx, node: &Node, seen: CopiedTrees, plan: &mut Plan) -> Result<()> {
        let host = &node.name;
        let source = &cx.source().name;
        for tree in seen.wrong().filter(|tree| tree.is_in_use) {
            tree.update(cx, host, plan).await?;
        }
        for tree in seen.replaced() {
            plan.add(CopyTree {
                from: source.clone(),
                to: host.clone(),
                root: tree.root.clone(),
                except: seen.except.iter().filter(|p| p.starts_with(&tree.root)).cloned().collect(),
                size: tree.size(),
                entries: tree.source.len(),
                kept: cx.backup_path(ABOUT.kind, &tree.root),
            });
        }
        let name = Path::new(NODENAME);
        // If the directory of the file is replaced as a whole, the file must be written again.
        let replaced = seen.replaced().any(|t| name.starts_with(&t.root));
        // First in the undo, because the restored directory can contain a nodename file of its own.
        if let Some(Nodename { theirs, right }) = &seen.nodename
            && (replaced || !right)
        {
            // This backup must not be inside the directory's own backup path. If there was no old directory, an undo
            // would take that path for one and restore it.
            let backup = cx.backup_path(KEPT_NODENAME, name);
            plan.write(
                Edit::new(host, theirs.clone(), Content::Text(cx.cluster.node_name(node)), backup).spelled_out(),
            );
        }
        for tree in seen.replaced().rev() {
            let kept = cx.backup_path(ABOUT.kind, &tree.root);
            plan.undo_run(host, Do::RestoreTree { path: tree.root.clone(), kept });
        }
        let never = copied::never(cx);
        let made = seen.except.iter().filter(|p| !never.contains(p));
        plan.note(tr!("never copied: {never}", never = join(never.iter().map(|p| p.display()))));
        plan.note(tr!(
            "the next steps generate these files for {new_master}, because they refer to {name}: {which}",
            name = source,
            new_master = host,
            which = join(made.map(|p| p.display()))
        ));
        Ok(())
    }

    async fn verify(&self, cx: &Ctx, node: &Node, seen: CopiedTrees, _: String) -> Result<Vec<String>> {
        let result = |tree: &Tree| {
            tr!(
                "{root}: {entries} entries match {source} (owner, mode, sha256)",
                root = tree.root.display(),
                entries = tree.source.len(),
                source = cx.source().name
            )
        };
        let mut results: Vec<_> = seen.trees.iter().map(result).collect();
        results.push(tr!(
            "{copied} contains {node}, without a newline",
            copied = NODENAME,
            node = cx.cluster.node_name(node)
        ));
        Ok(results)
    }
}

//! Copies a directory between two hosts through the operator's machine, without writing it to disk there.

use std::path::PathBuf;

use super::{Action, ActionContext, ActionError, ShortCommand, Shown, copy::stream, fail, run::run_op};
use crate::{
    cluster::HostName,
    guard::Impact,
    remote::{
        Do, Look, Op, Put,
        script::tree::{Listing, staging},
        short::{file, over_ssh},
    },
};

/// Maximum number of differences in an error message.
const NAMED: usize = 5;

/// Copies a directory. Unpacks it next to its target, compares names, owners, modes, links and sha256 with the source,
/// and only then moves it to the target.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CopyTree {
    pub from: HostName,
    pub to: HostName,
    /// Path of the directory on both hosts.
    pub root: PathBuf,
    /// Absolute paths to leave out, with everything below them.
    pub except: Vec<PathBuf>,
    /// Total size of the files in bytes.
    pub size: u64,
    pub entries: usize,
    /// Backup path for the old directory.
    pub kept: PathBuf,
}

impl CopyTree {
    /// Operations that pack, unpack and install the directory, and those that list the source and the unpacked copy.
    fn ops(&self) -> ([Op; 3], [Look; 2]) {
        let path = self.root.clone();
        let except = self.except.clone();
        let lists = [
            Look::ListEntries { dir: path.clone(), except: except.clone() },
            Look::ListEntries { dir: staging(&path), except: Vec::new() },
        ];
        let pack = Look::PackTree { path: path.clone(), except };
        let unpack = Put::UnpackTree { path: path.clone() };
        ([pack.into(), unpack.into(), Do::PlaceTree { path, kept: self.kept.clone() }.into()], lists)
    }
}

impl Action for CopyTree {
    fn impacts(&self) -> Vec<Impact> {
        Impact::of(&self.to, self.ops().0)
    }

    fn shown(&self) -> Shown {
        let on = |host: &HostName, script: String| tr!("on {host}:\n{script}", host, script);
        let ([pack, unpack, place], [list, list_staged]) = self.ops();
        let read = over_ssh(&self.from, &pack.short().concat());
        Shown {
            host: Some(self.to.clone()),
            title: tr!(
                "copy {root} from {source} ({entries} entries)",
                root = self.root.display(),
                source = self.from,
                entries = self.entries
            ),
            commands: tr!(
                "# pack the directory {pack}\n# unpack it {unpack}\n# list the source {list}\n# list the copy {list_staged}\n# if both lists match, install the copy {place}",
                pack = on(&self.from, pack.script()),
                unpack = on(&self.to, unpack.script()),
                list = on(&self.from, list.script()),
                list_staged = on(&self.to, list_staged.script()),
                place = on(&self.to, place.script())
            ),
            short: vec![ShortCommand::on(&self.to, format!("mkdir -p {0} && {read} | tar -xpC {0}", file(&self.root)))],
        }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        // The files may be larger by now, and tar adds headers.
        let most = self.size.saturating_mul(2).saturating_add((self.entries as u64 + 4096) << 14);
        let ([pack, unpack, place], _) = self.ops();
        stream(cx, (&self.from, &pack), (&self.to, &unpack), self.size, most).await?;
        let remote = cx.reader();
        let staged = staging(&self.root);
        let (theirs, mine) = tokio::try_join!(
            remote.on(&self.from).listing(&self.root, &self.except),
            remote.on(&self.to).listing(&staged, &[])
        )?;
        let differing = differences(&theirs, &mine);
        if !differing.is_empty() {
            let named: Vec<_> = differing.iter().take(NAMED).map(|p| self.root.join(p).display().to_string()).collect();
            return fail(tr!(
                "{to}: the copy of {root} differs from {source} in {differ} of {of} entries (for example {named}), so it was not installed. \
                 If files changed during the copy, run again. If {target} does not have the owner of a file, create that user there first",
                to = self.to,
                root = self.root.display(),
                source = self.from,
                differ = differing.len(),
                of = theirs.len(),
                named = named.join(", "),
                target = self.to
            ));
        }
        run_op(cx, &self.to, &place).await?;
        cx.say(tr!("{n_entries} entries, identical to {source}", n_entries = theirs.len(), source = self.from));
        Ok(())
    }
}

/// Returns the paths that differ. Compares times only for files: the time of a directory changes when a file is created
/// in it.
fn differences(theirs: &Listing, mine: &Listing) -> Vec<PathBuf> {
    let all = theirs.keys().chain(mine.keys().filter(|p| !theirs.contains_key(*p)));
    let same = |path: &PathBuf| match (theirs.get(path), mine.get(path)) {
        (Some(a), Some(b)) => a.same(b) && (!a.is_file() || a.mtime == b.mtime),
        _ => false,
    };
    all.filter(|p| !same(p)).cloned().collect()
}

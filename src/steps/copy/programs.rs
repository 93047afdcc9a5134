//! Copies the programs that units start by their paths.

use std::collections::BTreeSet;

use crate::{actions::copy::CopyFile, cluster::PackageChoice, inspect::Component, steps::prelude::*};

/// What a new master lacks for some units.
#[derive(Default)]
pub(super) struct Lacking {
    pub copies: Vec<CopyFile>,
    pub blockers: Vec<Finding>,
}

/// The program that a unit starts, if its path is known.
pub(super) fn executable(unit: &Component) -> Option<&PathBuf> {
    unit.unit.as_ref()?.executable.as_ref().filter(|path| path.is_absolute())
}

/// Copies of the files that are missing or different on the new master. Each pair has the path on the source master,
/// then that on the new one.
pub(in crate::steps) async fn copies(
    cx: &Ctx,
    step: &About,
    node: &Node,
    paths: Vec<(PathBuf, PathBuf)>,
) -> Result<Vec<CopyFile>> {
    if paths.is_empty() {
        return Ok(Vec::new());
    }
    let (from, to): (Vec<_>, Vec<_>) = BTreeSet::from_iter(paths).into_iter().unzip();
    let source = &cx.source_for(node).name;
    let (theirs, mine) = tokio::try_join!(cx.on(source).stat_all(from), cx.on(&node.name).stat_all(to))?;
    let differing = theirs.iter().zip(mine).filter(|(t, m)| t.sha256.is_some() && t.sha256 != m.sha256);
    Ok(differing.map(|(theirs, mine)| cx.copy_as(step, source, theirs, &node.name, &mine.path)).collect())
}

/// A unit that starts a script or a tool such as `env` needs that on the new master: nothing tells what else it needs.
pub(super) async fn of_units(cx: &Ctx, step: &About, node: &Node, units: &[Component]) -> Result<Lacking> {
    let mut lacking = Lacking::default();
    let mut paths = Vec::new();
    let block = |path: &Path, why: String| {
        let fix = tr!("install it the same way as on {source}, then run again", source = cx.source().name);
        Finding::block(Some(&node.name), tr!("{path} is missing or different", path = path.display()), why, fix)
    };
    for unit in units {
        let Some(path) = executable(unit) else { continue };
        if path.ends_with(unit.program.name()) || path.ends_with("hyperkube") {
            paths.push((path.clone(), path.clone()));
        } else if cx.on(&node.name).stat(path).await?.kind == FileKind::Absent {
            lacking.blockers.push(block(
                path,
                tr!("{unit} starts it, and banister does not know its dependencies", unit = unit.runs),
            ));
        }
    }
    lacking.copies = copies(cx, step, node, paths).await?;
    if cx.cluster.packages == PackageChoice::Preinstalled {
        let why = || tr!("the cluster file says `packages: preinstalled`");
        lacking.blockers.extend(lacking.copies.iter().map(|copy| block(&copy.to_path, why())));
    }
    Ok(lacking)
}

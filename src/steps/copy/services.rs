//! Gives a new master the units of the control plane and of kube-proxy, with their programs. Does not start them.

use super::{
    copied,
    derived_file::{self, DerivedFile},
    directories::Missing,
    host_checks, inputs, programs,
};
use crate::{actions::copy::CopyFile, inspect::Component, steps::prelude::*};

pub const ABOUT: About = About::new("kube.units", Risk::Reversible, EtcdNeed::CanLoseOne);

pub struct Units;

pub struct UnitsOnHost {
    made: Vec<DerivedFile>,
    programs: Vec<CopyFile>,
    dirs: Missing,
    /// Units that systemd does not know yet.
    unloaded: Vec<String>,
    running: bool,
    blockers: Vec<Finding>,
}

impl UnitsOnHost {
    /// A master that leaves goes from the lists on one master after the other, so their files differ for a while.
    fn is_past(&self, cx: &Ctx) -> bool {
        self.running && self.unloaded.is_empty() && !cx.cluster.masters.remove.is_empty()
    }

    fn stale(&self) -> impl Iterator<Item = &DerivedFile> {
        self.made.iter().filter(|file| !file.right() && !file.by_hand)
    }

    fn paths(&self) -> impl Iterator<Item = &PathBuf> {
        self.stale().map(|file| &file.source.path).chain(self.programs.iter().map(|copy| &copy.to_path))
    }
}

/// Blocks if the user of a unit does not exist on the new master: its ID would decide who can read the keys.
async fn check_user(cx: &Ctx, node: &Node, unit: &Component) -> Result<Option<Finding>> {
    let user = unit.unit.as_ref().and_then(|unit| unit.user.as_ref());
    let Some(user) = user.filter(|user| user.parse::<u32>().is_err()) else { return Ok(None) };
    Ok((!cx.on(&node.name).has_user(user).await?).then(|| {
        Finding::block(
            Some(&node.name),
            tr!("the user {user} does not exist", user),
            tr!("{unit} runs as this user", unit = unit.runs),
            tr!("create it the same way as on {source}, then run again", source = cx.source().name),
        )
    }))
}

impl StepOn<Node> for Units {
    const ABOUT: &'static About = &ABOUT;
    type State = UnitsOnHost;

    async fn read(&self, cx: &Ctx, node: &Node) -> Result<UnitsOnHost> {
        let conversion = cx.conversion_for(node);
        let units = inputs::units(cx).await?;
        let mut made = Vec::new();
        for file in copied::files_of_units(cx, &units).await? {
            let text = derived_file::unit_for_new_master(cx, &file, &conversion);
            made.push(DerivedFile::read(cx, node, &conversion, &file, text).await?);
        }
        let mut blockers = derived_file::blockers(cx, node, made.iter().flat_map(DerivedFile::unexplained));
        let mut unloaded = Vec::new();
        for name in cx.layout(node).kube.units.all() {
            if cx.on(&node.name).unit(name).await?.load != "loaded" {
                unloaded.push(name.clone());
            }
        }
        for unit in &units {
            blockers.extend(check_user(cx, node, unit).await?);
        }
        let programs = programs::of_units(cx, &ABOUT, node, &units).await?;
        blockers.extend(programs.blockers);
        let running = host_checks::is_running(cx, node).await?;
        let mut seen =
            UnitsOnHost { made, programs: programs.copies, dirs: Missing::default(), unloaded, running, blockers };
        let mut dirs: Vec<_> = seen.paths().filter_map(|path| path.parent()).map(Path::to_owned).collect();
        dirs.extend(units.iter().flat_map(inputs::directories));
        dirs.retain(|dir| !copied::is_in_trees(cx, dir));
        seen.dirs = Missing::among(cx, node, dirs).await?;
        Ok(seen)
    }

    async fn blockers_at_start(&self, cx: &Ctx, node: &Node) -> Result<Vec<Finding>> {
        let seen = self.read(cx, node).await?;
        Ok(if seen.is_past(cx) { Vec::new() } else { seen.blockers })
    }

    fn probe(&self, cx: &Ctx, node: &Node, seen: &UnitsOnHost) -> Probe {
        let paths = seen.paths().chain(seen.dirs.paths()).map(|path| path.display().to_string());
        let lacking = join(paths.chain(seen.unloaded.iter().cloned()));
        let units = listed(cx.layout(node).kube.units.all());
        if seen.is_past(cx) || (lacking.is_empty() && seen.blockers.is_empty()) {
            Probe::Done(tr!("{units}: binaries and units match {source}", units, source = cx.source().name))
        } else if !seen.blockers.is_empty() {
            Probe::Blocked(seen.blockers.clone())
        } else if seen.running {
            Probe::Blocked(vec![host_checks::must_stop(cx, node)])
        } else {
            Probe::Todo(tr!("missing or different: {lacking}", lacking))
        }
    }

    async fn safety_check(&self, cx: &Ctx, node: &Node) -> Result<Vec<Finding>> {
        host_checks::check_ready(cx, node, false).await
    }

    async fn preview(&self, cx: &Ctx, node: &Node, seen: UnitsOnHost, plan: &mut Plan) -> Result<()> {
        let host = &node.name;
        seen.dirs.make(plan, host);
        for copy in &seen.programs {
            plan.undo_run(host, cx.restore(&ABOUT, &copy.to_path));
            plan.add(copy.clone());
        }
        for file in seen.stale() {
            file.write(plan, cx, node, &ABOUT);
        }
        seen.dirs.remove(plan, host);
        plan.run(host, Do::DaemonReload);
        plan.undo_run(host, Do::DaemonReload);
        Ok(())
    }
}

//! Installs the container runtime, kubelet and kubectl in the versions of the existing masters,
//! with the package manager or as copies.

use std::collections::{BTreeMap, BTreeSet};

use super::{copied::KUBELET, directories::Missing, host_checks, inputs, programs, units};
use crate::{
    actions::copy::CopyFile,
    cluster::PackageChoice,
    inspect::{
        drop_ins,
        parity::copied::{BINARIES, CLIENTS, DOCKER_CONFIG, HELPERS},
        read_unit,
    },
    remote::script::{
        package::{Manager, Package, Program, Programs},
        processes,
    },
    steps::prelude::*,
};

pub const ABOUT: About = About::new("kube.packages", Risk::Reversible, EtcdNeed::CanLoseOne);
/// Before etcd, if the directories are copied then.
pub const EARLY: About = ABOUT.renamed("etcd.packages");

/// Units to copy together with a runtime, and the directories to search for them.
const UNITS: [&str; 4] = ["docker.service", "docker.socket", "containerd.service", "crio.service"];
const UNIT_DIRS: [&str; 3] = ["/etc/systemd/system", "/lib/systemd/system", "/usr/lib/systemd/system"];

pub struct Packages;

/// Method to install a program.
#[derive(Debug, Clone, PartialEq, Eq)]
enum Way {
    Install(Manager, Package),
    Copy,
    /// Not possible: the reason, and how to fix it.
    Not(String, String),
}

/// docker's settings.
struct DockerSettings {
    /// On the source master.
    text: String,
    /// On the new master.
    now: Option<String>,
}

pub struct Installed {
    theirs: Programs,
    mine: Programs,
    /// Programs that are missing or have another version, and how to install them.
    wrong: Vec<(Program, Way)>,
    /// Files of kubelet and the runtime outside of the search path that are missing or different.
    loose: programs::Lacking,
    /// `None` unless they differ.
    settings: Option<DockerSettings>,
    /// Whether kubelet runs or starts at boot without any Kubernetes files.
    idle: bool,
}

fn choose_way(
    choice: PackageChoice,
    theirs: &Program,
    mine: Option<&Program>,
    manager: Option<Manager>,
    source: &HostName,
) -> Way {
    let package = theirs.package.clone().map(|(name, version)| Package { name, version });
    let other_way = trs!("set `packages: copy`, or install it by hand and set `packages: preinstalled`");
    match (choice, package, manager) {
        (PackageChoice::Preinstalled, ..) => {
            let has = mine
                .map_or_else(|| trs!("it is missing").to_owned(), |m| tr!("it is `{version}`", version = m.version));
            Way::Not(
                tr!("{name} must be preinstalled, but {has}", name = theirs.name, has),
                tr!("install `{version}`, or change `packages` in the cluster file", version = theirs.version),
            )
        }
        (PackageChoice::Copy, ..) | (PackageChoice::Auto, None, _) => Way::Copy,
        (_, None, _) => Way::Not(
            tr!(
                "{name} does not come from a package on {source}, so the package version is unknown",
                name = theirs.name,
                source
            ),
            other_way.into(),
        ),
        (_, Some(package), Some(manager)) => Way::Install(manager, package),
        (_, Some(_), None) => {
            let needed = if theirs.is_rpm { "dnf, yum" } else { "apt-get" };
            Way::Not(
                tr!("no package manager found for the packages of {source} ({needed})", source, needed),
                other_way.into(),
            )
        }
    }
}

async fn find_programs(cx: &Ctx, host: &HostName) -> Result<Programs> {
    Ok(cx.on(host).programs(&[&BINARIES[..], &HELPERS].concat()).await?)
}

impl Installed {
    fn lacking(&self) -> String {
        let wrong = self.wrong.iter().map(|(p, _)| match self.mine.get(&p.name) {
            Some(mine) => tr!(
                "{name} is `{version}`, expected `{wanted}`",
                name = p.name,
                version = mine.version,
                wanted = p.version
            ),
            None => format!("{} (`{}`)", p.name, p.version),
        });
        let settings = self.settings.iter().map(|_| DOCKER_CONFIG.to_owned());
        let idle = self.idle.then(|| trs!("kubelet is running or enabled, but its files are missing").to_owned());
        let loose = self.loose.copies.iter().map(|copy| copy.to_path.display().to_string());
        join(wrong.chain(loose).chain(settings).chain(idle))
    }

    fn blockers(&self, node: &Node) -> Vec<Finding> {
        let not = self.wrong.iter().filter_map(|(_, way)| match way {
            Way::Not(what, fix) => Some((what, fix)),
            _ => None,
        });
        let why = trs!("a new master must run the same versions as the others");
        let not: BTreeMap<_, _> = not.collect();
        let not = not.into_iter().map(|(what, fix)| Finding::block(Some(&node.name), what, why, fix));
        not.chain(self.loose.blockers.clone()).collect()
    }

    fn notes(&self, source: &HostName) -> Vec<String> {
        let how = |(p, way): &(Program, Way)| match way {
            Way::Install(manager, package) => tr!(
                "{name}: install {package} {version} with {manager}",
                name = p.name,
                package = package.name,
                version = package.version,
                manager = manager.word()
            ),
            Way::Copy => {
                tr!("{name}: copy {path} from {source}", name = p.name, path = p.path.display(), source)
            }
            Way::Not(why, _) => format!("{}: {why}", p.name),
        };
        let mut notes: Vec<_> = self.wrong.iter().map(how).collect();
        if !notes.is_empty() {
            notes.push(
                trs!("to install them another way, set `packages` to `repository`, `copy` or `preinstalled`").into(),
            );
        }
        notes
    }
}

/// The units of the runtimes and their drop-ins, each with the same path twice.
async fn runtime_units(cx: &Ctx) -> Result<Vec<(PathBuf, PathBuf)>> {
    let mut paths = Vec::new();
    for unit in UNITS {
        paths.extend(UNIT_DIRS.map(|dir| Path::new(dir).join(unit)));
        paths.extend(drop_ins(&cx.remote, &cx.source().name, &Path::new(UNIT_DIRS[0]).join(unit)).await?);
    }
    Ok(paths.into_iter().map(|path| (path.clone(), path)).collect())
}

/// Copy actions for the files that are missing or different on the new master. With a runtime, its helpers and units are
/// copied too.
async fn find_copies(cx: &Ctx, node: &Node, seen: &Installed) -> Result<Vec<CopyFile>> {
    let copied: Vec<_> = seen.wrong.iter().filter(|(_, way)| *way == Way::Copy).map(|(p, _)| p).collect();
    // Links on the source master are resolved.
    let both = |p: &Program| (p.real.clone(), p.path.clone());
    let mut paths: Vec<_> = copied.iter().map(|p| both(p)).collect();
    if copied.iter().any(|p| matches!(p.name.as_str(), "dockerd" | "containerd" | "crio")) {
        let helpers = HELPERS.iter().filter(|name| seen.mine.get(name).is_none());
        paths.extend(helpers.filter_map(|name| seen.theirs.get(name)).map(both));
        paths.extend(runtime_units(cx).await?);
    }
    Ok([programs::copies(cx, &ABOUT, node, paths).await?, seen.loose.copies.clone()].concat())
}

/// kubelet and the runtime of the source master, if their units start them from outside of the search path.
async fn find_loose(cx: &Ctx, node: &Node, theirs: &Programs) -> Result<programs::Lacking> {
    let source = &cx.source().name;
    let kube = &cx.layout(source).kube;
    if !kube.has_kubelet {
        return Ok(programs::Lacking::default());
    }
    let runtime = units::runtime(cx).await?;
    let program = match runtime.as_str() {
        "docker" => processes::Program::Dockerd,
        "containerd" => processes::Program::Containerd,
        _ => processes::Program::Crio,
    };
    let mut loose = Vec::new();
    let mut further = Vec::new();
    for (program, name) in [(processes::Program::Kubelet, kube.kubelet_unit()), (program, runtime)] {
        let started =
            inputs::on_source(cx, program).and_then(programs::executable).filter(|path| path.ends_with(program.name()));
        let is_started = |found: &Program| started.is_none_or(|path| [&found.path, &found.real].contains(&path));
        if theirs.get(program.name()).is_some_and(|found| !found.version.is_empty() && is_started(found)) {
            continue;
        }
        let unit = read_unit(&cx.remote, source, program, &name).await?;
        let Some((path, unit)) = unit.and_then(|unit| Some((programs::executable(&unit)?.clone(), unit))) else {
            return fail(tr!(
                "{source}: {needed} is missing or reports no version; repair it, then run again",
                source,
                needed = program.name()
            ));
        };
        if program == processes::Program::Kubelet {
            further.extend(
                CLIENTS
                    .iter()
                    .filter(|name| theirs.get(name).is_none())
                    .map(|name| (path.with_file_name(name), path.with_file_name(name))),
            );
        } else {
            let beside = HELPERS.iter().chain(&["runc", "containerd"]).map(|helper| path.with_file_name(helper));
            further.extend(beside.map(|helper| (helper.clone(), helper)));
            further.extend(runtime_units(cx).await?);
        }
        loose.push(unit);
    }
    let mut lacking = programs::of_units(cx, &ABOUT, node, &loose).await?;
    further.retain(|(path, _)| lacking.copies.iter().all(|copy| copy.to_path != *path));
    lacking.copies.extend(programs::copies(cx, &ABOUT, node, further).await?);
    Ok(lacking)
}

impl StepOn<Node> for Packages {
    const ABOUT: &'static About = &ABOUT;
    type State = Installed;

    async fn read(&self, cx: &Ctx, node: &Node) -> Result<Installed> {
        let source = &cx.source().name;
        let (theirs, mine) = tokio::try_join!(find_programs(cx, source), find_programs(cx, &node.name))?;
        let loose = find_loose(cx, node, &theirs).await?;
        let way = |t: &Program| choose_way(cx.cluster.packages, t, mine.get(&t.name), mine.manager_for(t), source);
        let expected = BINARIES.iter().filter_map(|name| theirs.get(name));
        let wrong = expected.filter(|t| mine.get(&t.name).is_none_or(|m| m.version != t.version));
        let wrong = wrong.map(|t| (t.clone(), way(t))).collect();
        let path = Path::new(DOCKER_CONFIG);
        let settings = match cx.on(source).text(path).await? {
            Some(text) => {
                let now = cx.on(&node.name).text(path).await?;
                (now.as_ref() != Some(&text)).then_some(DockerSettings { text, now })
            }
            None => None,
        };
        let idle = host_checks::is_idle(cx, node).await?;
        Ok(Installed { theirs, mine, wrong, loose, settings, idle })
    }

    async fn blockers_at_start(&self, cx: &Ctx, node: &Node) -> Result<Vec<Finding>> {
        match self.probe(cx, node, &self.read(cx, node).await?) {
            Probe::Blocked(findings) => Ok(findings),
            Probe::Todo(_) => self.safety_check(cx, node).await,
            Probe::Done(_) => Ok(Vec::new()),
        }
    }

    fn probe(&self, _: &Ctx, node: &Node, seen: &Installed) -> Probe {
        let lacking = seen.lacking();
        let blockers = seen.blockers(node);
        if !blockers.is_empty() {
            return Probe::Blocked(blockers);
        }
        if !lacking.is_empty() {
            return Probe::Todo(tr!("missing or different: {lacking}", lacking));
        }
        Probe::Done(tr!(
            "the binaries have the same versions as on the existing masters: {names}",
            names = join(BINARIES.iter().filter(|name| seen.theirs.get(name).is_some()))
        ))
    }

    async fn safety_check(&self, cx: &Ctx, node: &Node) -> Result<Vec<Finding>> {
        host_checks::check_ready(cx, node, host_checks::is_idle(cx, node).await?).await
    }

    async fn preview(&self, cx: &Ctx, node: &Node, seen: Installed, plan: &mut Plan) -> Result<()> {
        let host = &node.name;
        let source = &cx.source().name;
        plan.view.notes = seen.notes(source);
        let mut installs = BTreeMap::<Manager, BTreeSet<Package>>::new();
        let mut brings_kubelet = false;
        for (program, way) in &seen.wrong {
            if let Way::Install(manager, package) = way {
                installs.entry(*manager).or_default().insert(package.clone());
                brings_kubelet |= program.name == KUBELET;
            }
        }
        for (manager, packages) in installs {
            let there = |name: &str| seen.mine.found.iter().any(|p| p.package.as_ref().is_some_and(|(n, _)| n == name));
            let (old, new): (Vec<_>, Vec<_>) = packages.iter().map(|p| p.name.clone()).partition(|n| there(n));
            if !old.is_empty() {
                plan.note(tr!(
                    "{old}: a different version is currently installed, and a rollback will not restore it",
                    old = join(old)
                ));
            }
            plan.run(host, Do::InstallPackages { manager, packages: packages.into_iter().collect() });
            if !new.is_empty() {
                plan.undo_run(host, Do::RemovePackages { manager, packages: new });
            }
        }
        if seen.idle || brings_kubelet {
            // The package may contain no unit.
            plan.run(host, Do::StopUnit { unit: KUBELET.into() });
            plan.note(trs!("kubelet stays stopped until its files are complete"));
        }
        let copies = find_copies(cx, node, &seen).await?;
        let missing =
            Missing::among(cx, node, copies.iter().filter_map(|copy| Some(copy.to_path.parent()?.into())).collect())
                .await?;
        missing.make(plan, host);
        for copy in copies {
            plan.undo_run(host, cx.restore(&ABOUT, &copy.to_path));
            plan.add(copy);
        }
        missing.remove(plan, host);
        if let Some(DockerSettings { text, now }) = seen.settings {
            let path = Path::new(DOCKER_CONFIG);
            let dir = PathBuf::from("/etc/docker");
            let state = cx.on(source).stat(path).await?;
            let no_dir = cx.on(host).stat(&dir).await?.kind == FileKind::Absent;
            if no_dir {
                plan.run(host, Do::MakeDir { path: dir.clone(), mode: 0o755, owner: state.owner() });
            }
            let edit = cx.write_like(&ABOUT, host, state, Content::Text(text.clone()));
            plan.write(edit.derived_from(source, path, &text).with_whole_diff(now, text));
            if no_dir {
                plan.undo_run(host, Do::RemoveEmptyDir { path: dir });
            }
            plan.note(trs!("docker reads the new settings when a later step starts it"));
        }
        plan.run(host, Do::DaemonReload);
        Ok(())
    }

    async fn verify(&self, cx: &Ctx, node: &Node, seen: Installed, _: String) -> Result<Vec<String>> {
        if host_checks::is_running(cx, node).await? {
            return fail(tr!(
                "{name}: kubelet is running; run `systemctl disable --now kubelet` on {name}, then run again",
                name = node.name
            ));
        }
        let results = BINARIES.iter().filter_map(|name| seen.mine.get(name));
        Ok(results
            .map(|p| tr!("{name}: {version}, as on the existing masters", name = p.name, version = p.version))
            .collect())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn program(package: Option<&str>) -> Program {
        Program {
            name: "kubelet".into(),
            path: "/usr/bin/kubelet".into(),
            real: "/opt/kubelet".into(),
            version: "Kubernetes v1.20.2".into(),
            package: package.map(|p| (p.to_owned(), "1.20.2-0".to_owned())),
            is_rpm: true,
        }
    }

    #[test]
    fn the_way_follows_the_choice_and_what_the_existing_ones_have() {
        let source = HostName::new("m1");
        let decided = |choice, package, manager| choose_way(choice, &program(package), None, manager, &source);
        let package = || Package { name: "kubelet".into(), version: "1.20.2-0".into() };
        let dnf = Some(Manager::Dnf);
        assert_eq!(decided(PackageChoice::Auto, None, dnf), Way::Copy);
        assert_eq!(decided(PackageChoice::Auto, Some("kubelet"), dnf), Way::Install(Manager::Dnf, package()));
        assert_eq!(decided(PackageChoice::Copy, Some("kubelet"), dnf), Way::Copy);
        for (choice, name, manager) in [
            (PackageChoice::Preinstalled, Some("kubelet"), dnf),
            (PackageChoice::Repository, None, dnf),
            (PackageChoice::Auto, Some("kubelet"), None),
        ] {
            assert!(matches!(decided(choice, name, manager), Way::Not(..)), "{choice:?}");
        }
    }
}

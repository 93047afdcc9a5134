//! Simulates reboots and upgrades. The repository offers one newer patch release and the next minor version.

use std::{
    fmt::Write as _,
    path::{Path, PathBuf},
    time::Duration,
};

use serde_json::Value;

use super::Done;
use crate::{
    cluster::HostName,
    practice::{
        clock::epoch_ms,
        files::Entry,
        host::{Host, Power},
        kube::{calico::Agent, layout::version_of},
        units,
        world::World,
    },
    remote::{
        etcd::Version,
        op::{BootQuestion, Owner, Shutdown, Stage, UpgradeLook, UpgradeOp},
    },
};

const GOES_DOWN: Duration = Duration::from_secs(2);
const COMES_BACK: Duration = Duration::from_secs(12);

/// Switches off the hosts that are rebooting, and on again.
pub fn settle(world: &mut World) {
    let now = world.clock.now();
    for (name, began) in world.rebooting.clone() {
        let Some(host) = world.hosts.get(&name) else { continue };
        if host.power == Power::Up && now >= began + GOES_DOWN {
            let agents = world.kube.stores.values_mut().flat_map(|store| store.agents.values_mut());
            agents.filter(|agent| agent.host == name).for_each(Agent::stop);
            world.power(&name, Power::Down);
        } else if host.power == Power::Down && now >= began + COMES_BACK && !host.is_destroyed {
            world.rebooting.remove(&name);
            world.power(&name, Power::Up);
        }
    }
}

fn write(host: &mut Host, path: &Path, text: String, mode: u32) -> Result<(), Done> {
    let failed = |why: &str| Done::failed(1, format!("{}: {why}\n", path.display()));
    host.files.make_dirs(path.parent().unwrap_or(path), 0o700).map_err(|error| failed(error.words()))?;
    host.files.put(path, text.into(), mode, Owner::root()).map_err(|error| failed(error.words()))
}

pub fn boot(host: &Host, question: &BootQuestion) -> Done {
    let mut out = format!("boot={}\n", host.clock.boots);
    out.extend(host.files.text(Shutdown::RECORD).map(|record| format!("record={record}")));
    for unit in &question.units {
        if host.units.get(unit).is_some_and(|state| state.is_active()) && !units::enabled(host, unit) {
            let _ = writeln!(out, "disabled={unit}");
        }
    }
    let fstab = host.files.text("/etc/fstab").filter(|_| !question.units.is_empty()).unwrap_or_default();
    for words in fstab.lines().map(|line| line.split_whitespace().collect::<Vec<_>>()) {
        if let [source, _, "swap", ..] = words[..]
            && !source.starts_with('#')
        {
            let _ = writeln!(out, "swap={source}");
        }
    }
    Done::out(out + "end=1\n")
}

pub fn reboot(world: &mut World, name: &HostName, Shutdown { round, .. }: &Shutdown) -> Result<(), Done> {
    let now = world.clock.now();
    let Some(host) = world.hosts.get_mut(name) else { return Ok(()) };
    let (this_round, this_boot) = (format!("{round} "), format!("{round} {} ", host.clock.boots));
    if host
        .files
        .text(Shutdown::RECORD)
        .is_some_and(|last| last.starts_with(&this_round) && !last.starts_with(&this_boot))
    {
        return Ok(());
    }
    write(host, Shutdown::RECORD.as_ref(), format!("{this_boot}{}\n", host.epoch_ms() / 1000), 0o600)?;
    world.rebooting.entry(name.clone()).or_insert(now);
    Ok(())
}

/// The simulated hosts have no programs to patch, so only `false` has an effect.
pub fn run_command(command: &str) -> Done {
    if command == "false" {
        Done::failed(1, "")
    } else {
        Done::failed(0, "A practice cluster does not run this command.\n")
    }
}

fn versions(world: &World, host: &Host, pids: &[u32]) -> Done {
    let mut out = String::new();
    for pid in pids {
        let unit = host.units.values().find(|unit| unit.pid == *pid && unit.is_active());
        let process = world.kube.processes.iter().find(|one| one.host == host.name && one.pid == *pid);
        let binary = unit.map_or("/usr/local/bin/program", |unit| unit.program());
        let etcd = world.etcd.processes.iter().find(|one| one.host == host.name && one.pid == *pid);
        let version = match (etcd, binary.rsplit('/').next()) {
            (Some(etcd), _) => Some(etcd.version.to_string()),
            (_, Some("kubelet")) => world.kube.kubelets.get(&host.name).map(|kubelet| kubelet.version.clone()),
            _ => process.map(|process| process.version.clone()).or_else(|| version_of(&host.files, binary.as_ref())),
        };
        let _ = writeln!(out, "process={pid} {} {binary}", version.unwrap_or_default());
    }
    Done::out(out + "format=deb\n")
}

/// The version of etcd that the simulated kubeadm chooses.
fn etcd_of_kubeadm(world: &World, kubernetes: Version) -> Version {
    let running = world.etcd.processes.iter().map(|process| process.version).max().unwrap_or(Version(3, 6, 15));
    if kubernetes.1 >= 37 { Version(3, 7, 5) } else { running }
}

pub fn look(world: &World, host: &Host, look: &UpgradeLook) -> Done {
    let installed = host.program("kubeadm").and_then(|path| Version::parse(&version_of(&host.files, &path)?));
    match look {
        UpgradeLook::Versions { pids } => versions(world, host, pids),
        UpgradeLook::Offered { minors } => {
            let offered = minors
                .iter()
                .filter(|_| installed.is_some())
                .flat_map(|minor| [3, 4].map(|patch| format!("1.{minor}.{patch}-1.1\n")));
            Done::out(offered.collect::<String>())
        }
        UpgradeLook::Kubeadm { stage, is_exact: true, .. }
            if installed != Some(stage.version) && !host.files.is_program(&stage.bin().join("kubeadm")) =>
        {
            Done::not_there()
        }
        // Its defaults are the same in all versions.
        UpgradeLook::Kubeadm { manifest: Some(_), .. } => Done::out("kind: Pod\n"),
        UpgradeLook::Kubeadm { stage, .. } => {
            Done::out(format!("registry.k8s.io/etcd:{}-0\n", etcd_of_kubeadm(world, stage.version)))
        }
        UpgradeLook::Trial { image: None, program, .. } if !host.files.is_program(program) => Done::out("exit 127\n"),
        UpgradeLook::Trial { arguments, .. } => {
            match String::from_utf8_lossy(arguments.expose()).lines().find(|word| word.starts_with(REMOVED_FLAG)) {
                Some(_) => Done::out(format!("exit 1\nError: unknown flag: {REMOVED_FLAG}\n")),
                None => Done::out("exit 0\n"),
            }
        }
    }
}

/// Each new version of the simulator lacks this flag.
const REMOVED_FLAG: &str = "--enable-logs-handler";

fn install(host: &mut Host, stage: Stage, target: &Path) -> Result<(), Done> {
    let name = target.file_name().unwrap_or_default();
    let old = version_of(&host.files, target).and_then(|version| Version::parse(&version));
    let [new, current] = [&stage.bin().join(name), target].map(|path| host.files.entry(path).cloned());
    let new = new.ok_or_else(|| Done::failed(1, format!("{} has no {}\n", stage.dir().display(), name.display())))?;
    if let Some((version, current)) = old.zip(current) {
        host.files.lay(&Stage { version, ..stage }.bin().join(name), current);
    }
    host.files.lay(target, Entry { mtime: host.files.now, ..new });
    Ok(())
}

fn upload_config(world: &mut World, text: &str) {
    const PATH: &str = "/api/v1/namespaces/kube-system/configmaps/kubeadm-config";
    let Some(settings) = text.split("---\n").nth(1) else { return };
    for store in world.kube.stores.values_mut() {
        let Some(mut map) = store.objects.get(PATH).map(|object| object.value.clone()) else { continue };
        map["data"]["ClusterConfiguration"] = Value::from(settings);
        store.put(PATH, map, epoch_ms() / 1000, "");
    }
}

pub fn run(world: &mut World, name: &HostName, op: &UpgradeOp) -> Result<(), Done> {
    let Some(host) = world.hosts.get_mut(name) else { return Ok(()) };
    match op {
        UpgradeOp::Fetch { stage, programs } => {
            for program in programs {
                let text = format!("\u{7f}ELF, for practice: {program}\nversion: v{}\n", stage.version);
                write(host, &stage.bin().join(program), text, 0o755)?;
            }
        }
        UpgradeOp::Import { image, .. } => drop(world.kube.missing_images.remove(&(name.clone(), image.clone()))),
        UpgradeOp::Install { stage, target, tools } => {
            install(host, *stage, target)?;
            let tools: Vec<PathBuf> = tools
                .iter()
                .filter(|tool| host.files.is_program(&stage.bin().join(tool)))
                .filter_map(|tool| host.program(tool))
                .collect();
            for tool in tools {
                install(host, *stage, &tool)?;
            }
        }
        UpgradeOp::UploadConfig { config, .. } => {
            let text = host.files.text(config).unwrap_or_default();
            let _ = host.files.remove(config);
            upload_config(world, &text);
        }
    }
    Ok(())
}

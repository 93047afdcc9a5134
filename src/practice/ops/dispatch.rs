//! Finds the simulation of an operation.

use std::time::Duration;

use super::{
    Done, balancer, check_depth, components, container, databases, files, firewall, history, holders, lock, look,
    node_setup, package, pods, restore, test_start, timer, tree, upkeep, users,
};
use crate::{
    cluster::HostName,
    practice::host::Redirect,
    practice::{balancers, etcd::tools, kube, units, world::World},
    remote::{Do, Look, Op, Put, op::UnitVerb, script},
};

/// Whether an operation reads standard input.
pub const fn takes_input(op: &Op) -> bool {
    matches!(op, Op::Put(Put::ReceiveFile { .. } | Put::UnpackTree { .. }))
}

/// Runs an operation that takes no time. `input` is the standard input, if the operation [reads it](takes_input).
///
/// [`crate::practice::Practice`] runs operations that take time, such as a TLS test, a followed journal or a snapshot.
pub fn run(world: &mut World, name: &HostName, op: &Op, input: &[u8]) -> Done {
    let Some(host) = world.hosts.get_mut(name) else {
        return Done::failed(255, format!("{name}: no such host in this practice cluster\n"));
    };
    host.files.now = host.clock.now();
    let changes = host.files.changes;
    let done = match op {
        Op::Look(op) => run_look(world, name, op),
        Op::Do(op) => run_do(world, name, op),
        Op::Put(op) => run_put(world, name, op, input),
    };
    if let Some(host) = world.hosts.get_mut(name).filter(|host| host.files.changes != changes) {
        host.clock.wrote_at = world.clock.now();
    }
    done.unwrap_or_else(|failure| failure)
}

fn run_look(world: &World, name: &HostName, op: &Look) -> Result<Done, Done> {
    let Some(host) = world.hosts.get(name) else { return Ok(Done::default()) };
    Ok(match op {
        Look::Facts { ports, space, programs } => look::facts(world, host, ports, space, programs),
        Look::History => history::list(host),
        Look::ReadFile { path } if path.starts_with(script::history::DIR) => history::read(host, path),
        Look::ReadFile { path } | Look::ReadSecret { path } => look::read(host, path),
        Look::Stat { paths } => look::stat(host, paths),
        Look::StatSmall { paths, trees } => look::stat_small(host, paths, trees),
        Look::ListTree { dir } => look::list_tree(host, dir),
        Look::ListDir { dir } => look::list_dir(host, dir),
        Look::ListEntries { dir, except } => tree::list(host, dir, except),
        Look::FindMentions { roots, except, words } => tree::mentions(&host.files, roots, except, words),
        Look::PackTree { path, except } => tree::pack(host, path, except),
        Look::UnitState { unit } => Done::out(units::show(host, unit)),
        Look::UnitLog { unit, lines } => look::journal(host, unit, *lines),
        Look::PortsMissing { ports } => firewall::missing(host, ports),
        Look::Redirects => firewall::redirects(host),
        Look::PacketFilter => firewall::packet_filter(host),
        Look::Resources { pids } => components::resources(pids),
        Look::FirewallRules => firewall::rules(host),
        Look::FindPrograms { programs } => package::find(world, host, programs),
        Look::KubeadmAddon { name, .. } => kube::kubeadm::addon(host, name),
        // The simulated hosts have no pod network, no counters, and no kubeadm with a dry run.
        Look::PodTraffic { .. } | Look::Drops | Look::DiskUsage { .. } => Done::out(""),
        Look::KubeadmManifest { .. } => Done::not_there(),
        Look::TestStart(test) => test_start::run(world, host, test),
        Look::Boot(question) => upkeep::boot(host, question),
        Look::Upgrade(look) => upkeep::look(world, host, look),
        Look::KubeadmPhases => kube::kubeadm::phases(host),
        Look::NodeSetup { runtime, images } => node_setup::read(world, host, runtime, images),
        Look::EtcdVersion { bin } => look::etcd_version(host, bin),
        Look::SnapshotStatus { bin, path } => tools::snapshot_status(host, bin, path)?,
        Look::Components { programs } => components::list(world, name, programs),
        Look::Holders { files } => holders::list(world, host, files),
        Look::Accounts { keys } => users::look_up(host, keys),
        Look::Owners { paths, trees, except } => users::owners(host, paths, trees, except),
        Look::Homes => look::homes(host),
        Look::ContainerState { container, file } => container::state(world, host, container, file)?,
        Look::ContainerEnv { container, variable } => pods::env(world, name, container, variable),
        Look::ContainerLog { container, lines } => container::log(world, host, container, *lines)?,
        Look::PodLog { container, also_running } => pods::log(world, host, container, *also_running),
        Look::Addresses => balancer::addresses(world, host),
        Look::Resolve { name } => look::resolve(host, name),
        Look::Several { looks, mark } => {
            let run = |look| run_look(world, name, look).unwrap_or_else(|failure| failure);
            let marked = |done: Done| [done.stdout, format!("\n{mark} {}\n", done.status).into()].concat();
            Done::out(looks.iter().flat_map(|look| marked(run(look))).collect::<Vec<_>>())
        }
        // The simulated database is in memory. A scenario can put the lines that a search would find into its file.
        Look::StoredHosts { database } => look::read(host, database),
        Look::StoredMember { data, .. } => look::stored_member(host, data),
        Look::Proxies => kube::proxy::list(world, host),
        Look::Idle | Look::BalancerComplaints { .. } => Done::default(),
        Look::FindDatabases { data, backups, named } => databases::find(world, host, data, backups, named),
        Look::ReadParts { path, parts } => databases::read_parts(world, host, path, parts),
        Look::FollowLog { .. } | Look::FollowPods { .. } => not_simulated(&op.summary()),
    })
}

fn run_do(world: &mut World, name: &HostName, op: &Do) -> Result<Done, Done> {
    let Some(host) = world.hosts.get_mut(name) else { return Ok(Done::default()) };
    match op {
        Do::MakeDir { path, mode, owner } => files::make_dir(host, path, *mode, owner)?,
        Do::RemoveFiles { paths } => files::remove(host, paths)?,
        Do::RemoveTree { path } => files::remove_tree(host, path)?,
        Do::RemoveEmptyDir { path } => files::remove_empty_dir(host, path)?,
        Do::Link { path, target } => files::link(host, path, target)?,
        Do::SetAside { dir, to } => files::set_aside(host, dir, to)?,
        Do::MoveToBackup { path, backup } => files::move_to_backup(host, path, backup)?,
        Do::RestoreFile { path, backup } => files::restore(host, path, backup)?,
        Do::BackupTrees { from, except, to } => files::backup(host, from, except, to)?,
        Do::PlaceTree { path, kept } => tree::place(&mut host.files, path, kept)?,
        Do::RestoreTree { path, kept } => return tree::restore(&mut host.files, path, kept),
        Do::Systemctl { verb, unit } => {
            let (status, stderr) = units::systemctl(world, name, *verb, unit);
            return Ok(Done { status, stderr, ..Done::default() });
        }
        Do::StopUnit { unit } => {
            for verb in [UnitVerb::Stop, UnitVerb::Disable, UnitVerb::ResetFailed] {
                units::systemctl(world, name, verb, unit);
            }
        }
        Do::DaemonReload => units::daemon_reload(host),
        Do::SetHostname { name } => users::set_hostname(host, name)?,
        Do::AddUser { name, home } => users::add_user(host, name, home)?,
        Do::RemoveUser { name } => users::remove_user(host, name)?,
        Do::AddGroup { name } => users::set_group(host, name, true)?,
        Do::RemoveGroup { name } => users::set_group(host, name, false)?,
        Do::FirewallOff(parts) => firewall::off(world, name, *parts)?,
        Do::FirewallOn(parts) => firewall::on(world, name, *parts)?,
        Do::AddRules { rules } => firewall::set_rules(host, rules, true)?,
        Do::RemoveRules { rules } => firewall::set_rules(host, rules, false)?,
        Do::OpenPorts { ports } => firewall::set_ports(host, ports, true),
        Do::ClosePorts { ports } => firewall::set_ports(host, ports, false),
        Do::InstallPackages { manager, packages } => return package::install(world, name, *manager, packages),
        Do::RemovePackages { manager, packages } => return package::remove(world, name, *manager, packages),
        Do::SnapshotTrial { bin, path, scratch } => {
            check_depth(&[scratch])?;
            return tools::snapshot_trial(host, bin, path, scratch);
        }
        Do::EndContainer { container } => holders::end(world, name, container),
        Do::RestartProcess { unit, pid, start, .. } => components::restart(world, name, unit.as_deref(), *pid, *start),
        &Do::Redirect { old, new, port, is_on } => firewall::set_redirect(host, Redirect { old, new, port }, is_on),
        Do::RestartContainer { container } => container::restart(world, name, container)?,
        Do::UnparkManifest { manifest } => container::unpark(host, manifest)?,
        Do::StopPods => pods::stop_all(world, name),
        Do::PullImage { image, .. } => node_setup::pull(world, name, image)?,
        Do::RemoveImage { image, .. } => node_setup::remove(world, name, image),
        Do::KubeadmJoin { phase, config } => return kube::kubeadm::join(world, name, *phase, config),
        Do::StartBalancer { balancer } => balancer::start(world, name, balancer)?,
        Do::StopBalancer { balancer, .. } => balancer::stop(world, name, balancer)?,
        Do::PauseServer { balancer, server, .. } => balancers::load(world, name, balancer.program, Some(server)),
        Do::ResumeServer { balancer } => balancers::load(world, name, balancer.program, None),
        Do::RestoreBalancerFile { path, backup, balancer } => {
            balancer::restore(world, name, path, backup, balancer.as_ref())?;
        }
        Do::SetSysctl { .. } => {}
        Do::Reboot { shutdown } => upkeep::reboot(world, name, shutdown)?,
        Do::RunCommand { command } => return Ok(upkeep::run_command(command)),
        Do::Upgrade { part } => upkeep::run(world, name, part)?,
        Do::Timer { verb, timer } => timer::run(world, name, *verb, timer)?,
        Do::SetNonlocalBind { is_ipv6, is_on } => balancer::set_nonlocal_bind(host, *is_ipv6, *is_on),
        Do::AcquireLock { holder, lease, over } => return lock::acquire(host, holder, *lease, over.as_ref()),
        Do::RenewLock { holder, lease } => return lock::acquire(host, holder, *lease, None),
        Do::ReleaseLock { run } => lock::release(host, run),
        Do::Restore { part } => restore::run(world, name, part)?,
        Do::SnapshotSave { .. } | Do::TlsTestEtcd { .. } | Do::RestartPod { .. } => {
            return Ok(not_simulated(&op.summary()));
        }
    }
    Ok(Done::default())
}

fn run_put(world: &mut World, name: &HostName, op: &Put, input: &[u8]) -> Result<Done, Done> {
    let Some(host) = world.hosts.get_mut(name) else { return Ok(Done::default()) };
    match op {
        Put::WriteFile { path, content, mode, owner, backup } => {
            files::write(host, path, content.bytes(), *mode, owner, &content.sha256(), backup.as_deref())?;
        }
        Put::WriteFiles { files } => {
            for file in files {
                files::write(
                    host,
                    &file.path,
                    file.content.bytes(),
                    file.mode,
                    &file.owner,
                    &file.content.sha256(),
                    Some(&file.backup),
                )?;
            }
        }
        Put::ReceiveFile { path, mode, owner, sha256, backup } => {
            files::write(host, path, input, *mode, owner, sha256, backup.as_deref())?;
        }
        Put::ReloadNginx { path, content, mode, owner, backup, .. } => {
            files::write(host, path, content.bytes(), *mode, owner, &content.sha256(), Some(backup))?;
            if let Some(container) = world.kube.containers.get_mut(name) {
                container.seen = content.bytes().to_vec().into();
            }
            kube::docker::reload(world, name);
        }
        Put::ReloadBalancer { balancer, path, content, mode, owner, backup, .. } => {
            let before = host.files.entry(path).cloned();
            files::write(host, path, content.bytes(), *mode, owner, &content.sha256(), Some(backup))?;
            balancer::reload(world, name, balancer, path, before)?;
        }
        Put::KeepHistory { name, offset, content } => history::keep(host, name, *offset, content)?,
        Put::UnpackTree { path } => tree::unpack(host, path, input)?,
        Put::TestNginx { container, file, content } => {
            return container::nginx_test(world, name, container, file, content);
        }
    }
    Ok(Done::default())
}

/// Time until an operation takes effect, in simulated time.
pub fn takes(op: &Op) -> Duration {
    match op {
        Op::Do(Do::InstallPackages { packages, .. }) => {
            kube::packages::INSTALL * u32::try_from(packages.len()).unwrap_or(1)
        }
        Op::Do(Do::RestartContainer { .. }) => kube::docker::RESTART,
        Op::Put(Put::TestNginx { .. }) => kube::docker::TEST,
        _ => Duration::ZERO,
    }
}

/// Error for an operation that [`run`] lacks. It says so, because the host is not at fault.
fn not_simulated(what: &str) -> Done {
    Done::failed(127, format!("{what}: the practice cluster does not know this operation\n"))
}

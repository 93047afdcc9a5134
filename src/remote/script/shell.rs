//! Renders operations as POSIX shell scripts, with all quoting in one place. The scripts need GNU's tools.
//! `/bin/sh -c` runs them as root in a clean environment, and the preview shows them. Exit status 44 means "not
//! found" where an operation says so.

use std::path::{Path, PathBuf};

use super::{
    accounts, balancer, container, databases, etcd_version, facts, files, firewall, holders, kubeadm, lock, node_setup,
    package, pod_log, processes, proxy, script, snapshot, stat, stored_hosts, tree, unit,
};
use crate::remote::{
    clean,
    etcd::wal,
    op::{Do, JoinPhase, Look, Op, Put},
};

/// Exit status of a read operation if the file or object does not exist. The files in `assets/scripts` use the number.
pub const NOT_THERE: u32 = 44;

/// One of several operations: after its output come a line break, the mark and its exit status.
fn marked(look: &Look, mark: &str) -> String {
    format!("(\n{}\n) </dev/null 2>/dev/null\nprintf '\\n%s %s\\n' {} $?\n", look.script(), q(mark))
}

/// Exit status and output of each operation in the output of [`Look::Several`].
pub fn split<'a>(mut output: &'a [u8], mark: &str) -> Vec<(u32, &'a [u8])> {
    let mark = format!("\n{mark} ");
    let mut found = Vec::new();
    while let Some(end) = output.windows(mark.len()).position(|part| part == mark.as_bytes()) {
        let own = &output[..end];
        let after = &output[end + mark.len()..];
        let line = after.iter().position(|byte| *byte == b'\n').unwrap_or(after.len());
        let status = std::str::from_utf8(&after[..line]).ok().and_then(|text| text.parse().ok());
        let Some(status) = status else { break };
        found.push((status, own));
        output = after.get(line + 1..).unwrap_or_default();
    }
    found
}

/// Error about a line of a host's answer.
pub(super) fn bad_line(raw: &str, why: &str) -> String {
    let shown: String = clean::line(raw).chars().take(120).collect();
    tr!(
        "line {shown} cannot be parsed: {why}; run the same command on the host and compare",
        shown = format_args!("{shown:?}"),
        why
    )
}

/// Quotes a word for the shell if necessary.
pub fn q(word: &str) -> String {
    shell_words::quote(word).into_owned()
}

/// Quotes a path for the shell if necessary.
pub fn qp(path: &Path) -> String {
    q(&path.to_string_lossy())
}

pub fn qps(paths: &[PathBuf]) -> String {
    paths.iter().map(|p| qp(p)).collect::<Vec<_>>().join(" ")
}

impl Op {
    /// Shell script for this operation. Contains no secret.
    pub fn script(&self) -> String {
        match self {
            Self::Look(op) => op.script(),
            Self::Do(op) => op.script(),
            Self::Put(op) => op.script(),
        }
    }
}

impl Look {
    pub fn script(&self) -> String {
        match self {
            Self::Facts { ports, space, programs } => facts::script(ports, space, programs),
            Self::ReadFile { path } | Self::ReadSecret { path } => {
                format!("[ -e {p} ] || exit {NOT_THERE}\ncat -- {p}", p = qp(path))
            }
            Self::Stat { paths } => stat::stat(paths),
            Self::StatSmall { paths, trees } => stat::stat_small(paths, trees),
            Self::ListTree { dir } => stat::list_tree(dir),
            Self::ListDir { dir } => format!("[ ! -d {d} ] || ls -1A -- {d}", d = qp(dir)),
            Self::ListEntries { dir, except } => tree::list(dir, except),
            Self::FindMentions { roots, except, words } => tree::mentions(roots, except, words),
            Self::PackTree { path, except } => tree::pack(path, except),
            Self::UnitState { unit } => unit::state(unit),
            Self::UnitLog { unit, lines } => {
                format!("journalctl -u {}.service -n {lines} --no-pager -o short-iso 2>/dev/null", q(unit))
            }
            Self::FollowLog { unit, lines } => {
                script!("follow-log.sh").word("unit", unit).word("lines", lines).render()
            }
            Self::PortsMissing { ports } => firewall::ports_missing(ports),
            Self::Redirects => super::redirect::LIST.into(),
            Self::PacketFilter => super::filter::script(),
            Self::Resources { pids } => super::resources::script(pids),
            Self::FirewallRules => firewall::read_rules(),
            Self::Proxies => proxy::script(),
            Self::FindPrograms { programs } => package::find(programs),
            Self::KubeadmAddon { name, config } => kubeadm::addon_script(name, config),
            Self::KubeadmManifest { program, config } => kubeadm::manifest_script(*program, config),
            Self::TestStart(test) => super::probation::test_start(test),
            Self::Upgrade(look) => look.script(),
            Self::History => super::history::list(),
            Self::Boot(question) => super::boot::read(question),
            Self::PodTraffic { goals } => super::traffic::script(goals),
            Self::Drops => super::traffic::drops_script(),
            Self::DiskUsage { dirs } => super::disk_usage::script(dirs),
            Self::KubeadmPhases => kubeadm::script(),
            Self::NodeSetup { runtime, images } => node_setup::script(runtime, images),
            Self::EtcdVersion { bin } => etcd_version::script(bin),
            Self::SnapshotStatus { bin, path } => {
                script!("snapshot-status.sh").path("bin", bin).path("snapshot", path).render()
            }
            Self::Components { programs } => processes::script(programs),
            Self::Holders { files } => holders::script(files),
            Self::Accounts { keys } => accounts::look_up(keys),
            Self::Owners { paths, trees, except } => accounts::owners(paths, trees, except),
            Self::Homes => r#"getent passwd root "${SUDO_USER:-root}" | cut -d : -f 6 | uniq"#.into(),
            Self::ContainerState { container, file } => container::state(container, file),
            Self::ContainerEnv { container, variable } => container::env(container, variable),
            Self::ContainerLog { container, lines } => format!("docker logs --tail {lines} {} 2>&1", q(container)),
            Self::PodLog { container, also_running } => pod_log::script(container, *also_running),
            Self::FollowPods { components, lines } => container::follow(components, *lines),
            Self::StoredHosts { database } => stored_hosts::script(database),
            Self::StoredMember { data, wal } => wal::script(data, wal.as_deref()),
            Self::FindDatabases { data, backups, named } => databases::find(data, backups, named),
            Self::ReadParts { path, parts } => databases::read_parts(path, parts),
            Self::Addresses => balancer::addresses(),
            Self::BalancerComplaints { balancer } => balancer::complaints(balancer),
            // One line per address and type of socket.
            Self::Resolve { name } => format!("getent ahosts {} | sed -n 's/ *STREAM.*//p'", q(name)),
            Self::Several { looks, mark } => looks.iter().map(|look| marked(look, mark)).collect(),
            Self::Idle => ":".into(),
        }
    }
}

impl Do {
    pub fn script(&self) -> String {
        match self {
            Self::MakeDir { path, mode, owner } => files::make_dir(path, *mode, owner),
            Self::RemoveFiles { paths } => format!("rm -f -- {}", qps(paths)),
            Self::RemoveTree { path } => remove_tree(path),
            Self::RemoveEmptyDir { path } => {
                format!("[ ! -d {p} ] || rmdir --ignore-fail-on-non-empty -- {p}", p = qp(path))
            }
            Self::Link { path, target } => files::link(path, target),
            Self::SetAside { dir, to } => set_aside(dir, to),
            Self::MoveToBackup { path, backup } => move_to_backup(path, backup),
            Self::RestoreFile { path, backup } => files::restore_file(path, backup),
            Self::BackupTrees { from, except, to } => files::backup_trees(from, except, to),
            Self::PlaceTree { path, kept } => tree::place(path, kept),
            Self::RestoreTree { path, kept } => tree::restore(path, kept),
            Self::Systemctl { verb, unit } => format!("systemctl {} {}.service", verb.word(), q(unit)),
            Self::StopUnit { unit } => script!("stop-unit.sh").word("unit", unit).render(),
            Self::DaemonReload => "systemctl daemon-reload".into(),
            Self::SetHostname { name } => format!("hostnamectl set-hostname {}", q(name)),
            Self::AddUser { name, home } => script!("add-user.sh").word("name", name).path("home", home).render(),
            Self::RemoveUser { name } => format!(
                "if grep -q {line} /etc/passwd; then userdel {n}; fi\nif grep -q {line} /etc/group; then groupdel {n}; fi",
                line = q(&format!("^{name}:")),
                n = q(name)
            ),
            Self::AddGroup { name } => accounts::add_group(name),
            Self::RemoveGroup { name } => accounts::remove_group(name),
            Self::FirewallOff(parts) => firewall::turn_off(*parts),
            Self::FirewallOn(parts) => firewall::turn_on(*parts),
            Self::OpenPorts { ports } => firewall::set_ports(ports, true),
            Self::ClosePorts { ports } => firewall::set_ports(ports, false),
            Self::AddRules { rules } => firewall::set_rules(rules, true),
            Self::RemoveRules { rules } => firewall::set_rules(rules, false),
            Self::InstallPackages { manager, packages } => package::install(*manager, packages),
            Self::RemovePackages { manager, packages } => package::remove(*manager, packages),
            Self::SnapshotSave { access, path } => snapshot::save(access, path, snapshot::STALL_LIMIT),
            Self::SnapshotTrial { bin, path, scratch } => super::restore::snapshot_trial(bin, path, scratch),
            Self::TlsTestEtcd { scratch, .. } if !deep_enough(scratch) => refuse(scratch),
            Self::TlsTestEtcd { bin, user, scratch, peer_url, client_url, ca, peer, server } => script!("tls-test.sh")
                .path("bin", bin)
                .word("user", user)
                .path("scratch", scratch)
                .word("peer_url", peer_url)
                .word("client_url", client_url)
                .path("ca", ca)
                .path("peer_cert", &peer.0)
                .path("peer_key", &peer.1)
                .path("server_cert", &server.0)
                .path("server_key", &server.1)
                .render(),
            Self::EndContainer { container } => holders::end(container),
            Self::RestartContainer { container } => format!("docker restart {} >/dev/null", q(container)),
            Self::RestartPod { manifest, program, seconds } => container::restart_pod(manifest, *program, *seconds),
            Self::UnparkManifest { manifest } => container::unpark(manifest),
            Self::Restore { part } => part.script(),
            Self::Timer { verb, timer } => super::probation::timer(*verb, timer),
            Self::Upgrade { part } => part.script(),
            Self::Reboot { shutdown } => super::boot::reboot(shutdown),
            Self::RunCommand { command } => super::boot::run_command(command),
            Self::StopPods => script!("lib/cri.sh", "stop-pods.sh").render(),
            Self::PullImage { runtime, image } => node_setup::pull(runtime, image),
            Self::RemoveImage { runtime, image } => node_setup::remove(runtime, image),
            Self::KubeadmJoin { phase, config } => script!("kubeadm-join.sh")
                .path("config", config)
                .word("dir", JoinPhase::DIR)
                .path("generated", &JoinPhase::generated_list(config.parent().unwrap_or(config)))
                .args(phase.words().split(' '))
                .render(),
            Self::StartBalancer { balancer } => balancer::start(balancer),
            Self::StopBalancer { balancer, addresses, is_pause } => balancer::stop(balancer, addresses, *is_pause),
            Self::PauseServer { balancer, path, server } => balancer::pause_server(balancer, path, server),
            Self::ResumeServer { balancer } => balancer::resume_server(balancer),
            Self::RestoreBalancerFile { path, backup, balancer } => balancer::restore(path, backup, balancer.as_ref()),
            Self::RestartProcess { unit, pid, start, grace, .. } => {
                processes::restart(unit.as_deref(), &pid.to_string(), &start.to_string(), *grace)
            }
            Self::Redirect { old, new, port, is_on } => super::redirect::script(*old, *new, *port, *is_on),
            Self::SetSysctl { setting, is_on } => {
                format!("echo {} > /proc/sys/{}", u8::from(*is_on), setting.name().replace('.', "/"))
            }
            Self::SetNonlocalBind { is_ipv6, is_on } => {
                format!("echo {} > {}", u8::from(*is_on), qp(&balancer::nonlocal_bind(*is_ipv6)))
            }
            Self::AcquireLock { holder, lease, over } => lock::acquire(holder, *lease, over.as_ref()),
            Self::RenewLock { holder, lease } => lock::renew(holder, *lease),
            Self::ReleaseLock { run } => lock::release(run),
        }
    }
}

impl Put {
    pub fn script(&self) -> String {
        match self {
            Self::WriteFile { path, content, mode, owner, backup } => {
                files::write_file(path, *mode, owner, &content.sha256(), backup.as_deref())
            }
            Self::WriteFiles { files } => files::write_files(files),
            Self::ReceiveFile { path, mode, owner, sha256, backup } => {
                files::write_file(path, *mode, owner, sha256, backup.as_deref())
            }
            Self::ReloadNginx { container, path, content, mode, owner, backup } => {
                files::new_file(path, *mode, owner, &content.sha256(), Some(backup))
                    .then(container::nginx_reload(container))
                    .render()
            }
            Self::ReloadBalancer { balancer, path, content, mode, owner, backup, tolerated } => {
                files::new_file(path, *mode, owner, &content.sha256(), Some(backup))
                    .then(balancer::reload_with(balancer, tolerated.as_deref()))
                    .render()
            }
            Self::KeepHistory { name, offset, content } => super::history::keep(name, *offset, content.len()),
            Self::UnpackTree { path } => tree::unpack(path),
            Self::TestNginx { container, file, .. } => container::nginx_test(container, file),
        }
    }
}

/// Whether a path is absolute and has at least two components, such as `/var/lib`, but not `/var`.
pub fn deep_enough(path: &Path) -> bool {
    path.is_absolute()
        && path.components().count() >= 3
        && !path.components().any(|c| matches!(c, std::path::Component::ParentDir))
}

pub fn refuse(path: &Path) -> String {
    format!("echo 'refused: '{} >&2\nexit 1", qp(path))
}

fn remove_tree(path: &Path) -> String {
    if deep_enough(path) { format!("rm -rf --one-file-system -- {}", qp(path)) } else { refuse(path) }
}

fn set_aside(dir: &Path, to: &Path) -> String {
    if !deep_enough(dir) || !deep_enough(to) {
        return refuse(dir);
    }
    script!("lib/sync.sh", "set-aside.sh").path("dir", dir).path("to", to).render()
}

fn move_to_backup(path: &Path, backup: &Path) -> String {
    if !deep_enough(path) || !deep_enough(backup) {
        return refuse(path);
    }
    script!("lib/sync.sh", "move-to-backup.sh")
        .path("path", path)
        .path("backup", backup)
        .optional("backup_dir", backup.parent().map(Path::display))
        .render()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::remote::script::testing::Place;

    #[test]
    fn each_of_several_answers_is_found_to_the_byte() {
        let place = Place::new();
        let files = [("a", "no line break at its end"), ("b", "\nm 7\nm\n\n"), ("c", "")];
        let mut looks: Vec<_> = files.map(|(name, text)| Look::ReadFile { path: place.put(name, text, 0o600) }).into();
        looks.push(Look::ReadFile { path: place.path("missing") });
        let out = place.shell(&Look::Several { looks, mark: "m1".into() }.script()).output().unwrap();
        let found = split(&out.stdout, "m1");
        let expected: Vec<_> =
            files.iter().map(|(_, text)| (0, text.as_bytes())).chain([(NOT_THERE, &b""[..])]).collect();
        assert_eq!(found, expected);
    }
}

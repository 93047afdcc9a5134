//! Renders operations as POSIX shell scripts, with all quoting in one place. The scripts need GNU's tools.
//! `/bin/sh -c` runs them as root in a clean environment, and the preview shows them. Exit status 44 means "not
//! found" where an operation says so.

use std::path::{Path, PathBuf};

use super::{
    accounts, balancer, container, databases, etcd_version, facts, files, firewall, holders, kubeadm, lock, node_setup,
    package, pod_log, processes, proxy, stat, stored_hosts, tree, unit,
};
use crate::remote::{
    clean,
    etcd::wal,
    op::{Do, EtcdctlAccess, Look, Op, Put},
};

/// Exit status of a read operation if the file or object does not exist.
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

/// A script from `assets/scripts` without its comment lines, which sudo would write to the host's log each time.
pub fn without_comments(script: &str) -> String {
    script.split_inclusive('\n').filter(|line| !line.starts_with('#')).collect()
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
            // systemd before 234 (CentOS 7) does not have `short-iso-precise`.
            Self::FollowLog { unit, lines } => format!(
                "o=short-iso-precise\njournalctl -n 0 -o $o </dev/null >/dev/null 2>&1 || o=short-iso\n{}",
                until_closed(&format!("journalctl -u {}.service -n {lines} -f --no-pager -o $o 2>/dev/null", q(unit)))
            ),
            Self::PortsMissing { ports } => firewall::ports_missing(ports),
            Self::FirewallRules => firewall::read_rules(),
            Self::Proxies => proxy::SCRIPT.into(),
            Self::FindPrograms { programs } => package::find(programs),
            Self::KubeadmPhases => kubeadm::script(),
            Self::NodeSetup { runtime, images } => node_setup::script(runtime, images),
            Self::EtcdVersion { bin } => etcd_version::script(bin),
            Self::SnapshotStatus { bin, path } => {
                format!("{}\n\"$tool\" snapshot status {} -w json", snapshot_tool(bin), qp(path))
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
            Self::PlaceTree { path, kept } => tree::swap(path, kept, tree::PLACE),
            Self::RestoreTree { path, kept } => tree::swap(path, kept, tree::RESTORE),
            Self::Systemctl { verb, unit } => format!("systemctl {} {}.service", verb.word(), q(unit)),
            Self::StopUnit { unit } => format!(
                "exec 2>/dev/null\nsystemctl stop {u}.service\nsystemctl disable {u}.service\nsystemctl reset-failed {u}.service\nexit 0",
                u = q(unit)
            ),
            Self::DaemonReload => "systemctl daemon-reload".into(),
            Self::SetHostname { name } => format!("hostnamectl set-hostname {}", q(name)),
            Self::AddUser { name, home } => add_user(name, home),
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
            Self::SnapshotSave { access, path } => format!(
                "set -e\numask 077\nmkdir -p -- {d}\nrm -f -- {p}.part\n{ctl} snapshot save {p} >&2\nchmod 0600 -- {p}\nsync",
                d = path.parent().map(qp).unwrap_or_default(),
                p = qp(path),
                ctl = etcdctl(access),
            ),
            Self::SnapshotTrial { bin, path, scratch } => super::restore::snapshot_trial(bin, path, scratch),
            Self::TlsTestEtcd { .. } => tls_test(self),
            Self::EndContainer { container } => holders::end(container),
            Self::RestartContainer { container } => format!("docker restart {} >/dev/null", q(container)),
            Self::RestartPod { manifest, program, seconds } => container::restart_pod(manifest, *program, *seconds),
            Self::UnparkManifest { manifest } => container::unpark(manifest),
            Self::Restore { part } => part.script(),
            Self::StopPods => container::STOP_PODS.into(),
            Self::PullImage { runtime, image } => node_setup::pull(runtime, image),
            Self::RemoveImage { runtime, image } => node_setup::remove(runtime, image),
            // Its output is for people.
            Self::KubeadmJoin { phase, config } => {
                let phase = phase.words();
                let config = qp(config);
                format!("kubeadm join phase {phase} --config {config} >&2")
            }
            Self::StartBalancer { balancer } => balancer::start(balancer),
            Self::StopBalancer { balancer, addresses, is_pause } => balancer::stop(balancer, addresses, *is_pause),
            Self::PauseServer { balancer, path, server } => balancer::pause_server(balancer, path, server),
            Self::ResumeServer { balancer } => balancer::resume_server(balancer),
            Self::RestoreBalancerFile { path, backup, balancer } => balancer::restore(path, backup, balancer.as_ref()),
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
            Self::ReceiveFile { path, mode, owner, sha256, backup } => {
                files::write_file(path, *mode, owner, sha256, backup.as_deref())
            }
            Self::ReloadNginx { container, path, content, mode, owner, backup } => {
                files::new_file(path, *mode, owner, &content.sha256(), Some(backup))
                    + &container::nginx_reload(container)
            }
            Self::ReloadBalancer { balancer, path, content, mode, owner, backup, tolerated } => {
                files::new_file(path, *mode, owner, &content.sha256(), Some(backup))
                    + &balancer::reload_with(balancer, tolerated.as_deref())
            }
            Self::UnpackTree { path } => tree::unpack(path),
            Self::TestNginx { container, file, .. } => container::nginx_test(container, file),
        }
    }
}

/// Runs a command until standard input closes, that is, until the channel closes.
fn until_closed(command: &str) -> String {
    format!("exec 3<&0\n{command} </dev/null & p=$!\n(cat <&3 >/dev/null; kill $p) >/dev/null 2>&1 &\nwait $p")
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

/// The directory can be a link, or a disk of its own with `lost+found`. An interrupted move between disks leaves a part.
fn set_aside(dir: &Path, to: &Path) -> String {
    if !deep_enough(dir) || !deep_enough(to) {
        return refuse(dir);
    }
    let d = qp(dir);
    let to = qp(to);
    format!(
        "set -e\n[ -d {d} ] || exit 0\nmkdir -p -m 0700 -- {to}\nfind -H {d} -mindepth 1 -maxdepth 1 ! -name lost+found -exec mv --backup=numbered -t {to} -- {{}} +"
    )
}

/// Between two disks, `mv` removes the source only after a complete copy.
fn move_to_backup(path: &Path, backup: &Path) -> String {
    if !deep_enough(path) || !deep_enough(backup) {
        return refuse(path);
    }
    let p = qp(path);
    let b = qp(backup);
    let dir = backup.parent().map(qp).unwrap_or_default();
    format!(
        "set -e\numask 077\n[ -e {p} ] || exit 0\nmkdir -p -- {dir}\nb={b}; n=1\nwhile [ -e \"$b\" ]; do n=$((n + 1)); b={b}.$n; done\nmv -T -- {p} \"$b\""
    )
}

fn add_user(name: &str, home: &Path) -> String {
    let n = q(name);
    let h = qp(home);
    format!(
        "set -e\ngetent group {n} >/dev/null || groupadd --system {n}\ngetent passwd {n} >/dev/null || useradd --system --gid {n} --home-dir {h} --no-create-home --shell \"$(command -v nologin || echo /usr/sbin/nologin)\" {n}"
    )
}

fn etcdctl(access: &EtcdctlAccess) -> String {
    let ctl = qp(&access.bin.join("etcdctl"));
    let e = q(&access.endpoint);
    let [ca, cert, key] = [&access.ca, &access.cert, &access.key].map(|path| qp(path));
    format!("ETCDCTL_API=3 {ctl} --endpoints={e} --cacert={ca} --cert={cert} --key={key}")
}

/// `snapshot status` and `snapshot restore` moved from etcdctl to etcdutl in 3.5; etcdctl 3.6 no longer has them.
fn snapshot_tool(bin: &Path) -> String {
    let ctl = qp(&bin.join("etcdctl"));
    let utl = qp(&bin.join("etcdutl"));
    format!("set -e\nexport ETCDCTL_API=3\ntool={ctl}\nif [ -e {utl} ]; then tool={utl}; fi")
}

fn tls_test(op: &Do) -> String {
    let Do::TlsTestEtcd { bin, user, scratch, peer_url, client_url, ca, peer, server } = op else {
        return String::new();
    };
    if !deep_enough(scratch) {
        return refuse(scratch);
    }
    // Only `data` belongs to etcd, because root writes the log. `mkdir` without `-p` fails if another user created the
    // directory. `trap '' PIPE`: when the channel is closed, bash fails to report the killed etcd. That must not end
    // bash before it has removed the directory. `pkill`: runuser pauses for 2 s if it gets the signal itself.
    let s = qp(scratch);
    let u = q(user);
    let etcd = qp(&bin.join("etcd"));
    let pu = q(peer_url);
    let cu = q(client_url);
    let [ca, sc, sk, pc, pk] = [ca, &server.0, &server.1, &peer.0, &peer.1].map(|path| qp(path));
    format!(
        "umask 077\ntrap '' PIPE\ns={s}\nrm -rf -- \"$s\"\nmkdir -m 0711 -- \"$s\" || exit 1\ntrap 'rm -rf -- \"$s\"' EXIT\nmkdir -- \"$s/data\" && chown -- {u} \"$s/data\" || exit 1\nexec 3<&0\nrunuser -u {u} -- {etcd} --name banister-tls-test --data-dir \"$s/data\" \\\n  --listen-peer-urls {pu} --initial-advertise-peer-urls {pu} --listen-client-urls {cu} --advertise-client-urls {cu} \\\n  --initial-cluster banister-tls-test={pu} --initial-cluster-token \"banister-tls-test-$$\" --initial-cluster-state new \\\n  --client-cert-auth --trusted-ca-file {ca} --cert-file {sc} --key-file {sk} \\\n  --peer-client-cert-auth --peer-trusted-ca-file {ca} --peer-cert-file {pc} --peer-key-file {pk} \\\n  </dev/null >\"$s/log\" 2>&1 3<&- & p=$!\n(cat <&3 >/dev/null; pkill -P $p || kill $p) >/dev/null 2>&1 & g=$!\nwait $p; r=$?\nkill $g 2>/dev/null\ntail -n 20 \"$s/log\" >&2\nexit $r"
    )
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

//! Short forms of the operations that only read.

use std::path::{Path, PathBuf};

use super::{
    balancer,
    change::runtime_client,
    etcd::snapshot_tool,
    quote::{file, files, operand, word, words},
};
use crate::remote::Look;

impl Look {
    /// One command line, or `None` for a wait.
    pub fn short(&self) -> Option<String> {
        Some(match self {
            Self::Facts { space, .. } => format!("hostnamectl; ss -ltnp; df -h {}", files(space)),
            Self::ReadFile { path } | Self::ReadSecret { path } => format!("cat {}", file(path)),
            Self::Stat { paths } => format!("ls -ldL {}", files(paths)),
            Self::ListTree { dir } | Self::ListEntries { dir, .. } => format!("ls -lAR {}", file(dir)),
            Self::StatSmall { paths, trees } | Self::Owners { paths, trees, .. } => {
                format!("ls -lAR {}", files(paths.iter().chain(trees)))
            }
            Self::ListDir { dir } => format!("ls -A {}", file(dir)),
            Self::FindMentions { roots, words: texts, .. } => {
                format!("grep -rlIF {} {}", words(texts.iter().flat_map(|text| ["-e", text])), files(roots))
            }
            Self::PackTree { path, except } => pack(path, except),
            Self::UnitState { unit } => format!("systemctl status {}", operand(unit)),
            Self::UnitLog { unit, lines } => format!("journalctl -u {} -n {lines}", word(unit)),
            Self::FollowLog { unit, lines } => format!("journalctl -u {} -n {lines} -f", word(unit)),
            Self::PortsMissing { .. } | Self::Redirects => "iptables -t nat -S OUTPUT".into(),
            Self::PacketFilter => "iptables-save; ip6tables-save; nft list ruleset".into(),
            Self::Resources { .. } => "top -bn 2; tail /proc/pressure/*; systemd-cgtop -bn 2".into(),
            Self::FirewallRules => "firewall-cmd --list-all-zones || ufw status".into(),
            Self::Proxies => "pgrep -a 'nginx|haproxy'".into(),
            Self::FindPrograms { programs } => format!("type {}", words(programs)),
            Self::KubeadmAddon { name, .. } => format!("kubeadm init phase addon {name} --print-manifest"),
            Self::KubeadmManifest { program, .. } => {
                format!(
                    "kubeadm init phase {} --dry-run",
                    crate::remote::script::kubeadm::manifest_phase(*program).join(" ")
                )
            }
            Self::TestStart(test) => format!("unshare --net /proc/{}/exe {}", test.pid, words(&test.arguments)),
            Self::PodTraffic { .. } => "sysctl net.ipv4.ip_forward; ip route; ip netns".into(),
            Self::Boot(_) => "systemctl list-dependencies; findmnt --verify".into(),
            Self::Upgrade(look) => look.short(),
            Self::Drops => "iptables-save -c | grep -E 'DROP|REJECT'".into(),
            Self::DiskUsage { .. } => "df -h; df -i".into(),
            Self::KubeadmPhases => "kubeadm join phase --help".into(),
            Self::NodeSetup { runtime, .. } => format!("{} images; swapon --show; lsmod", runtime_client(runtime)),
            Self::EtcdVersion { bin } => format!("{} --version", file(bin.join("etcd"))),
            Self::SnapshotStatus { bin, path } => format!("{} status {}", snapshot_tool(bin), file(path)),
            Self::Components { programs } => {
                let names: Vec<_> = programs.iter().map(|program| program.name()).collect();
                format!("pgrep -af {}", word(&names.join("|")))
            }
            Self::Holders { files: paths } => {
                format!(r"printf '%s\n' {} | grep -lFf - /proc/*/mountinfo /proc/*/cmdline", files(paths))
            }
            Self::History => format!("ls -l {}", crate::remote::script::history::DIR),
            Self::Homes => r#"getent passwd root "${SUDO_USER:-root}""#.into(),
            Self::Accounts { keys } => format!("getent passwd -- {0}; getent group -- {0}", words(keys)),
            Self::ContainerState { container, .. } => format!("docker inspect {}", operand(container)),
            Self::ContainerEnv { container, variable } => {
                format!("crictl exec {} printenv {}", operand(container), operand(variable))
            }
            Self::ContainerLog { container, lines } => format!("docker logs --tail {lines} {}", operand(container)),
            Self::PodLog { container, .. } => format!("tail {}", log_of(&container.pod)),
            Self::FollowPods { components, lines } => {
                let logs: Vec<_> = components.iter().map(|pod| log_of(pod)).collect();
                format!("tail -n {lines} -F {}", logs.join(" "))
            }
            Self::StoredHosts { database } => format!("strings {} | grep -E 'peerURLs|InternalIP'", file(database)),
            Self::StoredMember { data, wal } => {
                format!("od -t x1 -N 128 {}/*.wal", file(wal.clone().unwrap_or_else(|| data.join("member/wal"))))
            }
            Self::FindDatabases { data, backups, named } => {
                format!("find {} -type f -name '*db'", files([data, backups].into_iter().chain(named)))
            }
            Self::ReadParts { path, parts } => {
                let path = file(path);
                let reads =
                    parts.iter().map(|part| format!("od -j {} -N {} {path}", part.start, part.end - part.start));
                reads.collect::<Vec<_>>().join("; ")
            }
            Self::Addresses => "ip -o address".into(),
            Self::BalancerComplaints { balancer } => balancer::test(balancer),
            Self::Resolve { name } => format!("getent ahosts {}", operand(name)),
            Self::Several { looks, .. } => looks.iter().filter_map(Self::short).collect::<Vec<_>>().join("; "),
            Self::Idle => return None,
        })
    }
}

fn log_of(pod: &str) -> String {
    format!("/var/log/containers/{}-*.log", word(pod))
}

fn pack(dir: &Path, except: &[PathBuf]) -> String {
    let mut parts = vec![format!("tar -cC {}", file(dir))];
    let below = except.iter().filter_map(|path| path.strip_prefix(dir).ok());
    parts.extend(below.map(|path| format!("--exclude=./{}", file(path))));
    format!("{} .", parts.join(" "))
}

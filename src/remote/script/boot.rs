//! The scripts around the reboot of a host, and the parser for [`Look::Boot`].
//!
//! | key | value |
//! |---|---|
//! | `boot` | the identity of the current boot |
//! | `record` | the round, the boot and the time of the last shutdown by banister |
//! | `update` | a package that has an update |
//! | any other | see [`BootFault`] |
//! | `end` | `1`, always the last line |

use super::{as_words, processes::lister, script};
use crate::remote::{
    HostReader, Look, RemoteError, clean,
    op::{BootQuestion, Shutdown, Stop},
};

/// The binaries whose packages an operator's command does not update by accident.
pub const HELD: [&str; 13] = [
    "kubelet",
    "kubeadm",
    "kubectl",
    "kube-apiserver",
    "kube-controller-manager",
    "kube-scheduler",
    "kube-proxy",
    "etcd",
    "containerd",
    "runc",
    "dockerd",
    "crio",
    "cri-dockerd",
];

/// A reason why a host would not work after a reboot as it does now.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum BootFault {
    /// A running unit would not start.
    Disabled(String),
    /// The binary of a unit has changed since its start.
    Replaced(String),
    /// The files of a unit have changed since systemd read them.
    Redefined(String),
    /// A stopped firewall would start.
    Firewall(String),
    /// SELinux would be enforcing again.
    SeLinux,
    /// This swap device would be turned on.
    Swap(String),
    /// The boot would wait for the missing device of this mount point.
    Device(String),
    /// This mount point would stay empty.
    Mount(String),
    Module(String),
    Sysctl(String),
}

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Boot {
    /// When banister last began to shut the host down, by the host's clock.
    pub shut_down: Option<i64>,
    /// The round of that shutdown, if the host has booted since.
    rebooted: Option<i64>,
    pub faults: Vec<BootFault>,
    pub updates: Vec<String>,
}

impl Boot {
    /// When the host began its shutdown in this round, by its own clock. `None` unless it has booted since.
    pub fn rebooted_in(&self, round: i64) -> Option<i64> {
        self.shut_down.filter(|_| self.rebooted == Some(round))
    }

    /// `None` if the output is incomplete.
    fn parse(stdout: &str) -> Option<Self> {
        let (mut boot, mut id) = (Self::default(), String::new());
        for (key, value) in stdout.lines().filter_map(|line| line.split_once('=')) {
            let value = clean::line(value);
            let fault = match key {
                "disabled" => BootFault::Disabled(value),
                "replaced" => BootFault::Replaced(value),
                "redefined" => BootFault::Redefined(value),
                "firewall" => BootFault::Firewall(value),
                "selinux" => BootFault::SeLinux,
                "swap" => BootFault::Swap(value),
                "device" => BootFault::Device(value),
                "mount" => BootFault::Mount(value),
                "module" => BootFault::Module(value),
                "sysctl" => BootFault::Sysctl(value),
                "end" => return Some(boot),
                _ => {
                    match (key, &value.split(' ').collect::<Vec<_>>()[..]) {
                        ("boot", _) => id.clone_from(&value),
                        ("update", _) => boot.updates.push(value.clone()),
                        ("record", [round, last, time]) => {
                            boot.shut_down = time.parse().ok();
                            boot.rebooted = round.parse().ok().filter(|_| *last != id);
                        }
                        _ => {}
                    }
                    continue;
                }
            };
            if !boot.faults.contains(&fault) {
                boot.faults.push(fault);
            }
        }
        None
    }
}

impl HostReader<'_> {
    pub async fn boot(self, question: BootQuestion) -> Result<Boot, RemoteError> {
        let look = Look::Boot(question);
        Boot::parse(&self.ok(&look).await?.text()).ok_or_else(|| self.incomplete(&look))
    }
}

pub fn read(question: &BootQuestion) -> String {
    script!("lib/boot.sh", "boot.sh")
        .word("record", Shutdown::RECORD)
        .word("lists_updates", question.lists_updates)
        .each("each_dir", as_words(&question.dirs).map(|dir| [dir]))
        .args(&question.units)
        .render()
}

pub fn reboot(Shutdown { round, stops }: &Shutdown) -> String {
    let row = |Stop { program, unit, grace }: &Stop| {
        [program.name().to_owned(), unit.clone().unwrap_or_default(), grace.to_string()]
    };
    let programs: Vec<_> = stops.iter().map(|stop| stop.program).collect();
    let shutdown = lister(&programs).then(script!("shutdown.sh").each("each_component", stops.iter().map(row)));
    script!("lib/boot.sh", "reboot.sh")
        .word("record", Shutdown::RECORD)
        .word("round", round)
        .word("shutdown", shutdown.render())
        .render()
}

pub fn run_command(command: &str) -> String {
    script!("exit-on-signal.sh", "lib/package-of.sh", "run-command.sh").word("command", command).args(HELD).render()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::remote::script::testing::Place;

    #[test]
    fn a_host_has_rebooted_only_in_the_recorded_round_and_with_a_new_boot() {
        let parse = |boot: &str| Boot::parse(&format!("boot={boot}\nrecord=7 old 99\nend=1\n")).unwrap();
        assert_eq!(parse("new").rebooted_in(7), Some(99));
        assert_eq!(parse("new").rebooted_in(8), None);
        assert_eq!(parse("old").rebooted_in(7), None);
        assert_eq!(Boot::parse("boot=new\ndisabled=kubelet\n"), None);
    }

    #[test]
    fn a_command_gets_a_package_manager_that_keeps_kubelet() {
        let place = Place::new();
        place.program("kubelet", "");
        place.program("rpm", "case $* in *kubelet) echo kubelet 1.36.3-1 ;; *) exit 1 ;; esac");
        place.program("dnf", "echo dnf \"$@\"");
        let script =
            run_command("dnf -y upgrade; cat \"$(sed -n '1s/.*\"\\(.*\\)\";/\\1/p' \"$APT_CONFIG\")\"; exit 3");
        let out = place.shell(&script).output().unwrap();
        let said = String::from_utf8(out.stderr).unwrap();
        assert_eq!(out.status.code(), Some(3));
        assert!(said.contains("dnf --exclude=kubelet") && said.contains("Pin: version 1.36.3-1"), "{said}");
    }
}

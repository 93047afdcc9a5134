//! Scripts for haproxy, keepalived, kube-vip and nginx, as units and in containers.

use std::{
    net::IpAddr,
    path::{Path, PathBuf},
};

use super::{
    Script,
    container::parked,
    files::{restore_from, target},
    lock,
    processes::{Program, short_name},
    script,
};
use crate::remote::{
    clean,
    op::{Balancer, Starter},
};

/// Time after which a host ends a pause by itself, in case banister was killed.
pub const PAUSE_SECONDS: u64 = 360;

/// An address on a network interface.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Address {
    pub interface: String,
    pub address: IpAddr,
}

pub fn addresses() -> String {
    script!("lib/addresses.sh", "addresses.sh").render()
}

/// Parses the output of [`Look::Addresses`](crate::remote::Look::Addresses).
pub fn parse_addresses(text: &str) -> Vec<Address> {
    let parse = |line: &str| {
        let (interface, address) = line.split_once(' ')?;
        Some(Address { interface: clean::line(interface), address: address.split('/').next()?.parse().ok()? })
    };
    text.lines().filter_map(parse).collect()
}

/// The flags with which a load balancer only tests its files.
pub(in crate::remote) fn test_flags(balancer: &Balancer) -> Vec<String> {
    let files = balancer.files.iter().map(|file| ["-f".to_owned(), file.seen_as.display().to_string()]);
    let (test, flags) = match balancer.program {
        Program::Haproxy => ("-c", files.flatten().collect()),
        Program::Nginx => ("-t", balancer.arguments.clone()),
        // keepalived finds its other files by itself.
        _ => ("-t", files.take(1).flatten().collect()),
    };
    [vec![test.to_owned()], flags].concat()
}

/// The name of its processes. nginx can run under any name.
pub(in crate::remote) fn process_name(balancer: &Balancer) -> &str {
    match balancer.program {
        Program::Nginx => balancer.executable.rsplit('/').next().map_or(balancer.name(), short_name),
        _ => balancer.name(),
    }
}

/// Defines the shell functions `main_pid`, `test_config` and `request_reload`.
fn controls(balancer: &Balancer) -> Script {
    let functions = match balancer.starter {
        Starter::Unit(_) => script!("lib/balancer-unit.sh"),
        Starter::Pod(_) | Starter::Container => {
            let pairs = balancer.files.iter().flat_map(|file| [file.seen_as.display(), file.on_host.display()]);
            script!("lib/balancer-container.sh").list("with_files", pairs)
        }
    };
    functions
        .word("program", balancer.name())
        .word("name", process_name(balancer))
        .word("executable", &balancer.executable)
        .optional("unit", balancer.unit())
        .word("reload_signal", if balancer.program == Program::Haproxy { "USR2" } else { "HUP" })
        .list("with_test_flags", test_flags(balancer))
}

/// The functions for a script that changes a file.
fn changing(balancer: &Balancer) -> Script {
    controls(balancer).then(script!("lib/balancer-reload.sh", "lib/balancer-file.sh"))
}

/// The functions for a script that starts or stops a load balancer.
fn starting(balancer: &Balancer) -> Script {
    let manifest = match &balancer.starter {
        Starter::Pod(manifest) => Some(manifest.as_path()),
        Starter::Unit(_) | Starter::Container => None,
    };
    controls(balancer)
        .then(script!("lib/balancer-start.sh"))
        .optional("manifest", manifest.map(Path::display))
        .path("parked", &manifest.map(parked).unwrap_or_default())
}

/// A file that exists during a pause. It contains the process ID of the script that began it.
fn pause_mark(balancer: &Balancer) -> String {
    format!("{}/paused-{}", lock::DIR, balancer.name())
}

/// Defines the shell function `end_pause_later`.
fn pausing(balancer: &Balancer) -> Script {
    script!("lib/balancer-pause.sh").word("pause_mark", pause_mark(balancer)).word("pause_seconds", PAUSE_SECONDS)
}

pub fn complaints(balancer: &Balancer) -> String {
    controls(balancer).then(script!("lib/balancer-complaints.sh", "test-balancer.sh")).render()
}

/// Continues [`new_file`](super::files::new_file).
pub(super) fn reload_with(balancer: &Balancer, tolerated: Option<&str>) -> Script {
    changing(balancer)
        .then(script!("lib/balancer-complaints.sh", "reload-balancer.sh"))
        .word("tolerated", tolerated.unwrap_or("none"))
}

pub fn restore(path: &Path, backup: &Path, balancer: Option<&Balancer>) -> String {
    let with_reload = balancer.map(|balancer| changing(balancer).then(script!("restore-balancer-file.sh")));
    target(path).then(with_reload.unwrap_or_default()).then(restore_from(backup, 0)).render()
}

pub fn pause_server(balancer: &Balancer, path: &Path, server: &str) -> String {
    target(path)
        .word("server", server)
        .then(changing(balancer))
        .then(pausing(balancer))
        .then(script!("pause-server.sh"))
        .render()
}

pub fn resume_server(balancer: &Balancer) -> String {
    controls(balancer)
        .then(script!("lib/balancer-reload.sh", "resume-server.sh"))
        .word("pause_mark", pause_mark(balancer))
        .render()
}

pub fn start(balancer: &Balancer) -> String {
    starting(balancer).then(script!("start-balancer.sh")).word("pause_mark", pause_mark(balancer)).render()
}

pub fn stop(balancer: &Balancer, addresses: &[IpAddr], is_pause: bool) -> String {
    starting(balancer)
        .then(pausing(balancer))
        .then(script!("lib/addresses.sh", "stop-balancer.sh"))
        .words("virtual_ips", addresses)
        .word("is_pause", is_pause)
        .render()
}

/// The kernel's setting that lets a program listen on an address that the host does not hold.
pub fn nonlocal_bind(is_ipv6: bool) -> PathBuf {
    format!("/proc/sys/net/{}/ip_nonlocal_bind", if is_ipv6 { "ipv6" } else { "ipv4" }).into()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::remote::{
        op::ConfPath,
        script::{
            shell::qp,
            testing::{Place, text},
        },
    };

    /// Writes `new` over `old` for a fake keepalived, which complains about each line with `odd`. Returns whether the script
    /// succeeds, the file, and whether the program has reloaded.
    fn reloaded(old: &str, new: &str) -> (bool, String, bool) {
        let place = Place::new();
        let path = place.put("etc/keepalived.conf", old, 0o600);
        let mark = place.path("reloaded");
        place.program("keepalived", r#"! grep -n odd "$3""#);
        place.program("systemctl", &format!("case $1 in show) echo MainPID=7 ;; reload) : > {} ;; esac", qp(&mark)));
        let files = vec![ConfPath { on_host: path.clone(), seen_as: path.clone() }];
        let starter = Starter::Unit("keepalived".into());
        let balancer = Balancer {
            program: Program::Keepalived,
            executable: "keepalived".into(),
            arguments: Vec::new(),
            starter,
            files,
        };
        let tolerated = String::from_utf8(place.shell(&complaints(&balancer)).output().unwrap().stdout).unwrap();
        let receive = Script::of(&[r#"set -eu; enter_target_dir; enter_work_dir; printf %s "$text" >new"#]);
        let script = target(&path)
            .then(receive)
            .word("text", new)
            .then(reload_with(&balancer, tolerated.lines().next()))
            .render();
        let out = place.shell(&script).output().unwrap();
        assert!(!String::from_utf8_lossy(&out.stderr).contains("hunter2"));
        assert_eq!(place.names("etc"), ["keepalived.conf"]);
        (out.status.success(), text(&path), mark.exists())
    }

    #[test]
    fn a_file_takes_effect_only_if_the_program_has_no_new_complaint() {
        assert_eq!(reloaded("a\n", "a\nb\n"), (true, "a\nb\n".into(), true));
        assert_eq!(reloaded("odd\n", "b\nodd\n"), (true, "b\nodd\n".into(), true));
        assert_eq!(reloaded("a\n", "odd auth_pass hunter2\n"), (false, "a\n".into(), false));
        assert_eq!(reloaded("odd\n", "odd\nodd, too\n"), (false, "odd\n".into(), false));
    }

    #[test]
    fn only_announced_addresses_count() {
        let place = Place::new();
        let lines = "1: lo inet 10.0.0.9/32 scope host\n2: eth0    inet 10.0.0.1/24 brd 10.0.0.255\n2: eth0 inet6 fe80::1/64 scope link\n3: kube-ipvs0 inet 10.0.0.9/32 scope global";
        place.program("ip", &format!("echo '{lines}'"));
        let out = place.shell(&addresses()).output().unwrap();
        let expected = [Address { interface: "eth0".into(), address: [10, 0, 0, 1].into() }];
        assert_eq!(parse_addresses(&String::from_utf8(out.stdout).unwrap()), expected);
    }
}

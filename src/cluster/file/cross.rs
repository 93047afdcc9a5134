//! Compares values with each other: finds duplicates and contradictions, and creates notices.

use std::{collections::HashMap, hash::Hash, net::IpAddr, path::Path};

use super::{Reader, fields::Spot, hosts::Host};
use crate::cluster::{Layout, Notice, Ports, Role, SshSettings};

/// Reports hosts with the same name, address or SSH target.
pub(super) fn duplicates(reader: &Reader<'_>, all: &[&Host], ssh: &SshSettings) {
    let mut names: HashMap<&str, &Host> = HashMap::new();
    let mut addresses: HashMap<IpAddr, &Host> = HashMap::new();
    let mut logins: HashMap<Login, &Host> = HashMap::new();
    for host in all.iter().copied() {
        let name = host.name.as_ref().and_then(|n| earlier(&mut names, n.value.as_str(), host));
        let address = host.address.as_ref().and_then(|a| earlier(&mut addresses, a.value, host));
        let login = login(host, ssh).and_then(|l| earlier(&mut logins, l, host));
        match (name, address, login) {
            (Some(first), Some(other), _) if std::ptr::eq(first, other) => report_same_host(reader, host, first),
            (None, None, Some(first)) => report_same_login(reader, host, first),
            _ => {
                if let Some(first) = name {
                    report_same_name(reader, host, first);
                }
                if let Some(first) = address {
                    report_same_address(reader, host, first);
                }
            }
        }
    }
}

/// Returns the earlier host with the same key. If there is none, remembers this one.
fn earlier<'h, K: Hash + Eq>(seen: &mut HashMap<K, &'h Host>, key: K, host: &'h Host) -> Option<&'h Host> {
    let first = *seen.entry(key).or_insert(host);
    (!std::ptr::eq(first, host)).then_some(first)
}

/// Where SSH connects to.
#[derive(PartialEq, Eq, Hash)]
struct Login {
    target: String,
    port: u16,
    jump: Option<String>,
}

fn login(host: &Host, all: &SshSettings) -> Option<Login> {
    let target = match &host.ssh.host {
        Some(name) => name.to_ascii_lowercase(),
        None => host.address.as_ref()?.value.to_string(),
    };
    let port = host.ssh.port.or(all.port).unwrap_or(22);
    Some(Login { target, port, jump: host.ssh.jump.clone().or_else(|| all.jump.clone()) })
}

/// Reports a host with the same name and address as an earlier one.
fn report_same_host(reader: &Reader<'_>, host: &Host, first: &Host) {
    let label = host.label();
    let line = first.line;
    let role = first.list;
    if first.role == Role::Existing && host.role == Role::Worker {
        let what = tr!("{label} is a master (line {line}), so it cannot be a worker", label, line);
        let fix = trs!("remove it from `workers`: a master's apiserver uses the port of a worker's proxy");
        reader.report(host.line, what, fix);
    } else {
        let what = tr!("{label} is already listed under `{role}` (line {line})", label, role, line);
        reader.report(host.line, what, trs!("remove one of the two"));
    }
}

fn report_same_name(reader: &Reader<'_>, host: &Host, first: &Host) {
    let Some(name) = &host.name else { return };
    let line = first.line;
    let role = first.list;
    let what = tr!("the name `{name}` is already used on line {line} (`{role}`)", name = name.value, line, role);
    reader.report(name.line, what, trs!("give each host a unique name"));
}

fn report_same_address(reader: &Reader<'_>, host: &Host, first: &Host) {
    let Some(address) = &host.address else { return };
    let what = tr!(
        "{label} has the same address as {other} (line {line}, `{role}`): {ip}",
        label = host.label(),
        other = first.label(),
        line = first.line,
        role = first.list,
        ip = address.value
    );
    reader.report(address.line, what, trs!("write each host's own address"));
}

fn report_same_login(reader: &Reader<'_>, host: &Host, first: &Host) {
    let what = tr!(
        "{label} has the same SSH address and port as {other} (line {line})",
        label = host.label(),
        other = first.label(),
        line = first.line
    );
    let line = host.ssh_host_line.unwrap_or(host.line);
    reader.report(line, what, trs!("give each host its own `ssh.host` or `ssh.port`"));
}

/// Reports node names that are too long. `NAME.DOMAIN` becomes a label value, and Kubernetes allows 63 characters
/// there.
pub(super) fn long_names(reader: &Reader<'_>, all: &[&Host], domain: Option<&Spot<String>>) {
    let Some(domain) = domain else { return };
    for name in all.iter().filter_map(|host| host.name.as_ref()) {
        let length = name.value.as_str().len() + 1 + domain.value.len();
        if length > 63 {
            let what = tr!(
                "the node name `{name}.{domain}` has {length} characters, but Kubernetes allows only 63",
                name = name.value,
                domain = domain.value,
                length
            );
            let fix = tr!("shorten the name, or the domain on line {line}", line = domain.line);
            reader.report(name.line, what, fix);
        }
    }
}

/// The last line that sets one of these keys.
fn last_line(reader: &Reader<'_>, keys: [&str; 2]) -> usize {
    let lines = reader.lines.borrow();
    keys.iter().filter_map(|key| lines.get(*key)).max().copied().unwrap_or(1)
}

/// Reports two services of a master on the same port.
pub(super) fn ports(reader: &Reader<'_>, ports: Ports) {
    let listeners = [
        ("layout.etcd.client_port", ports.etcd_client),
        ("layout.etcd.peer_port", ports.etcd_peer),
        ("layout.kubernetes.api_port", ports.api),
    ];
    for (i, &(key, port)) in listeners.iter().enumerate() {
        let Some(&(other, _)) = listeners[..i].iter().find(|(_, p)| *p == port) else { continue };
        let what = tr!("`{key}` and `{other}` are both {port}", key, other, port);
        reader.report(last_line(reader, [key, other]), what, trs!("write the ports that the running cluster uses"));
    }
}

/// Reports paths that would overwrite, delete or copy each other.
pub(super) fn paths(reader: &Reader<'_>, layout: &Layout, backup_dir: &Path) {
    type Place<'a> = (&'a str, &'a Path);
    let Layout { etcd, kube } = layout;
    let clash = |a: Place<'_>, b: Place<'_>, why: &str, fix: &str| {
        let what = format!("`{}` ({}) {why} `{}` ({})", a.0, a.1.display(), b.0, b.1.display());
        reader.report(last_line(reader, [a.0, b.0]), what, fix);
    };
    let data: Place<'_> = ("layout.etcd.data", &etcd.data);
    let places: [Place<'_>; 9] = [
        ("layout.etcd.dir", &etcd.dir),
        ("layout.etcd.config", &etcd.config),
        ("layout.etcd.pki", &etcd.pki),
        ("layout.etcd.bin", &etcd.bin),
        ("layout.etcd.unit_file", &etcd.unit_file),
        ("layout.kubernetes.dir", &kube.dir),
        ("layout.kubernetes.manifests", &kube.manifests),
        ("layout.kubernetes.pki", &kube.pki),
        ("layout.kubernetes.issue_dir", &kube.issue_dir),
    ];
    if let Some(place) = places.into_iter().find(|(_, path)| path.starts_with(data.1)) {
        let fix = trs!("use separate directories: a rollback deletes everything in the data directory");
        clash(place, data, trs!("is in"), fix);
    }
    let [etcd_dir, config, pki, _, unit_file, kube_dir, ..] = places;
    if let Some(around) = [etcd_dir, pki, data, kube_dir].into_iter().find(|(_, dir)| backup_dir.starts_with(dir)) {
        let fix = trs!("use another directory: otherwise each rollback copy contains all earlier ones");
        clash(("layout.backup_dir", backup_dir), around, trs!("is in"), fix);
    }
    if etcd.config == etcd.unit_file {
        let fix = trs!("set `config` to the environment file and `unit_file` to the unit file");
        clash(config, unit_file, trs!("is the same file as"), fix);
    }
}

/// Notices about a valid file.
pub(super) fn notices(all: &[&Host], ssh: &SshSettings, lifetime_days: Option<&Spot<u32>>) -> Vec<Notice> {
    let mut notices = Vec::new();
    let mut add = |line, text| notices.push(Notice { line, text });
    let mut addresses = all.iter().filter_map(|h| h.address.as_ref());
    if let Some(first) = addresses.next()
        && let Some(odd) = addresses.find(|a| a.value.is_ipv6() != first.value.is_ipv6())
    {
        let text = trs!(
            "IPv4 and IPv6 addresses are mixed: all hosts must reach each other over both. The TLS test checks this."
        );
        add(Some(odd.line), text.into());
    }
    match lifetime_days {
        Some(Spot { line, value: days @ 826.. }) => {
            let text = tr!(
                "The certificate lifetime is {days} days. Some clients reject more than 825, and a stolen key \
                 would work just as long.",
                days
            );
            add(Some(*line), text);
        }
        Some(Spot { line, value: days @ 0..30 }) => {
            let text = tr!(
                "The certificate lifetime is only {days} days. Renew in time: etcd rejects expired certificates.",
                days
            );
            add(Some(*line), text);
        }
        _ => {}
    }
    if let Some(user) = ssh.user.as_ref().filter(|user| *user != "root" && ssh.sudo.is_none()) {
        let text = tr!("The login user is `{user}`, but banister needs root. Set `ssh.sudo` to `true`.", user);
        add(None, text);
    }
    notices
}

//! Defines the schema and builds a [`Cluster`] from the tree.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

use super::{
    Reader, acknowledge, check, cross,
    fields::Fields,
    hosts::{self, Host},
    layout,
    tree::{Kind, Value},
};
use crate::{
    cluster::{Change, Cluster, Keys, Layouts, Node, Ports, Role, Thresholds},
    pki::recipient::PublicKey,
};

pub(super) const TOP: &str = "cluster, domain, ssh, masters, etcd, workers, layout, firewall, set_hostname, etcd_binaries, \
    packages, worker_batch, certificates, lang, two_person_approval, endpoint, restart_etcd, inventory, encrypt_to, \
    acknowledge";

/// Reads the whole file. `None` if a required part is missing or invalid. A `Some` is valid only if no problem was
/// reported.
pub(super) fn cluster(root: Value, path: &Path, reader: &Reader<'_>) -> Option<Cluster> {
    let mut fields = Fields::open(reader, root, "", TOP)?;
    let add_name = trs!("add the cluster's name, such as `cluster: prod`");
    let name = fields.required("cluster", add_name, check::cluster_name);
    let domain = fields.spot("domain", check::domain);
    let mut ssh = fields.mapping("ssh", hosts::SSH);
    if let Some(host) = ssh.take("host") {
        let what = tr!("{label} would send every login to the same machine", label = ssh.label("host"));
        reader.report(host.line, what, trs!("move it into the `ssh` settings of that host"));
    }
    let ssh = hosts::ssh(ssh);
    let masters = hosts::list(&mut fields, hosts::MASTERS, Role::Existing);
    let etcd_hosts = hosts::list(&mut fields, hosts::ETCD, Role::Etcd);
    let workers = hosts::list(&mut fields, "workers", Role::Worker);

    let mut layout = fields.mapping("layout", "backup_dir, etcd, kubernetes");
    let mut backup_dir = PathBuf::from("/root/backup");
    layout.set(&mut backup_dir, "backup_dir", check::host_path);
    let etcd = layout::etcd(layout.mapping("etcd", layout::ETCD));
    let kube = layout::kubernetes(layout.mapping("kubernetes", layout::KUBERNETES));
    let keys = Keys { etcd, kube };
    let ports = keys.ports(Ports::default());

    let firewall = fields.checked("firewall", check::firewall);
    let set_hostname = fields.checked("set_hostname", check::boolean);
    let binaries = layout::binaries(&mut fields);
    let packages = fields.checked("packages", check::packages);
    let worker_batch = fields.checked("worker_batch", check::worker_batch);
    let lifetime = fields.mapping("certificates", "lifetime_days").spot("lifetime_days", check::lifetime_days);
    let endpoint = fields.checked("endpoint", check::endpoint);
    let inventory = fields.checked("inventory", |text| check::path_beside(text, path, reader.home));
    let encrypt_to = recipients(&mut fields);
    let lang = fields.checked("lang", check::lang);
    let restart_etcd = fields.checked("restart_etcd", check::boolean);
    let two_person_approval = fields.checked("two_person_approval", check::boolean);

    let all: Vec<_> = masters.iter().chain(&etcd_hosts).chain(&workers).collect();
    // Only removed hosts are compared with all others, because a file can have thousands of workers.
    let is_replaced = |old: &&Host| old.role == Role::Removed && all.iter().any(|new| new.replaces(old));
    let (replaced, others): (Vec<_>, Vec<_>) = all.iter().copied().partition(is_replaced);
    cross::duplicates(reader, &replaced, &ssh);
    cross::duplicates(reader, &others, &ssh);
    cross::long_names(reader, &all, domain.as_ref());
    cross::ports(reader, ports);
    cross::paths(reader, &keys.layout(), &backup_dir);
    let acknowledgements = acknowledge::list(&mut fields, &all);
    let notices = cross::notices(&all, &ssh, lifetime.as_ref());

    if masters.is_empty() {
        // Already reported. Later code needs at least one.
        return None;
    }
    if masters.iter().all(|host| host.role == Role::Removed) {
        let fix = trs!("keep one of them: banister does not remove a whole cluster");
        reader.report(masters[0].line, trs!("all masters have `remove: true`"), fix);
    }
    if let Some(first) = etcd_hosts.first()
        && etcd_hosts.iter().all(|host| host.role == Role::Removed)
    {
        let fix = trs!("keep one of them: banister does not remove a whole cluster");
        reader.report(first.line, trs!("all hosts in `etcd` have `remove: true`"), fix);
    }
    let nodes = |hosts: Vec<Host>| hosts.into_iter().map(Host::into_node).collect::<Option<Vec<Node>>>();
    Some(Cluster {
        path: path.to_owned(),
        name: name?.value,
        domain: domain.map(|spot| spot.value),
        endpoint,
        ssh,
        masters: change_of(nodes(masters)?),
        unfinished: Vec::new(),
        unconfirmed: Vec::new(),
        unresolved: Vec::new(),
        etcd_hosts: change_of(nodes(etcd_hosts)?),
        workers: nodes(workers)?.into(),
        layouts: Layouts::new(keys),
        ports,
        api_ports: BTreeMap::new(),
        backup_dir,
        dns_names: crate::cluster::DnsNames::default(),
        firewall: firewall.unwrap_or_default(),
        binaries,
        packages: packages.unwrap_or_default(),
        worker_batch,
        max_unavailable: None,
        evictions: crate::cluster::Evictions::default(),
        set_hostname: set_hostname.unwrap_or(true),
        lifetime_days: lifetime.map(|spot| spot.value),
        lang,
        two_person_approval: two_person_approval.unwrap_or_default(),
        restart_etcd: restart_etcd.unwrap_or_default(),
        inventory,
        encrypt_to,
        acknowledgements,
        thresholds: Thresholds::USUAL,
        notices,
    })
}

/// Reads one key or a list of keys. A problem does not quote the value, because that can be a private key.
fn recipients(fields: &mut Fields<'_>) -> Vec<PublicKey> {
    let Some(spot) = fields.take("encrypt_to") else { return Vec::new() };
    let text = |kind| if let Kind::Text(text) = kind { text } else { String::new() };
    let texts: Vec<_> = match spot.value.kind {
        Kind::Reported => return Vec::new(),
        Kind::List(values) if !values.is_empty() => values.into_iter().map(|value| text(value.kind)).collect(),
        other => vec![text(other)],
    };
    PublicKey::parse_all(&texts).unwrap_or_else(|why| {
        fields.reader.report(spot.line, tr!("`encrypt_to` is not a valid list of recipients"), why.to_string());
        Vec::new()
    })
}

/// Which hosts are new is known only after the preflight check.
fn change_of(nodes: Vec<Node>) -> Change<Node> {
    let (mut remove, keep): (Vec<_>, Vec<_>) = nodes.into_iter().partition(|node| node.role == Role::Removed);
    for old in remove.iter_mut().filter(|old| keep.iter().any(|new| new.name == old.name)) {
        old.name = old.name.old();
    }
    Change { keep, add: Vec::new(), remove }
}

//! The commands that keep the hosts: check, renew, backup and restore.

use std::collections::{BTreeMap, BTreeSet};

use banister::backups;
use serde_json::Value;

use super::cluster::Cluster;
use crate::{
    hosts::{Installer, text},
    restore::{Data, RESTORE, assert_a_pod_starts, destroy_data, kubectl, master_roles},
    writer::Writer,
};

const CERTIFICATES: &str =
    "grep -rls 'BEGIN CERTIFICATE' /etc/kubernetes/ssl /etc/ssl/etcd/ssl /etc/calico/ssl | xargs -r sha256sum";

/// The roles of the hosts that `banister check` finds, by their addresses.
fn roles(cluster: &Cluster<'_>, source: &[&str]) -> BTreeMap<String, String> {
    let out = cluster.operator.command(&[&["check", "-o", "json"], source].concat()).output().expect("banister");
    assert!(out.status.success(), "check {source:?}: {}{}", text(&out.stdout), text(&out.stderr));
    let result: Value = serde_json::from_slice(&out.stdout).expect("JSON");
    let field = |host: &Value, name: &str| host[name].as_str().expect(name).to_owned();
    let hosts = result["hosts"].as_array().expect("hosts").iter().filter(|host| host["answers"] == true);
    hosts.map(|host| (field(host, "address"), field(host, "role"))).collect()
}

pub fn an_address_and_each_inventory_lead_to_all_hosts(cluster: &Cluster<'_>) {
    cluster.assert_whole();
    let found = roles(cluster, &[&format!("ops@{}:2222", cluster.masters[1].address)]);
    let addresses: BTreeSet<_> = cluster.hosts().map(|host| host.address.to_string()).collect();
    assert_eq!(found.keys().cloned().collect::<BTreeSet<_>>(), addresses);
    let inventories: &[_] = match cluster.lab.installer() {
        Some(Installer::Kubespray) => &["inventory.ini", "inventory.yaml"],
        Some(Installer::Kubeasz) => &["hosts"],
        None => &[],
    };
    for name in inventories {
        assert_eq!(roles(cluster, &["-i", &cluster.lab.state().join(name).to_string_lossy()]), found, "{name}");
    }
}

/// For each certificate, the files that have it.
fn copies(cluster: &Cluster<'_>) -> BTreeSet<BTreeSet<String>> {
    let mut by_sum = BTreeMap::<_, BTreeSet<_>>::new();
    for host in cluster.hosts() {
        for line in cluster.lab.on(&host.name, CERTIFICATES).lines() {
            let (sum, path) = line.split_once("  ").expect(line);
            by_sum.entry(sum.to_owned()).or_default().insert(format!("{}:{path}", host.name));
        }
    }
    by_sum.into_values().collect()
}

/// The serial numbers that etcd and the apiservers show.
fn served(cluster: &Cluster<'_>) -> BTreeSet<String> {
    let members = cluster.members().iter().map(|host| (host, 2379));
    let servers = members.chain(cluster.masters.iter().map(|host| (host, 6443)));
    let serial = "</dev/null 2>/dev/null | openssl x509 -noout -serial";
    servers
        .map(|(host, port)| cluster.lab.on(&host.name, &format!("openssl s_client {}:{port} {serial}", host.address)))
        .collect()
}

pub fn a_renewal_keeps_copies_identical(cluster: &Cluster<'_>) {
    let identical = copies(cluster);
    let serials = served(cluster);
    let writer = Writer::on(cluster.lab, cluster.members());
    cluster.run(&["renew", "--all", "--no-tui", "--auto-approve", "disruptive"]);
    writer.end().assert_on_each(cluster.lab, &cluster.members().iter().collect::<Vec<_>>());
    assert_eq!(served(cluster).intersection(&serials).collect::<Vec<_>>(), [""; 0], "old certificates are served");
    let now = copies(cluster);
    let split: Vec<_> = identical.iter().filter(|files| !now.iter().any(|same| files.is_subset(same))).collect();
    assert!(split.is_empty(), "these copies differ now: {split:#?}");
    cluster.assert_whole();
}

pub fn a_backup_is_listed(cluster: &Cluster<'_>) {
    cluster.run(&["backup", "--quiet"]);
    assert_eq!(backups::list(&cluster.operator.desk.path().join("data/banister/lab")).len(), 1);
}

pub fn a_backup_replaces_destroyed_data(cluster: &Cluster<'_>) {
    let Cluster { lab, operator, masters, .. } = cluster;
    kubectl(lab, &masters[0], "k get secret kept || k create secret generic kept --from-literal word=sesame");
    let data = Data::on(lab, &cluster.members()[0]);
    cluster.run(&["backup", "--quiet"]);
    let [backup] = &backups::list(&operator.desk.path().join("data/banister/lab"))[..] else {
        panic!("not one backup")
    };
    kubectl(lab, &masters[0], "k delete secret kept");

    destroy_data(lab, cluster.members());
    cluster.run(&[&RESTORE[..], &["--snapshot", &backup.path.to_string_lossy(), "--overwrite-etcd"]].concat());

    data.assert_restored_on(lab, cluster.members());
    for master in masters {
        assert_eq!(kubectl(lab, master, "k get secret kept -o jsonpath={.data.word} | base64 -d"), "sesame");
    }
    assert_a_pod_starts(lab, &masters[0]);
    cluster.assert_whole();
}

/// Follows `backup` and `replace`. The cluster file no longer lists the first master.
pub fn an_earlier_backup_keeps_the_current_masters(cluster: &Cluster<'_>) {
    let Cluster { lab, operator, masters, .. } = cluster;
    let roles = master_roles(lab, &masters[0]);
    let backup = &backups::list(&operator.desk.path().join("data/banister/lab"))[0];
    cluster.run(&[&RESTORE[..], &["--snapshot", &backup.path.to_string_lossy(), "--overwrite-etcd"]].concat());

    assert_eq!(master_roles(lab, &masters[0]), roles);
    assert_eq!(cluster.mentions(&lab.masters[0]), [""; 0], "these have the address of the replaced master again");
    assert_a_pod_starts(lab, &masters[0]);
    cluster.assert_whole();
}

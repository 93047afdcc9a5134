//! Masters and hosts of etcd come and go.

use super::cluster::Cluster;
use crate::{
    banister::Ran,
    hosts::{Host, Installer},
    masters::APPLY,
    writer::Writer,
};

/// With an installer it is the first one, which most files name. With kubeadm, the first one is the endpoint: see `endpoint`.
pub fn a_dead_master_is_replaced(cluster: &Cluster<'_>) {
    let lab = cluster.lab;
    let dead = if lab.installer().is_some() { &lab.masters[0] } else { &lab.masters[2] };
    replace(cluster, dead, &lab.new_masters[0]);
}

/// With kubeadm, only the first one has the key of the CA.
pub fn a_dead_host_of_etcd_is_replaced(cluster: &Cluster<'_>) {
    let [first, second, _, new] = &cluster.lab.etcd_hosts[..] else { panic!("this lab has no external etcd") };
    replace(cluster, if cluster.lab.installer().is_some() { first } else { second }, new);
}

fn replace(cluster: &Cluster<'_>, dead: &Host, new: &Host) {
    // After a failure, the part can run again on the same lab.
    if cluster.lab.try_on(&dead.name, "true").status.success() {
        assert_ne!(cluster.mentions(dead), [""; 0], "the search finds nothing");
        if !cluster.members().contains(dead) {
            cluster.lab.on(&dead.name, "systemctl stop ssh");
            let command = [&APPLY[..], &["--powered-off", &dead.name]].concat();
            let ran = cluster.operator.desk.run(&command, &cluster.with(new).file(Some(dead)));
            ran.with_code(4).saying("its apiserver still responds, so the host is not dead");
        }
        cluster.lab.lab(["kill", &dead.name]);
    }
    change(cluster, Some(dead), Some(new), &["--powered-off", &dead.name]);
}

pub fn a_master_is_added(cluster: &Cluster<'_>) {
    change(cluster, None, Some(&cluster.lab.new_masters[1]), &[]);
}

/// After `replace`, the kubeconfigs can name this one.
pub fn a_living_master_leaves(cluster: &Cluster<'_>) {
    let old = &cluster.lab.masters[1];
    change(cluster, Some(old), None, &[]);
    assert_eq!(cluster.lab.on(&old.name, "pgrep -l '^(etcd|kubelet|kube-(apiserver|controller|scheduler))'; true"), "");
}

fn change(cluster: &Cluster<'_>, old: Option<&Host>, new: Option<&Host>, flags: &[&str]) {
    let Cluster { lab, operator, .. } = cluster;
    let listed = old.into_iter().chain(new).fold(cluster.clone(), |all, host| all.with(host));
    let after = old.map_or_else(|| listed.clone(), |old| listed.without(old));
    let staying = new.map_or_else(|| after.clone(), |new| after.without(new));
    let processes = staying.etcd_processes();
    let writer = Writer::on(lab, staying.members());

    let command = [&APPLY[..], flags].concat();
    let ran = operator.desk.until(&command, &listed.file(old), |line| line.contains("wait for you")).with_code(0);

    writer.end().assert_on_each(lab, &after.members().iter().collect::<Vec<_>>());
    assert_eq!(staying.etcd_processes(), processes, "etcd has restarted");
    after.assert_whole();
    if let Some(old) = old {
        let mut left = after.mentions(old);
        if lab.installer().is_some() {
            assert!(!ran.said.contains("not changed: ") || cluster.etcd.contains(old), "{}", ran.last());
        } else {
            // A person has written the first, and the second changes only with `restart_etcd`.
            for kept in ["/etc/hosts", "/etc/kubernetes/manifests/etcd.yaml"] {
                left.retain(|place| !place.ends_with(kept) || !ran.said.contains(&format!("not changed: {kept}")));
            }
        }
        assert_eq!(left, [""; 0], "these still have the address of {}", old.name);
    }
    if let Some(installer) = lab.installer() {
        assert_inventory_lines(&after, installer, &ran, old, new);
    }
    after.run(&APPLY).saying("nothing to do");
}

fn assert_inventory_lines(
    after: &Cluster<'_>,
    installer: Installer,
    ran: &Ran,
    old: Option<&Host>,
    new: Option<&Host>,
) {
    let (_, advice) = ran.said.split_once("inventory").unwrap_or_else(|| panic!("no inventory in:\n{}", ran.last()));
    let of_etcd = old.or(new).is_some_and(|host| after.lab.etcd_hosts.contains(host));
    let mut expected = Vec::new();
    match installer {
        Installer::Kubespray => {
            expected.push(if of_etcd { "etcd" } else { "kube_control_plane" }.to_owned());
            expected.extend(old.map(|old| old.name.clone()));
            expected.extend(new.map(|new| format!("{} ansible_host={}", new.name, new.address)));
            if let Some(new) = new.filter(|new| after.members().contains(new)) {
                expected.push(after.lab.on(&new.name, ". /etc/etcd.env; printf etcd_member_name=$ETCD_NAME"));
            }
        }
        Installer::Kubeasz => {
            expected.push("kube_master".to_owned());
            expected.extend(old.map(|old| old.address.to_string()));
            expected.extend(new.map(|new| format!("{} k8s_nodename={}", new.address, new.name)));
        }
    }
    expected.retain(|text| !advice.contains(text));
    assert_eq!(expected, [""; 0], "not said about the inventory:\n{}", ran.last());
}

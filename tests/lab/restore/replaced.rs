//! Restores of a backup that predates the current masters, on kubeadm.

use std::time::Duration;

use banister::backups;

use super::judge::{RESTORE, assert_a_pod_starts, kubectl, master_roles, wait_for_api};
use crate::{
    applications::Loss,
    discover::Operator,
    hosts::{Host, Lab, say, text, wait_for},
    masters,
};

/// Leaves what a manual restore does: a new `hostPath`, and stale data in the old directory.
const MOVE_DATA: &str = "set -e; systemctl stop kubelet; pid=$(pidof etcd); kill $pid
timeout 60 tail --pid $pid -f /dev/null
cp -a /var/lib/etcd /var/lib/etcd-new
sed -i 's|path: /var/lib/etcd$|path: /var/lib/etcd-new|' /etc/kubernetes/manifests/etcd.yaml
systemctl start kubelet";
/// Keeps the Node of a dead master Ready, as it is for most of a minute after any failure.
const NOTICE_FAILURES_LATE: &str = r"set -e; manifest=/etc/kubernetes/manifests/kube-controller-manager.yaml
sed 's/^\( *- \)kube-controller-manager$/&\n\1--node-monitor-grace-period=1h/' $manifest >/root/manifest
mv /root/manifest $manifest";
const STALE_DATA: &str = "find /var/lib/etcd -printf '%p %s %T@\\n' | sort";
const STALE_KEY: &str = "layout: { etcd: { data: /var/lib/etcd } }\n";

/// Returns the flag that names the new backup.
fn back_up(operator: &Operator) -> String {
    operator.desk.run(&["backup", "--quiet"], "prod".as_ref()).with_code(0);
    format!("--snapshot={}", backups::list(&operator.desk.path().join("data/banister/prod"))[0].path.display())
}

fn keep_dead_nodes_ready(lab: &Lab) {
    for master in &lab.masters {
        lab.on(&master.name, NOTICE_FAILURES_LATE);
    }
    for master in &lab.masters {
        wait_for("the restart of kube-controller-manager", Duration::from_mins(2), || {
            let out = lab.try_on(&master.name, "grep -q period=1h /proc/$(pidof -s kube-controller-manager)/cmdline");
            if out.status.success() { Ok(()) } else { Err(format!("{} has the old flags", master.name)) }
        });
    }
}

fn a_stale_directory_is_refused(lab: &Lab, operator: &Operator, master: &Host, restore: &[&str]) {
    lab.on(&master.name, MOVE_DATA);
    wait_for_api(lab, master);
    let checked = wait_for("a healthy cluster", Duration::from_mins(2), || {
        let ran = operator.desk.run(&["check", "-v"], "prod".as_ref());
        if ran.code == Some(0) { Ok(ran) } else { Err(ran.last()) }
    });
    assert!(!checked.said.contains("layout.etcd.data"), "{}", checked.last());
    let processes = lab.on(&master.name, "pidof etcd kube-apiserver");
    operator.edit("prod", |text| text + STALE_KEY);
    operator.desk.run(restore, "prod".as_ref()).with_code(4).saying("data directory is /var/lib/etcd-new");
    assert_eq!(lab.on(&master.name, "pidof etcd kube-apiserver"), processes);
    operator.edit("prod", |text| text.replace(STALE_KEY, ""));
}

#[test]
#[ignore = "on request"]
fn backup_replace_and_restore_on_kubeadm() {
    let lab = Lab::fresh(&["--kubeadm", "--endpoint-address", "--bare", "1", "--workers", "1"]);
    let operator = masters::operator(&lab);
    let [dead, second, _] = &lab.masters[..] else { panic!("not three masters") };
    let current = ["master02", "master03", "master04"];
    keep_dead_nodes_ready(&lab);

    say("=== backup");
    kubectl(&lab, second, "k create secret generic kept --from-literal word=sesame");
    let backup = back_up(&operator);
    let restore = [&RESTORE[..], &[&backup, "--overwrite-etcd"]].concat();

    say("=== the master that is the endpoint is replaced while its Node is still Ready");
    lab.lab(["kill", &dead.name]);
    let endpoint = format!("endpoint: {}:6443\n", second.address);
    operator.edit("prod", |text| text + &endpoint);
    masters::replace(&operator, dead, &lab.new_masters[0]);
    masters::delete_old_entries(&operator);
    operator.edit("prod", |text| text.replace(&endpoint, ""));
    let roles = master_roles(&lab, second);
    kubectl(&lab, second, "k delete secret kept");

    say("=== etcd's hostPath has changed");
    a_stale_directory_is_refused(&lab, &operator, second, &restore);
    let stale = lab.on(&second.name, STALE_DATA);

    say("=== restore");
    operator.desk.run(&restore, "prod".as_ref()).with_code(0);
    assert_eq!(lab.on(&second.name, STALE_DATA), stale);
    assert_eq!(kubectl(&lab, &lab.new_masters[0], "k get secret kept -o jsonpath={.data.word} | base64 -d"), "sesame");
    assert_eq!(master_roles(&lab, second), roles);
    let maps = kubectl(&lab, second, "k get configmaps -A -o yaml | grep -E ' (server|controlPlaneEndpoint): '");
    assert_eq!(maps.matches(&second.address.to_string()).count(), 3, "{maps}");
    assert_a_pod_starts(&lab, second);
    kubectl(&lab, second, "k create service clusterip after --tcp 80");
    wait_for("kube-proxy's rules for a new Service", Duration::from_mins(2), || {
        let out = lab.try_on("node01", "(iptables-legacy-save; iptables-nft-save) | grep default/after");
        if out.status.success() { Ok(()) } else { Err(text(&out.stderr)) }
    });
    masters::assert_done(&lab, &operator, &current);
}

#[test]
#[ignore = "on request"]
fn the_only_master_is_rebuilt_at_its_address_under_a_new_name() {
    let lab = Lab::fresh(&["--kubeadm", "--endpoint-address", "--masters", "1", "--bare", "1", "--workers", "0"]);
    let operator = masters::operator(&lab);
    let new = Host { address: lab.masters[0].address, ..lab.new_masters[0].clone() };
    let roles = master_roles(&lab, &lab.masters[0]).replace("master01", &new.name);
    back_up(&operator);
    lab.allow(Loss::Host);
    masters::rebuild_the_first(&lab, &operator, &new.name);
    masters::delete_old_entries(&operator);
    operator.desk.run(&RESTORE, "prod".as_ref()).with_code(0);
    assert_eq!(master_roles(&lab, &new), roles);
    masters::assert_done(&lab, &operator, &[&new.name]);
}

//! Restores on kubeadm and hand-built clusters with each version of etcd: one is undone, one follows the loss of all data and is
//! killed three times, and one follows the loss of two masters, of which one returns.

use super::judge::{BOTH_OFF, Data, RESTORE, assert_a_pod_starts, etcdctl, kubectl, restore, snapshot, wait_for_api};
use crate::{
    applications::Loss,
    banister::Desk,
    discover::Operator,
    hosts::{Host, Lab, say},
};

const KUBELET: &str = "systemctl show kubelet -p MainPID";

/// The end of the story of the production cluster: one of two masters is dead.
pub fn the_last_master_is_restored(lab: &Lab, operator: &Operator) {
    let first = &lab.masters[0];
    let data = Data::on(lab, first);
    let flags = ["--powered-off", "master03,master04", "--stop-after", "masters"];
    operator.desk.run(&[&RESTORE[..], &flags].concat(), "prod".as_ref()).with_code(0);
    data.assert_restored_on(lab, &lab.masters[..1]);
    assert!(kubectl(lab, first, "k get secrets -A -o name").contains("payments"));
    assert_a_pod_starts(lab, first);
}

fn assert_works(lab: &Lab, data: &Data, masters: &[Host]) {
    data.assert_restored_on(lab, masters);
    for master in masters {
        assert_eq!(kubectl(lab, master, "k get secret kept -o jsonpath={.data.word} | base64 -d"), "sesame");
    }
    assert_a_pod_starts(lab, &masters[0]);
}

fn an_older_snapshot_is_undone(lab: &Lab, desk: &Desk, snapshot: &str) {
    let first = &lab.masters[0];
    kubectl(lab, first, "k create configmap later");
    let ran = restore(lab, desk, &["--snapshot", snapshot, "--overwrite-etcd", "--stop-after", "etcd"]);
    ran.with_code(0).saying("configmaps/default/later");
    assert_eq!(etcdctl(lab, first, "get /registry/configmaps/default/later"), "");
    desk.run(&["undo", "--no-tui", "--auto-approve", "all"], &lab.cluster_file()).with_code(0);
    for master in &lab.masters {
        wait_for_api(lab, master);
        kubectl(lab, master, "k get configmap later");
    }
}

/// etcd can start empty after that, so the restore needs its flag.
pub fn destroy_data(lab: &Lab, members: &[Host]) {
    lab.allow(Loss::EmptyApi);
    for member in members {
        lab.on(&member.name, "pkill -STOP -x etcd; rm -rf /var/lib/etcd/{member,wal}");
    }
    for member in members {
        lab.on(&member.name, "pkill -KILL -x etcd");
    }
}

fn all_data_is_destroyed(lab: &Lab, desk: &Desk, snapshot: &str) {
    destroy_data(lab, &lab.masters);
    let command = [&RESTORE[..], &["--snapshot", snapshot, "--overwrite-etcd"]].concat();
    for moment in ["restore.etcd: action 3/", "restore.etcd: action 5/", "etcd: promote learner master02"] {
        assert_eq!(desk.until(&command, &lab.cluster_file(), |line| line.contains(moment)).saying(moment).code, None);
    }
    restore(lab, &Desk::new(), &[]).with_code(0).saying("continues the restore");
    assert_eq!(kubectl(lab, &lab.masters[0], "k get configmap later --ignore-not-found"), "");
    desk.run(&["undo", "--no-tui", "--auto-approve", "all"], &lab.cluster_file())
        .with_code(4)
        .saying("the API has started");
}

fn story(cluster: &[&str]) {
    let lab = Lab::fresh(&[cluster, &["--bare", "0", "--workers", "1"]].concat());
    let desk = Desk::new();
    let first = &lab.masters[0];
    let kubelet = lab.on("node01", KUBELET);
    kubectl(&lab, first, "k create secret generic kept --from-literal word=sesame");
    let data = Data::on(&lab, first);
    let snapshot = snapshot(&lab, &desk).display().to_string();

    say("=== undo");
    an_older_snapshot_is_undone(&lab, &desk, &snapshot);
    say("=== all data directories are destroyed");
    all_data_is_destroyed(&lab, &desk, &snapshot);
    assert_works(&lab, &data, &lab.masters);

    say("=== two of three masters are gone");
    for lost in &lab.masters[1..] {
        lab.lab(["kill", &lost.name]);
    }
    let data = Data::on(&lab, first);
    restore(&lab, &desk, &BOTH_OFF).with_code(0);
    assert_works(&lab, &data, &lab.masters[..1]);

    say("=== an old member returns");
    lab.lab(["start", "master02"]);
    desk.run(&["check"], &lab.cluster_file()).with_code(4).saying("is back online");
    data.assert_restored_on(&lab, &lab.masters[..1]);
    restore(&lab, &desk, &[]).with_code(0);
    assert_works(&lab, &data, &lab.masters[..2]);
    assert_eq!(lab.on("node01", KUBELET), kubelet, "the worker's kubelet has restarted");
}

macro_rules! stories {
    ($($name:ident: $cluster:expr,)*) => {$(
        #[test]
        #[ignore = "release tier"]
        fn $name() {
            story(&$cluster);
        }
    )*};
}

stories! {
    kubeadm_with_etcd_3_4: ["--kubeadm", "--kubernetes", "1.20"],
    kubeadm_with_etcd_3_5: ["--kubeadm", "--kubernetes", "1.24"],
    kubeadm_with_etcd_3_6: ["--kubeadm", "--production"],
    kubeadm_with_etcd_3_7: ["--kubeadm", "--kubernetes", "1.37"],
    hand_built_with_etcd_3_4: ["--kube"],
    hand_built_with_etcd_3_5: ["--kube", "--etcd", "3.5.16"],
    hand_built_with_etcd_3_6: ["--units"],
}

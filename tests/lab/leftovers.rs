//! What an earlier change has left behind in the cluster or in its file must not stop the next one.

use std::time::Duration;

use super::{
    hosts::{LONG_NAME, Lab, wait_for},
    masters::{APPLY, APPROVED, add, apply_alone, assert_done, operator, remove},
    renew::{KUBECTL, succeeds},
};

#[test]
#[ignore = "on request"]
fn a_master_that_has_rejoined_under_another_name_is_renewed_and_removed() {
    let lab = Lab::production(1);
    let operator = operator(&lab);
    lab.on("master02", "kubeadm reset --force && rm -rf /var/lib/etcd/*");
    succeeds(&lab, &format!("{KUBECTL} get node {LONG_NAME} | grep NotReady"));
    apply_alone(&operator, &[]);
    // The manifest of master03 still lists the member under its former name.
    let expected = ["warning node.superseded master02", "warning etcd.initial-cluster-differs master03"];
    wait_for("only the findings about the former name", Duration::from_mins(2), || {
        let (_, findings) = operator.check("prod", &[]);
        if findings == expected { Ok(()) } else { Err(findings.join(", ")) }
    });
    operator.desk.run(&["check"], "prod".as_ref()).with_code(0).saying("restart_etcd");
    operator.edit("prod", |text| text + "restart_etcd: true\n");
    apply_alone(&operator, &[]).saying("leave.etcd-pod@master03: done");
    operator.edit("prod", |text| text.replace("restart_etcd: true\n", ""));
    let (_, findings) = operator.check("prod", &[]);
    assert!(findings.iter().all(|finding| !finding.contains("initial-cluster")), "{findings:?}");

    operator.desk.run(&[&["renew", "--all"][..], &APPROVED].concat(), "prod".as_ref()).with_code(0);
    remove(&operator, &lab.masters[1]);
    apply_alone(&operator, &[]);
    assert_done(&lab, &operator, &["master01", "master03"]);
}

#[test]
#[ignore = "on request"]
fn the_only_master_is_maintained_although_the_cluster_file_removes_it() {
    let lab = Lab::fresh(&["--kubeadm", "--masters", "1", "--bare", "1", "--workers", "0"]);
    let operator = operator(&lab);
    remove(&operator, &lab.masters[0]);
    add(&operator, &lab.new_masters[0]);
    operator.desk.run(&APPLY, "prod".as_ref()).with_code(4).saying("removes all existing masters");

    let certificate = || lab.on("master01", "cat /etc/kubernetes/pki/apiserver.crt");
    let before = certificate();
    operator.desk.run(&["backup"], "prod".as_ref()).with_code(0);
    operator.desk.run(&[&["renew", "--all"][..], &APPROVED].concat(), "prod".as_ref()).with_code(0);
    assert_ne!(certificate(), before);
    assert_eq!(lab.members(), (vec!["master01".to_owned()], 0));

    operator.edit("prod", |text| text.replace(" remove: true,", ""));
    apply_alone(&operator, &[]);
    assert_done(&lab, &operator, &["master01", "master02"]);
}

//! Backups of a kubeadm cluster whose encryption keys change, and whose etcd runs out of space.

use std::time::Duration;

use banister::backups;
use base64::{Engine, engine::general_purpose::STANDARD};

use super::judge::{RESTORE, etcdctl, kubectl, restore, snapshot, wait_for_api};
use crate::{
    banister::{Desk, Ran},
    hosts::{Lab, wait_for},
    masters::UNDO,
};

const HOST: &str = "master01";
const CONFIG: &str = "/etc/kubernetes/pki/encryption.yaml";
const PROCESSES: &str = "pidof etcd kube-apiserver";

/// Each resource has a different cipher.
const CIPHERS: [(&str, &str); 3] = [("secrets", "aescbc"), ("podtemplates", "aesgcm"), ("limitranges", "secretbox")];
const OBJECTS: &str = r"k create secret generic database --from-literal password=before
k create -f - <<END
apiVersion: v1
kind: List
items:
- { apiVersion: v1, kind: LimitRange, metadata: { name: one }, spec: { limits: [type: Pod] } }
- { apiVersion: v1, kind: PodTemplate, metadata: { name: one }, template: { spec: { containers: [{ name: a, image: a }] } } }
END";
const READ_ALL: &str = "k get secrets,podtemplates,limitranges -A -o json";

fn secret_of(name: &str) -> String {
    STANDARD.encode(format!("{name:-<32}"))
}

/// Runs `edit` while kubelet is stopped, and waits for new processes of the programs.
fn restart_after(lab: &Lab, programs: &str, edit: &str) {
    lab.on(
        HOST,
        &format!("set -e; systemctl stop kubelet\n{edit}\nkill -KILL $(pidof {programs}); systemctl start kubelet"),
    );
    wait_for_api(lab, &lab.masters[0]);
}

/// Gives the apiserver these keys, and rewrites all objects with the first one.
fn use_keys(lab: &Lab, names: &[&str]) {
    let keys: Vec<_> = names.iter().map(|name| format!("{{ name: {name}, secret: {} }}", secret_of(name))).collect();
    let rules = CIPHERS.map(|(resource, cipher)| {
        format!(
            "- {{ resources: [{resource}], providers: [{cipher}: {{ keys: [{}] }}, identity: {{}}] }}\n",
            keys.join(", ")
        )
    });
    let config = format!(
        "apiVersion: apiserver.config.k8s.io/v1\nkind: EncryptionConfiguration\nresources:\n{}",
        rules.concat()
    );
    let edit = format!(
        r"umask 077; echo '{config}' >{CONFIG}
        sed -i '/encryption-provider/d; s|- kube-apiserver$|&\n    - --encryption-provider-config={CONFIG}|' /etc/kubernetes/manifests/kube-apiserver.yaml"
    );
    restart_after(lab, "kube-apiserver", &edit);
    kubectl(lab, &lab.masters[0], &format!("{READ_ALL} | k replace -f -"));
}

fn back_up_during_nospace(lab: &Lab, desk: &Desk) -> String {
    let alarm = r#"{"action":"ACTIVATE","memberID":"1","alarm":"NOSPACE"}"#;
    let tls = "--cacert ca.crt --cert peer.crt --key peer.key";
    lab.on(
        HOST,
        &format!(
            "cd /etc/kubernetes/pki/etcd; curl -fsS {tls} https://127.0.0.1:2379/v3/maintenance/alarm -d '{alarm}'"
        ),
    );
    let dir = desk.path().join("saved");
    desk.run(&["backup", "--quiet", "--to", &dir.to_string_lossy()], &lab.cluster_file()).with_code(0);
    assert!(etcdctl(lab, &lab.masters[0], "alarm disarm").contains("NOSPACE"));
    backups::list(&dir)[0].path.display().to_string()
}

fn verify(lab: &Lab, backup: &str) -> Ran {
    let before = lab.on(HOST, PROCESSES);
    let ran = Desk::new().run(&["backup", "--verify", backup], &lab.cluster_file());
    assert_eq!(lab.on(HOST, PROCESSES), before);
    assert_eq!(lab.on(HOST, "ls -d /root/backup/*-backup 2>/dev/null; true"), "", "{}", ran.said);
    ran
}

/// On a machine that has no backup with the old key.
fn without_the_key_the_cluster_keeps_working(lab: &Lab, snapshot: &str) {
    let desk = Desk::new();
    let flags = ["--overwrite-etcd", "--snapshot", snapshot];
    let before = lab.on(HOST, PROCESSES);
    restore(lab, &desk, &flags).with_code(4).saying("has no key for 1 limitranges (secretbox/old)");
    assert_eq!(lab.on(HOST, PROCESSES), before);

    kubectl(lab, &lab.masters[0], "k create configmap later");
    let forced = [&RESTORE[..], &flags, &["--accept", "unreadable-objects"]].concat();
    desk.run(&forced, &lab.cluster_file()).with_code(1).saying("`banister undo` can still return");
    desk.run(&UNDO, &lab.cluster_file()).with_code(0);
    wait_for_api(lab, &lab.masters[0]);
    kubectl(lab, &lab.masters[0], &format!("k get configmap later; {READ_ALL}"));
    wait_for("the controllers", Duration::from_mins(2), || {
        let found = lab.try_on(HOST, "pidof kube-scheduler && pidof kube-controller-manager");
        if found.status.success() { Ok(()) } else { Err("they do not run".into()) }
    });
}

#[test]
#[ignore = "on request"]
fn a_backup_from_a_nospace_alarm_is_verified_and_restored_after_a_key_rotation() {
    let lab = Lab::fresh(&["--kubeadm", "--no-endpoint", "--bare", "0", "--workers", "0"]);
    let desk = Desk::new();
    kubectl(&lab, &lab.masters[0], OBJECTS);
    use_keys(&lab, &["old"]);
    let plain_snapshot = snapshot(&lab, &desk).display().to_string();
    let backup = back_up_during_nospace(&lab, &desk);
    println!("{}", verify(&lab, &backup).with_code(0).saying("passed all tests").said);

    lab.on(HOST, "mount -t tmpfs -o noexec none /root/backup");
    let ran = verify(&lab, &backup).saying("Permission denied").saying("The file is intact").with_code(1);
    assert!(!ran.said.contains("damaged"), "{}", ran.said);
    lab.on(HOST, "umount /root/backup");

    use_keys(&lab, &["new", "old"]);
    use_keys(&lab, &["new"]);
    // The revisions that the old key has encrypted are not compacted yet, and do not count.
    Desk::new().run(&["backup", "--quiet"], &lab.cluster_file()).with_code(0);
    verify(&lab, &backup).with_code(0).saying("`banister restore` adds it from the backup");
    without_the_key_the_cluster_keeps_working(&lab, &plain_snapshot);

    let ran = restore(&lab, &desk, &["--overwrite-etcd", "--snapshot", &backup]).with_code(0).saying("aescbc/old");
    assert!(kubectl(&lab, &lab.masters[0], READ_ALL).contains(&STANDARD.encode("before")));
    assert_eq!(etcdctl(&lab, &lab.masters[0], "alarm list"), "");
    for secret in ["old", "new"].map(secret_of) {
        assert!(lab.on(HOST, &format!("cat {CONFIG}")).contains(&secret) && !ran.said.contains(&secret));
    }
}

//! One master with a cluttered environment, and with faults that a renewal cannot repair.

use std::time::Duration;

use super::{
    banister::Ran,
    discover::Operator,
    hosts::{Lab, say, wait_for},
    masters,
    renew::{KUBECTL, RENEW_ALL, succeeds},
};

const MASTER: &str = "master01";

const CLUTTER: &str = "cat >>/etc/environment <<END
ETCDCTL_ENDPOINTS=https://127.0.0.1:1
ETCDCTL_CACERT=/nowhere
ETCD_NAME=other
ETCD_DATA_DIR=/nowhere
TAR_OPTIONS=--no-such-option
HTTPS_PROXY=http://127.0.0.1:1
END
echo 'Defaults env_file=/etc/environment' >/etc/sudoers.d/environment";

#[test]
#[ignore = "on request"]
fn each_fault_is_named_without_a_futile_wait() {
    let lab = Lab::fresh(&["--kubeadm", "--masters", "1", "--bare", "0", "--workers", "0"]);
    lab.on(MASTER, CLUTTER);
    let operator = masters::operator(&lab);
    run(&operator, &["backup", "--quiet"]).with_code(0);
    with_a_new_address(&lab);
    without_admin_conf(&lab, &operator);
    with_a_component_that_cannot_start_again(&lab, &operator);
    with_damaged_data(&lab, &operator);
}

#[test]
#[ignore = "release tier"]
fn the_only_master_is_repaired_without_the_api_and_without_its_log() {
    let lab = Lab::fresh(&["--kubeadm", "--masters", "1", "--bare", "0", "--workers", "0"]);
    let operator = masters::operator(&lab);
    run(&operator, &["backup", "--quiet"]).with_code(0);
    with_a_lost_directory_after_a_boot_without_the_api(&lab, &operator);

    // As with CRI-O, only crictl can reach the image.
    lab.on(MASTER, "mv $(command -v ctr) /root");
    let log = "$(ls /var/lib/etcd/member/wal/*.wal | tail -n 1)";
    for (name, damage) in [
        ("checksum", format!("printf XXXX | dd of={log} bs=1 seek=20000 conv=notrunc")),
        ("truncated", format!("truncate -s 20000 {log}")),
        ("deleted", "rm -r /var/lib/etcd/member/wal".into()),
    ] {
        with_an_unusable_log(&lab, &operator, name, &damage);
    }
}

const REPAIR: [&str; 4] = ["repair", "--no-tui", "--auto-approve", "all"];

fn with_a_lost_directory_after_a_boot_without_the_api(lab: &Lab, operator: &Operator) {
    let list = "find /etc/kubernetes/pki -type f | sort";
    let before = lab.on(MASTER, list);
    lab.on(MASTER, "mv /etc/kubernetes/manifests/kube-apiserver.yaml /root");
    lab.lab(["reboot", MASTER]);
    lab.on(MASTER, "until ss -Hltn | grep -q :2379; do sleep 1; done; sleep 3");
    lab.on(MASTER, "cd /etc/kubernetes/pki; rm -r etcd; : >front-proxy-ca.key");
    run(operator, &REPAIR).with_code(0).saying("restart etcd").saying("front-proxy-ca.key");
    assert_eq!(lab.on(MASTER, list), before);
}

fn with_an_unusable_log(lab: &Lab, operator: &Operator, name: &str, damage: &str) {
    succeeds(lab, &format!("{KUBECTL} create configmap {name} --from-literal=filler=$(printf %040000d 0)"));
    lab.on(MASTER, &format!("until grep -q configmaps/default/{name} /var/lib/etcd/member/snap/db; do sleep 1; done"));
    lab.on(MASTER, &format!("sleep 1; etcd=$(pidof etcd); kill -STOP $etcd; {damage}; kill -KILL $etcd"));
    wait_for("the damage to be found", Duration::from_mins(3), || {
        let (_, found) = operator.check("prod", &[]);
        if found.iter().any(|one| one.contains("etcd.data-damaged")) { Ok(()) } else { Err(found.join("\n")) }
    });
    run(operator, &REPAIR).with_code(0).saying("writes that had not reached its database may be lost");
    succeeds(lab, &format!("{KUBECTL} get configmap {name}"));
}

fn run(operator: &Operator, arguments: &[&str]) -> Ran {
    let ran = operator.desk.run(arguments, "prod".as_ref());
    assert!(!ran.said.contains("(waited"), "a wait has reached its deadline: {}", ran.last());
    ran
}

fn without_admin_conf(lab: &Lab, operator: &Operator) {
    lab.on(MASTER, "rm -f /etc/kubernetes/admin.conf /root/.kube/config");
    let scheduler = lab.on(MASTER, "pidof kube-scheduler");
    let ran = run(operator, &RENEW_ALL).with_code(4).saying("admin.conf: file not found");
    assert_ne!(lab.on(MASTER, "pidof kube-scheduler"), scheduler);
    let advice = ran.said.split('`').find(|part| part.starts_with("kubeadm init")).expect("a command");
    lab.on(MASTER, &advice.replace('\n', " "));
    succeeds(lab, &format!("{KUBECTL} get nodes"));
}

/// The controller-manager needs this file only when it starts, and a newer kubeconfig would make the renewal restart it.
fn with_a_component_that_cannot_start_again(lab: &Lab, operator: &Operator) {
    lab.on(MASTER, "cd /etc/kubernetes; mv pki/front-proxy-ca.crt /root; touch controller-manager.conf");
    let ran = run(operator, &["renew", "--no-tui", "--auto-approve", "all"]);
    ran.with_code(4).saying("front-proxy-ca.crt is missing").saying("nothing was changed");
    lab.on(MASTER, "mv /root/front-proxy-ca.crt /etc/kubernetes/pki");
}

fn with_damaged_data(lab: &Lab, operator: &Operator) {
    lab.lab(["expire"]);
    lab.on(
        MASTER,
        "head -c 1M /dev/urandom >/root/db; mv /root/db /var/lib/etcd/member/snap; kill -KILL $(pidof etcd)",
    );
    wait_for("etcd to crash", Duration::from_mins(3), || {
        let ran = operator.desk.run(&["check"], "prod".as_ref());
        if ran.said.contains("etcd keeps failing") { Ok(()) } else { Err(ran.last()) }
    });
    let renew = ["renew", "--no-tui", "--auto-approve", "all"];
    run(operator, &renew).with_code(4).saying("etcd keeps failing").saying("If etcd's data is damaged");
    lab.on(MASTER, "openssl x509 -checkend 86400 -in /etc/kubernetes/pki/apiserver.crt");
    run(operator, &["restore", "--no-tui", "--auto-approve", "all"]).with_code(0);
    run(operator, &renew).with_code(0);
}

fn with_a_new_address(lab: &Lab) {
    let old = lab.masters[0].address.to_string();
    let new = format!("{}.137", old.rsplit_once('.').expect("an IPv4 address").0);
    let change = |from: &str, to: &str| {
        lab.on(MASTER, &format!("ip addr del {from}/24 dev eth0 && ip addr add {to}/24 dev eth0"))
    };
    lab.on(MASTER, "ip route | grep -v 'proto kernel' >/root/routes; true");
    change(&old, &new);
    let known_hosts = lab.state().join("known_hosts");
    let keys = std::fs::read_to_string(&known_hosts).unwrap();
    std::fs::write(&known_hosts, keys.replace(&old, &new) + &keys).unwrap();
    let ran = Operator::of(lab).desk.run(&["check"], format!("ops@{new}:2222").as_ref());
    say(&ran.said);
    let ran = ran.with_code(4).saying(&format!("its address has changed from {old} to {new}"));
    assert!(!ran.said.contains("away") && !ran.said.contains("permanently lost"));

    change(&new, &old);
    lab.on(MASTER, "xargs -r -L1 ip route replace </root/routes");
    let operator = Operator::of(lab);
    wait_for("the master to work again", Duration::from_mins(3), || {
        let (code, found) = operator.check(&format!("ops@{old}:2222"), &[]);
        if code == Some(0) { Ok(()) } else { Err(found.join("\n")) }
    });
}

//! `check` finds out why a control plane does not work: faults by hand, several at once on different hosts.

use std::time::Duration;

use serde_json::Value;

use super::{
    discover::Operator,
    hosts::{Lab, say, wait_for},
    masters::{self, APPLY, assert_done},
    renew::KUBECTL,
};

const MASTERS: [&str; 3] = ["master01", "master02", "master03"];

/// Only this host sees the file: real swap would be that of the whole machine.
const SWAP_ON: &str = r"printf 'Filename Type Size Used Priority\n/swap file 1024 0 -2\n' >/root/swaps
mount --bind /root/swaps /proc/swaps
sed -i 's/^failSwapOn: false/failSwapOn: true/' /var/lib/kubelet/config.yaml
systemctl restart kubelet";

const RESET: &str = "kubeadm reset --force --skip-phases remove-etcd-member && rm -rf /var/lib/etcd/*";

#[test]
#[ignore = "on request"]
fn each_fault_is_one_finding_with_its_log_line() {
    let lab = Lab::fresh(&["--kubeadm", "--masters", "3", "--bare", "0", "--workers", "1"]);
    let operator = masters::operator(&lab);
    for host in MASTERS {
        lab.on(host, "cp -a /etc/kubernetes/manifests /root/good");
    }
    several_faults_on_different_hosts(&lab, &operator);
    a_bad_flag_on_all_apiservers(&lab, &operator);
    no_quorum(&lab, &operator);
    a_master_is_reset_and_rejoins(&lab, &operator);
}

/// Edits a manifest without a temporary file beside it.
fn edit(lab: &Lab, host: &str, program: &str, change: &str) {
    lab.on(
        host,
        &format!(
            "sed '{change}' /root/good/{program}.yaml >/root/new; mv /root/new /etc/kubernetes/manifests/{program}.yaml"
        ),
    );
}

fn restore(lab: &Lab, host: &str) {
    lab.on(host, "cp /root/good/* /etc/kubernetes/manifests");
}

fn repair(operator: &Operator) {
    operator.desk.run(&["repair", "--no-tui", "--auto-approve=all"], "prod".as_ref()).with_code(0);
}

/// Waits until each warning and blocker has all words of one of these lists. Returns the duration of that check.
fn finds(lab: &Lab, operator: &Operator, code: i32, expected: &[&[&str]]) -> Duration {
    let address = format!("ops@{}:2222", lab.masters[0].address);
    wait_for("the findings", Duration::from_mins(3), || {
        let ran = operator.desk.run(&["check", "-o", "json"], address.as_ref());
        let result: Value = ran.said.lines().find_map(|line| serde_json::from_str(line).ok()).ok_or(ran.last())?;
        let found = result["findings"].as_array().into_iter().flatten().filter(|f| f["severity"] != "info");
        // In this cluster, the endpoint is the first master.
        let found = found.filter(|f| f["code"] != "api.one-master" && f["code"] != "api.clients-one-master");
        let found: Vec<_> = found.map(Value::to_string).collect();
        let is_found = |words: &&[&str]| found.iter().any(|f| words.iter().all(|word| f.contains(word)));
        if ran.code == Some(code) && found.len() == expected.len() && expected.iter().all(is_found) {
            say(format!("in {:.1?}:\n{}", ran.took, found.join("\n")));
            Ok(ran.took)
        } else {
            Err(format!("exit code {:?}:\n{}", ran.code, found.join("\n")))
        }
    })
}

fn several_faults_on_different_hosts(lab: &Lab, operator: &Operator) {
    say("=== several faults");
    edit(lab, "master01", "kube-scheduler", "s/^  containers:/ containers: [/");
    edit(lab, "master02", "kube-controller-manager", "s/image: .*/&-typo/");
    lab.on("master03", "systemctl stop containerd");
    lab.on("node01", SWAP_ON);
    finds(
        lab,
        operator,
        0,
        &[
            &["scheduler.down", "master01", "kube-scheduler.yaml is not a valid pod"],
            &["controller-manager.down", "master02", "-typo", "banister repair"],
            &["runtime.down", "master03", "banister repair", "start containerd"],
            &["kubelet.down", "node01", "swap on is not supported", "swapoff"],
        ],
    );
    lab.on("node01", "umount /proc/swaps; systemctl restart kubelet");
    repair(operator);
    finds(lab, operator, 0, &[]);
}

fn a_bad_flag_on_all_apiservers(lab: &Lab, operator: &Operator) {
    say("=== a bad flag");
    for host in MASTERS {
        edit(lab, host, "kube-apiserver", r"s/^    - kube-apiserver$/&\n    - --no-such-flag=1/");
        // Its grace period would only cost time.
        lab.on(host, "kill -KILL $(pidof kube-apiserver); true");
    }
    let what = "master01, master02, master03: kube-apiserver keeps failing: unknown flag: --no-such-flag";
    finds(lab, operator, 4, &[&["blocker", what, "api.no-answer"]]);
    for host in MASTERS {
        restore(lab, host);
    }
    finds(lab, operator, 0, &[]);
}

fn no_quorum(lab: &Lab, operator: &Operator) {
    say("=== no quorum");
    for host in &MASTERS[1..] {
        lab.on(host, "mv /etc/kubernetes/manifests/etcd.yaml /root");
    }
    let down = |host| ["etcd.pod-down", host, "etcd.yaml is missing", "banister repair"];
    let took = finds(lab, operator, 4, &[&["etcd.no-quorum"], &down("master02"), &down("master03")]);
    assert!(took < Duration::from_secs(25), "no request to the API runs into its deadline: {took:?}");
    repair(operator);
    for host in &MASTERS[1..] {
        lab.on(host, "cmp /root/good/etcd.yaml /etc/kubernetes/manifests/etcd.yaml");
    }
    finds(lab, operator, 0, &[]);
}

fn a_master_is_reset_and_rejoins(lab: &Lab, operator: &Operator) {
    say("=== a reset");
    lab.on("master03", RESET);
    lab.on("master01", &format!("{KUBECTL} delete node master03"));
    finds(lab, operator, 4, &[&["master.empty", "master03"]]);
    operator.desk.run(&APPLY, "prod".as_ref()).with_code(0);
    assert_done(lab, operator, &MASTERS);
}

//! Masters that serve separate databases, and a kubelet with a different CA.

use std::time::Duration;

use super::bench::Bench;
use crate::{
    banister::{BINARY, Ran},
    hosts::{say, wait_for},
};

const SCRIPT: &str = include_str!("split.sh");
const PATIENCE: Duration = Duration::from_secs(90);

/// Ends the fault if the test fails.
struct Rescue<F: Fn()>(F);

impl<F: Fn()> Drop for Rescue<F> {
    fn drop(&mut self) {
        if std::thread::panicking() {
            (self.0)();
        }
    }
}

fn call(bench: &Bench, host: &str, line: &str) -> String {
    bench.call(host, &format!("{SCRIPT}\n{line}"))
}

fn on_all_masters(bench: &Bench, line: impl Fn(&str) -> String + Sync) {
    std::thread::scope(|scope| {
        for master in &bench.lab.masters {
            scope.spawn(|| call(bench, &master.name, &line(&master.name)));
        }
    });
}

fn run(bench: &Bench, verb: &str, flags: &[&str]) -> Ran {
    bench.desk.run(&[&[verb, "--no-tui", "--auto-approve", "all"], flags].concat(), &bench.lab.cluster_file())
}

#[test]
#[ignore = "release tier"]
fn three_separate_restores_are_named_and_rejoined_to_the_chosen_side() {
    each_master_is_restored_alone(&Bench::of_three_masters());
}

pub(super) fn each_master_is_restored_alone(bench: &Bench) {
    let chosen = &bench.lab.masters[1].name;
    let source = format!("{chosen}:etcd");
    on_all_masters(bench, |_| "restore_with_defaults".into());
    let _rescue = Rescue(|| say(run(bench, "restore", &["--snapshot", &source, "--overwrite-etcd"]).last()));
    on_all_masters(bench, |_| "stop_etcd".into());
    on_all_masters(bench, |host| format!("start_with_restored_data && write_marker {host}"));

    let findings = bench.check_with(BINARY);
    say(bench.desk.run(&["check"], &bench.lab.cluster_file()).with_code(4).said);
    assert_eq!(findings[0]["code"], "etcd.split", "{findings:#?}");
    assert!(findings.iter().all(|one| one["code"] != "etcd.peer-url-without-tls"), "{findings:#?}");
    for master in &bench.lab.masters {
        assert!(findings[0]["what"].as_str().unwrap().contains(&format!("{} (revision ", master.name)));
        assert!(findings[0]["fix"].as_str().unwrap().contains(&format!("--snapshot {}:etcd`", master.name)));
    }
    let first_only = bench.lab.cluster_file_of(1, "");
    bench.desk.run(&["check"], &first_only).with_code(4).saying("3 separate clusters");
    run(bench, "repair", &[]).with_code(4).saying("etcd.split");
    bench.desk.run(&["backup"], &bench.lab.cluster_file()).with_code(4).saying("3 separate clusters");

    let keys = "own_etcdctl get --prefix --keys-only /registry/configmaps/default/split-";
    let kept = call(bench, chosen, &format!("{keys} | sed -n 's|.*/|configmap/|p'"));
    run(bench, "restore", &["--snapshot", &source]).with_code(0).saying("ends the split");
    for master in &bench.lab.masters {
        let host = &master.name;
        assert_eq!(call(bench, host, "k get configmap -o name | sed -n /split-/p"), kept, "{host}");
        assert_eq!(call(bench, host, "own_etcdctl get --print-value-only /split").trim(), format!("only-on-{chosen}"));
        call(bench, host, &format!("grep -qa only-on-{host} $DATA/member.before-*/snap/db"));
        let members = call(bench, host, "own_etcdctl member list");
        assert!(members.lines().count() == 3 && !members.contains("localhost"), "{members}");
        assert_eq!(bench.judge(host, PATIENCE), "");
    }
    call(bench, chosen, "k delete --ignore-not-found configmap split-master0{1,2,3} && own_etcdctl del /split");
    on_all_masters(bench, |_| "rm -r $DATA/member.before-*".into());
    wait_for("a check without blockers", PATIENCE, || {
        let ran = bench.desk.run(&["check"], &bench.lab.cluster_file());
        if ran.code == Some(0) { Ok(()) } else { Err(ran.said) }
    });
}

#[test]
#[ignore = "release tier"]
fn a_kubelet_with_a_different_ca_is_a_blocker_and_gets_new_credentials() {
    let bench = Bench::of_three_masters();
    let (master, worker) = (&bench.lab.masters[0].name, &bench.lab.workers[0].name);
    let node = call(&bench, worker, "hostname").trim().to_owned();
    let _rescue = Rescue(|| drop(call(&bench, worker, "use_own_ca")));
    call(&bench, worker, &format!("use_other_ca {node}"));

    let findings = bench.check_with(BINARY);
    let checked = bench.desk.run(&["check"], &bench.lab.cluster_file()).with_code(4);
    say(&checked.said);
    assert_eq!(findings[0]["code"], "ca.replaced", "{findings:#?}");
    assert!(!checked.said.contains("would survive a reboot"));

    run(&bench, "repair", &[]).with_code(0);
    let client = "/var/lib/kubelet/pki/kubelet-client-current.pem";
    // kubelet can rotate its certificate only while this is a link.
    call(&bench, worker, &format!("[ -L {client} ] && openssl verify -CAfile $STATE/other-ca/ca.crt {client}"));
    call(&bench, master, &format!("k get --raw /api/v1/nodes/{node}/proxy/healthz"));
    let renewed =
        || call(&bench, master, &format!("k -n kube-node-lease get lease {node} -o jsonpath={{.spec.renewTime}}"));
    let before = renewed();
    wait_for("kubelet's next heartbeat", PATIENCE, || if renewed() == before { Err(before.clone()) } else { Ok(()) });
}

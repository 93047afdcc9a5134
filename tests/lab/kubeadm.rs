//! The stories of kubeadm clusters: a short one for the gate, and that of the production cluster. Each part of the long one
//! starts with what the one before has left.

use std::time::Duration;

use serde_json::Value;

use super::{
    discover::{self, Operator},
    guard,
    hosts::{Host, Lab, PACKAGED, say, text, wait_for},
    masters::{self, APPLY, UNDO, assert_done},
    parts,
    reader::Reader,
    renew::{self, KUBECTL},
    restore,
    writer::Writer,
};

struct Part {
    name: &'static str,
    tell: fn(&Lab, &Operator),
    /// Steps that the report must have afterwards.
    steps: &'static [&'static str],
}

const PARTS: [Part; 9] = [
    Part { name: "check", tell: discover::finds_the_cluster_from_each_host, steps: &[] },
    Part { name: "backup", tell: crate::backup::a_nightly_backup_has_all_settings, steps: &[] },
    Part { name: "cron", tell: a_quiet_check_only_writes_its_metrics, steps: &[] },
    Part { name: "renew", tell: a_renewal_reaches_every_reader, steps: &["certs.renew"] },
    Part { name: "add", tell: a_new_master_is_like_the_others, steps: &["kubeadm.kubelet@master04"] },
    Part { name: "remove", tell: a_living_master_leaves, steps: &["master.retire@master02"] },
    Part { name: "replace", tell: a_dead_master_is_replaced_and_that_is_undone, steps: &["master.remove@master03"] },
    Part { name: "quorum", tell: etcd_names_its_members_without_quorum, steps: &[] },
    Part { name: "restore", tell: restore::the_last_master_is_restored, steps: &["restore.etcd"] },
];

#[test]
#[ignore = "release tier"]
fn is_checked_and_renewed_then_masters_are_added_removed_and_replaced() {
    let (lab, parts) = parts::select(&PARTS, |part| part.name, || Lab::production(2));
    let operator = masters::operator(&lab);
    for part in parts {
        say(format!("=== {}", part.name));
        (part.tell)(&lab, &operator);
        for step in part.steps {
            assert_reported(&operator, step);
        }
    }
}

/// The short story of the gate. Clients lose no write, and the applications survive.
#[test]
fn is_renewed_and_a_dead_master_is_replaced() {
    let lab = Lab::fresh(&["--kubeadm", "--kubernetes", PACKAGED, "--bare", "1", "--workers", "1"]);
    let ([first, second, dead], [new]) = (&lab.masters[..], &lab.new_masters[..]) else { panic!("other hosts") };
    let operator = masters::operator(&lab);
    let writer = Writer::start(&lab);
    let served =
        || lab.on("master02", "openssl s_client -connect localhost:6443 </dev/null | openssl x509 -noout -serial");
    let before = served();
    operator.desk.run(&renew::RENEW_ALL, "prod".as_ref()).with_code(0);
    assert_ne!(served(), before);

    lab.lab(["kill", &dead.name]);
    masters::replace(&operator, dead, new);
    assert_whole(&lab, &[first, second, new]);
    assert_done(&lab, &operator, &["master01", "master02", "master04"]);
    writer.end().assert_on_each(&lab, &[first, second, new]);
}

/// While `change` runs, no write is lost, and no request through the virtual IP fails. `masters` are those at its end.
fn unnoticed(lab: &Lab, masters: &[&Host], change: impl FnOnce()) {
    let writer = Writer::start(lab);
    let client = Reader::writing(lab, "node01");
    change();
    client.assert_written("master04");
    assert_eq!(client.end(), [""; 0], "requests that failed");
    writer.end().assert_on_each(lab, masters);
    assert_whole(lab, masters);
}

/// The lab's own check: among much else, each master encrypts Secrets, writes an audit log, and has the further static pod.
fn assert_whole(lab: &Lab, masters: &[&Host]) {
    lab.check_masters(&masters.iter().map(|host| host.name.as_str()).collect::<Vec<_>>());
}

fn a_quiet_check_only_writes_its_metrics(lab: &Lab, operator: &Operator) {
    let collector = tempfile::tempdir().expect("a scratch directory");
    let file = collector.path().join("prod.prom");
    let ran = operator.desk.run(&["check", "--quiet", "--textfile", &file.to_string_lossy()], "prod".as_ref());
    assert_eq!(ran.with_code(0).said, "");
    let metrics = std::fs::read_to_string(file).expect("the metrics");
    let series = |name: &str| metrics.lines().filter(|line| line.starts_with(name)).count();
    assert_eq!(series(r#"banister_check_complete{cluster="prod"} 1"#), 1, "{metrics}");
    assert_eq!(series("banister_etcd_database_size_bytes"), lab.masters.len(), "{metrics}");
    assert!(series("banister_certificate_days_left") > 20, "{metrics}");
}

fn a_quiet_renewal_prints_only_json(operator: &Operator) {
    let renewal = operator.desk.run(&["renew", "--quiet", "-o", "json"], "prod".as_ref()).with_code(0).said;
    let records: Vec<Value> = renewal.lines().map(|line| line.parse().expect(line)).collect();
    assert_eq!(records.last().expect("a result")["outcome"], "done", "{renewal}");
}

fn a_renewal_reaches_every_reader(lab: &Lab, operator: &Operator) {
    guard::a_renewal_keeps_the_pair_that_kubelet_needs(lab, |the_pair_is_kept| {
        renew::while_clients_work(lab, operator, "prod", || {
            everything_works_at_once(lab);
            guard::no_old_certificate_returns_to_a_new_key(lab, operator);
            the_pair_is_kept();
        });
    });
    a_quiet_renewal_prints_only_json(operator);
    lab.check(3);
}

/// Without a second try: the further static pod has the new `admin.conf`, and each apiserver reaches each kubelet.
fn everything_works_at_once(lab: &Lab) {
    for master in &lab.masters {
        let script = format!(
            "set -e
            cmp {{/proc/$(pgrep -f '^/pause cluster-agent')/root,}}/etc/kubernetes/admin.conf
            {KUBECTL} --server https://{}:6443 logs -n kube-system -l k8s-app=kube-proxy --tail 1 --prefix",
            master.address
        );
        let logs = lab.on(&master.name, &script);
        assert_eq!(logs.lines().count(), lab.nodes().len(), "through {}: {logs}", master.name);
    }
}

fn a_new_master_is_like_the_others(lab: &Lab, first: &Operator) {
    let second = masters::operator(lab);
    unnoticed(lab, &lab.all_masters()[..4], || {
        guard::an_add_that_another_machine_has_finished_is_not_undone(lab, first, &second);
        first.desk.run(&APPLY, "prod".as_ref()).with_code(0);
    });
    the_new_master_takes_the_virtual_ip(lab);
}

fn the_new_master_takes_the_virtual_ip(lab: &Lab) {
    let serves = |master: &Host| {
        let script = format!("hostname -I | grep -qw {} && {KUBECTL} get --raw /readyz", lab.virtual_ip());
        wait_for(&format!("the virtual IP on {}", master.name), Duration::from_secs(30), || {
            let out = lab.try_on(&master.name, &script);
            if out.status.success() { Ok(()) } else { Err(text(&out.stderr)) }
        });
    };
    for master in lab.masters.iter().rev() {
        lab.on(&master.name, "systemctl stop keepalived");
    }
    serves(&lab.new_masters[0]);
    lab.on("node01", "curl --fail --cacert /etc/kubernetes/pki/ca.crt https://api.example.com:8443/readyz");
    for master in &lab.masters {
        lab.on(&master.name, "systemctl start keepalived");
    }
    serves(&lab.masters[0]);
}

fn a_living_master_leaves(lab: &Lab, operator: &Operator) {
    // etcd drops writes during a leadership transfer, so the clients start after this one, which is not banister's.
    guard::make_master02_a_leader_with_a_dns_name(lab);
    unnoticed(lab, &[&lab.masters[0], &lab.masters[2], &lab.new_masters[0]], || {
        guard::master02_is_drained_and_retired(lab, operator);
    });
    masters::delete_old_entries(operator);
}

/// The undo goes back to the removal of the dead member, not further.
fn a_dead_master_is_replaced_and_that_is_undone(lab: &Lab, operator: &Operator) {
    let ([first, _, dead], [fourth, new]) = (&lab.masters[..], &lab.new_masters[..]) else { panic!("other hosts") };
    let writer = Writer::start(lab);
    discover::finds_the_cluster_from_a_master_without_etcd(lab, operator, dead);
    let blockers = discover::blockers_after_the_death_of(lab, operator, dead);
    assert_eq!(blockers.len(), 1, "a dead host is one finding: {blockers:#?}");
    unnoticed(lab, &[first, fourth, new], || {
        masters::replace(operator, dead, new);
        assert_done(lab, operator, &["master01", "master04", "master05"]);
    });

    say("=== undo");
    unnoticed(lab, &[first, fourth], || {
        operator.desk.run(&UNDO, "prod".as_ref()).with_code(0);
    });
    assert_eq!(
        lab.on(&new.name, "find /etc/kubernetes -type f; pidof etcd kube-apiserver haproxy keepalived; true"),
        ""
    );
    writer.end().assert_on_each(lab, &[first, fourth]);
}

fn etcd_names_its_members_without_quorum(lab: &Lab, operator: &Operator) {
    discover::blockers_after_the_death_of(lab, operator, &lab.new_masters[0]);
}

fn assert_reported(operator: &Operator, step: &str) {
    let report = operator.desk.run(&["report", "-o", "json"], "prod".as_ref()).with_code(0);
    let report: Value = serde_json::from_str(&report.said).expect("JSON");
    let runs = report["runs"].as_array().expect("runs");
    let steps: Vec<_> =
        runs.iter().flat_map(|run| run["steps"].as_array().expect("steps")).map(|s| &s["step"]).collect();
    assert!(steps.contains(&&Value::from(step)), "{step} is missing in {steps:?}");
}

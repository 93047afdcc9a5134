//! A renewal ends only when all that use the certificates work: static pods, kubelets, and the apiservers' connections.

use std::path::Path;

use banister::{
    cluster::HostName,
    engine::{Event, event::Outcome},
    inspect::{Code, Finding},
    practice::{Fault, files::Kind, units},
};
use serde_json::json;

use super::renew_limits::{assert_done, info, plan_of, put, text};
use crate::support::harness::{Ran, TestCluster};

const MASTERS: [&str; 3] = ["master01", "master02", "master03"];
const CURRENT: &str = "/var/lib/kubelet/pki/kubelet-client-current.pem";

/// Static pods that have run for a while on all masters, each with its name, the path that it mounts and its restart policy.
async fn with_pods(scenario: &str, pods: &[[&str; 3]]) -> TestCluster {
    let desk = TestCluster::new(scenario);
    for [name, path, policy] in pods {
        let manifest = json!({
            "metadata": { "name": name, "namespace": "kube-system" },
            "spec": {
                "restartPolicy": policy,
                "containers": [{ "name": "main", "command": [name], "volumeMounts": [{ "name": "v", "mountPath": "/v" }] }],
                "volumes": [{ "name": "v", "hostPath": { "path": path } }],
            },
        });
        for host in MASTERS {
            put(&desk, host, &format!("/etc/kubernetes/manifests/{name}.yaml"), &manifest.to_string());
        }
    }
    desk.rest().await;
    desk.practice.with(|w| {
        let own = w.kube.processes.iter_mut().filter(|p| pods.iter().any(|[name, ..]| p.pod == *name));
        own.for_each(|process| process.start -= 1000);
    });
    desk
}

fn pids(desk: &TestCluster, pod: &str) -> Vec<u32> {
    let pid = |host: &str| {
        desk.practice.with(|w| w.kube.processes.iter().find(|p| p.pod == pod && p.host.as_str() == host).unwrap().pid)
    };
    MASTERS.map(pid).into()
}

fn results(ran: &Ran) -> String {
    let lines = ran.events.iter().filter_map(|event| match event {
        Event::Verified(_, lines) => Some(lines.join("\n")),
        Event::Remark(_, remark) => Some(remark.text().to_owned()),
        _ => None,
    });
    lines.collect::<Vec<_>>().join("\n")
}

async fn found(desk: &TestCluster, code: Code) -> Vec<Finding> {
    let observed = desk.look().await.observed;
    observed.findings.iter().flat_map(Finding::with_causes).filter(|f| f.code == code).cloned().collect()
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn static_pods_that_mount_a_renewed_file_restart_also_after_an_undo() {
    let pods = [
        ["kube-vip", "/etc/kubernetes/admin.conf", "Always"],
        ["agent", "/etc/kubernetes", "Always"],
        ["haproxy", "/etc/haproxy", "Always"],
        ["once", "/etc/kubernetes/admin.conf", "Never"],
    ];
    let desk = with_pods("kubeadm", &pods).await;
    desk.host("master02", |h| {
        let mut unit = h.units["kubelet"].clone();
        (unit.loaded, unit.args) = (None, "--config=/etc/kubernetes/admin.conf".into());
        h.units.insert("exporter".into(), unit);
    });
    let all = || pods.map(|[name, ..]| pids(&desk, name));
    let restarted = |before: &[Vec<u32>; 4]| {
        let count = |(old, new): (&Vec<u32>, Vec<u32>)| old.iter().zip(new).filter(|(old, new)| **old != *new).count();
        before.iter().zip(all()).map(count).collect::<Vec<_>>()
    };
    let before = all();
    let ran = desk.renew(None).await;
    assert_done(&ran);
    assert_eq!(restarted(&before), [3, 3, 0, 0]);
    for named in ["master03: kube-system/once-master03", "master02: exporter.service (/etc/kubernetes/admin.conf)"] {
        assert!(results(&ran).contains(named), "{named}: {}", results(&ran));
    }
    assert_eq!(desk.resume_renewal(None).await.done(), Vec::<String>::new());

    let renewed = all();
    assert_done(&desk.undo_step().await);
    assert_eq!(restarted(&renewed), [3, 3, 0, 0]);
}

#[tokio::test(start_paused = true)]
async fn in_an_outage_a_virtual_ip_comes_after_the_kubelets_and_before_the_wait_for_nodes() {
    let desk = with_pods("all-expired", &[["kube-vip", "/etc/kubernetes/admin.conf", "Always"]]).await;
    let ran = desk.renew(Some(30)).await;
    assert_done(&ran);
    let titles: Vec<_> = plan_of(&ran, "certs.nodes").actions.iter().map(|action| &action.title).collect();
    let order = ["restart kubelet", "kube-vip-master01", "kube-vip-master02", "kube-vip-master03", "are Ready"];
    assert!(titles.len() > 4 && titles.iter().zip(order).all(|(title, word)| title.contains(word)), "{titles:#?}");
}

#[tokio::test(start_paused = true)]
async fn each_apiserver_reaches_the_kubelets_and_an_older_failure_is_a_warning() {
    let desk = TestCluster::new("kubeadm");
    let way = (HostName::new("master02"), "node01".to_owned());
    desk.practice.with(|w| w.kube.unreached.insert(way, "no route to host".into()));
    let ran = desk.renew(None).await;
    assert_done(&ran);
    let warning =
        "fails on 1 of 15 connections, but not because of this renewal; for example, the apiserver on master02";
    assert!(results(&ran).contains(warning), "{}", results(&ran));
    // Each one has closed its old connections.
    for host in MASTERS {
        let used = desk.practice.with(|w| w.kube.kubelet_clients[&HostName::new(host)].clone());
        assert_eq!(used, text(&desk, host, "/etc/kubernetes/pki/apiserver-kubelet-client.crt"));
    }
}

#[tokio::test(start_paused = true)]
async fn a_kubelet_that_still_rejects_an_apiserver_fails_the_renewal() {
    let desk = TestCluster::new("all-expired");
    let way = (HostName::new("master03"), "node02".to_owned());
    desk.practice.with(|w| w.kube.unreached.insert(way, "remote error: tls: expired certificate".into()));
    let ran = desk.renew(Some(30)).await;
    assert_eq!(ran.outcome, Outcome::Failed, "{}", ran.why);
    assert!(ran.why.contains("the apiserver on master03 cannot reach the kubelet of node02"), "{}", ran.why);
}

#[tokio::test(start_paused = true)]
async fn a_kubelet_without_its_certificate_is_named_and_gets_a_new_one() {
    let desk = TestCluster::new("kubeadm");
    let hosts = ["master02", "node01", "node02"];
    desk.practice.remove_file(&format!("master02:{CURRENT}")).unwrap();
    desk.host("node01", |h| h.files.link(Path::new(CURRENT), Path::new("/var/lib/kubelet/pki/gone.pem"))).unwrap();
    put(&desk, "node02", CURRENT, "");
    // It ends at its start, and systemd tries again.
    desk.practice.with(|w| units::stop(w, &HostName::new("node01"), "kubelet"));
    desk.host("node01", |h| h.units.get_mut("kubelet").unwrap().state = units::State::Failed);
    let named: Vec<_> = found(&desk, Code::CertOfKubeletLost).await.into_iter().filter_map(|f| f.host).collect();
    assert_eq!(named, hosts.map(HostName::new));

    let before = hosts.map(|host| desk.host(host, |h| h.units["kubelet"].pid));
    assert_done(&desk.renew(Some(30)).await);
    let ca = info(&text(&desk, "master01", "/etc/kubernetes/pki/ca.crt"));
    for (host, old) in hosts.into_iter().zip(before) {
        let pem = text(&desk, host, CURRENT);
        let cert = info(&pem);
        assert_eq!(cert.subject, format!("O=system:nodes, CN=system:node:{host}"));
        assert!(cert.is_from(&ca) && banister::pki::PrivateKey::from_pem(pem.as_bytes()).unwrap().matches(&cert));
        assert!(desk.host(host, |h| matches!(h.files.entry(Path::new(CURRENT)).unwrap().kind, Kind::Link(_))));
        assert_ne!(desk.host(host, |h| h.units["kubelet"].pid), old, "{host}");
    }
    assert_eq!(found(&desk, Code::CertOfKubeletLost).await, []);
}

#[tokio::test(start_paused = true)]
async fn only_the_latest_request_of_a_kubelet_counts_as_pending() {
    let desk = TestCluster::new("kubeadm");
    for (at, (name, node, is_approved)) in
        (0..).zip([("csr-a", "node01", false), ("csr-b", "node01", true), ("csr-c", "node02", false)])
    {
        let request = json!({
            "metadata": { "name": name },
            "spec": { "signerName": "kubernetes.io/kubelet-serving", "username": format!("system:node:{node}") },
            "status": if is_approved { json!({ "conditions": [{ "type": "Approved" }] }) } else { json!({}) },
        });
        let list = "/apis/certificates.k8s.io/v1/certificatesigningrequests";
        desk.practice.with(|w| w.kube.stores.values_mut().next().unwrap().create(list, request, at, "")).unwrap();
    }
    let pending = found(&desk, Code::CertRequestPending).await;
    assert!(matches!(&pending[..], [only] if only.fix.contains("`kubectl certificate approve csr-c`")), "{pending:?}");
}

#[tokio::test(start_paused = true)]
async fn with_a_dead_master_the_living_ones_are_renewed_first() {
    let desk = TestCluster::new("all-expired");
    desk.practice.strike(&Fault::HostDown { host: "master01".into() });
    // This worker knows the API only there.
    put(&desk, "node02", "/etc/hosts", "10.10.33.37 api.example.com\n");
    let expired = found(&desk, Code::CertExpired).await;
    assert!(expired[0].fix.starts_with("First run `banister renew`") && expired[0].fix.contains("master01"));
    let ran = desk.renew(Some(30)).await;
    assert_eq!(ran.outcome, Outcome::Refused, "{}", ran.why);
    assert!(ran.why.contains("are unreachable: master01"), "{}", ran.why);
    assert!(results(&ran).contains("until you start or replace it: node02"), "{}", results(&ran));
    let observed = desk.look().await.observed;
    assert!(observed.nodes.is_ok() && observed.etcd.is_ok());
    assert_eq!(found(&desk, Code::CertExpired).await, []);
}

//! Findings about what installers leave: keys, their modes, and clients of the first master.

use std::path::Path;

use banister::{
    inspect::{Code, Finding, Severity, show, show::Detail},
    remote::op::Owner,
};

use super::renew_limits::put;
use crate::support::harness::TestCluster;

async fn findings(desk: &TestCluster, code: Code) -> Vec<Finding> {
    desk.look().await.observed.findings.iter().filter(|finding| finding.code == code).cloned().collect()
}

async fn headlines(desk: &TestCluster, code: Code) -> String {
    findings(desk, code).await.iter().map(Finding::headline).collect::<Vec<_>>().join("\n")
}

fn set(desk: &TestCluster, host: &str, path: &str, mode: u32, group: &str) {
    let owner = Owner { user: "root".into(), group: group.into() };
    desk.host(host, |host| host.files.set(Path::new(path), mode, &owner)).unwrap();
}

#[tokio::test(start_paused = true)]
async fn each_hosts_own_flags_tell_whether_keys_are_shared() {
    let found = headlines(&TestCluster::unchanged("kubespray"), Code::KeysShared).await;
    assert!(found.contains("server, peer: separate private key on each"), "{found}");
}

#[tokio::test(start_paused = true)]
async fn mode_group_and_directories_tell_who_can_read_a_key() {
    let desk = TestCluster::new("kubeadm");
    for (mode, group, above, is_open) in [
        (0o644, "root", 0o755, true),
        (0o644, "root", 0o700, false),
        (0o640, "root", 0o755, false),
        (0o640, "staff", 0o750, true),
        (0o640, "staff", 0o700, false),
    ] {
        set(&desk, "master02", "/etc/kubernetes/pki/etcd/peer.key", mode, group);
        set(&desk, "master02", "/etc/kubernetes/pki", above, group);
        let found = headlines(&desk, Code::KeysReadable).await;
        assert_eq!(found.contains("peer.key"), is_open, "{mode:o} {group} {above:o}: {found}");
    }
}

#[tokio::test(start_paused = true)]
async fn keys_in_kubeconfigs_and_on_workers_count() {
    let desk = TestCluster::new("kubeadm");
    put(&desk, "node01", "/etc/kubernetes/no-key.conf", "users: []");
    put(&desk, "node01", "/etc/calico/ssl/calico-key.pem", "key");
    set(&desk, "node01", "/etc/kubernetes/no-key.conf", 0o644, "root");
    set(&desk, "node01", "/etc/calico/ssl/calico-key.pem", 0o644, "root");
    for master in ["master01", "master02"] {
        set(&desk, master, "/etc/kubernetes/admin.conf", 0o644, "root");
    }
    let expected = "master01, master02: private keys that other users can read: /etc/kubernetes/admin.conf (0644)\n\
        node01: private keys that other users can read: /etc/calico/ssl/calico-key.pem (0644)";
    assert_eq!(headlines(&desk, Code::KeysReadable).await, expected);
}

#[tokio::test(start_paused = true)]
async fn a_proxy_on_a_master_and_plain_http_are_named() {
    let desk = TestCluster::unchanged("kubeasz");
    assert!(headlines(&desk, Code::EtcdPlainClients).await.ends_with("without TLS at http://127.0.0.1:2379"));
    let checked = desk.look().await;
    let page = show(&checked.cluster, &checked.observed, 0, 120, Detail::Full);
    assert!(page.contains("proxy on the node") && !page.contains("own apiserver"), "{page}");
}

#[tokio::test(start_paused = true)]
async fn clients_of_a_single_master_are_one_warning() {
    assert_eq!(findings(&TestCluster::new("production"), Code::ApiClientsOneMaster).await, []);
    let of_kubeadm = ["admin.conf (master02, master03)", "kubeadm-config (controlPlaneEndpoint)", "cluster-info"];
    let of_units =
        ["only to master01", "/root/.kube/config (master02, master03, node01, node02)", "Calico (can-reach)"];
    for (scenario, clients) in [("kubespray", of_kubeadm), ("kubeasz", of_units)] {
        let found = findings(&TestCluster::unchanged(scenario), Code::ApiClientsOneMaster).await;
        let [only] = &found[..] else { panic!("{scenario}: {found:#?}") };
        assert!(
            only.severity == Severity::Warn && clients.iter().all(|client| only.what.contains(client)),
            "{only:#?}"
        );
    }
}

#[tokio::test(start_paused = true)]
async fn a_ca_key_on_all_hosts_of_an_external_etcd_is_only_a_note() {
    let found = findings(&TestCluster::unchanged("external-etcd"), Code::CaKeyCopies).await;
    assert!(matches!(&found[..], [only] if only.severity == Severity::Info), "{found:#?}");
}

//! Hosts that cannot become masters. The preflight check says so, because the first step would already change something.

use std::sync::Arc;

use banister::{
    cluster::{HostName, Role},
    inspect::{Code, Severity},
    practice::{
        files::{Entry, Kind},
        kube::objects::NodeObject,
    },
    procedures::{Masters, Procedure as _, Renew},
    remote::op::Owner,
};

use super::matrix::in_still_time;
use crate::support::harness::TestCluster;

const OTHER_CA: &str = include_str!("../fixtures/pki/ca.crt");
pub const CONFIG_MAP: &str = "/api/v1/namespaces/kube-system/configmaps/kubeadm-config";
pub const MASTERS: [&str; 3] = ["master01", "master02", "master03"];

/// Writes a file, and creates its directory.
pub fn lay(desk: &TestCluster, host: &str, path: &str, text: &str) {
    let entry = Entry {
        kind: Kind::File(text.to_owned().into()),
        mode: 0o600,
        owner: Owner::root(),
        mtime: jiff::Timestamp::UNIX_EPOCH,
    };
    desk.host(host, |host| host.files.lay(path.as_ref(), entry));
}

pub fn edit(desk: &TestCluster, hosts: &[&str], path: &str, from: &str, to: &str) {
    for file in hosts.iter().map(|host| format!("{host}:{path}")) {
        let text = desk.practice.read_text(&file).unwrap();
        assert!(text.contains(from), "{file} lacks {from}");
        desk.practice.write_text(&file, &text.replace(from, to)).unwrap();
    }
}

/// Adds a flag to the manifests of the existing masters.
pub fn add_flag(desk: &TestCluster, component: &str, flag: &str) {
    let path = format!("/etc/kubernetes/manifests/{component}.yaml");
    let first = format!("    - {component}\n");
    edit(desk, &MASTERS, &path, &first, &format!("{first}    - {flag}\n"));
}

/// Edits the text of kubeadm's settings.
pub fn edit_settings(desk: &TestCluster, edit: impl Fn(&str) -> String) {
    desk.practice.with(|world| {
        for object in world.kube.stores.values_mut().filter_map(|store| store.objects.get_mut(CONFIG_MAP)) {
            let text = &mut object.value["data"]["ClusterConfiguration"];
            *text = edit(text.as_str().unwrap()).into();
        }
    });
}

/// Lists node01 in `masters`, in place of the new ones.
pub fn promote_worker(desk: &mut TestCluster) {
    let cluster = Arc::make_mut(&mut desk.practice.cluster);
    let mut worker = cluster.workers.remove(0);
    worker.role = Role::New;
    cluster.masters.add = vec![worker];
}

/// Asserts that there is one blocker, which does not stop a renewal. Returns its description and its fix.
pub async fn blocker(desk: &TestCluster, code: Code) -> String {
    let found = desk.blocking().await;
    let [only] = found.as_slice() else { panic!("{found:#?}") };
    assert_eq!(only.code, code, "{only:#?}");
    assert_eq!((Masters.severity(only), Renew::ALL.severity(only)), (Severity::Block, Severity::Warn));
    format!("{}; {}", only.what, only.fix)
}

#[test]
fn a_cluster_without_an_endpoint_blocks_unless_the_file_sets_one() {
    in_still_time(async {
        let mut desk = TestCluster::new("kubeadm");
        edit_settings(&desk, |text| text.replace("controlPlaneEndpoint: api.example.com:6443\n", ""));
        assert!(blocker(&desk, Code::KubeadmEndpoint).await.contains("add `endpoint: NAME:6443` to the cluster file"));
        Arc::make_mut(&mut desk.practice.cluster).endpoint =
            banister::cluster::ApiEndpoint::read("api.example.com", 6443);
        assert_eq!(desk.blocking().await, []);
    });
}

#[test]
fn a_node_of_another_cluster_blocks() {
    let kubeconfig = "clusters: [{ cluster: { certificate-authority: /srv/ca } }]";
    for (scenario, files) in [
        ("kubeadm", &[("/etc/kubernetes/pki/ca.crt", OTHER_CA)][..]),
        ("kubeadm", &[("/etc/kubernetes/pki/sa.key", "another key")]),
        ("etcd-3.4", &[("/etc/kubernetes/pki/ca.pem", OTHER_CA)]),
        ("etcd-3.4", &[("/etc/kubernetes/pki/ca.crt", OTHER_CA)]),
        ("etcd-3.4", &[("/etc/kubernetes/kubelet.conf", kubeconfig), ("/srv/ca", OTHER_CA)]),
    ] {
        in_still_time(async {
            let desk = TestCluster::new(scenario);
            for (path, text) in files {
                lay(&desk, "master04", path, text);
            }
            let said = blocker(&desk, Code::HostOtherCluster).await;
            assert!(said.starts_with(&format!("{} belongs to another cluster", files[0].0)), "{said}");
        });
    }
}

#[test]
fn a_new_master_cannot_have_the_name_of_another_node() {
    for (scenario, name) in [("kubeadm", "master04"), ("etcd-3.4", "master04.example.com")] {
        in_still_time(async {
            let desk = TestCluster::new(scenario);
            let node = NodeObject::new(name, &HostName::new("other"), [10, 10, 33, 99].into(), "v1.36.3", 0);
            desk.practice.with(|world| {
                world.kube.stores.values_mut().next().unwrap().put_node(node);
            });
            let said = blocker(&desk, Code::NodeNameTaken).await;
            assert!(said.contains(&format!("node {name} already exists, with the address 10.10.33.99")), "{said}");
        });
    }
}

#[test]
fn a_worker_must_leave_before_it_becomes_a_master() {
    in_still_time(async {
        let mut desk = TestCluster::new("kubeadm");
        promote_worker(&mut desk);
        let said = blocker(&desk, Code::NodeIsWorker).await;
        assert!(said.contains("`kubectl drain node01") && said.contains("`kubeadm reset`"), "{said}");
    });
}

//! A new master of kubeadm ends up like the others, and the check reports masters that differ.

use std::{path::Path, sync::Arc};

use banister::{
    cluster::HostName,
    engine::{Phase, event::Outcome},
    inspect::{Code, Finding, Severity},
    pki::{CertInfo, PrivateKey, Reissue, San, reissue, with_added},
    practice::{Scenario, units},
    remote::op::UnitVerb,
};

use super::{
    joining::{MASTERS, add_flag, blocker, edit, lay},
    matrix::in_still_time,
};
use crate::support::harness::{Ran, SPEED, TestCluster};
use crate::support::sample::sample;

const APISERVER: &str = "/etc/kubernetes/manifests/kube-apiserver.yaml";
const ENCRYPTION: &str = "/etc/kubernetes/enc/enc.yaml";
const KEY: &str = "b25seS1mb3ItcHJhY3RpY2UtMDEyMzQ1Njc4OWFiY2Q=";
const KUBELET: &str = "/var/lib/kubelet/config.yaml";

pub fn read(desk: &TestCluster, host: &str, path: &str) -> Option<String> {
    desk.practice.read_text(&format!("{host}:{path}")).ok()
}

fn mode(desk: &TestCluster, path: &str) -> Option<u32> {
    desk.host("master04", |host| host.files.entry(Path::new(path)).map(|entry| entry.mode))
}

/// Writes a file on the existing masters, with their own names and addresses.
pub fn lay_on_all(desk: &TestCluster, path: &str, text: &str) {
    for (host, number) in MASTERS.into_iter().zip(37..) {
        lay(desk, host, path, &text.replace("NAME", host).replace("ADDRESS", &format!("10.10.33.{number}")));
    }
}

pub fn mount(desk: &TestCluster, path: &str) {
    let name = path.replace('/', "-");
    let inside = format!("    volumeMounts:\n    - {{ name: {name}, mountPath: {path} }}\n");
    edit(desk, &MASTERS, APISERVER, "    volumeMounts:\n", &inside);
    edit(
        desk,
        &MASTERS,
        APISERVER,
        "  volumes:\n",
        &format!("  volumes:\n  - {{ name: {name}, hostPath: {{ path: {path} }} }}\n"),
    );
}

fn pod(name: &str, fields: &str, mounted: &str) -> String {
    format!(
        "metadata: {{ name: {name} }}\nspec:\n  containers:\n  - name: {name}\n    image: example.com/{name}:1\n    {fields}\n    volumeMounts: [{{ name: v, mountPath: {mounted} }}]\n  volumes: [{{ name: v, hostPath: {{ path: {mounted} }} }}]\n"
    )
}

/// Adds a SAN to the certificates of the apiservers, without telling kubeadm.
fn add_san(desk: &TestCluster, san: &San) {
    let [cert, ca, key] = ["apiserver.crt", "ca.crt", "ca.key"]
        .map(|name| read(desk, "master01", &format!("/etc/kubernetes/pki/{name}")).unwrap());
    let issued = reissue(&Reissue {
        cert: cert.as_bytes(),
        ca: ca.as_bytes(),
        ca_key: &PrivateKey::from_pem(key.as_bytes()).unwrap(),
        sans: &with_added(&CertInfo::from_pem(cert.as_bytes()).unwrap().sans, std::slice::from_ref(san)),
        new_key: None,
        common_name: None,
        changes_ca: false,
        lifetime_days: None,
        now: jiff::Timestamp::now().as_second(),
    });
    let pem = issued.unwrap().pem;
    for host in MASTERS {
        lay(desk, host, "/etc/kubernetes/pki/apiserver.crt", &pem);
    }
}

fn restart_kubelets(desk: &TestCluster) {
    for host in MASTERS.map(HostName::new) {
        desk.practice.with(|world| units::systemctl(world, &host, UnitVerb::Restart, "kubelet"));
    }
}

pub async fn add(desk: &TestCluster) -> Ran {
    desk.rest().await;
    let ran = desk.add_through(Phase::WORKERS).await;
    assert_eq!(ran.outcome, Outcome::Done, "{}\n{:?}", ran.why, ran.failures());
    ran
}

async fn found(desk: &TestCluster, code: Code) -> Vec<Finding> {
    desk.look().await.observed.findings.iter().filter(|finding| finding.code == code).cloned().collect()
}

/// The production cluster with three living masters and no virtual IP, to which master04 is added.
fn production() -> TestCluster {
    let mut scenario = Scenario { faults: Vec::new(), virtual_ip: None, ..Scenario::find("production").unwrap() };
    scenario.cluster["masters"][2].as_mapping_mut().unwrap().remove("remove");
    TestCluster::of(&scenario, SPEED)
}

#[test]
#[ignore = "gate"]
fn the_replacement_in_a_production_cluster_is_like_the_others() {
    in_still_time(async {
        let desk = TestCluster::new("production");
        let [upgrade] = &found(&desk, Code::KubeadmPodDiffers).await[..] else { panic!() };
        let undone = format!("kube-apiserver (--encryption-provider-config, mount {ENCRYPTION})");
        assert!(upgrade.what.ends_with(&undone) && upgrade.severity == Severity::Warn, "{upgrade:?}");

        let ran = add(&desk).await;
        let files =
            [APISERVER, ENCRYPTION, "/etc/kubernetes/audit/policy.yaml", "/etc/kubernetes/admission/pod-security.yaml"];
        for path in files.into_iter().chain(["/etc/kubernetes/manifests/cluster-agent.yaml"]) {
            let theirs = read(&desk, "master01", path).unwrap().replace("10.10.33.37", "10.10.33.40");
            assert_eq!(read(&desk, "master04", path), Some(theirs), "{path}");
        }
        let modes = ["/etc/kubernetes/enc", ENCRYPTION, "/var/log/kubernetes", "/var/log/kubernetes/audit.log"];
        assert_eq!(modes.map(|path| mode(&desk, path)), [Some(0o700), Some(0o600), Some(0o700), None]);
        let steps = ran.done();
        assert!(read(&desk, "master04", "/etc/keepalived/keepalived.conf").unwrap().contains("10.10.33.36/24"));
        let at = |step: &str| steps.iter().position(|done| done == step).expect(step);
        assert!(at("kubeadm.ready@master04") < at("kubeadm.pods@master04"), "{steps:?}");
        let told = format!("{:?}{:?}", ran.events, desk.run_log());
        assert!(told.contains("--encryption-provider-config=") && !told.contains(KEY));
        assert_eq!(found(&desk, Code::MastersDiffer).await, []);
        // The new master has the manual edits of the others, and no further ones.
        assert_eq!(found(&desk, Code::KubeadmPodDiffers).await, std::slice::from_ref(upgrade));
    });
}

#[test]
#[ignore = "gate"]
fn files_pods_kubelet_and_sans_come_with_a_new_master_and_go_with_the_undo() {
    in_still_time(async {
        let desk = production();
        // A webhook on the first master, whose kubeconfig names a file in a directory that is not copied as a whole.
        let webhook =
            "clusters: [{ cluster: { server: 'https://10.10.33.37:9443', certificate-authority: hook-ca.txt } }]";
        lay_on_all(&desk, "/etc/kubernetes/pki/hook.conf", webhook);
        lay_on_all(&desk, "/etc/kubernetes/pki/hook-ca.txt", "CA");
        add_flag(&desk, "kube-apiserver", "--audit-webhook-config-file=/etc/kubernetes/pki/hook.conf");
        add_flag(&desk, "kube-apiserver", "--external-hostname=10.10.33.37");
        lay_on_all(&desk, "/etc/kubernetes/audit/policy.yaml.bak", "old");

        lay_on_all(&desk, "/opt/kms/agent.conf", "node NAME\nlisten ADDRESS\n");
        lay_on_all(&desk, "/opt/kms/kms.sock", "");
        lay(&desk, "master01", "/opt/kms/state", "data");
        let kms = pod(
            "kms",
            "command: [kms, '--listen=unix:///opt/kms/kms.sock']\n    env: [{ name: API_TOKEN, value: s3cr3t-value }]",
            "/opt/kms",
        );
        lay_on_all(&desk, "/etc/kubernetes/manifests/kms.yaml", &kms);
        lay_on_all(&desk, "/etc/kubernetes/manifests/kms.yaml.orig", &kms);
        edit(&desk, &MASTERS, ENCRYPTION, "- identity: {}", "- kms: { endpoint: 'unix:///opt/kms/kms.sock' }");
        mount(&desk, "/opt/kms");

        let env = "env: [{ name: address, value: 10.10.33.100 }, { name: vip_interface, value: eth0 }]";
        let vip = "/etc/kubernetes/manifests/kube-vip.yaml";
        lay_on_all(&desk, vip, &pod("kube-vip", env, "/etc/kubernetes/admin.conf"));
        edit(&desk, &["master01"], vip, "path: /etc/kubernetes/admin.conf", "path: /etc/kubernetes/super-admin.conf");
        lay(&desk, "master04", "/sys/class/net/eth0/mtu", "1500");

        edit(&desk, &MASTERS, KUBELET, "kind:", "maxPods: 50\nkind:");
        lay_on_all(&desk, "/etc/default/kubelet", "KUBELET_EXTRA_ARGS=--address=ADDRESS\n");
        add_san(&desk, &San::Dns("k8s.example.org".into()));
        restart_kubelets(&desk);
        desk.rest().await;
        assert_eq!(found(&desk, Code::MastersDiffer).await, []);

        let ran = add(&desk).await;
        let new = |path: &str| read(&desk, "master04", path);
        for path in ["/etc/kubernetes/pki/hook.conf", "/etc/kubernetes/pki/hook-ca.txt", KUBELET, vip] {
            assert_eq!(new(path), read(&desk, "master02", path), "{path}");
        }
        assert!(new(APISERVER).unwrap().contains("--external-hostname=10.10.33.37"));
        assert_eq!(new("/opt/kms/agent.conf").unwrap(), "node master04\nlisten 10.10.33.40\n");
        assert_eq!(new("/etc/default/kubelet").unwrap(), "KUBELET_EXTRA_ARGS=--address=10.10.33.40\n");
        for path in
            ["/opt/kms/state", "/etc/kubernetes/audit/policy.yaml.bak", "/etc/kubernetes/manifests/kms.yaml.orig"]
        {
            assert_eq!(new(path), None, "{path}");
        }
        let cert = CertInfo::from_pem(new("/etc/kubernetes/pki/apiserver.crt").unwrap().as_bytes()).unwrap();
        assert!(cert.sans.contains(&San::Dns("k8s.example.org".into())), "{:?}", cert.sans);
        assert!(!format!("{:?}", ran.events).contains("s3cr3t-value"));
        assert_eq!(found(&desk, Code::MastersDiffer).await, []);

        let back = desk.undo_step().await;
        assert_eq!(back.outcome, Outcome::Done, "{}", back.why);
        for path in
            [APISERVER, ENCRYPTION, vip, KUBELET, "/etc/default/kubelet", "/opt/kms/agent.conf", "/etc/kubernetes/enc"]
        {
            assert_eq!(mode(&desk, path), None, "{path}");
        }
    });
}

#[test]
#[ignore = "gate"]
fn what_cannot_be_copied_blocks_until_the_new_master_has_it() {
    type Prepare = fn(&TestCluster);
    let cases: [(Prepare, &str, &str); 4] = [
        (
            |desk| {
                lay_on_all(desk, "/run/kms/kms.sock", "");
                edit(desk, &MASTERS, ENCRYPTION, "- identity: {}", "- kms: { endpoint: 'unix:///run/kms/kms.sock' }");
                mount(desk, "/run/kms");
            },
            "/run/kms/kms.sock",
            "lacks /run/kms/kms.sock, which kube-apiserver needs; Install and start that service",
        ),
        (
            |desk| {
                lay_on_all(desk, "/etc/kubernetes/pki/hook.conf", "users: [{ user: { client-key-data: NAME } }]");
                add_flag(desk, "kube-apiserver", "--audit-webhook-config-file=/etc/kubernetes/pki/hook.conf");
            },
            "/etc/kubernetes/pki/hook.conf",
            "Issue one for this host",
        ),
        (
            |desk| {
                let vip =
                    pod("kube-vip", "env: [{ name: vip_interface, value: ens192 }]", "/etc/kubernetes/admin.conf");
                lay_on_all(desk, "/etc/kubernetes/manifests/kube-vip.yaml", &vip);
            },
            "/sys/class/net/ens192",
            "has no network interface ens192, which kube-vip needs",
        ),
        (
            |desk| lay_on_all(desk, "/etc/default/kubelet", "KUBELET_EXTRA_ARGS=--provider-id=cloud://NAME\n"),
            "/etc/default/kubelet",
            "its kubelet has no --provider-id; Create /etc/default/kubelet",
        ),
    ];
    for (prepare, path, words) in cases {
        in_still_time(async {
            let desk = production();
            prepare(&desk);
            desk.rest().await;
            let said = blocker(&desk, Code::MasterLacks).await;
            assert!(said.contains(words), "{said}");
            lay(&desk, "master04", path, "KUBELET_EXTRA_ARGS=--provider-id=cloud://own\n");
            assert_eq!(desk.blocking().await, []);
        });
    }
}

#[test]
fn the_check_names_the_master_that_differs_and_other_encryption_blocks_only_an_add() {
    in_still_time(async {
        let mut desk = production();
        edit(&desk, &["master01"], APISERVER, "    - kube-apiserver\n", "    - kube-apiserver\n    - --v=7\n");
        edit(&desk, &["master01"], KUBELET, "kind:", "maxPods: 50\nkind:");
        desk.practice.remove_file("master01:/etc/kubernetes/manifests/cluster-agent.yaml").unwrap();
        edit(&desk, &["master03"], ENCRYPTION, KEY, "another");
        edit(&desk, &["master02"], ENCRYPTION, "kind:", "# only a comment\nkind:");
        desk.rest().await;
        let lines = async |desk: &TestCluster| -> Vec<_> {
            found(desk, Code::MastersDiffer).await.iter().map(|f| (f.severity, f.headline())).collect()
        };
        let harmless = "master01: differs from master02, master03: cluster-agent (static pod), kube-apiserver (--v), kubelet (maxPods)";
        let vital =
            "master03: differs from master01, master02: kube-apiserver (content of --encryption-provider-config)";
        assert_eq!(lines(&desk).await, [(Severity::Block, vital.to_owned()), (Severity::Warn, harmless.to_owned())]);
        assert_eq!(desk.look().await.observed.parity.model, Some(HostName::new("master02")));
        Arc::make_mut(&mut desk.practice.cluster).masters.add.clear();
        assert_eq!(lines(&desk).await, [(Severity::Warn, harmless.to_owned()), (Severity::Warn, vital.to_owned())]);
    });
}

#[test]
fn no_scenario_has_masters_that_differ_but_an_edit_is_found_without_kubeadm_too() {
    for name in sample(["kubeadm", "kubespray", "kubekey", "kubeasz", "etcd-3.4"]) {
        in_still_time(async {
            let desk = TestCluster::new(name);
            for code in [Code::MastersDiffer, Code::KubeadmPodDiffers, Code::MasterLacks] {
                assert_eq!(found(&desk, code).await, [], "{name}");
            }
            if name == "etcd-3.4" {
                desk.practice.with(|world| {
                    super::others::edit_manifest(
                        world,
                        &HostName::new("master02"),
                        "kube-apiserver",
                        "--max-requests-inflight=9",
                    );
                });
                let [only] = &found(&desk, Code::MastersDiffer).await[..] else { panic!() };
                assert_eq!(
                    only.headline(),
                    "master02: differs from master01, master03: kube-apiserver (--max-requests-inflight)"
                );
            }
        });
    }
}

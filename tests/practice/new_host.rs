//! What a host needs before it can join with kubeadm, and what it does not need.

use banister::{
    cluster::HostName,
    engine::{Phase, event::Outcome},
    inspect::{Code, Severity},
    practice::{Fault, units},
    remote::op::UnitVerb,
};
use serde_json::json;

use super::{
    joining::{add_flag, blocker, edit, lay},
    matrix::in_still_time,
    parity::lay_on_all,
};
use crate::support::harness::TestCluster;

const NEW: &str = "master04";
const IMAGE: &str = "registry.k8s.io/kube-apiserver:v1.36.3";

fn systemctl(desk: &TestCluster, verb: UnitVerb) {
    desk.practice.with(|world| units::systemctl(world, &HostName::new(NEW), verb, "containerd"));
}

fn remove_image(desk: &TestCluster) {
    desk.practice.with(|world| world.kube.missing_images.insert((HostName::new(NEW), IMAGE.into())));
}

#[test]
#[ignore = "gate"]
fn each_fault_of_the_host_is_one_blocker_with_its_command() {
    type Case = (fn(&TestCluster), Code, [&'static str; 2]);
    let cases: [Case; 9] = [
        (|d| systemctl(d, UnitVerb::Stop), Code::HostSetup, ["containerd does not respond", "restart containerd"]),
        (|d| systemctl(d, UnitVerb::Disable), Code::HostSetup, ["is not enabled at boot", "enable containerd"]),
        (|d| lay(d, NEW, "/proc/swaps", "/swap.img file"), Code::HostSetup, ["swap is on", "swapoff -a"]),
        (|d| lay(d, NEW, "/proc/sys/net/ipv4/ip_forward", "0"), Code::HostSetup, ["is not set to 1", "ip_forward=1"]),
        (
            |d| lay(d, NEW, "/etc/containerd/config.toml", "SystemdCgroup = true"),
            Code::HostSetup,
            ["driver systemd, but kubelet needs cgroupfs", "SystemdCgroup = false"],
        ),
        (
            remove_image,
            Code::HostSetup,
            ["registry.k8s.io does not resolve", "images export --local - registry.k8s.io/kube-api"],
        ),
        (
            |d| edit(d, &[NEW], "/usr/bin/kubeadm", "v1.36.3", "v1.35.1"),
            Code::KubeadmPrograms,
            ["kubeadm is v1.35.1, but v1.36.3 on master01", "'kubeadm=1.36.3-*'"],
        ),
        (|d| lay(d, NEW, "/etc/hosts", ""), Code::HostNoRoute, ["api.example.com:6443 does not resolve", "/etc/hosts"]),
        (
            |d| lay(d, NEW, "/etc/hosts", "10.10.33.51 api.example.com"),
            Code::HostNoRoute,
            ["cannot connect to api.example.com:6443 (10.10.33.51)", "load balancer"],
        ),
    ];
    for (fault, code, words) in cases {
        in_still_time(async {
            let desk = TestCluster::new("kubeadm");
            fault(&desk);
            let said = blocker(&desk, code).await;
            assert!(words.iter().all(|word| said.contains(word)), "{said}");
        });
    }
}

#[test]
fn an_empty_host_gets_all_commands_at_once() {
    in_still_time(async {
        let desk = TestCluster::new("dead-master");
        systemctl(&desk, UnitVerb::Stop);
        for program in ["bin/kubeadm", "bin/kubelet", "bin/crictl", "local/bin/containerd"] {
            desk.practice.remove_file(&format!("{NEW}:/usr/{program}")).unwrap();
        }
        lay_on_all(&desk, "/etc/containerd/config.toml", "sandbox = 'example.com/pause:3'");
        let spec = |image: &str| json!({ "containers": [{ "name": "main", "image": image }], "initContainers": [{ "image": format!("{image}-init") }] });
        let agent = json!({ "metadata": { "name": "agent" }, "spec": spec("example.com/agent:1") });
        lay_on_all(&desk, "/etc/kubernetes/manifests/agent.json", &agent.to_string());
        desk.practice.with(|world| {
            let proxy = json!({ "spec": { "template": { "spec": spec("example.com/kube-proxy:1") } } });
            for store in world.kube.stores.values_mut() {
                store.put("/apis/apps/v1/namespaces/kube-system/daemonsets/kube-proxy", proxy.clone(), 0, "");
            }
        });
        let said = blocker(&desk, Code::KubeadmPrograms).await;
        assert!(!said.contains("install -y containerd"), "{said}");
        for words in [
            "kubelet is not installed",
            "containerd is not installed (master01 has 2.2.10)",
            "-- usr/local/bin/containerd",
            "-- etc/containerd",
            IMAGE,
            "example.com/pause:3",
            "example.com/kube-proxy:1",
            "example.com/agent:1-init",
        ] {
            assert!(said.contains(words), "{said}");
        }
        assert_eq!(said.matches("'kubeadm=1.36.3-*'").count(), 1, "{said}");
    });
}

#[test]
fn an_older_runtime_is_named_and_gets_the_pause_image_that_the_masters_have() {
    in_still_time(async {
        let desk = TestCluster::new("kubeadm");
        edit(&desk, &[NEW], "/usr/local/bin/containerd", "v2.2.10", "1.6.20~ds1");
        lay_on_all(&desk, "/etc/containerd/config.toml", "sandbox = 'example.com/pause:3.10'");
        lay(&desk, NEW, "/etc/containerd/config.toml", "sandbox = 'example.com/pause:3.6'");
        desk.practice
            .with(|world| world.kube.missing_images.insert((HostName::new(NEW), "example.com/pause:3.6".into())));
        let said = blocker(&desk, Code::HostSetup).await;
        for words in ["containerd is 1.6.20, but 2.2.10 on master01", "export --local - example.com/pause:3.10 |"] {
            assert!(said.contains(words), "{said}");
        }
    });
}

#[test]
fn images_are_pulled_before_a_dead_member_is_removed() {
    in_still_time(async {
        let desk = TestCluster::new("dead-master");
        remove_image(&desk);
        edit(&desk, &[NEW], "/etc/hosts", "localhost\n", "localhost\n10.10.33.1 registry.k8s.io\n");
        let ran = desk.add_through(Phase::WORKERS).await;
        assert_eq!(ran.outcome, Outcome::Done, "{}", ran.why);
        let steps = ran.done();
        assert_eq!(steps.iter().find(|step| !step.starts_with("backup.")).unwrap(), "kubeadm.images@master04");
        assert!(desk.practice.with(|world| world.kube.missing_images.is_empty()));
    });
}

#[test]
fn an_own_disk_another_patch_version_and_workers_without_a_login_are_no_obstacle() {
    in_still_time(async {
        let desk = TestCluster::new("kubeadm");
        lay(&desk, NEW, "/var/lib/etcd/lost+found/#12", "");
        edit(&desk, &[NEW], "/usr/bin/kubelet", "v1.36.3", "v1.36.1");
        for host in ["node01", "node02"] {
            desk.practice.with(|world| Fault::HostDown { host: host.into() }.strike(world, desk.cluster()));
        }
        // Then their nodes are not Ready before the run, too.
        tokio::time::sleep(std::time::Duration::from_mins(1)).await;
        let found = desk.look().await.observed.findings.clone();
        assert!(found.iter().any(|f| (f.code, f.severity) == (Code::KubeadmPrograms, Severity::Warn)), "{found:#?}");
        assert_eq!(desk.blocking().await, []);
        let ran = desk.add_through(Phase::WORKERS).await;
        assert_eq!(ran.outcome, Outcome::Done, "{}", ran.why);
    });
}

#[test]
fn a_manifest_of_etcd_that_cannot_be_converted_blocks_at_the_start() {
    in_still_time(async {
        let desk = TestCluster::new("kubeadm");
        add_flag(&desk, "etcd", "--listen-metrics-urls=http://127.0.0.1:2381");
        let found = desk.blocking().await;
        assert!(found.iter().any(|f| f.code == Code::KubeadmEtcd && f.what.contains("more than once")), "{found:#?}");
    });
}

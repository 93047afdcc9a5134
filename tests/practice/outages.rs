//! `check` finds out why a control plane does not work.

use banister::{
    cluster::HostName,
    engine::{Phase, event::Outcome},
    inspect::{Finding, Severity},
    practice::{
        Scenario,
        kube::process,
        units::{self, Exit},
    },
    procedures::{
        Goal, Masters, Renew, Undo,
        history::Summary,
        offer::{Situation, Verdict},
    },
};

use super::matrix::in_still_time;
use crate::support::harness::{SPEED, TestCluster};

const MASTERS: [&str; 3] = ["master01", "master02", "master03"];

/// Three masters of kubeadm, and no new one.
fn cluster() -> TestCluster {
    let mut scenario = Scenario::find("kubeadm").unwrap();
    scenario.new.clear();
    scenario.cluster["masters"].as_sequence_mut().unwrap().pop();
    TestCluster::of(&scenario, SPEED)
}

pub(super) fn manifest(host: &str, program: &str) -> String {
    format!("{host}:/etc/kubernetes/manifests/{program}.yaml")
}

pub(super) fn edit(desk: &TestCluster, file: &str, from: &str, to: &str) {
    let text = desk.practice.read_text(file).unwrap();
    assert!(text.contains(from), "{file}");
    desk.practice.write_text(file, &text.replace(from, to)).unwrap();
}

fn rename(desk: &TestCluster, from: &str, to: &str) {
    desk.practice.write_text(to, &desk.practice.read_text(from).unwrap()).unwrap();
    desk.practice.remove_file(from).unwrap();
}

/// The warnings and blockers, which must be these: `SEVERITY CODE` and a part of the headline.
async fn assert_finds(desk: &TestCluster, expected: &[(&str, &str)]) -> Vec<Finding> {
    desk.rest().await;
    let mut found = desk.look().await.observed.findings.clone();
    found.retain(|finding| finding.severity > Severity::Info);
    let is_it = |(finding, (kind, says)): (&Finding, &(&str, &str))| {
        format!("{:?} {}", finding.severity, finding.code.word()) == *kind && finding.headline().contains(says)
    };
    assert!(found.len() == expected.len() && found.iter().zip(expected).all(is_it), "{found:#?}");
    found
}

#[test]
fn a_bad_edit_of_all_apiservers_is_one_blocker_with_its_log_line() {
    in_still_time(async {
        let desk = cluster();
        assert_finds(&desk, &[]).await;
        let fault = |host| edit(&desk, &manifest(host, "kube-apiserver"), "pki/sa.pub", "pki/typo.pub");
        fault("master02");
        assert_finds(&desk, &[("Block file.missing", "master02: /etc/kubernetes/pki/typo.pub is missing")]).await;
        fault("master01");
        fault("master03");
        let says = "master01, master02, master03: /etc/kubernetes/pki/typo.pub is missing";
        let found = assert_finds(&desk, &[("Block file.missing", says)]).await;
        assert!(
            found[0].consequences().contains("typo.pub: no such file") && found[0].fix.contains("Correct the path")
        );

        let checked = desk.look().await;
        let blocks = |goal: Goal| !goal.judge(checked.clone()).observed.blocking().is_empty();
        assert_eq!([Masters.into(), Renew::ALL.into(), Undo.into()].map(blocks), [true, false, false]);
    });
}

#[test]
fn a_scheduler_without_a_manifest_blocks_only_if_it_is_the_last() {
    in_still_time(async {
        let desk = cluster();
        let [first, second, third] = MASTERS.map(|host| manifest(host, "kube-scheduler"));
        edit(&desk, &first, "  containers:", " containers: [");
        rename(&desk, &second, "master02:/etc/kubernetes/kube-scheduler.yaml");
        let broken =
            "master01: kube-scheduler is not running, because /etc/kubernetes/manifests/kube-scheduler.yaml is not";
        let found =
            assert_finds(&desk, &[("Warn scheduler.down", broken), ("Warn scheduler.down", "is missing")]).await;
        assert!(found[1].fix.contains("If /etc/kubernetes/kube-scheduler.yaml is the right"), "{found:#?}");

        rename(&desk, &third, "master03:/etc/kubernetes/manifests/.kube-scheduler.yaml.banister-parked");
        let missing = "master02, master03: kube-scheduler is not running";
        assert_finds(&desk, &[("Block scheduler.down", missing), ("Block scheduler.down", broken)]).await;
        let continued = Goal::from(Masters).judge(desk.look().await);
        assert_eq!(continued.observed.blocking(), [], "a stopped run has parked one");
    });
}

/// A Node is also not ready for a moment after the restart of kubelet that often follows an edit.
#[test]
fn a_broken_manifest_is_reported_before_a_node_that_is_not_ready() {
    in_still_time(async {
        let desk = cluster();
        for program in ["kube-controller-manager", "kube-scheduler"] {
            edit(&desk, &manifest("master02", program), "  containers:", " containers: [");
        }
        // Its kubelet stays in the moment after its start, although its network is configured.
        let network = r#"{"name": "pods", "plugins": [{"type": "bridge"}]}"#;
        desk.practice.write_text("master02:/etc/cni/net.d/10-pods.conflist", network).unwrap();
        desk.practice.with(|world| {
            let nodes = world.kube.stores.values_mut().filter_map(|store| store.nodes.get_mut("master02"));
            nodes.for_each(|node| node.registered = std::time::Duration::MAX / 2);
        });
        let expected = [
            ("Warn controller-manager.down", "kube-controller-manager.yaml"),
            ("Warn scheduler.down", "kube-scheduler.yaml"),
            ("Warn node.not-ready", "cni config uninitialized"),
        ];
        assert_finds(&desk, &expected).await;
    });
}

#[test]
fn kubelet_and_the_runtime_explain_all_that_needs_them() {
    in_still_time(async {
        let desk = cluster();
        let swap =
            r#"E1226 10:00:00.200000 812 run.go:72] "command failed" err="running with swap on is not supported""#;
        let master = HostName::new("master02");
        desk.host("master02", |host| host.broken = Some(("kubelet".into(), Exit::new(1, vec![swap.into()]))));
        desk.practice.with(|world| {
            units::stop(world, &master, "kubelet");
            process::killed(world, &master);
            units::start(world, &master, "kubelet", true);
            units::stop(world, &HostName::new("node01"), "containerd");
            units::stop(world, &HostName::new("node02"), "kubelet");
        });
        desk.rest().await;
        let expected = [
            ("Block kubelet.down", "master02: kubelet keeps failing: running with swap on"),
            ("Warn runtime.down", "node01: containerd.service is inactive"),
            ("Warn kubelet.down", "node02: kubelet.service is inactive"),
        ];
        let found = assert_finds(&desk, &expected).await;
        assert!(found[0].consequences().contains("kube-scheduler") && found[0].fix.contains("swapoff"), "{found:#?}");
    });
}

#[test]
fn an_apiserver_that_is_not_ready_and_other_static_pods_count() {
    in_still_time(async {
        let desk = cluster();
        desk.practice.with(|world| world.kube.unready.insert(HostName::new("master03")));
        let pod = "metadata: {name: vip}\nspec: {containers: [{name: vip, command: [vip, --kubeconfig=FILE]}]}";
        for (host, file) in [("master01", "/etc/kubernetes/admin.conf"), ("master02", "/etc/vip.conf")] {
            desk.practice.write_text(&manifest(host, "vip"), &pod.replace("FILE", file)).unwrap();
        }
        desk.rest().await;
        let found = desk.look().await.observed.findings.clone();
        let down = found.iter().filter(|f| f.code.word().split_once('.').is_some_and(|(_, kind)| kind == "down"));
        let [apiserver, vip] = &down.map(Finding::headline).collect::<Vec<_>>()[..] else { panic!("{found:#?}") };
        assert!(apiserver.starts_with("master03: kube-apiserver is running, but is not ready: [-]"), "{apiserver}");
        assert!(vip.starts_with("master02: vip keeps failing") && vip.contains("/etc/vip.conf"), "{vip}");
    });
}

#[test]
fn a_copy_of_a_manifest_is_named_if_it_runs() {
    in_still_time(async {
        let desk = cluster();
        let file = manifest("master01", "kube-scheduler");
        desk.practice.write_text(&format!("{file}.bak"), &desk.practice.read_text(&file).unwrap()).unwrap();
        edit(&desk, &file, "--leader-elect=true", "--v=4");
        assert_finds(
            &desk,
            &[("Warn manifest.duplicate", "it is running with the flags from kube-scheduler.yaml.bak")],
        )
        .await;
    });
}

#[test]
fn an_external_ca_blocks_neither_the_check_nor_a_removal() {
    in_still_time(async {
        let desk = cluster();
        for host in MASTERS {
            desk.practice.remove_file(&format!("{host}:/etc/kubernetes/pki/etcd/ca.key")).unwrap();
        }
        assert_finds(&desk, &[]).await;
    });
}

#[test]
#[ignore = "gate"]
fn an_empty_voter_is_one_finding_and_rejoins() {
    in_still_time(async {
        let desk = cluster();
        let name = HostName::new("master03");
        desk.practice.with(|world| {
            units::stop(world, &name, "kubelet");
            process::killed(world, &name);
            let files = &mut world.hosts.get_mut(&name).unwrap().files;
            let mut own = Vec::new();
            for dir in ["/etc/kubernetes", "/var/lib/kubelet"] {
                own.extend(files.below(dir.as_ref()).map(|(path, entry)| (path.clone(), entry.clone())));
            }
            for dir in ["/etc/kubernetes", "/var/lib/kubelet", "/var/lib/etcd"] {
                files.remove(dir.as_ref()).unwrap();
            }
            // What `kubeadm join` will create.
            world.kube.joined.insert(name.clone(), own);
        });
        assert_finds(&desk, &[("Block master.empty", "master03: is empty, but still an etcd voter")]).await;

        let (judged, examination) = desk.examine(&Masters.into()).await;
        assert_eq!(desk.prepare_examined(Masters.into(), judged, &examination).await.must_be_off, []);
        let checked = desk.look().await;
        let history = &Summary::default();
        let menu = Situation { cluster: &checked.cluster, observed: &checked.observed, history, time: 0 }.menu();
        assert!(
            menu[0].offer.title == "Rejoin an empty master"
                && matches!(menu[0].offer.verdict, Verdict::Recommended { .. })
        );

        let ran = desk.add_through(Phase::WORKERS).await;
        assert_eq!(ran.outcome, Outcome::Done, "{}\n{:?}", ran.why, ran.failures());
        assert_eq!(desk.members().await.voters().sentence(), "3 voters, quorum 2, can lose 1");
        assert_finds(&desk, &[]).await;
    });
}

//! The endpoint of the API leads only to a master that is dead, or that leaves.

use std::sync::Arc;

use banister::{
    cluster::{ApiEndpoint, HostName, file::Edit},
    engine::{Phase, confirm::Choice, event::Outcome},
    inspect::{Code, Finding, Ready, Severity},
    practice::{Fault, Scenario, kube::objects::Object},
    procedures::{
        Goal, Masters,
        history::Summary,
        offer::{Next, Situation},
    },
};
use serde_json::json;

use super::{
    joining::{edit, edit_settings, lay},
    matrix::in_still_time,
    remove::{edit_file, without},
};
use crate::support::harness::{Ran, SPEED, TestCluster, differences};

const FIRST: &str = "10.10.33.37";

async fn with_dead_endpoint() -> TestCluster {
    let desk = TestCluster::new("dead-endpoint");
    desk.rest().await;
    desk
}

fn with_living_endpoint() -> TestCluster {
    TestCluster::of(&Scenario { faults: Vec::new(), ..Scenario::find("dead-endpoint").unwrap() }, SPEED)
}

fn choose(desk: &mut TestCluster, endpoint: &str) {
    Arc::make_mut(&mut desk.practice.cluster).endpoint = ApiEndpoint::read(endpoint, 6443);
}

/// The empty machine has the name and the address of the dead one.
fn with_rebuilt_first() -> TestCluster {
    let mut scenario = Scenario::find("dead-endpoint").unwrap();
    scenario.cluster["masters"][3] = serde_yaml::from_str(&format!("{{ name: master01, address: {FIRST} }}")).unwrap();
    scenario.new = vec!["master01".into()];
    scenario.faults = vec![Fault::HostDown { host: "master01.old".into() }];
    TestCluster::of(&scenario, SPEED)
}

async fn only_blocker(desk: &TestCluster) -> Finding {
    let mut blocking = Goal::from(Masters).judge(desk.look().await).observed.blocking();
    assert_eq!(blocking.len(), 1, "{blocking:#?}");
    blocking.remove(0)
}

async fn apply(desk: &TestCluster) -> Ran {
    let ran = desk.add_through(Phase::WORKERS).await;
    assert_eq!(ran.outcome, Outcome::Done, "{}\n{:?}", ran.why, ran.failures());
    ran
}

/// The files and objects that name the API of the first master.
fn naming_the_first(desk: &TestCluster) -> Vec<String> {
    let all = desk.state().into_iter().filter(|(_, text)| text.contains(&format!("{FIRST}:6443")));
    all.map(|(place, _)| place).filter(|place| !place.contains("master01")).collect()
}

async fn assert_whole(desk: &TestCluster) {
    let checked = desk.look().await;
    let nodes = &checked.observed.nodes.as_ref().unwrap().nodes;
    assert!(nodes.len() == 5 && nodes.iter().all(|node| node.ready == Ready::Yes), "{nodes:#?}");
    assert_eq!(checked.observed.blocking(), []);
    assert_eq!(apply(desk).await.done(), [""; 0]);
}

#[test]
fn a_dead_endpoint_is_one_finding_with_its_ways_out() {
    in_still_time(async {
        let mut desk = with_dead_endpoint().await;
        let found = only_blocker(&desk).await;
        assert_eq!(found.code, Code::ApiEndpointLost);
        let effects: Vec<_> = found.causes.iter().map(|f| (f.code, f.host.as_ref().unwrap().as_str())).collect();
        assert_eq!(effects, [(Code::NodeNotReady, "node01"), (Code::NodeNotReady, "node02")]);
        for line in ["`- { name: master01, address: \"10.10.33.37\" }`", "`endpoint: 10.10.33.38:6443`"] {
            assert!(found.fix.contains(line), "{}", found.fix);
        }

        for (endpoint, why) in
            [("nowhere.example.com", "does not reach any apiserver"), ("10.10.33.38:6444", "does not reach any")]
        {
            choose(&mut desk, endpoint);
            let found = only_blocker(&desk).await;
            assert!(found.code == Code::ApiEndpointUnreachable && found.what.contains(why), "{found:?}");
        }

        choose(&mut desk, "");
        edit_file(&mut desk, |text| without(text, "master04").replace(", remove: true", ""));
        let blocking = desk.blocking().await;
        let codes: Vec<_> = blocking.iter().map(|finding| finding.code).collect();
        assert_eq!(codes, [Code::ApiEndpointLost, Code::HostNoAnswer]);
        assert!(blocking[0].fix.contains("address: \"10.10.33.37\", remove: true }`"), "{}", blocking[0].fix);
    });
}

#[test]
fn the_menu_offers_both_ways_and_each_one_edits_the_file() {
    in_still_time(async {
        let mut desk = with_dead_endpoint().await;
        edit_file(&mut desk, |text| without(text, "master04").replace(", remove: true", ""));
        let checked = desk.look().await;
        let now =
            Situation { cluster: &checked.cluster, observed: &checked.observed, history: &Summary::default(), time: 0 };
        let Some(Next::AskWay(ways)) = now.menu()[0].offer.next().cloned() else { panic!("{:#?}", now.menu()) };
        let edit_of = |way: usize| {
            let mut next = ways[way].next.clone();
            while let Next::Ask { form, proposal } = &next {
                next = form.submit(if proposal.is_empty() { "master04 10.10.33.40" } else { proposal }).unwrap();
            }
            let Next::Plan(intent) = next else { panic!("{next:?}") };
            intent.edit
        };
        let replacing = |new| Edit::adding(new, Some(HostName::new("master01"))).unwrap();
        assert_eq!(edit_of(0), replacing("master01 10.10.33.37"));
        assert_eq!(Some(edit_of(1)), replacing("master04 10.10.33.40").with_endpoint("10.10.33.38:6443"));
    });
}

#[test]
fn a_new_endpoint_reaches_all_nodes_before_the_dead_master_leaves() {
    in_still_time(async {
        let mut desk = with_dead_endpoint().await;
        let admin = desk.practice.read_text("master02:/etc/kubernetes/admin.conf").unwrap();
        let copies = ["/root/.kube/config", "/home/ann/.kube/config", "/etc/kubernetes/super-admin.conf"];
        for path in copies {
            lay(&desk, "master02", path, &admin);
        }
        lay(&desk, "node01", "/etc/kubernetes/backup.sh", &format!("curl https://{FIRST}:6443"));
        desk.practice.with(|world| {
            let value = json!({ "metadata": { "name": "cilium-config" }, "data": { "k8s-service-host": FIRST } });
            for store in world.kube.stores.values_mut() {
                let object = Object { value: value.clone(), sealed: String::new() };
                store.objects.insert("/api/v1/namespaces/kube-system/configmaps/cilium-config".into(), object);
            }
        });
        choose(&mut desk, "10.10.33.38");
        let ran = apply(&desk).await;
        let steps = ran.done();
        let at = |step: &str| steps.iter().position(|done| done == step).expect(step);
        assert!(at("kubeadm.endpoint") < at("master.remove@master01"), "{steps:?}");
        let said = format!("{:?}", ran.events);
        assert!(said.contains("not changed: ConfigMap kube-system/cilium-config refers to 10.10.33.37"));
        assert!(said.contains("not changed: /etc/kubernetes/backup.sh on node01"));
        assert_eq!(naming_the_first(&desk), ["node01:/etc/kubernetes/backup.sh"]);
        for path in copies {
            assert!(desk.practice.read_text(&format!("master02:{path}")).unwrap().contains("https://10.10.33.38:6443"));
        }
        assert_whole(&desk).await;
    });
}

#[test]
fn a_new_endpoint_is_undone_and_a_living_master_leaves_only_without_it() {
    in_still_time(async {
        let mut desk = with_living_endpoint();
        let found = only_blocker(&desk).await;
        assert!(found.code == Code::ApiOneMaster && !found.fix.contains("Same address"), "{found:?}");
        choose(&mut desk, "vip.example.com");
        let point_to = |desk: &TestCluster, address: &str| {
            for host in desk.cluster().hosts() {
                lay(desk, host.name.as_str(), "/etc/hosts", &format!("{address} vip.example.com\n"));
            }
        };
        point_to(&desk, FIRST);
        assert!(only_blocker(&desk).await.what.contains("points only to a master that is being removed"));
        point_to(&desk, "10.10.33.39");

        let before = desk.state();
        let (prepared, mut steps) = desk.steps().await;
        steps.retain(|step| step.about().kind == "kubeadm.endpoint");
        let ran = desk.run_through(&prepared, &steps, Choice::Stop, Phase::WORKERS).await;
        assert_eq!(ran.done(), ["kubeadm.endpoint"], "{}", ran.why);
        assert_eq!(naming_the_first(&desk), [""; 0]);
        let undone = desk.undo_step().await;
        assert_eq!(undone.outcome, Outcome::Done, "{}", undone.why);
        desk.rest().await;
        let changed = differences(&before, &desk.state());
        assert!(changed.iter().all(|line| line.contains("apiserver")), "only the SAN stays: {changed:#?}");
    });
}

#[test]
#[ignore = "gate"]
fn a_worker_without_a_login_is_named_and_gets_the_endpoint_later() {
    in_still_time(async {
        let mut desk = with_dead_endpoint().await;
        choose(&mut desk, "10.10.33.38");
        let down = Fault::HostDown { host: "node02".into() };
        desk.practice.with(|world| down.strike(world, desk.cluster()));
        // Until its node is NotReady.
        desk.rest().await;
        desk.rest().await;
        let findings = desk.look().await.observed.findings.clone();
        let found = findings.iter().find(|finding| finding.code == Code::ApiEndpointByHand).unwrap();
        assert!(found.what.ends_with(": node02") && found.fix.contains("server: https://10.10.33.38:6443"));
        assert!(format!("{:?}", apply(&desk).await.events).contains("because banister cannot log in: node02"));

        desk.practice.with(|world| down.fix(world, desk.cluster()));
        desk.rest().await;
        assert_eq!(apply(&desk).await.done(), ["kubeadm.endpoint", "verify.canary"]);
        assert_whole(&desk).await;
    });
}

#[test]
#[ignore = "gate"]
fn a_new_master_at_the_same_address_brings_back_the_untouched_workers() {
    for (version, has_setting) in [("v1.36.3", true), ("v1.24.3", false)] {
        in_still_time(async {
            let mut desk = with_rebuilt_first();
            desk.rest().await;
            for program in ["/usr/bin/kubeadm", "/usr/bin/kubelet"] {
                edit(&desk, &["master01", "master02", "master03"], program, "v1.36.3", version);
            }
            if !has_setting {
                edit_settings(&desk, |text| without(text, "controlPlaneEndpoint"));
                assert!(only_blocker(&desk).await.fix.contains("`endpoint: 10.10.33.37:6443`"));
                choose(&mut desk, FIRST);
            }
            let findings = desk.look().await.observed.findings.clone();
            assert!(findings.iter().any(|f| (f.code, f.severity) == (Code::ApiEndpointLost, Severity::Warn)));
            let before = desk.state();
            // The next run no longer knows the dead master.
            let first = desk.add_through(Phase::KUBERNETES).await;
            assert!(first.failures().is_empty(), "{version}: {:?}", first.failures());
            assert!(apply(&desk).await.done().contains(&"kubeadm.endpoint-back".to_owned()));
            let changed = differences(&before, &desk.state());
            assert!(
                !changed.iter().any(|line| line.starts_with("node0") || line.contains("/cluster-info")),
                "{changed:#?}"
            );
            assert!(desk.practice.read_text("master01:/etc/kubernetes/kubelet.conf").unwrap().contains(FIRST));
            assert_whole(&desk).await;
        });
    }
}

#[test]
fn a_name_that_has_moved_needs_no_other_change() {
    in_still_time(async {
        let desk = TestCluster::new("dead-master");
        let point_to = |hosts: &[&str], address: &str| {
            for host in hosts {
                lay(&desk, host, "/etc/hosts", &format!("{address} api.example.com\n"));
            }
        };
        point_to(&["master01", "master02", "master04", "node01", "node02"], "10.10.33.39");
        assert!(only_blocker(&desk).await.fix.contains("Same name: point api.example.com to a remaining master"));
        point_to(&["master01", "master02", "master04", "node02"], "10.10.33.38");
        assert!(only_blocker(&desk).await.why.ends_with("It is used by: kubelet (node01)."));
        point_to(&["node01"], "10.10.33.38");
        assert!(!apply(&desk).await.done().iter().any(|step| step.contains("endpoint")));
    });
}

//! Adding and replacing masters of a kubeadm cluster.

use banister::{
    engine::{Phase, confirm::Choice, event::Outcome},
    practice::{Fault, Scenario, files::Kind, kube::objects::Object},
};

use super::matrix::in_still_time;
use crate::support::harness::{SPEED, TestCluster};

#[test]
#[ignore = "gate"]
fn a_new_master_joins_and_leaves_again() {
    in_still_time(async {
        let desk = TestCluster::new("kubeadm");
        let ran = desk.add_through(Phase::WORKERS).await;
        assert_eq!(ran.outcome, Outcome::Done, "{}\n{:?}", ran.why, ran.failures());
        assert_eq!(desk.members().await.voters().sentence(), "4 voters, quorum 3, can lose 1");
        let again = desk.add_through(Phase::WORKERS).await;
        assert_eq!((again.outcome, again.done()), (Outcome::Done, Vec::new()), "{}", again.why);

        let back = desk.undo_step().await;
        assert_eq!(back.outcome, Outcome::Done, "{}", back.why);
        assert_eq!(desk.members().await.voters().sentence(), "3 voters, quorum 2, can lose 1");
        let left = desk.host("master04", |host| {
            let files = host.files.below("/etc/kubernetes".as_ref()).filter(|(_, entry)| entry.kind != Kind::Dir);
            files.map(|(path, _)| path.clone()).collect::<Vec<_>>()
        });
        assert!(left.is_empty(), "{left:?}");
    });
}

#[test]
fn a_new_master_replaces_a_dead_one() {
    in_still_time(async {
        let desk = TestCluster::new("dead-master");
        let ran = desk.add_through(Phase::WORKERS).await;
        assert_eq!(ran.outcome, Outcome::Done, "{}\n{:?}", ran.why, ran.failures());
        let steps = ran.done();
        let at = |step: &str| steps.iter().position(|done| done == step).expect(step);
        assert!(at("master.remove@master03") < at("kubeadm.etcd@master04"), "the dead member leaves first: {steps:?}");
        assert_eq!(desk.members().await.voters().sentence(), "3 voters, quorum 2, can lose 1");
        let checked = desk.look().await;
        let nodes = &checked.observed.nodes.as_ref().unwrap().nodes;
        assert!(nodes.iter().all(|node| node.name != "master03") && nodes.len() == 5, "{nodes:?}");
        let again = desk.add_through(Phase::WORKERS).await;
        assert_eq!((again.outcome, again.done()), (Outcome::Done, Vec::new()), "{}", again.why);
    });
}

/// master04 replaces master03, which works.
fn with_living_master() -> TestCluster {
    TestCluster::of(&Scenario { faults: Vec::new(), ..Scenario::find("dead-master").unwrap() }, SPEED)
}

#[test]
#[ignore = "gate"]
fn a_living_master_leaves_last_and_only_when_it_has_no_clients() {
    in_still_time(async {
        let desk = with_living_master();
        assert_eq!(desk.blocking().await, []);
        let hosts = |address| format!("10.10.33.38 api.example.com\n{address} api.example.com\n");
        let endpoint = |address| desk.practice.write_text("master01:/etc/hosts", &hosts(address));
        endpoint("10.10.33.39").unwrap();
        let ran = desk.add_through(Phase::WORKERS).await;
        assert!(ran.why.contains("take 10.10.33.39:6443 out of the load balancer"), "{}", ran.why);
        assert_eq!(desk.members().await.voters().sentence(), "4 voters, quorum 3, can lose 1");

        endpoint("10.10.33.40").unwrap();
        let ran = desk.add_through(Phase::WORKERS).await;
        assert_eq!(ran.outcome, Outcome::Done, "{}", ran.why);
        assert_eq!(desk.members().await.voters().sentence(), "3 voters, quorum 2, can lose 1");
        assert!(desk.practice.read_text("master03:/etc/kubernetes/pki/ca.key").is_err());
        assert_eq!(desk.add_through(Phase::WORKERS).await.done(), Vec::<String>::new());
    });
}

#[test]
fn a_master_with_the_only_copy_of_a_key_stays() {
    in_still_time(async {
        let desk = with_living_master();
        desk.practice.write_text("master03:/etc/kubernetes/pki/front-proxy-ca.key", "another key").unwrap();
        assert!(desk.blocking().await.iter().any(|f| f.what.contains("no remaining master has the same")));
        let (prepared, steps) = desk.steps_for(desk.look().await).await;
        let ran = desk.run_through(&prepared, &steps, Choice::Stop, Phase::WORKERS).await;
        assert!(ran.why.contains("no remaining master has the same"), "the step checks it, too: {}", ran.why);
    });
}

#[test]
fn two_dead_masters_of_five_leave() {
    in_still_time(async {
        let mut scenario = Scenario::find("dead-master").unwrap();
        scenario.new.clear();
        let fifth = serde_yaml::from_str("{ name: master05, address: 10.10.33.41, remove: true }").unwrap();
        scenario.cluster["masters"].as_sequence_mut().unwrap().push(fifth);
        scenario.faults.push(Fault::HostDown { host: "master05".into() });
        let desk = TestCluster::of(&scenario, SPEED);
        let ran = desk.add_through(Phase::WORKERS).await;
        assert_eq!(ran.outcome, Outcome::Done, "{}", ran.why);
        assert_eq!(desk.members().await.voters().sentence(), "3 voters, quorum 2, can lose 1");
    });
}

#[test]
fn a_key_that_only_the_dead_master_had_blocks_before_it_is_removed() {
    in_still_time(async {
        let desk = TestCluster::new("dead-master");
        let remove = |key: &str| {
            for host in ["master01", "master02"] {
                desk.practice.remove_file(&format!("{host}:/etc/kubernetes/pki/{key}")).unwrap();
            }
        };
        remove("front-proxy-ca.key");
        assert!(desk.blocking().await.iter().any(|f| f.what.contains("has all of front-proxy-ca.key")));
        remove("ca.key");
        assert!(desk.blocking().await.iter().any(|f| f.what.contains("the only copy may be on master03")));
    });
}

#[test]
#[ignore = "gate"]
fn etcd_restarts_for_its_list_only_on_request_and_with_quorum() {
    for (is_wanted, is_replaced) in [(false, true), (true, true), (true, false)] {
        in_still_time(async {
            let mut scenario = Scenario::find("dead-master").unwrap();
            scenario.cluster.insert("restart_etcd".into(), is_wanted.into());
            if !is_replaced {
                scenario.new.clear();
                scenario.cluster["masters"].as_sequence_mut().unwrap().pop();
            }
            let desk = TestCluster::of(&scenario, SPEED);
            if !is_replaced {
                return assert!(desk.blocking().await.iter().any(|f| f.what.contains("at least three masters")));
            }
            let ran = desk.add_through(Phase::WORKERS).await;
            assert_eq!(ran.outcome, Outcome::Done, "{}", ran.why);
            let is_listed =
                desk.look().await.observed.findings.iter().any(|f| f.what.contains("etcd.yaml lists master03"));
            assert_eq!(is_listed, !is_wanted);
        });
    }
}

async fn edit(desk: &TestCluster, file: &str, from: &str, to: &str) {
    desk.practice.write_text(file, &desk.practice.read_text(file).unwrap().replace(from, to)).unwrap();
    desk.rest().await;
}

#[test]
fn an_apiserver_with_a_list_of_members_gets_the_new_one_for_the_dead_one() {
    in_still_time(async {
        let desk = TestCluster::new("dead-master");
        let file = "master02:/etc/kubernetes/manifests/kube-apiserver.yaml";
        let list = |last| format!("https://10.10.33.37:2379,https://10.10.33.38:2379,https://10.10.33.{last}:2379\n");
        edit(&desk, file, "https://127.0.0.1:2379\n", &list(39)).await;
        let ran = desk.add_through(Phase::WORKERS).await;
        assert_eq!(ran.outcome, Outcome::Done, "{}", ran.why);
        assert!(desk.practice.read_text(file).unwrap().contains(&list(40)));
    });
}

#[test]
fn a_component_or_config_map_that_needs_the_removed_master_blocks() {
    in_still_time(async {
        let desk = with_living_master();
        edit(&desk, "master02:/etc/kubernetes/scheduler.conf", "api.example.com", "10.10.33.39").await;
        desk.practice.with(|world| {
            for store in world.kube.stores.values_mut() {
                let value = serde_json::json!({ "data": { "kubeconfig.conf": "server: https://10.10.33.39:6443" } });
                store.objects.insert(
                    "/api/v1/namespaces/kube-system/configmaps/kube-proxy".into(),
                    Object { value, sealed: String::new() },
                );
            }
        });
        assert!(desk.blocking().await[0].why.contains("ConfigMap kube-proxy"));
        let (prepared, steps) = desk.steps_for(desk.look().await).await;
        let said = format!("{:?}", desk.run_through(&prepared, &steps, Choice::Stop, Phase::WORKERS).await.failures());
        assert!(
            said.contains("kube-scheduler connects to a master") && said.contains("is being removed: kube-proxy"),
            "{said}"
        );
        assert_eq!(desk.members().await.voters().total, 3);
    });
}

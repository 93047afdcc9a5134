//! Half-finished work, done by hand, from another jump host or without a run log. The next run recognizes it, continues
//! and has the same result as a run without faults.

use std::path::Path;

use banister::{
    cluster::HostName,
    engine::{Phase, confirm::Choice, event::Outcome},
    practice::{Fault, units::systemctl, world::World},
    remote::op::UnitVerb,
};

use super::{Stage, in_still_time, of_etcd, walked};
use crate::support::harness::{TestCluster, differences};

/// Makes the half-done state out of the world before a step and the one right after it, and runs.
fn goes_on(scenario: &'static str, step: &str, half: impl FnOnce(&mut World, &World, &TestCluster)) {
    let stages = walked(scenario);
    let at = stages.iter().position(|s| s.step == step).unwrap_or_else(|| panic!("there is no step {step}"));
    let after: Option<&Stage> = stages.get(at + 1);
    let after = after.unwrap_or(&stages[at]).world.lock().unwrap().clone();
    // The later phases do not depend on how etcd got its members.
    let (through, end) = if of_etcd(&stages[at]) {
        (Phase::ETCD, stages.iter().rfind(|stage| of_etcd(stage)))
    } else {
        (Phase::WORKERS, stages.last())
    };
    in_still_time(async {
        let desk = stages[at].desk();
        let before = desk.state();
        desk.practice.with(|w| half(w, &after, &desk));
        assert_ne!(differences(&before, &desk.state()), Vec::<String>::new(), "{step}: nothing is half done");
        let ran = desk.add_through(through).await;
        assert_eq!(ran.outcome, Outcome::Done, "{step}: {}", ran.why);
        desk.rest().await;
        assert_eq!(differences(&end.unwrap().after, &desk.state()), Vec::<String>::new(), "{step}");
    });
}

/// The file as it is in the other world.
fn lay(world: &mut World, from: &World, host: &str, path: &Path) {
    let host = HostName::new(host);
    let entry = from.hosts[&host].files.entry(path).unwrap_or_else(|| panic!("{host}: {}", path.display())).clone();
    world.hosts.get_mut(&host).unwrap().files.lay(path, entry);
}

#[test]
#[ignore = "gate"]
fn a_member_that_was_added_and_not_started() {
    for scenario in ["etcd-3.4", "etcd-3.3"] {
        goes_on(scenario, "etcd.join@master04", |world, _, desk| {
            Fault::MemberAdded { host: "master04".into() }.strike(world, desk.cluster());
        });
    }
}

#[test]
#[ignore = "gate"]
fn a_member_that_runs_and_no_boot_would_start() {
    for scenario in ["etcd-3.4", "etcd-3.3"] {
        goes_on(scenario, "etcd.conf", |world, _, desk| {
            let unit = desk.cluster().usual_layout().etcd.unit.clone();
            let host = HostName::new("master04");
            assert_eq!(systemctl(world, &host, UnitVerb::Disable, &unit).0, 0);
        });
    }
}

#[test]
fn a_member_that_runs_is_not_taken_out_because_its_unit_cannot_be_enabled() {
    let stage = walked("etcd-3.4").iter().find(|s| s.step == "etcd.conf").unwrap();
    in_still_time(async {
        let desk = stage.desk();
        let host = HostName::new("master04");
        desk.practice.with(|w| {
            assert_eq!(systemctl(w, &host, UnitVerb::Disable, &desk.cluster().usual_layout().etcd.unit).0, 0);
            Fault::ReadOnly { host: host.to_string() }.strike(w, desk.cluster());
        });
        let before = desk.state();
        let ran = desk.add_choosing(Choice::Undo).await;
        assert!(ran.failures().iter().any(|f| f.step.to_string() == "etcd.join@master04"), "{}", ran.why);
        assert_eq!(differences(&before, &desk.state()), Vec::<String>::new());
    });
}

#[test]
fn a_learner_that_was_promoted_by_whoever_did_not_hear_of_it() {
    goes_on("etcd-3.4", "etcd.promote@master04", |world, _, _| {
        let learners = world.etcd.clusters.values_mut().flat_map(|c| c.members.values_mut()).filter(|m| m.learner);
        assert_eq!(learners.map(|m| m.learner = false).count(), 1);
    });
}

#[test]
fn a_certificate_of_etcd_beside_the_old_ones_key() {
    goes_on("etcd-3.4", "etcd.certs@master02", |world, after, desk| {
        let etcd = &desk.cluster().usual_layout().etcd;
        lay(world, after, "master02", &etcd.cert(banister::cluster::EtcdPair::Client));
    });
}

#[test]
fn an_apiserver_that_was_not_restarted_after_its_certificate_was_replaced() {
    goes_on("etcd-3.4", "apiserver.rollout@master02", |world, after, desk| {
        lay(world, after, "master02", &desk.cluster().usual_layout().kube.pki.join("apiserver.pem"));
    });
}

#[test]
fn a_manifest_that_was_replaced_while_kubelet_has_not_looked() {
    goes_on("etcd-3.4", "apiserver.rollout@master02", |world, after, desk| {
        lay(world, after, "master02", &desk.cluster().usual_layout().kube.manifests.join("kube-apiserver.json"));
    });
}

#[test]
fn a_manifest_that_waits_under_its_dot_name() {
    goes_on("etcd-3.4", "apiserver.rollout@master03", |world, _, desk| {
        let manifest = desk.cluster().usual_layout().kube.manifests.join("kube-apiserver.json");
        let parked = banister::remote::script::container::parked(&manifest);
        world.hosts.get_mut(&HostName::new("master03")).unwrap().files.rename(&manifest, &parked).unwrap();
    });
}

#[test]
fn a_secret_of_calico_that_was_replaced_while_no_pod_was_rolled() {
    goes_on("etcd-3.4", "calico.secret", |world, after, desk| {
        let calico = &desk.cluster().usual_layout().kube.calico;
        let path = format!("/api/v1/namespaces/{}/secrets/{}", calico.namespace, calico.secret);
        for (id, store) in &mut world.kube.stores {
            store.objects.insert(path.clone(), after.kube.stores[id].objects[&path].clone());
        }
    });
}

#[test]
fn a_list_of_members_that_calicos_pods_have_not_seen() {
    goes_on("etcd-3.4", "calico.endpoints", |world, after, desk| {
        let calico = &desk.cluster().usual_layout().kube.calico;
        let path = format!("/api/v1/namespaces/{}/configmaps/{}", calico.namespace, calico.configmap);
        for (id, store) in &mut world.kube.stores {
            store.objects.insert(path.clone(), after.kube.stores[id].objects[&path].clone());
        }
    });
}

#[test]
fn a_proxy_that_was_not_restarted_after_its_file_was_written() {
    goes_on("etcd-3.4", "workers.nginx", |world, after, desk| {
        let workers: Vec<String> = desk.cluster().workers.iter().map(|w| w.name.to_string()).collect();
        for worker in &workers[..1] {
            lay(world, after, worker, &desk.cluster().usual_layout().kube.nginx_conf);
        }
    });
}

//! Other activity on a host while a step runs there.

use std::{path::Path, sync::Arc, time::Duration};

use async_trait::async_trait;
use banister::{
    cluster::HostName,
    engine::{Phase, confirm::Choice, event::Outcome},
    practice::{
        Fault, Practice,
        hook::{Hook, Mutation, Reply},
    },
    remote::{
        Do, Io,
        script::{container::parked, processes::Program},
    },
};

use tokio::sync::Mutex;

use super::{Stage, in_still_time, walked};
use crate::support::harness::TestCluster;

fn stage(step: &str) -> &'static Stage {
    walked("etcd-3.4").iter().find(|s| s.step == step).unwrap()
}

#[test]
#[ignore = "gate"]
fn another_package_manager_is_waited_for_and_named_if_it_does_not_end() {
    let stage = stage("kube.packages@master04");
    in_still_time(async {
        let desk = stage.desk();
        let (prepared, steps) = desk.steps_for(desk.look().await).await;
        let step = &steps[stage.index..=stage.index];
        let fault = Fault::PackagesLocked { host: "master04".into() };
        desk.practice.with(|w| fault.strike(w, desk.cluster()));
        let ran = desk.run_through(&prepared, step, Choice::Stop, Phase::WORKERS).await;
        assert_eq!(ran.outcome, Outcome::Failed);
        assert!(ran.why.contains("held by process 4711 (unattended-upgr)"), "{}", ran.why);
        let ends = async {
            desk.practice.with(|w| w.clock).sleep(Duration::from_mins(2)).await;
            desk.practice.with(|w| fault.fix(w, desk.cluster()));
        };
        let run = desk.run_through(&prepared, step, Choice::Stop, Phase::WORKERS);
        let (ran, ()) = tokio::join!(run, ends);
        assert_eq!(ran.outcome, Outcome::Done, "{}", ran.why);
    });
}

#[test]
fn a_manifest_comes_back_by_itself_when_the_run_dies_while_it_is_renamed() {
    in_still_time(async {
        let desk = TestCluster::new("etcd-3.4");
        let host = HostName::new("master02");
        let manifest = desk.cluster().usual_layout().kube.manifests.join("kube-apiserver.json");
        let there = |path: &Path| desk.host("master02", |h| h.files.entry(path).is_some());
        let op = Do::RestartPod { manifest: manifest.clone(), program: Program::Apiserver, seconds: 60 }.into();
        let renamed = async {
            while !there(&parked(&manifest)) {
                tokio::time::sleep(Duration::from_millis(1)).await;
            }
        };
        let remote = desk.remote();
        tokio::select! {
            done = remote.run(&host, &op, Io::default()) => panic!("{done:?}"),
            () = renamed => {}
        }
        assert!(!there(&manifest));
        desk.rest().await;
        assert!(there(&manifest) && !there(&parked(&manifest)), "nobody but the host was there to do it");
        assert_eq!(desk.blocking().await, Vec::new());
    });
}

#[test]
#[ignore = "gate"]
fn what_the_api_says_when_it_denies_a_change_is_shown() {
    let stage = stage("calico.secret");
    in_still_time(async {
        let desk = stage.desk();
        let (prepared, steps) = desk.steps_for(desk.look().await).await;
        let says =
            format!("admission webhook \"p.example.com\" denied the request: \u{1b}[2Jno{}", " reason".repeat(100));
        let fault = Fault::ApiDenies { change: "PATCH /api/v1/namespaces".into(), says };
        desk.practice.with(|w| fault.strike(w, desk.cluster()));
        let step = &steps[stage.index..=stage.index];
        let ran = desk.run_through(&prepared, step, Choice::Undo, Phase::WORKERS).await;
        let error = &ran.failures()[0].error;
        assert!(
            error.contains("with 403: admission webhook \"p.example.com\" denied the request: no reason"),
            "{error}"
        );
        assert!(error.len() < 700 && !error.contains('\u{1b}'), "{error}");
        assert!(ran.why.contains("was rolled back"), "{}", ran.why);
    });
}

/// A controller-manager that has read a node before banister's change. A second after it, it adds the taint of a cordoned
/// node to the old list.
struct LateController(Mutex<Option<Practice>>);

#[async_trait]
impl Hook for LateController {
    async fn before(&self, _: &Mutation) {}

    async fn after(&self, change: &Mutation) -> Reply {
        let Some(practice) = self.0.lock().await.take_if(|_| change.what.starts_with("PATCH")) else {
            return Reply::Given;
        };
        let taints = move |edit: &dyn Fn(&mut Vec<serde_json::Value>)| {
            practice.with(|w| {
                let mut nodes = w.kube.stores.values_mut().flat_map(|store| store.nodes.values_mut());
                edit(&mut nodes.find(|node| node.host.as_str() == "master04").unwrap().taints);
            });
        };
        let cordoned = serde_json::json!({ "key": "node.kubernetes.io/unschedulable", "effect": "NoSchedule" });
        taints(&|taints| taints.retain(|taint| taint["key"] != cordoned["key"]));
        tokio::spawn(async move {
            tokio::time::sleep(Duration::from_secs(1)).await;
            taints(&|taints| *taints = vec![cordoned.clone()]);
        });
        Reply::Given
    }
}

#[test]
#[ignore = "gate"]
fn a_taint_that_the_controller_manager_overwrites_is_set_again() {
    let stage = stage("kube.node@master04");
    in_still_time(async {
        let desk = stage.desk();
        let (prepared, steps) = desk.steps_for(desk.look().await).await;
        desk.practice.set_hook(Some(Arc::new(LateController(Mutex::new(Some(desk.practice.clone()))))));
        let step = &steps[stage.index..=stage.index];
        let ran = desk.run_through(&prepared, step, Choice::Stop, Phase::WORKERS).await;
        assert_eq!(ran.outcome, Outcome::Done, "{}", ran.why);
        tokio::time::sleep(Duration::from_secs(2)).await;
        assert_eq!(desk.state()["node master04.example.com"], stage.after["node master04.example.com"]);
    });
}

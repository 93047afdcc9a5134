//! What the steps of kubeadm and their undo leave on the hosts.

use std::{
    path::PathBuf,
    sync::{Arc, Mutex},
};

use async_trait::async_trait;
use banister::{
    cluster::HostName,
    engine::{Phase, confirm::Choice, event::Outcome},
    pki::{CertInfo, San},
    practice::{
        Fault, Practice, Scenario,
        hook::{Hook, Mutation, Reply},
        units,
    },
    procedures::{Goal, Sans},
    remote::op::UnitVerb,
};
use tokio::sync::Notify;

use super::{
    joining::{add_flag, edit_settings, lay, promote_worker},
    matrix::in_still_time,
};
use crate::support::harness::{Ran, SPEED, TestCluster, differences};

const AUDIT_LOG: &str = "/var/log/audit.log";

/// Runs one step, whatever the preflight check has found.
pub(super) async fn run_step(desk: &TestCluster, id: &str, choice: Choice) -> Ran {
    let (prepared, mut steps) = desk.steps_for(desk.look().await).await;
    steps.retain(|step| step.id().to_string() == id);
    assert_eq!(steps.len(), 1, "{id}");
    desk.run_through(&prepared, &steps, choice, Phase::WORKERS).await
}

/// Runs the steps before this one.
pub(super) async fn run_until(desk: &TestCluster, id: &str) {
    let (prepared, steps) = desk.steps().await;
    let steps: Vec<_> = steps.into_iter().take_while(|step| step.id().to_string() != id).collect();
    let ran = desk.run_through(&prepared, &steps, Choice::Stop, Phase::WORKERS).await;
    assert_eq!(ran.outcome, Outcome::Done, "{}", ran.why);
}

/// Writes a line to the audit log of master01 at each change.
struct Audit(Practice, Mutex<String>);

#[async_trait]
impl Hook for Audit {
    async fn before(&self, change: &Mutation) {
        let mut log = self.1.lock().unwrap();
        log.push_str(&change.what);
        self.0.write_text(&format!("master01:{AUDIT_LOG}"), &log).unwrap();
    }

    async fn after(&self, _: &Mutation) -> Reply {
        Reply::Given
    }
}

#[test]
fn a_new_master_gets_the_audit_policy_but_not_the_log() {
    in_still_time(async {
        let desk = TestCluster::new("kubeadm");
        let policy = "/etc/kubernetes/pki/audit.yaml";
        for host in ["master01", "master02", "master03"] {
            lay(&desk, host, AUDIT_LOG, "");
            lay(&desk, host, policy, "kind: Policy");
        }
        add_flag(&desk, "kube-apiserver", &format!("--audit-log-path={AUDIT_LOG}"));
        add_flag(&desk, "kube-apiserver", &format!("--audit-policy-file={policy}"));
        let args =
            format!("{{ name: audit-log-path, value: {AUDIT_LOG} }}, {{ name: audit-policy-file, value: {policy} }}");
        edit_settings(&desk, |text| format!("{text}apiServer: {{ extraArgs: [{args}] }}\n"));
        desk.rest().await;
        desk.practice.set_hook(Some(Arc::new(Audit(desk.practice.clone(), Mutex::default()))));
        let ran = desk.add_through(Phase::WORKERS).await;
        assert_eq!(ran.outcome, Outcome::Done, "{}", ran.why);
        assert_eq!(desk.practice.read_text(&format!("master04:{policy}")).unwrap(), "kind: Policy");
        assert!(desk.practice.read_text(&format!("master04:{AUDIT_LOG}")).is_err());
    });
}

#[test]
fn the_steps_and_their_undo_leave_a_member_its_files_and_pods() {
    in_still_time(async {
        let desk = TestCluster::new("kubeadm");
        run_until(&desk, "verify.final").await;
        // As on another machine, which knows nothing of the join.
        desk.paper.lines.lock().unwrap().clear();
        desk.practice.remove_file("master04:/etc/kubernetes/pki/front-proxy-ca.key").unwrap();
        desk.practice.with(|world| units::systemctl(world, &HostName::new("master04"), UnitVerb::Disable, "kubelet"));
        desk.rest().await;
        let before = desk.state();
        let (prepared, mut steps) = desk.steps().await;
        steps.retain(|step| ["kubeadm.files", "kubeadm.kubelet"].contains(&step.about().kind));
        let ran = desk.run_through(&prepared, &steps, Choice::Stop, Phase::WORKERS).await;
        assert_eq!(ran.done(), ["kubeadm.kubelet@master04"], "{}", ran.why);
        let undone = desk.undo_step().await;
        assert_eq!(undone.outcome, Outcome::Done, "{}", undone.why);
        desk.rest().await;
        let changed = differences(&before, &desk.state());
        assert!(matches!(&changed[..], [link] if link.contains("wants/kubelet.service: None")), "{changed:#?}");
    });
}

#[test]
fn an_undo_leaves_the_files_that_a_host_had_before() {
    in_still_time(async {
        let mut desk = TestCluster::new("kubeadm");
        promote_worker(&mut desk);
        let before = desk.state();
        let ran = run_step(&desk, "kubeadm.files@node01", Choice::Undo).await;
        assert!(ran.why.contains("failed and was rolled back"), "{}", ran.why);
        assert_eq!(differences(&before, &desk.state()), [""; 0]);
    });
    in_still_time(async {
        let desk = TestCluster::new("kubeadm");
        let files =
            ["/etc/kubernetes/pki/oidc.txt", "/var/lib/kubelet/pki/own.txt", "/var/lib/kubelet/instance-config.yaml"];
        for path in files {
            lay(&desk, "master04", path, "kept");
        }
        run_until(&desk, "kubeadm.etcd@master04").await;
        assert_eq!(desk.undo_step().await.outcome, Outcome::Done);
        for path in files {
            assert_eq!(desk.practice.read_text(&format!("master04:{path}")).as_deref(), Ok("kept"), "{path}");
        }
        assert!(desk.practice.read_text("master04:/var/lib/kubelet/pki/kubelet-client-current.pem").is_err());
    });
}

#[test]
fn kubelet_does_not_start_with_other_manifests_than_the_masters() {
    in_still_time(async {
        let desk = TestCluster::new("kubeadm");
        run_until(&desk, "kubeadm.kubelet@master04").await;
        let file = "master04:/etc/kubernetes/manifests/kube-apiserver.yaml";
        let text = desk.practice.read_text(file).unwrap();
        desk.practice.write_text(file, &text.replace("Node,RBAC", "AlwaysAllow")).unwrap();
        let ran = desk.add_through(Phase::WORKERS).await;
        assert_eq!(ran.outcome, Outcome::Done, "{}", ran.why);
        assert_eq!(desk.practice.read_text(file).unwrap(), text);
    });
}

#[test]
fn a_resumed_join_gets_a_san_that_was_added_in_the_meantime() {
    in_still_time(async {
        let desk = TestCluster::new("kubeadm");
        run_until(&desk, "kubeadm.kubelet@master04").await;
        let name = San::of_host("k8s.example.com");
        let goal = Goal::from(Sans::of(vec![name.clone()], false));
        let (checked, examination) = Box::pin(desk.examine(&goal)).await;
        let prepared = Box::pin(desk.prepare_examined(goal, checked, &examination)).await;
        let ran = desk.run_through(&prepared, &prepared.steps, Choice::Stop, Phase::WORKERS).await;
        assert_eq!(ran.outcome, Outcome::Done, "{}", ran.why);

        let ran = desk.add_through(Phase::WORKERS).await;
        assert_eq!(ran.outcome, Outcome::Done, "{}", ran.why);
        let pem = desk.practice.read_text("master04:/etc/kubernetes/pki/apiserver.crt").unwrap();
        assert!(CertInfo::from_pem(pem.as_bytes()).unwrap().sans.contains(&name));
    });
}

#[test]
fn a_member_that_does_not_start_is_quoted_and_never_votes() {
    in_still_time(async {
        let desk = TestCluster::new("kubeadm");
        run_until(&desk, "kubeadm.etcd@master04").await;
        let other_key = rcgen::KeyPair::generate().unwrap().serialize_pem();
        desk.practice.write_text("master04:/etc/kubernetes/pki/etcd/peer.key", &other_key).unwrap();
        let ran = run_step(&desk, "kubeadm.etcd@master04", Choice::Stop).await;
        let said = format!("{} {:?}", ran.why, ran.failures());
        assert!(said.contains("etcd fails to start on master04") && said.contains("does not match"), "{said}");
        assert_eq!(desk.members().await.voters().total, 3);
    });
}

/// Never answers the change that has these words.
struct Kill(&'static str, Notify);

#[async_trait]
impl Hook for Kill {
    async fn before(&self, _: &Mutation) {}

    async fn after(&self, change: &Mutation) -> Reply {
        if change.what.contains(self.0) {
            self.1.notify_one();
            std::future::pending::<()>().await;
        }
        Reply::Given
    }
}

/// Adds master04, and kills the run at the end of a phase.
async fn killed_in(phase: &'static str) -> TestCluster {
    let desk = TestCluster::new("kubeadm");
    let kill = Arc::new(Kill(phase, Notify::new()));
    desk.practice.set_hook(Some(kill.clone()));
    tokio::select! {
        ran = desk.add_through(Phase::WORKERS) => panic!("{}", ran.why),
        () = kill.1.notified() => {}
    }
    desk.practice.set_hook(None);
    desk.lapse();
    desk.rest().await;
    assert_ne!(copies_of_admin_conf(&desk), Vec::<PathBuf>::new());
    desk
}

fn copies_of_admin_conf(desk: &TestCluster) -> Vec<PathBuf> {
    desk.host("master04", |host| {
        let paths = host.files.below("/root/backup".as_ref()).map(|(path, _)| path.clone());
        paths.filter(|path| path.ends_with("join/admin.conf")).collect()
    })
}

#[test]
#[ignore = "gate"]
fn the_kubeconfig_of_a_killed_phase_goes_with_the_undo_or_the_next_run() {
    in_still_time(async {
        let desk = killed_in("control-plane-prepare certs").await;
        assert_eq!(desk.undo_step().await.outcome, Outcome::Done);
        assert_eq!(copies_of_admin_conf(&desk), Vec::<PathBuf>::new());
    });
    in_still_time(async {
        let desk = killed_in("kubelet-start").await;
        let ran = desk.add_through(Phase::WORKERS).await;
        assert_eq!(ran.outcome, Outcome::Done, "{}", ran.why);
        assert_eq!(copies_of_admin_conf(&desk), Vec::<PathBuf>::new());
    });
}

/// master03 leaves, and the new endpoint leads only to it.
fn with_endpoint_on_leaving_master() -> TestCluster {
    let mut scenario = Scenario { faults: Vec::new(), ..Scenario::find("dead-master").unwrap() };
    scenario.cluster.insert("endpoint".into(), "vip.example.com:6443".into());
    let desk = TestCluster::of(&scenario, SPEED);
    for host in desk.cluster().hosts() {
        let file = format!("{}:/etc/hosts", host.name);
        let text = desk.practice.read_text(&file).unwrap();
        desk.practice.write_text(&file, &format!("{text}10.10.33.39 vip.example.com\n")).unwrap();
    }
    desk
}

#[test]
fn a_master_that_leaves_serves_the_new_endpoint_until_then() {
    in_still_time(async {
        let desk = with_endpoint_on_leaving_master();
        let ran = run_step(&desk, "kubeadm.endpoint", Choice::Stop).await;
        assert_eq!(ran.outcome, Outcome::Done, "{}", ran.why);
        let pem = desk.practice.read_text("master03:/etc/kubernetes/pki/apiserver.crt").unwrap();
        assert!(CertInfo::from_pem(pem.as_bytes()).unwrap().sans.contains(&San::Dns("vip.example.com".into())));
    });
}

#[test]
fn no_kubelet_gets_an_endpoint_whose_certificate_it_would_reject() {
    in_still_time(async {
        let desk = with_endpoint_on_leaving_master();
        // master03 is not re-issued, because it was down during the preflight check.
        let down = Fault::HostDown { host: "master03".into() };
        desk.practice.with(|world| down.strike(world, desk.cluster()));
        let (prepared, mut steps) = desk.steps_for(desk.look().await).await;
        desk.practice.with(|world| down.fix(world, desk.cluster()));
        desk.rest().await;
        steps.retain(|step| step.about().kind == "kubeadm.endpoint");
        let ran = desk.run_through(&prepared, &steps, Choice::Stop, Phase::WORKERS).await;
        assert!(ran.why.contains("points to 10.10.33.39, which kubelet would reject"), "{}", ran.why);
        assert!(desk.practice.read_text("node01:/etc/kubernetes/kubelet.conf").unwrap().contains("api.example.com"));
    });
}

//! A step that checks nothing and says that all is well. Only the guard stands between it and the cluster.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use async_trait::async_trait;
use banister::{
    actions::{Action, ActionContext, ActionError, Shown, kube::DeleteNode, run::run_op},
    cluster::HostName,
    engine::Ending,
    engine::{
        About, Confirmed, EtcdNeed, Operator, Phase, PhasedStep, Plan, Probe, Risk, Step,
        confirm::{Choice, ConfirmRequest, Failure},
        event::Outcome,
    },
    guard::Impact,
    practice::{Fault, Practice, host::Power, units::systemctl},
    procedures::Masters,
    remote::{
        Content, Do, Put,
        kube::ApiAt,
        op::{Owner, UnitVerb},
        script::firewall::Protections,
        script::lock::Lock,
    },
};

use super::jump_host::{
    Kind::{self, HandBuilt, Kubeadm},
    cluster, everything,
};
use crate::{
    practice::matrix::in_still_time,
    support::harness::{Ran, TestCluster, differences},
};

const ABOUT: About = About::new("etcd.host", Risk::Reversible, EtcdNeed::CanLoseOne);

struct Careless<F>(F);

#[async_trait]
impl<F: Fn(&mut Plan) + Send + Sync> Step for Careless<F> {
    fn about(&self) -> &'static About {
        &ABOUT
    }

    async fn probe(&self) -> Result<Probe, ActionError> {
        Ok(Probe::Todo(String::new()))
    }

    async fn preview(&self) -> Result<Plan, ActionError> {
        let mut plan = Plan::of(&ABOUT);
        self.0(&mut plan);
        Ok(plan)
    }

    async fn verify(&self) -> Result<Vec<String>, ActionError> {
        // Time for kubelet to notice the change.
        tokio::time::sleep(Duration::from_secs(1)).await;
        Ok(Vec::new())
    }
}

fn host(name: &str) -> HostName {
    HostName::new(name)
}

fn desk(kind: Kind, masters: u8) -> TestCluster {
    TestCluster::at(cluster(kind, "10.0.0", masters, false))
}

async fn run(desk: &TestCluster, plan: impl Fn(&mut Plan) + Send + Sync + 'static) -> Ran {
    desk.run(&desk.prepare(Masters, desk.look().await).await, &[careless(plan)], Choice::Stop).await
}

fn careless(plan: impl Fn(&mut Plan) + Send + Sync + 'static) -> PhasedStep {
    PhasedStep { phase: Phase::ETCD, step: Arc::new(Careless(plan)) }
}

pub async fn assert_refused(desk: &TestCluster, reason: &str, plan: impl Fn(&mut Plan) + Send + Sync + 'static) {
    let before = everything(&desk.practice);
    let ran = run(desk, plan).await;
    assert!(ran.outcome == Outcome::Refused && ran.why.contains(reason), "{reason}: {}", ran.why);
    assert_eq!(differences(&before, &everything(&desk.practice)), [""; 0], "{reason}");
}

async fn assert_op_is_refused(desk: &TestCluster, reason: &str, on: &'static str, op: Do) {
    assert_refused(desk, reason, move |plan| plan.run(&host(on), op.clone())).await;
}

fn write(path: &str, text: &str) -> Put {
    let content = Content::Text(text.into());
    Put::WriteFile { path: path.into(), content, mode: 0o600, owner: Owner::root(), backup: None }
}

fn remove(path: &str) -> Do {
    Do::RemoveFiles { paths: vec![path.into()] }
}

#[test]
fn rule_1_no_host_or_node_of_another_cluster_changes() {
    in_still_time(async {
        let desk = desk(Kubeadm, 2);
        let at = ApiAt {
            host: "master01".into(),
            address: "10.0.0.1".parse().unwrap(),
            port: 6443,
            kubeconfig: "/etc/kubernetes/admin.conf".into(),
        };
        let deletes = move |plan: &mut Plan| plan.add(DeleteNode { at: at.clone(), node: "node01".into() });
        assert_refused(&desk, "node node01 is a different machine, at 10.0.0.51 (rule 1", deletes).await;

        let other = cluster(Kubeadm, "10.0.0", 1, false).read_text("master01:/etc/kubernetes/pki/ca.crt");
        desk.practice.write_text("node01:/etc/kubernetes/pki/ca.crt", &other.unwrap()).unwrap();
        let reason = "ca.crt on node01 is the CA of another cluster (rule 1";
        assert_op_is_refused(&desk, reason, "node01", Do::FirewallOff(Protections::ALL)).await;
    });
}

#[test]
#[ignore = "gate"]
fn rule_2_a_member_keeps_what_it_needs_and_does_not_stop() {
    in_still_time(async {
        let loses = "master02 is an etcd member, and would lose";
        let stops = "master02 is a voter, and its etcd would stop";
        let aside = |dir: &str| Do::SetAside { dir: dir.into(), to: "/root/aside".into() };
        let pods = desk(Kubeadm, 3);
        for (reason, op) in [
            (loses, Do::RemoveTree { path: "/var/lib/etcd/member".into() }),
            (loses, aside("/var/lib/etcd")),
            (loses, aside("/etc/kubernetes")),
            (loses, remove("/etc/kubernetes/manifests/etcd.yaml")),
            (loses, remove("/etc/kubernetes/pki/etcd/peer.crt")),
            (stops, Do::StopPods),
            (stops, Do::StopUnit { unit: "kubelet".into() }),
        ] {
            assert_op_is_refused(&pods, reason, "master02", op).await;
        }
        let units = desk(HandBuilt, 3);
        for (reason, op) in [
            (loses, remove("/usr/local/bin/etcd")),
            (loses, Do::RemoveUser { name: "etcd".into() }),
            (stops, Do::StopUnit { unit: "etcd".into() }),
            (stops, Do::ClosePorts { ports: vec![2380] }),
        ] {
            assert_op_is_refused(&units, reason, "master02", op).await;
        }
    });
}

#[test]
fn a_refused_plan_is_replaced_if_the_step_now_makes_a_safe_one() {
    in_still_time(async {
        let desk = desk(Kubeadm, 3);
        let manifest = "/etc/kubernetes/manifests/etcd.yaml";
        let is_outdated = AtomicBool::new(true);
        let plan = move |plan: &mut Plan| {
            if is_outdated.swap(false, Ordering::SeqCst) {
                plan.run(&host("master02"), remove(manifest));
            }
            plan.run(&host("master02"), write("/root/note", "written"));
        };
        let ran = run(&desk, plan).await;
        assert_eq!(ran.outcome, Outcome::Done, "{}", ran.why);
        assert_eq!(desk.practice.read_text("master02:/root/note").unwrap(), "written");
        assert!(desk.host("master02", |host| host.files.text(manifest)).is_some());
    });
}

#[test]
fn rule_2_the_data_directory_tells_the_member_of_a_host() {
    in_still_time(async {
        let desk = desk(HandBuilt, 3);
        desk.practice.with(|world| {
            systemctl(world, &host("master02"), UnitVerb::Stop, "etcd");
            let mut members = world.etcd.clusters.values_mut().flat_map(|cluster| cluster.members.values_mut());
            let member = members.find(|member| member.name == "master02").unwrap();
            member.name = "etcd-b".into();
            member.peer_urls = vec!["https://b.etcd.example:2380".into()];
            member.client_urls = vec!["https://b.etcd.example:2379".into()];
        });
        let aside = Do::SetAside { dir: "/var/lib/etcd".into(), to: "/root/aside".into() };
        assert_op_is_refused(&desk, "master02 is an etcd member", "master02", aside).await;
    });
}

#[test]
fn rule_2_a_voter_restarts_only_if_the_question_says_so_and_quorum_holds() {
    in_still_time(async {
        let desk = desk(HandBuilt, 3);
        let restart = || Do::Systemctl { verb: UnitVerb::Restart, unit: "etcd".into() };
        let announced = move |plan: &mut Plan| {
            plan.restarts_etcd(&host("master02"));
            plan.run(&host("master02"), restart());
        };
        assert_op_is_refused(&desk, "its etcd would stop", "master02", restart()).await;
        assert_eq!(run(&desk, announced).await.outcome, Outcome::Done);
        desk.practice.with(|world| world.power(&host("master03"), Power::Down));
        desk.rest().await;
        assert_refused(&desk, "etcd would have no quorum while master02 is stopped", announced).await;
    });
}

/// Runs an operation that it has not declared.
#[derive(Debug)]
struct Silent;

impl Action for Silent {
    fn shown(&self) -> Shown {
        Shown { host: None, title: String::new(), commands: String::new(), short: Vec::new() }
    }

    fn impacts(&self) -> Vec<Impact> {
        Vec::new()
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        run_op(cx, &host("node01"), &remove("/etc/hosts").into()).await
    }
}

#[test]
fn rule_3_an_action_cannot_opt_out_by_saying_nothing() {
    in_still_time(async {
        assert_refused(&desk(HandBuilt, 1), "the approved plan does not include this change", |plan| plan.add(Silent))
            .await;
    });
}

/// Reads the question while another person edits the file.
struct Slow(Practice);

#[async_trait]
impl Operator for Slow {
    async fn confirm(&self, request: ConfirmRequest) -> Option<Confirmed> {
        self.0.write_text("node01:/etc/hosts", "theirs").unwrap();
        Confirmed::by_flag(Risk::Quorum, &request.step, request.risk)
    }

    async fn failed(&self, _: Failure) -> Choice {
        Choice::Undo
    }

    async fn take_over(&self, _: Lock) -> bool {
        true
    }
}

#[test]
fn rule_3_a_file_that_has_changed_since_the_plan_is_not_written() {
    in_still_time(async {
        let desk = desk(HandBuilt, 1);
        let events = tokio::sync::mpsc::unbounded_channel().0;
        let mut engine = desk.engine(&desk.prepare(Masters, desk.look().await).await, Choice::Stop, events);
        engine.operator = Arc::new(Slow(desk.practice.clone()));
        let step = careless(|plan| plan.run(&host("node01"), write("/etc/hosts", "ours")));
        let Ending { outcome, why } = engine.run(&[step]).await;
        assert!(outcome == Outcome::Refused && why.contains("has changed since the plan was shown (rule 3"), "{why}");
        assert_eq!(desk.practice.read_text("node01:/etc/hosts").unwrap(), "theirs");
    });
}

#[test]
fn rule_4_no_data_and_no_only_key_is_deleted() {
    in_still_time(async {
        let desk = desk(Kubeadm, 2);
        let alone = "contains the only copy of a private key";
        let key = "/etc/kubernetes/pki/apiserver-kubelet-client.key";
        // The simulated masters have the same keys, real ones do not.
        for file in [key, "/etc/kubernetes/scheduler.conf", "/var/lib/kubelet/pki/kubelet-client-current.pem"]
            .map(|path| format!("master02:{path}"))
        {
            let own = desk.practice.read_text(&file).unwrap().replace("client-key-data: ", "client-key-data: AAAA");
            desk.practice.write_text(&file, &(own + "\n")).unwrap();
        }
        for op in [
            remove(key),
            remove("/etc/kubernetes/scheduler.conf"),
            Do::RemoveTree { path: "/var/lib/kubelet/pki".into() },
        ] {
            assert_op_is_refused(&desk, alone, "master02", op).await;
        }
        assert_refused(&desk, alone, move |plan| plan.run(&host("master02"), write(key, "x"))).await;

        // The other master has the first key, and the step copies the second.
        let ran = run(&desk, move |plan| {
            let from = vec![key.into()];
            let to = "/root/copy/keys".into();
            plan.run(&host("master02"), remove("/etc/kubernetes/pki/front-proxy-ca.key"));
            plan.run(&host("master02"), Do::BackupTrees { from, except: "/none".into(), to });
            plan.run(&host("master02"), remove(key));
        });
        assert_eq!(ran.await.done(), ["etcd.host"]);

        desk.practice.with(|world| Fault::OldData { host: "node01".into() }.strike(world, &desk.practice.cluster));
        let deletes = Do::RemoveTree { path: "/var/lib/etcd".into() };
        assert_op_is_refused(&desk, "contains etcd data and would be deleted (rule 4", "node01", deletes).await;
    });
}

#[test]
#[ignore = "gate"]
fn rule_5_a_run_that_leaves_anything_worse_is_not_done() {
    in_still_time(async {
        for (reason, on, path, from) in [
            // etcd reads the pair at each handshake, so only a new connection shows this.
            (
                "port 2380 on master02",
                "master02",
                "/etc/kubernetes/pki/etcd/peer.crt",
                "/etc/kubernetes/pki/etcd/server.crt",
            ),
            ("the apiserver on master02", "master02", "/etc/kubernetes/manifests/kube-apiserver.yaml", "/etc/hosts"),
        ] {
            let desk = desk(Kubeadm, 3);
            let text = desk.practice.read_text(&format!("{on}:{from}")).unwrap();
            let ran = run(&desk, move |plan| plan.run(&host(on), write(path, &text))).await;
            let said = format!("{:?}", ran.events);
            assert_eq!(ran.outcome, Outcome::Refused, "{reason}: {}", ran.why);
            assert!(said.contains(&format!("{reason} no longer works")) && said.contains("rule 5"), "{said}");
        }
    });
}

#[derive(Debug)]
struct Pauses(u64);

impl Action for Pauses {
    fn shown(&self) -> Shown {
        Shown { host: None, title: String::new(), commands: String::new(), short: Vec::new() }
    }

    fn impacts(&self) -> Vec<Impact> {
        vec![Impact::PausesMember(self.0)]
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let seen = cx.etcd.look().await?;
        Ok(cx.etcd.defragment(&seen, seen.by_id(self.0).unwrap()).await?)
    }
}

#[test]
fn rule_2_a_voter_pauses_only_if_the_others_have_quorum() {
    in_still_time(async {
        for masters in [1, 2, 3] {
            let desk = desk(HandBuilt, masters);
            let id = desk.members().await.on(&host("master01")).unwrap().id;
            desk.practice.with(|world| Fault::MemberDown { host: "master03".into() }.strike(world, desk.cluster()));
            assert_refused(&desk, "etcd would have no quorum without", move |plan| plan.add(Pauses(id))).await;
        }
    });
}

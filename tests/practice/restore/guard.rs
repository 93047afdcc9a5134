//! Plans that say that they replace etcd, and check nothing. Only the guard stops them.

use banister::{
    actions::{Action, ActionContext, ActionError, Shown},
    cluster::HostName,
    engine::{Outcome, Plan},
    guard::{Impact, Replacement},
    practice::Fault,
    procedures::Undo,
    remote::Do,
};

use super::outage::{Outage, newest, until};
use crate::practice::guard::rules::assert_refused;

const MEMBER: &str = "/var/lib/etcd/member";

#[derive(Debug)]
struct Declares(Replacement);

impl Action for Declares {
    fn impacts(&self) -> Vec<Impact> {
        vec![Impact::ReplacesEtcd(self.0.clone())]
    }

    fn shown(&self) -> Shown {
        Shown { host: None, title: "replace etcd".into(), commands: String::new(), short: Vec::new() }
    }

    async fn run(&self, _: &ActionContext) -> Result<(), ActionError> {
        Ok(())
    }
}

pub async fn assert_op_is_refused(outage: &Outage, reason: &str, replacement: Replacement, op: &Do) {
    let op = op.clone();
    let plan = move |plan: &mut Plan| {
        plan.run(&HostName::new("master02"), op.clone());
        plan.add(Declares(replacement.clone()));
    };
    assert_refused(&outage.desk, reason, plan).await;
}

#[tokio::test(start_paused = true)]
async fn a_declared_restore_allows_only_its_own_order() {
    let outage = Outage::new("etcd-3.4");
    let own = outage.desk.members().await.cluster_id;
    let restore = |restored, ends_quorum| Replacement::Restore { restored, ends_quorum };
    let undo =
        |restored, host| Replacement::Undo { restored, host: HostName::new(host), api_mark: "/root/none".into() };
    let stops = &Do::StopUnit { unit: "etcd".into() };
    let moves = &Do::MoveToBackup { path: MEMBER.into(), backup: "/var/lib/etcd/old".into() };
    for (reason, replacement, op) in [
        ("has quorum, and the confirmation did not say", restore(1, false), stops),
        ("master02: etcd is still running", restore(1, true), moves),
        ("master02 is an etcd member, and would lose", restore(1, true), &Do::RemoveTree { path: MEMBER.into() }),
        ("master02 is a voter", restore(own, true), stops),
        ("master02 is a voter", undo(1, "master01"), stops),
        ("master02 is a voter", undo(1, "master02"), stops),
    ] {
        assert_op_is_refused(&outage, reason, replacement, op).await;
    }
    outage.strike(&["master02"], |host| Fault::MemberDown { host });
    assert_op_is_refused(&outage, "master01: kube-apiserver is still running", restore(1, true), moves).await;
}

#[tokio::test(start_paused = true)]
async fn an_apiserver_that_was_started_by_hand_ends_the_undo() {
    let mut outage = Outage::new("kubeasz");
    outage.lose_two();
    outage.run(until("etcd", newest())).await.ends(Outcome::Done);
    outage
        .desk
        .practice
        .with(|world| banister::practice::units::start(world, &HostName::new("master01"), "kube-apiserver", true));
    outage.desk.rest().await;
    outage.assert_blocked(Undo, "the API has started on the restored data").await;
}

#[tokio::test(start_paused = true)]
async fn the_mark_ends_the_undo_although_no_apiserver_runs() {
    let mut outage = Outage::new("kubeasz");
    outage.lose_two();
    outage.run(until("etcd", newest())).await.ends(Outcome::Done);
    outage.machine = "b";
    outage.finish(newest()).await;
    outage
        .desk
        .practice
        .with(|world| banister::practice::units::stop(world, &HostName::new("master01"), "kube-apiserver"));
    outage.machine = "a";
    outage.assert_blocked(Undo, "the API has started on the restored data").await;
}

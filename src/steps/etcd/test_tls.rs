//! Tests TLS to and from a new master before it joins, when a wrong SAN, a firewall or NAT does no harm yet.

use super::join::BeforeJoin;
use std::sync::{Arc, Mutex};

use crate::{
    actions::test_tls::RunTlsTest,
    remote::{etcd::Member, locked},
    steps::prelude::*,
};

pub const ABOUT: About = About::new("etcd.test-tls", Risk::Reversible, EtcdNeed::CanLoseOne);

#[derive(Default)]
pub struct TestTls {
    results: Arc<Mutex<Vec<String>>>,
}

impl StepOn<Node> for TestTls {
    const ABOUT: &'static About = &ABOUT;
    type State = BeforeJoin;

    async fn read(&self, cx: &Ctx, node: &Node) -> Result<Self::State> {
        BeforeJoin::read(cx, node).await
    }

    fn probe(&self, cx: &Ctx, node: &Node, BeforeJoin { members, unit }: &Self::State) -> Probe {
        match cx.member(members, node) {
            Some(m) if m.started() => Probe::Done(trs!("already a member: its TLS connections work").into()),
            Some(_) if unit.active == "active" => {
                Probe::Done(trs!("already added, and its etcd is running: the next step checks that it joins").into())
            }
            // Only this run knows that the test has passed.
            _ if !locked(&self.results).is_empty() => Probe::Done(join(locked(&self.results).iter())),
            _ => Probe::Todo(trs!("not a member yet").into()),
        }
    }

    async fn preview(
        &self,
        cx: &Ctx,
        node: &Node,
        BeforeJoin { members, .. }: Self::State,
        plan: &mut Plan,
    ) -> Result<()> {
        // Members on hosts outside the cluster file cannot be tested. The preflight check blocks them.
        let others = cx.members_with_new().filter(|n| n.name != node.name);
        let joined = super::members::joined_with(cx, &members, node, plan);
        let is_member = |n: &&Node| joined.contains(n) || cx.member(&members, n).is_some_and(Member::started);
        plan.add(RunTlsTest {
            cluster: cx.cluster.clone(),
            new_master: node.clone(),
            members: others.filter(is_member).cloned().collect(),
            results: self.results.clone(),
        });
        plan.note(trs!(
            "runs a temporary single-node etcd on the new master for a few seconds, then removes it and its data"
        ));
        Ok(())
    }

    async fn verify(&self, _: &Ctx, _: &Node, _: Self::State, _: String) -> Result<Vec<String>> {
        Ok(locked(&self.results).clone())
    }
}

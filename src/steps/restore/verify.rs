//! Verifies the restored cluster: its members, its apiservers, and their clients.

use std::sync::Arc;

use super::parts::kubelets;
use crate::{
    actions::conditions::{LeasesRenewed, SETTLES},
    inspect::{
        leases::OF_LEADERS,
        restore::{KubeletIdentity, Recovery, nodes_by_name},
    },
    remote::{kube::KubeLook, script::processes::Program},
    steps::{prelude::*, safety::unhealthy},
};

pub const ABOUT: About = About::new("restore.verify", Risk::ReadOnly, EtcdNeed::NotNeeded);

pub struct Verify(pub Arc<Recovery>);

#[derive(Default)]
pub struct Answers {
    results: Vec<String>,
    wrong: Vec<String>,
    remarks: Vec<Remark>,
}

impl Verify {
    /// On some layouts, the controllers use the endpoint, too.
    fn controllers(&self, cx: &Ctx) -> Option<LeasesRenewed> {
        let names = [Program::ControllerManager, Program::Scheduler].map(|program| program.name().to_owned()).into();
        let leases = LeasesRenewed {
            api: cx.api_at(&self.0.first().node),
            namespace: OF_LEADERS,
            names,
            restored_at: Some(self.0.record.revision),
        };
        self.0.has_endpoint(&self.0.survivors).then_some(leases)
    }

    async fn ask_etcd(&self, cx: &Ctx, answers: &mut Answers) -> Result<()> {
        let seen = cx.membership().await?;
        answers.results.push(tr!("etcd: {now}", now = seen.voters().sentence()));
        answers.wrong.extend(seen.members.iter().filter(|member| !member.healthy()).map(unhealthy));
        if seen.cluster_id != self.0.record.cluster {
            answers.wrong.push(tr!("etcd does not use the restored data yet"));
        }
        match cx.etcd.same_hash().await {
            Ok(hashes) if hashes.agree() => answers.results.push(hashes.to_string()),
            Ok(hashes) => answers.wrong.push(hashes.to_string()),
            Err(why) => answers.wrong.push(why.to_string()),
        }
        Ok(())
    }

    async fn ask_kubernetes(&self, cx: &Ctx, answers: &mut Answers) -> Result<()> {
        for one in self.0.survivors.iter().filter(|one| one.has_apiserver()) {
            let api = KubeLook::open(&cx.remote, &cx.api_at(&one.node)).await?;
            api.ready().await?;
            // An apiserver that lacks their key answers with an error.
            api.raw("/api/v1/secrets?limit=5").await?;
        }
        answers.results.push(tr!("each apiserver is ready and can read Secrets"));
        let Some((controllers, report)) = self.controllers(cx).zip(kubelets(cx, &self.0, &self.0.survivors)) else {
            answers.remarks.push(Remark::NotTested(tr!(
                "the kubelets cannot report their status until the endpoint points to a master"
            )));
            return Ok(());
        };
        answers.wrong.extend(cx.missing(&controllers).await?);
        answers.wrong.extend(cx.missing(&report).await?);
        if cx.cluster.workers.iter().any(|worker| self.0.has_expired_kubelet(&cx.observed, worker)) {
            answers.remarks.push(Remark::Provisional(tr!(
                "workers with expired certificates stay NotReady: run `banister renew` now"
            )));
        } else {
            answers.results.push(tr!("controllers and kubelets renew their Leases"));
        }
        let nodes = nodes_by_name(&cx.kube().await?.1).await?;
        let lacks_node =
            |host: &&Node| KubeletIdentity::of(&cx.observed, host).is_some_and(|own| own.find(&nodes).is_none());
        let newer: Vec<_> = cx.cluster.workers.iter().filter(lacks_node).map(|worker| &worker.name).collect();
        if !newer.is_empty() {
            let task = tr!("the restored data has no node for {hosts}: restart kubelet there", hosts = listed(newer));
            answers.remarks.push(Remark::Task(task));
        }
        Ok(())
    }
}

impl StepOn<Cluster> for Verify {
    const ABOUT: &'static About = &ABOUT;
    type State = Answers;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<Answers> {
        let mut answers = Answers::default();
        self.ask_etcd(cx, &mut answers).await?;
        if self.0.has_kubernetes() {
            let asked = self.ask_kubernetes(cx, &mut answers).await;
            answers.wrong.extend(asked.err().map(|why| why.to_string()));
        }
        Ok(answers)
    }

    fn probe(&self, _: &Ctx, _: &Cluster, answers: &Answers) -> Probe {
        if answers.wrong.is_empty() {
            Probe::Done(answers.results.join("; "))
        } else {
            Probe::Todo(answers.wrong.join("; "))
        }
    }

    fn remarks(&self, _: &Ctx, answers: &Answers) -> Vec<Remark> {
        answers.results.iter().cloned().map(Remark::Verified).chain(answers.remarks.iter().cloned()).collect()
    }

    async fn preview(&self, cx: &Ctx, _: &Cluster, _: Answers, plan: &mut Plan) -> Result<()> {
        if self.0.has_kubernetes()
            && let Some((controllers, report)) = self.controllers(cx).zip(kubelets(cx, &self.0, &self.0.survivors))
        {
            plan.wait(controllers, SETTLES);
            plan.wait(report, SETTLES);
        }
        Ok(())
    }

    async fn verify(&self, _: &Ctx, _: &Cluster, answers: Answers, _: String) -> Result<Vec<String>> {
        Ok(answers.results)
    }
}

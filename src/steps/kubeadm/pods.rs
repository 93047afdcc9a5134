//! Gives a new master the further static pods of the others, such as kube-vip. That is safe only when its apiserver serves.

use super::{
    carried::{Carried, blueprint},
    settings::STARTS,
};
use crate::{
    actions::{
        conditions::{ApiserverHealthy, SETTLES},
        static_pods::PodsRun,
    },
    inspect::{Components, StaticPod, parity::read_pods},
    steps::prelude::*,
};

pub const ABOUT: About = About::new("kubeadm.pods", Risk::Reversible, EtcdNeed::CanLoseOne);

pub struct FurtherPods;

pub struct Pods {
    names: Vec<String>,
    /// Manifests of those that the new master does not have. One that the operator has written stays.
    lacking: Carried,
    /// Those that run on the source master.
    running: PodsRun,
    stopped: Vec<String>,
}

impl StepOn<Node> for FurtherPods {
    const ABOUT: &'static About = &ABOUT;
    /// The master serves without them.
    const SKIPPABLE: bool = true;
    type State = Pods;

    async fn read(&self, cx: &Ctx, node: &Node) -> Result<Pods> {
        let host = &node.name;
        let source = &cx.source().name;
        let pods = blueprint(cx, node).await?.later_pods;
        let dir = &cx.layout(node).kube.manifests;
        let there = read_pods(&cx.remote.cached(), host, dir, &Components::default()).await?;
        let names = pods.keys().cloned().collect();
        let mut running = PodsRun { host: host.clone(), containers: Vec::new() };
        let mut lacking = Vec::new();
        for (name, wanted) in pods {
            let Ok(theirs) = StaticPod::parse(wanted.text()) else { continue };
            if cx.on(source).pod_log(&theirs.main_container(), false).await?.is_running {
                running.containers.push(there.get(&name).map_or(&theirs, |own| &own.pod).main_container());
            }
            if !there.contains_key(&name) {
                lacking.push(wanted);
            }
        }
        let stopped = cx.missing(&running).await?;
        Ok(Pods { names, lacking: Carried::read(cx, source, host, lacking).await?, running, stopped })
    }

    fn probe(&self, _: &Ctx, _: &Node, Pods { names, lacking, stopped, .. }: &Pods) -> Probe {
        match (lacking.stale().next(), stopped.first()) {
            (Some(first), _) => Probe::Todo(tr!("{path} is missing", path = first.path.display())),
            (None, Some(first)) => Probe::Todo(first.clone()),
            (None, None) => Probe::Done(tr!("same as on the existing masters: {words}", words = join(names))),
        }
    }

    async fn preview(&self, cx: &Ctx, node: &Node, Pods { lacking, running, .. }: Pods, plan: &mut Plan) -> Result<()> {
        plan.wait(ApiserverHealthy(cx.api_at(node)), SETTLES);
        lacking.write(cx, &ABOUT, plan, |text| Some((None, text.to_owned())));
        if !running.containers.is_empty() {
            plan.wait(running, STARTS);
        }
        Ok(())
    }
}

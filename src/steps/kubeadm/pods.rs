//! Gives a new master the further static pods of the others, such as kube-vip. That is safe only when its apiserver serves.

use super::carried::{Carried, blueprint};
use crate::{
    actions::conditions::{ApiserverHealthy, SETTLES},
    formats::new_master::masked,
    inspect::{Components, parity::read_pods},
    steps::prelude::*,
};

pub const ABOUT: About = About::new("kubeadm.pods", Risk::Reversible, EtcdNeed::CanLoseOne);

pub struct FurtherPods;

pub struct Pods {
    names: Vec<String>,
    /// Manifests of those that the new master does not have. One that the operator has written stays.
    lacking: Carried,
}

impl StepOn<Node> for FurtherPods {
    const ABOUT: &'static About = &ABOUT;
    type State = Pods;

    async fn read(&self, cx: &Ctx, node: &Node) -> Result<Pods> {
        let host = &node.name;
        let mut pods = blueprint(cx, node).await?.later_pods;
        let there =
            read_pods(&cx.remote.cached(), host, &cx.layout(node).kube.manifests, &Components::default()).await?;
        let names = pods.keys().cloned().collect();
        pods.retain(|name, _| !there.contains_key(name));
        let lacking = Carried::read(cx, &cx.source().name, host, pods.into_values().collect()).await?;
        Ok(Pods { names, lacking })
    }

    fn probe(&self, _: &Ctx, _: &Node, Pods { names, lacking }: &Pods) -> Probe {
        match lacking.stale().next() {
            Some(first) => Probe::Todo(tr!("{path} is missing", path = first.path.display())),
            None => Probe::Done(tr!("same as on the existing masters: {words}", words = join(names))),
        }
    }

    async fn preview(&self, cx: &Ctx, node: &Node, Pods { lacking, .. }: Pods, plan: &mut Plan) -> Result<()> {
        plan.wait(ApiserverHealthy(cx.api_at(node)), SETTLES);
        lacking.write(cx, &ABOUT, plan, |text| Some((None, masked(text))));
        Ok(())
    }
}

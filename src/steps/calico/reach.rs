//! Calico can find the address of its node by the route to one master. This gives it another, if that one is removed.

use serde_json::{Value, json};

use crate::{
    actions::kube::{PatchObject, RolledOut},
    formats::roster::Roster,
    remote::kube::ApiAt,
    steps::{clients::offline::Offline, prelude::*},
};

pub const ABOUT: About = About::new("leave.calico-reach", Risk::Disruptive, EtcdNeed::CanLoseOne);

const METHOD: &str = "can-reach=";
/// Time for the controller to replace one pod.
const POD: Duration = Duration::from_mins(2);

pub struct Reach {
    pub offline: Offline,
}

pub struct Agent {
    at: ApiAt,
    /// The DaemonSet; null if there is none.
    set: Value,
}

impl Agent {
    /// Its containers with the source master in place of removed ones. `None` if they name none.
    fn containers(&self, cx: &Ctx) -> Option<Value> {
        let masters = Roster::of(cx.cluster.masters.target(), &cx.cluster.masters.remove);
        let before = &self.set["spec"]["template"]["spec"]["containers"];
        let mut after = before.clone();
        let variables =
            after.as_array_mut()?.iter_mut().filter_map(|container| container.get_mut("env")?.as_array_mut()).flatten();
        for value in variables.filter_map(|variable| variable.get_mut("value")) {
            if value.as_str().and_then(|text| text.strip_prefix(METHOD)).is_some_and(|host| masters.is_gone(host)) {
                *value = format!("{METHOD}{}", cx.source().address).into();
            }
        }
        (after != *before).then_some(after)
    }
}

impl StepOn<Cluster> for Reach {
    const ABOUT: &'static About = &ABOUT;
    /// The route to an address exists without its host.
    const SKIPPABLE: bool = true;
    type State = Agent;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<Agent> {
        let (at, api) = cx.kube().await?;
        Ok(Agent { at, set: api.find(&cx.calico().daemonset_path()).await?.unwrap_or_default() })
    }

    fn probe(&self, cx: &Ctx, _: &Cluster, seen: &Agent) -> Probe {
        match seen.containers(cx) {
            Some(_) => Probe::Todo(tr!("Calico autodetects its IP address from the route to a removed master")),
            None => Probe::Done(tr!("no Calico pod refers to a removed master")),
        }
    }

    async fn preview(&self, cx: &Ctx, _: &Cluster, seen: Agent, plan: &mut Plan) -> Result<()> {
        let Some(containers) = seen.containers(cx) else { return Ok(()) };
        let calico = cx.calico();
        let object = calico.daemonset_path();
        plan.add(PatchObject {
            at: seen.at.clone(),
            object: object.clone(),
            what: format!("daemonset {}", calico.daemonset),
            namespace: calico.namespace,
            patch: json!({ "spec": { "template": { "spec": { "containers": containers } } } }),
        });
        if seen.set["spec"]["updateStrategy"]["type"] != "OnDelete" && !self.offline.have_nodes {
            let pods = u32::try_from(cx.cluster.hosts().count()).unwrap_or(u32::MAX);
            plan.wait(RolledOut { at: seen.at, object, name: calico.daemonset }, POD * pods);
            plan.view.unavailable =
                Some(tr!("Calico on each node in turn: running pods keep their network, new pods there wait"));
        }
        Ok(())
    }
}

//! Restarts Calico's controllers, which read the list of members only at their start. Otherwise, they would lose etcd with the
//! last member of that time.

use serde_json::{Value, json};

use crate::{
    actions::kube::{ENTRY, PatchObject, RolledOut},
    remote::kube::{ApiAt, changed_at},
    steps::{clients::offline::Offline, prelude::*},
};

pub const ABOUT: About = About::new("leave.calico-controllers", Risk::Disruptive, EtcdNeed::CanLoseOne);

const NAME: &str = "calico-kube-controllers";
/// The annotation of `kubectl rollout restart`.
const RESTARTED: &str = "kubectl.kubernetes.io/restartedAt";

pub struct Controllers {
    pub offline: Offline,
}

pub struct Deployment {
    at: ApiAt,
    uses_list: bool,
    /// The time of the list, if the pods are older.
    behind: Option<jiff::Timestamp>,
}

fn path(cx: &Ctx) -> String {
    cx.calico().workload_path("deployments", NAME)
}

impl StepOn<Cluster> for Controllers {
    const ABOUT: &'static About = &ABOUT;
    /// They still have the members that stay.
    const SKIPPABLE: bool = true;
    type State = Deployment;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<Deployment> {
        let (at, api) = cx.kube().await?;
        let found = api.find(&path(cx)).await?.unwrap_or_default();
        let template = &found["spec"]["template"];
        let uses_list = template["spec"]["containers"].to_string().contains(ENTRY);
        let time = |value: &Value| value.as_str()?.parse::<jiff::Timestamp>().ok();
        let started =
            time(&template["metadata"]["annotations"][RESTARTED]).or(time(&found["metadata"]["creationTimestamp"]));
        let changed = api.find(&cx.calico().configmap_path()).await?.as_ref().and_then(changed_at);
        let changed = changed.and_then(|second| jiff::Timestamp::from_second(second).ok());
        // This step copies the time of the list. Any other time can come from a master whose clock is ahead.
        let spread = cx.observed.clock_spread(&cx.cluster);
        let is_newer = |list: &jiff::Timestamp| {
            started.is_none_or(|pods| pods != *list && pods.as_second() < list.as_second() + spread)
        };
        Ok(Deployment { at, uses_list, behind: changed.filter(|list| uses_list && is_newer(list)) })
    }

    fn follows(&self, _: &Ctx, seen: &Deployment) -> bool {
        seen.uses_list
    }

    fn probe(&self, _: &Ctx, _: &Cluster, seen: &Deployment) -> Probe {
        match seen.behind {
            Some(_) => Probe::Todo(tr!("the list of members is out of date in {stale}", stale = NAME)),
            None => Probe::Done(tr!("no Calico controller has an outdated member list")),
        }
    }

    async fn preview(&self, cx: &Ctx, _: &Cluster, seen: Deployment, plan: &mut Plan) -> Result<()> {
        let Some(time) = seen.behind else { return Ok(()) };
        plan.add(PatchObject {
            at: seen.at.clone(), object: path(cx), what: format!("deployment {NAME}"), namespace: cx.calico().namespace,
            patch: json!({ "spec": { "template": { "metadata": { "annotations": { RESTARTED: time.to_string() } } } } }),
        });
        if !self.offline.have_nodes {
            plan.wait(RolledOut { at: seen.at, object: path(cx), name: NAME.into() }, Duration::from_mins(3));
        }
        plan.view.unavailable = Some(tr!("network policy changes are delayed by a few seconds"));
        Ok(())
    }
}

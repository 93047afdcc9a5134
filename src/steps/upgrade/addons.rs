//! Gives kube-proxy and CoreDNS their new images. Their configuration, and any edits of their workloads, stay.

use std::sync::Arc;

use serde_json::json;

use super::Route;
use crate::{
    actions::{
        conditions::SETTLES,
        kube::{PatchObject, RolledOut},
        upkeep::SetImage,
    },
    inspect::{Ready, upgrade::Addon},
    remote::kube::{Rollout, list},
    steps::prelude::*,
};

pub const ABOUT: About = About::new("upgrade.addons", Risk::Disruptive, EtcdNeed::NotNeeded);

const DNS_ROLE: &str = "/apis/rbac.authorization.k8s.io/v1/clusterroles/system:coredns";

/// A DaemonSet replaces one pod at a time.
const FOR_EACH_NODE: Duration = Duration::from_secs(20);

pub struct Addons(pub Arc<Route>);

impl StepOn<Cluster> for Addons {
    const ABOUT: &'static About = &ABOUT;
    /// Those that lack their new image or whose pods are still being replaced, each with that image.
    type State = Vec<(Addon, String)>;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<Self::State> {
        let api = cx.kube().await?.1;
        let mut all = Vec::new();
        for addon in Addon::read(&api).await? {
            let Some(image) = self.0.addon_image(cx, &addon).await? else { continue };
            if image != addon.image
                || (can_complete(cx) && Rollout::of(&api.get(&addon.object.path()).await?).late() > 0)
            {
                all.push((addon, image));
            }
        }
        Ok(all)
    }

    fn probe(&self, _: &Ctx, _: &Cluster, due: &Self::State) -> Probe {
        if due.is_empty() {
            Probe::Done(tr!("the add-ons have their new images"))
        } else {
            Probe::Todo(tr!(
                "not upgraded yet: {names}",
                names = listed(due.iter().map(|(addon, _)| &addon.object.name))
            ))
        }
    }

    async fn preview(&self, cx: &Ctx, _: &Cluster, due: Self::State, plan: &mut Plan) -> Result<()> {
        let (at, api) = cx.kube().await?;
        let nodes = cx.observed.nodes.iter().map(|seen| seen.nodes.len()).sum::<usize>();
        for (addon, image) in due {
            let Addon { object, image: old } = &addon;
            // Since 1.8.3, CoreDNS reads EndpointSlices.
            if let Some(role) = api
                .find(DNS_ROLE)
                .await?
                .filter(|role| !addon.is_proxy() && !role["rules"].to_string().contains("endpointslices"))
            {
                let rule = json!({ "apiGroups": ["discovery.k8s.io"], "resources": ["endpointslices"], "verbs": ["list", "watch"] });
                let patch = json!({ "rules": list(&role["rules"]).cloned().chain([rule]).collect::<Vec<_>>() });
                let (what, namespace) = ("clusterrole system:coredns".into(), object.namespace.clone());
                plan.add(PatchObject { at: at.clone(), object: DNS_ROLE.into(), what, namespace, patch });
            }
            let set = |image: &str| SetImage { at: at.clone(), object: object.clone(), image: image.into() };
            let limit = SETTLES + FOR_EACH_NODE * u32::try_from(nodes).unwrap_or(0) * u32::from(addon.is_proxy());
            let result = if addon.is_proxy() {
                tr!("{name} has its old image again", name = object.name)
            } else {
                tr!("coredns has its old image again; adapt its Corefile to the new version, or add --keep-coredns")
            };
            plan.or_else(
                |plan| plan.add(set(old)),
                result,
                |plan| {
                    plan.add(set(&image));
                    if can_complete(cx) || !addon.is_proxy() {
                        plan.wait(
                            RolledOut { at: at.clone(), object: object.path(), name: object.name.clone() },
                            limit,
                        );
                    }
                },
            );
        }
        self.0.show_price_of_return(plan);
        plan.view.unavailable = Some(trs!("Service changes reach each node a few seconds late").into());
        Ok(())
    }

    fn remarks(&self, cx: &Ctx, _: &Self::State) -> Vec<Remark> {
        let task = || {
            Remark::Task(tr!(
                "A Node that is not Ready stalls the update of kube-proxy. Fix or delete it, and check `kubectl -n kube-system rollout status daemonset/kube-proxy`."
            ))
        };
        Vec::from_iter((!can_complete(cx)).then(task))
    }
}

/// A DaemonSet cannot replace its pod on a Node that is down.
fn can_complete(cx: &Ctx) -> bool {
    cx.observed.nodes.iter().flat_map(|seen| &seen.nodes).all(|node| node.ready == Ready::Yes)
}

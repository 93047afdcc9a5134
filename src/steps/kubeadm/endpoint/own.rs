//! kubeadm writes its endpoint to the kubeconfigs of a new master. Where that is only another master, they get the own
//! apiserver instead.

use super::{
    files::{Move, rollout},
    same_address::returning,
};
use crate::{
    change::Rollout,
    cluster::ApiEndpoint,
    steps::{
        prelude::*,
        rollout::{Apply, Planner},
    },
};

pub const ABOUT: About = About::new("kubeadm.own-api", Risk::Reversible, EtcdNeed::CanLoseOne);

pub struct OwnApi(Node);

impl OwnApi {
    /// `None` if the endpoint is right for this master.
    pub fn of(cx: &Ctx, node: &Node) -> Option<Apply<Self>> {
        (cx.has_unused_endpoint() && returning(cx).is_none()).then(|| Apply(Self(node.clone())))
    }
}

impl Planner for OwnApi {
    const ABOUT: &'static About = &ABOUT;
    const FOLLOWS: bool = true;

    async fn plan(&self, cx: &Ctx) -> Result<Rollout> {
        let own = ApiEndpoint::at(self.0.address, cx.cluster.api_port(&self.0));
        let change = Move { to: &own, old: Vec::new() };
        let mut nodes = change.read(cx, &[&self.0]).await?;
        change.add_copies(cx, &mut nodes).await?;
        Ok(rollout(&nodes))
    }

    fn done(&self) -> String {
        tr!("its kubeconfigs do not depend on another master")
    }
}

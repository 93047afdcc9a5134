//! Updates the peer URLs of the members that have moved.

use crate::{
    actions::peer_urls::UpdateMember,
    formats::addresses::{self, Moves},
    steps::prelude::*,
};

pub const ABOUT: About = About::new("move.members", Risk::Disruptive, EtcdNeed::NotNeeded);

pub struct UpdateMembers(pub Moves);

impl StepOn<Cluster> for UpdateMembers {
    const ABOUT: &'static About = &ABOUT;
    type State = Vec<UpdateMember>;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<Self::State> {
        let mut updates = Vec::new();
        for member in cx.membership().await?.members {
            let peer_urls: Vec<_> = member.peer_urls.iter().map(|url| addresses::rewrite(url, &self.0)).collect();
            if peer_urls != member.peer_urls {
                updates.push(UpdateMember { id: member.id, name: member.name, peer_urls });
            }
        }
        Ok(updates)
    }

    fn probe(&self, _: &Ctx, _: &Cluster, updates: &Self::State) -> Probe {
        if updates.is_empty() {
            Probe::Done(tr!("no peer URL has an old address"))
        } else {
            Probe::Todo(tr!("members with an old peer URL: {names}", names = join(updates.iter().map(|one| &one.name))))
        }
    }

    async fn preview(&self, cx: &Ctx, _: &Cluster, updates: Self::State, plan: &mut Plan) -> Result<()> {
        for update in updates {
            plan.call_etcd(&cx.etcdctl(), update);
        }
        Ok(())
    }
}

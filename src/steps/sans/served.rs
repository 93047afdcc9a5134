//! Makes sure that each apiserver serves its new certificate. It asks them directly, because a load balancer hides a single one.

use super::plan::{CERTS, apiserver};
use crate::{
    actions::{
        apiserver::own,
        conditions::{CertsServed, SETTLES, ServedFrom},
    },
    inspect::Holds,
    remote::kube::KubeLook,
    steps::{
        prelude::*,
        rollout::{HostRestarts, undo_restarts},
    },
};

pub const ABOUT: About = About::new("san.verify", Risk::ReadOnly, EtcdNeed::NotNeeded);
pub const RESTART: About = About::new("san.restart", Risk::Disruptive, EtcdNeed::NotNeeded);

pub struct Verify {
    pub change: super::SanChange,
    pub has_new_files: bool,
}

pub struct Restart;

/// Whether the apiserver of a master notices a new certificate by itself.
pub async fn reloads(cx: &Ctx, master: &Node) -> Result<bool> {
    let (component, path) = apiserver(cx, master)?;
    let version = async { KubeLook::open(&cx.remote, &cx.api_at(master)).await?.get("/version").await }.await;
    // It may be unreachable because of the very name that it lacks.
    let minor = version.ok().and_then(|version| version["minor"].as_str()?.trim_end_matches('+').parse::<u32>().ok());
    Ok(!component.loads(&path, Holds::ServingCertificate, minor).needs_restart())
}

fn served<'n>(cx: &Ctx, masters: impl IntoIterator<Item = &'n Node>) -> Result<CertsServed> {
    let port = |master: &Node| {
        Ok(ServedFrom { host: master.name.clone(), port: own(&cx.cluster, master), file: apiserver(cx, master)?.1 })
    };
    masters.into_iter().map(port).collect::<Result<_>>().map(CertsServed)
}

impl StepOn<Node> for Restart {
    const ABOUT: &'static About = &RESTART;
    const HAS_FIXED_PLAN: bool = true;
    type State = Option<String>;

    async fn read(&self, cx: &Ctx, master: &Node) -> Result<Self::State> {
        Ok(cx.missing(&served(cx, [master])?).await?.pop())
    }

    fn follows(&self, _: &Ctx, _: &Self::State) -> bool {
        true
    }

    fn probe(&self, _: &Ctx, _: &Node, missing: &Self::State) -> Probe {
        missing.clone().map_or_else(|| Probe::Done(tr!("the apiserver serves its current certificate")), Probe::Todo)
    }

    async fn preview(&self, cx: &Ctx, master: &Node, _: Self::State, plan: &mut Plan) -> Result<()> {
        let (component, path) = apiserver(cx, master)?;
        let restarts = [HostRestarts::with(master, [component])];
        HostRestarts::announce(cx, &restarts, plan);
        restarts[0].plan_alone(cx, plan);
        plan.undo_run(&master.name, cx.restore(&CERTS, &path));
        undo_restarts(cx, &restarts, plan);
        Ok(())
    }
}

impl StepOn<Cluster> for Verify {
    const ABOUT: &'static About = &ABOUT;
    type State = Option<String>;

    async fn read(&self, cx: &Ctx, cluster: &Cluster) -> Result<Self::State> {
        Ok(cx.missing(&served(cx, &cluster.masters.keep)?).await?.pop())
    }

    fn follows(&self, _: &Ctx, _: &Self::State) -> bool {
        self.has_new_files
    }

    fn probe(&self, _: &Ctx, _: &Cluster, missing: &Self::State) -> Probe {
        match missing {
            Some(why) => Probe::Todo(why.clone()),
            None if self.change.add.is_empty() => Probe::Done(tr!(
                "each apiserver serves a certificate without {names}",
                names = join(&self.change.remove)
            )),
            None => {
                Probe::Done(tr!("each apiserver serves a certificate with {names}", names = join(&self.change.add)))
            }
        }
    }

    async fn preview(&self, cx: &Ctx, cluster: &Cluster, _: Self::State, plan: &mut Plan) -> Result<()> {
        plan.wait(served(cx, &cluster.masters.keep)?, SETTLES);
        Ok(())
    }
}

//! A new master takes the address of a dead one that was the endpoint. Until its apiserver runs, the endpoint does not
//! answer. But kubeadm connects to the server in cluster-info, so that names another master during the join.

use super::{
    files::{Move, rollout},
    maps::Maps,
    nodes::{count_ready, test_from},
};
use crate::{
    actions::conditions::{LeasesRenewed, NodesReady, SETTLES},
    cluster::{ApiEndpoint, url},
    inspect::{
        NodeSeen, api_in,
        endpoint::{ApiMap, MapSeen, SingleEndpoint},
    },
    remote::kube::KubeLook,
    steps::{clients::kubeconfigs::with_server, prelude::*, rollout::Progress},
};

pub const BYPASS: About = About::new("kubeadm.bypass", Risk::Reversible, EtcdNeed::CanLoseOne);
pub const RETURN: About = About::new("kubeadm.endpoint-back", Risk::Disruptive, EtcdNeed::CanLoseOne);

/// The endpoint that a new master of this run brings back.
pub fn returning(cx: &Ctx) -> Option<SingleEndpoint<'_>> {
    let found = cx.cluster.masters.add.iter().find_map(|new| SingleEndpoint::on(&cx.cluster, &cx.observed, new))?;
    (cx.cluster.installed() == Installed::Kubeadm && found.returns(&cx.cluster)).then_some(found)
}

/// The administrator's kubeconfig with the apiserver of the source master, if the endpoint depends on a new master.
pub async fn bypassing_kubeconfig(cx: &Ctx) -> Result<Option<Content>> {
    if returning(cx).is_none() {
        return Ok(None);
    }
    let source = cx.source();
    let path = &cx.layout(source).kube.admin_conf;
    let Some(api) = api_in(&cx.remote, &source.name, path).await? else { return Ok(None) };
    let content = cx.on(&source.name).need_secret(path).await?;
    let own = url(source.address, cx.cluster.api_port(source));
    with_server(&source.name, path, &content, [&api.url, &own]).map(Some)
}

/// Whether the apiserver of the master that takes the address is ready.
async fn is_back(cx: &Ctx) -> bool {
    let Some(new) = returning(cx).and_then(|found| found.successor) else { return true };
    async { KubeLook::open(&cx.remote, &cx.api_at(new)).await?.ready().await }.await.is_ok()
}

/// Lets new masters join through an existing one.
pub struct Bypass;

pub struct Joins {
    /// The apiserver of an existing master.
    through: ApiEndpoint,
    /// cluster-info, if it must change.
    info: Option<MapSeen>,
    is_back: bool,
}

impl StepOn<Cluster> for Bypass {
    const ABOUT: &'static About = &BYPASS;
    type State = Joins;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<Joins> {
        let (at, api) = cx.kube().await?;
        let through = ApiEndpoint::at(at.address, at.port);
        let info = ApiMap::INFO.read(&api).await?.filter(|info| !info.names(&through));
        Ok(Joins { through, info, is_back: is_back(cx).await })
    }

    fn probe(&self, _: &Ctx, _: &Cluster, seen: &Joins) -> Probe {
        match seen.info {
            _ if seen.is_back => Probe::Done(tr!("the endpoint responds again")),
            Some(_) => Probe::Todo(tr!("cluster-info points to an endpoint that is not responding yet")),
            None => Probe::Done(tr!("new masters join through {endpoint}", endpoint = seen.through)),
        }
    }

    async fn preview(&self, cx: &Ctx, _: &Cluster, seen: Joins, plan: &mut Plan) -> Result<()> {
        let Some(info) = seen.info else { return Ok(()) };
        let maps = Maps::open(cx, &BYPASS).await?;
        plan.undo(maps.restore(info.map));
        maps.set(&info, &seen.through, plan).await
    }
}

/// Points cluster-info and the new masters at the endpoint again, and waits for the nodes that had lost it.
pub struct Return(pub ApiEndpoint);

pub struct Returned {
    /// cluster-info, if it must change.
    info: Option<MapSeen>,
    new: Progress,
    missing: Vec<String>,
    is_back: bool,
}

/// The nodes whose kubelets are known to use the endpoint.
fn cut_off(cx: &Ctx) -> Vec<&NodeSeen> {
    let hosts = returning(cx).map(|found| found.nodes).unwrap_or_default();
    hosts.into_iter().filter_map(|host| cx.node_of(cx.cluster.node(host)?)).collect()
}

fn new_masters(cx: &Ctx) -> Vec<&Node> {
    cx.cluster.masters.add.iter().collect()
}

impl Return {
    /// Without old endpoints: the address of the other master is right in all other files.
    fn change(&self) -> Move<'_> {
        Move { to: &self.0, old: Vec::new() }
    }
}

impl StepOn<Cluster> for Return {
    const ABOUT: &'static About = &RETURN;
    /// A worker can have a problem of its own.
    const SKIPPABLE: bool = true;
    type State = Returned;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<Returned> {
        let (at, api) = cx.kube().await?;
        let change = self.change();
        let mut files = change.read(cx, &new_masters(cx)).await?;
        change.add_copies(cx, &mut files).await?;
        Ok(Returned {
            info: ApiMap::INFO.read(&api).await?.filter(|info| !info.names(&self.0)),
            new: Progress::read(cx, &RETURN, rollout(&files)).await?,
            missing: cx.missing(&NodesReady::of(&at, &cut_off(cx))).await?,
            is_back: is_back(cx).await,
        })
    }

    /// It changes files that the new masters get when they join.
    fn starts_question(&self, _: &Ctx) -> bool {
        true
    }

    fn probe(&self, _: &Ctx, _: &Cluster, seen: &Returned) -> Probe {
        let nodes = seen.new.hosts().map(HostName::as_str);
        let stale = join(seen.info.iter().map(|info| info.map.name).chain(nodes));
        if !seen.is_back {
            Probe::Todo(tr!("{endpoint} is not responding yet", endpoint = self.0))
        } else if !stale.is_empty() {
            Probe::Todo(tr!("not using the endpoint {endpoint} yet: {stale}", endpoint = self.0, stale))
        } else if !seen.missing.is_empty() {
            Probe::Todo(seen.missing.join("; "))
        } else {
            Probe::Done(tr!("the endpoint responds again"))
        }
    }

    async fn preview(&self, cx: &Ctx, _: &Cluster, seen: Returned, plan: &mut Plan) -> Result<()> {
        let maps = Maps::open(cx, &RETURN).await?;
        plan.add(test_from(cx, &self.0, &new_masters(cx)));
        if let Some(info) = &seen.info {
            plan.undo(maps.restore(info.map));
            maps.set(info, &self.0, plan).await?;
        }
        seen.new.plan(cx, &RETURN, cx.cluster.worker_batches(), plan).await?;
        let nodes = cut_off(cx);
        if !nodes.is_empty() {
            plan.wait(LeasesRenewed::of_nodes(&maps.at, &nodes), SETTLES);
            plan.wait(NodesReady::of(&maps.at, &nodes), SETTLES);
        }
        Ok(())
    }

    async fn remarks_after_change(&self, cx: &Ctx, _: &Cluster) -> Result<Vec<Remark>> {
        Ok(vec![count_ready(cx, &cx.kube().await?.1).await?])
    }
}

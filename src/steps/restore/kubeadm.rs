//! Updates kubeadm's ConfigMaps after a restore. They have the endpoint and the masters from the time of the backup, while
//! the files on the hosts have the current ones.

use std::sync::Arc;

use super::nodes::find_obsolete;
use crate::{
    cluster::{ApiEndpoint, Role, SshSettings},
    formats::roster::Roster,
    inspect::{
        ApiOfNode,
        endpoint::{ApiMap, MapSeen},
        restore::{Recovery, nodes_by_name},
    },
    remote::clean,
    steps::{
        kubeadm::{
            endpoint::maps::Maps,
            lists::{self, Lists, OutdatedLists},
        },
        prelude::*,
    },
};

pub const ENDPOINT: About = About::new("restore.endpoint", Risk::Reversible, EtcdNeed::NotNeeded);

/// The masters that have left. Only their Nodes tell their host names, if the cluster file no longer lists them.
async fn read_departed(cx: &Ctx, recovery: &Recovery) -> Result<Vec<Node>> {
    let (_, api) = cx.kube().await?;
    let mut departed = cx.cluster.masters.remove.clone();
    departed.retain(|node| recovery.has_left(node.address));
    for node in find_obsolete(cx, recovery, &api, &nodes_by_name(&api).await?).await? {
        let Some(address) = node.addresses.iter().find_map(|address| address.parse().ok()) else { continue };
        let name = HostName::new(clean::line(node.name.split('.').next().unwrap_or_default()));
        departed.push(Node { name, address, role: Role::Removed, comment: None, ssh: SshSettings::default() });
    }
    Ok(departed)
}

/// The endpoints through which the hosts reach the API. A host's own address does not count, unless a different host uses it.
struct UsedEndpoints {
    by_kubelets: Vec<ApiEndpoint>,
    by_administrators: Vec<ApiEndpoint>,
}

impl UsedEndpoints {
    fn of(cx: &Ctx) -> Self {
        let mut used = Self { by_kubelets: Vec::new(), by_administrators: Vec::new() };
        for host in cx.answering_workers().chain(cx.answering()) {
            let Some(seen) = cx.observed.host(&host.name) else { continue };
            let shared = |api: &ApiOfNode| ApiEndpoint::in_url(&api.url).filter(|one| !one.is_local(host.address));
            used.by_kubelets.extend(seen.api.as_ref().and_then(shared));
            if host.role != Role::Worker {
                used.by_administrators.extend(seen.kubeconfigs.get(&cx.layout(host).kube.admin_conf).and_then(shared));
            }
        }
        used
    }

    fn all(&self) -> impl Iterator<Item = &ApiEndpoint> + Clone {
        self.by_kubelets.iter().chain(&self.by_administrators)
    }
}

/// Writes the endpoint that the hosts use now to kubeadm-config, cluster-info and kube-proxy's ConfigMap.
pub struct UpdateEndpoint(pub Arc<Recovery>);

pub struct OldMaps {
    maps: Vec<MapSeen>,
    current: ApiEndpoint,
}

impl StepOn<Cluster> for UpdateEndpoint {
    const ABOUT: &'static About = &ENDPOINT;
    type State = OldMaps;

    async fn read(&self, cx: &Ctx, cluster: &Cluster) -> Result<OldMaps> {
        let mut maps = ApiMap::read_all(&cx.kube().await?.1).await?;
        let masters = Roster::of(cluster.masters.target(), &read_departed(cx, &self.0).await?);
        let is_gone = |endpoint: &ApiEndpoint| masters.is_gone(&endpoint.host);
        let used = UsedEndpoints::of(cx);
        let mut working = used.all().filter(|one| !is_gone(one));
        let shared = working.clone().find(|one| cluster.endpoint.as_ref() == Some(one)).or_else(|| working.next());
        let first = &self.0.first().node;
        let current = shared.cloned().unwrap_or_else(|| ApiEndpoint::at(first.address, cluster.api_port(first)));

        // kubeadm's own settings change last, so an interrupted run still finds the old endpoint there.
        let restored = ApiMap::SETTINGS.among(&maps).and_then(|settings| settings.endpoint.clone());
        maps.reverse();
        let is_intended = cluster.endpoint.as_ref() == Some(&current);
        let has_moved = shared.is_some()
            && (is_intended
                || (!self.0.record.changes.is_empty() && used.all().all(|one| Some(one) != restored.as_ref())));
        maps.retain(|seen| match &seen.endpoint {
            _ if seen.is_local() || seen.names(&current) => false,
            // Only `banister apply` moves the kubelets, and it needs the old endpoint to find their files.
            Some(endpoint) if used.by_kubelets.contains(endpoint) => false,
            Some(endpoint) => is_gone(endpoint) || (has_moved && restored.as_ref().is_none_or(|old| old == endpoint)),
            None => has_moved && seen.map == ApiMap::SETTINGS,
        });
        Ok(OldMaps { maps, current })
    }

    fn probe(&self, _: &Ctx, _: &Cluster, old: &OldMaps) -> Probe {
        if old.maps.is_empty() {
            return Probe::Done(tr!("kubeadm's ConfigMaps have the endpoint that the nodes use"));
        }
        let stale = join(old.maps.iter().map(|seen| seen.map.name));
        Probe::Todo(tr!("not using the endpoint {endpoint} yet: {stale}", endpoint = old.current, stale))
    }

    /// Later steps read the ConfigMaps that it changes.
    fn ends_question(&self, _: &Ctx, _: &Cluster) -> bool {
        true
    }

    async fn preview(&self, cx: &Ctx, _: &Cluster, old: OldMaps, plan: &mut Plan) -> Result<()> {
        let maps = Maps::open(cx, &ENDPOINT).await?;
        for seen in &old.maps {
            plan.undo(maps.restore(seen.map));
            maps.set(seen, &old.current, plan).await?;
        }
        Ok(())
    }
}

/// Runs [`Lists`] with the names that the departed masters have in the restored data.
pub struct UpdateLists(pub Arc<Recovery>, pub MasterList);

pub struct OldLists {
    step: Lists,
    stale: OutdatedLists,
}

impl StepOn<Cluster> for UpdateLists {
    const ABOUT: &'static About = &lists::ABOUT;
    type State = OldLists;

    async fn read(&self, cx: &Ctx, cluster: &Cluster) -> Result<OldLists> {
        let mut step = Lists(self.1.clone());
        step.0.gone.extend(read_departed(cx, &self.0).await?);
        Ok(OldLists { stale: step.read(cx, cluster).await?, step })
    }

    fn probe(&self, cx: &Ctx, cluster: &Cluster, old: &OldLists) -> Probe {
        old.step.probe(cx, cluster, &old.stale)
    }

    async fn preview(&self, cx: &Ctx, cluster: &Cluster, old: OldLists, plan: &mut Plan) -> Result<()> {
        old.step.preview(cx, cluster, old.stale, plan).await
    }
}

//! Changes the configuration of a kube-proxy that runs as a DaemonSet, and restarts its pods.

use futures::StreamExt as _;
use serde_json::Value;

use super::{
    fields::{Field, apply_all},
    refuse,
    trial::Subject,
};
use crate::{
    actions::kube::{KubeUndo, OldProxy, ProxyPods, RestartProxies},
    change::settings::Setting,
    formats::yaml,
    inspect::{
        endpoint::{ApiMap, MapSeen},
        settings::{agrees, proxy_reports},
        side_by_side,
    },
    remote::{
        Program,
        kube::{KubeLook, Pod},
    },
    steps::{kubeadm::endpoint::maps::Maps, prelude::*},
};

pub const ABOUT: About = About::new("config.kube-proxy", Risk::Disruptive, EtcdNeed::NotNeeded);

pub struct ProxySettings(pub Vec<Field>);

pub struct State {
    map: MapSeen,
    text: String,
    outdated: Vec<OldProxy>,
    /// The number of pods, and of those that report all new values.
    pods: usize,
    confirmed: usize,
}

async fn read(api: &KubeLook) -> Result<(MapSeen, ProxyPods)> {
    match tokio::try_join!(ApiMap::PROXY_SETTINGS.read(api), Box::pin(ProxyPods::read(api)))? {
        (Some(map), Some(pods)) => Ok((map, pods)),
        _ => refuse(
            None,
            tr!("kube-proxy is neither a unit on a host, nor a DaemonSet with kubeadm's ConfigMap"),
            trs!("banister does not know where its settings are."),
            trs!("Change them in the manifest or the chart that has installed it."),
        ),
    }
}

fn edit(fields: &[Field], map: &MapSeen) -> Result<String> {
    apply_all(fields, &map.text).or_else(|why| fail(format!("ConfigMap {} {why}", map.map.name)))
}

/// Returns the fields after a test start with them, and a remark if that was not possible.
pub(super) async fn plan(cx: &Ctx, api: &KubeLook, settings: &[&Setting]) -> Result<(Vec<Field>, Option<Remark>)> {
    let (map, _) = read(api).await?;
    let current: Value = yaml::parse(&map.text).unwrap_or_default();
    let fields = settings.iter().map(|setting| Field::of(setting, &current)).collect::<Result<Vec<_>>>()?;
    let new = edit(&fields, &map)?;
    for node in cx.answering().chain(cx.answering_workers().take(1)) {
        if let Some(process) = cx.on(&node.name).processes(&[Program::Proxy]).await?.first() {
            let subject = Subject { cx, node, program: Program::Proxy, pid: process.pid };
            let remark = subject.test_file([&map.text, &new], &fields, &current).await?;
            return Ok((fields, remark));
        }
    }
    Ok((
        fields,
        Some(Remark::NotTested(tr!(
            "a test start of kube-proxy before the change, because banister found no process of it"
        ))),
    ))
}

/// Whether a kube-proxy reports the new values. `None` if that cannot be seen.
pub(super) fn is_current<'r>(fields: &[Field], reported: &'r Value) -> Option<bool> {
    let find = |one: &Field| {
        let named = |value: &'r Value, key: &String| {
            value.as_object()?.iter().find(|(own, _)| own.eq_ignore_ascii_case(key)).map(|(_, value)| value)
        };
        one.key.path().iter().try_fold(reported, named)
    };
    let results: Option<Vec<_>> = fields
        .iter()
        .map(|one| Some(agrees(one.value.as_ref().filter(|value| !value.is_object())?, find(one)?)))
        .collect();
    results.map(|results| results.iter().all(|is_same| *is_same))
}

impl StepOn<Cluster> for ProxySettings {
    const ABOUT: &'static About = &ABOUT;
    type State = State;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<State> {
        let (map, all) = read(&cx.kube().await?.1).await?;
        let text = edit(&self.0, &map)?;
        let hosts: std::collections::HashMap<_, _> = cx.node_hosts().into_iter().collect();
        let check = |pod: &Pod| {
            let (pod, host) = (pod.clone(), hosts.get(&pod.node).cloned());
            async move {
                let reported = async { proxy_reports(&cx.remote, host.as_ref()?).await }.await;
                (
                    OldProxy { pod, host: host.filter(|_| reported.is_some()) },
                    reported.and_then(|all| is_current(&self.0, &all)),
                )
            }
        };
        let checks: Vec<_> = all.pods.iter().map(check).collect();
        let checked: Vec<_> = side_by_side(checks).collect().await;
        let confirmed = checked.iter().filter(|(_, is_current)| *is_current == Some(true)).count();
        let spread = cx.observed.clock_spread(&cx.cluster);
        let is_outdated = |(old, is_current): &(OldProxy, Option<bool>)| {
            !is_current.unwrap_or(text == map.text && !all.is_older(&old.pod, spread))
        };
        let outdated = checked.into_iter().filter(is_outdated).map(|(old, _)| old).collect();
        Ok(State { map, text, outdated, pods: all.pods.len(), confirmed })
    }

    fn probe(&self, _: &Ctx, _: &Cluster, state: &State) -> Probe {
        if state.text != state.map.text {
            Probe::Todo(tr!("not stored yet in {names}", names = state.map.map.name))
        } else if !state.outdated.is_empty() {
            let nodes: Vec<_> = state.outdated.iter().map(|old| &old.pod.node).collect();
            Probe::Todo(tr!("kube-proxy has its old settings on {nodes}", nodes = some_of(&nodes)))
        } else if state.confirmed == state.pods {
            Probe::Done(tr!("all {count} pods of kube-proxy report the new settings", count = state.pods))
        } else {
            Probe::Done(tr!("all {count} pods of kube-proxy have started with the new ConfigMap", count = state.pods))
        }
    }

    async fn preview(&self, cx: &Ctx, cluster: &Cluster, state: State, plan: &mut Plan) -> Result<()> {
        let maps = Maps::open(cx, &ABOUT).await?;
        if state.text != state.map.text {
            maps.write(&state.map, &state.text, plan);
        }
        plan.add(RestartProxies {
            at: maps.at.clone(),
            limit: cluster.max_unavailable.unwrap_or_default(),
            old: state.outdated,
        });
        plan.undo(maps.restore(state.map.map));
        plan.undo(UndoAction::Kube(KubeUndo::RestartProxies { at: maps.at.clone() }));
        plan.view.unavailable = Some(trs!("Service changes reach each node a few seconds late").into());
        Ok(())
    }
}

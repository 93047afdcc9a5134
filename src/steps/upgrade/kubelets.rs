//! Drains nodes, and gives them the new kubelet. Its configuration file stays as it is.

use std::{collections::HashMap, sync::Arc};

use futures::TryStreamExt as _;

use super::{Route, fetch::tools_of};
use crate::{
    actions::{
        conditions::{ApiserverHealthy, SETTLES},
        etcd::{MemberInSync, MoveLeaderAway},
        proof::PROVES_WITHIN,
        upkeep::{NodeIsBack, Uncordon},
    },
    change::{ApiTest, Claim, Proof},
    cluster::Role,
    inspect::{Runs, drain::Job, kubeadm::CONTROL_PLANE, read_running, side_by_side, upgrade::dropped_flags},
    remote::{
        Program,
        etcd::Version,
        op::{Stage, UpgradeOp},
    },
    steps::{
        prelude::*,
        rollout::HostRestarts,
        step::Target,
        upkeep::{Turn, Work, check_other_apiserver, held_nodes, take_turns},
    },
};

pub const HOST: About = About::new("upgrade.kubelet", Risk::Disruptive, EtcdNeed::CanLoseOne);
pub const WORKERS: About = HOST.renamed("upgrade.workers");

const FLAGS_OF_KUBEADM: &str = "/var/lib/kubelet/kubeadm-flags.env";

pub struct Kubelets {
    pub route: Arc<Route>,
    pub batches: Vec<Vec<Node>>,
    /// Whether this is the first worker, after which the operator is asked again.
    pub is_first_worker: bool,
    pub backup: PathBuf,
}

impl Kubelets {
    /// The host, unless this step is for workers.
    fn master(&self) -> Option<&Node> {
        self.batches.first()?.first().filter(|host| host.role != Role::Worker)
    }

    /// `None` unless the new kubelet can restart the control plane of this master.
    async fn static_pods(&self, cx: &Ctx, master: &Node) -> Result<Option<HostRestarts>> {
        let old = self.route.versions.part(&master.name, Program::Kubelet);
        if old.is_none_or(|old| old.version.minor() == self.route.to.minor()) {
            return Ok(None);
        }
        let mut running = read_running(&cx.remote, &master.name).await?;
        running.retain(|one| {
            matches!(one.runs, Runs::StaticPod(_))
                && (one.program == Program::Etcd || CONTROL_PLANE.contains(&one.program))
        });
        let mut pods = HostRestarts::with(master, &running);
        pods.can_stop_first = true;
        Ok((!running.is_empty()).then_some(pods))
    }
}

/// The flags of a host's kubelet that kubeadm has set, and that the new version lacks.
pub(super) async fn dropped(cx: &Ctx, route: &Route, host: &HostName) -> Result<Vec<&'static str>> {
    let kubelet = cx.observed.host(host).and_then(|seen| seen.components.get(Program::Kubelet));
    let mut flags = dropped_flags(Program::Kubelet, route.to);
    flags.retain(|flag| kubelet.is_some_and(|kubelet| kubelet.flag(flag).is_some()));
    if !flags.is_empty() {
        let text = cx.on(host).lossy_text(FLAGS_OF_KUBEADM.as_ref()).await?.unwrap_or_default();
        flags.retain(|flag| text.contains(&format!("--{flag}=")));
    }
    Ok(flags)
}

fn without(text: &str, flags: &[&str]) -> String {
    flags.iter().fold(text.to_owned(), |text, flag| match text.split_once(&format!("--{flag}=")) {
        Some((before, rest)) => {
            format!("{before}{}", rest.trim_start_matches(|c| !" \"\n".contains(c)).trim_start_matches(' '))
        }
        None => text,
    })
}

struct Planning<'a> {
    step: &'a Kubelets,
    edits: HashMap<HostName, Edit>,
    /// The static pods of the control plane on this step's master. The kubelet of a new minor version can compute different IDs
    /// for them, and then replaces them a few seconds after its start. They always restart, so that this happens under watch.
    pods: Option<HostRestarts>,
    /// The peer URL of the etcd member on that master.
    peer_url: Option<String>,
}

impl Planning<'_> {
    fn install(&self, cx: &Ctx, host: &Node, version: Version, plan: &mut Plan) {
        let name = &host.name;
        let Some(target) = self.step.route.versions.part(name, Program::Kubelet).and_then(|part| part.binary.clone())
        else {
            return;
        };
        let tools = tools_of(Program::Kubelet).iter().map(ToString::to_string).collect();
        plan.run(name, UpgradeOp::Install { stage: Stage::of(Program::Kubelet, version), target, tools });
        plan.run(name, Do::DaemonReload);
        if let Some(pods) = self.pods.as_ref().filter(|_| version == self.step.route.to) {
            pods.withdraw(cx, plan);
        }
        plan.restart(&cx.kubelet(name));
    }
}

impl Work for Planning<'_> {
    const JOB: Job = Job::Upgrade;

    fn serve(&self, cx: &Ctx, host: &Node, give_up: &Uncordon, plan: &mut Plan) {
        let route = &self.step.route;
        let old = route.versions.part(&host.name, Program::Kubelet).map_or(route.from, |part| part.version);
        // The old kubelet works without these flags too.
        if let Some(edit) = self.edits.get(&host.name) {
            plan.write_without_undo(edit.clone());
        }
        if self.pods.as_ref().is_some_and(|pods| !pods.of(&[Program::Etcd]).is_empty())
            && cx.cluster.members().count() > 1
        {
            plan.add(MoveLeaderAway { host: host.name.clone() });
        }
        let back = |version| {
            let node = give_up.nodes.first().cloned().unwrap_or_default();
            NodeIsBack { at: give_up.at.clone(), host: host.name.clone(), node, version: Some(version), round: None }
        };
        let roll_back = |plan: &mut Plan| {
            self.install(cx, host, old, plan);
            plan.wait(back(old), SETTLES);
            plan.add(give_up.clone());
        };
        plan.or_else(
            roll_back,
            tr!("{host} has kubelet {old} again, and its cordon is as it was before", host = host.name, old),
            |plan| {
                self.install(cx, host, route.to, plan);
                if let Some(pods) = &self.pods {
                    pods.plan_alone(cx, plan);
                }
                plan.wait(back(route.to), SETTLES);
            },
        );
    }

    fn verify(&self, cx: &Ctx, host: &Node, back: Option<NodeIsBack>, plan: &mut Plan) {
        if let Some(peer_url) = self.peer_url.clone() {
            plan.wait(MemberInSync { host: host.name.clone(), peer_url, voter: true }, SETTLES);
        }
        if host.role == Role::Existing {
            plan.wait(ApiserverHealthy(cx.api_at(host)), SETTLES);
        }
        let Some(back) = back else { return };
        let proof = |claim| Proof { host: host.name.clone(), api: back.at.clone(), claim };
        plan.wait(proof(Claim::HasVersion(Program::Kubelet, self.step.route.to)), PROVES_WITHIN);
        plan.wait(NodeIsBack { version: Some(self.step.route.to), ..back.clone() }, SETTLES);
        if self.step.is_first_worker {
            plan.wait(proof(Claim::Api(ApiTest::ReachesKubelet(back.node.clone()))), PROVES_WITHIN);
        }
    }

    fn needs_canary(&self, host: &Node) -> bool {
        host.role == Role::Worker
    }
}

impl<T: Target> StepOn<T> for Kubelets {
    const ABOUT: &'static About = &HOST;
    type State = Vec<Vec<Turn>>;

    async fn read(&self, cx: &Ctx, _: &T) -> Result<Self::State> {
        let (nodes, held) = held_nodes(cx).await?;
        let versions: HashMap<_, _> = nodes.iter().map(|node| (&node.name, Version::parse(&node.version))).collect();
        let turn = |host: &Node| {
            let name = &self.route.schedule.node(host)?.name;
            let is_served = versions.get(name) == Some(&Some(self.route.to));
            (!is_served || held.contains(name)).then(|| Turn { host: host.clone(), is_served })
        };
        Ok(self.batches.iter().map(|batch| batch.iter().filter_map(turn).collect()).collect())
    }

    fn ends_question(&self, _: &Ctx, _: &T) -> bool {
        self.is_first_worker
    }

    async fn safety_check(&self, cx: &Ctx, _: &T) -> Result<Vec<Finding>> {
        match self.master() {
            Some(master) => check_other_apiserver(cx, master).await,
            None => Ok(Vec::new()),
        }
    }

    fn probe(&self, _: &Ctx, _: &T, turns: &Self::State) -> Probe {
        let version = self.route.to;
        let hosts: Vec<_> = turns.iter().flatten().map(|turn| &turn.host.name).collect();
        if !hosts.is_empty() {
            return Probe::Todo(tr!(
                "not in service with kubelet {version} yet: {hosts}",
                version,
                hosts = some_of(&hosts)
            ));
        }
        let hosts: Vec<_> = self.batches.iter().flatten().map(|host| &host.name).collect();
        Probe::Done(tr!("in service with kubelet {version}: {hosts}", version, hosts = some_of(&hosts)))
    }

    async fn preview(&self, cx: &Ctx, _: &T, turns: Self::State, plan: &mut Plan) -> Result<()> {
        let read = |turn: &Turn| {
            let host = turn.host.name.clone();
            async move {
                let flags = dropped(cx, &self.route, &host).await?;
                if flags.is_empty() {
                    return Ok::<_, ActionError>(Vec::new());
                }
                let edit = cx.edit(&HOST, &host, FLAGS_OF_KUBEADM.as_ref(), |text| Ok(without(text, &flags))).await?;
                Ok(Vec::from_iter(edit.map(|edit| (host, edit))))
            }
        };
        let reads: Vec<_> = turns.iter().flatten().map(read).collect();
        let edits = side_by_side(reads).try_concat().await?.into_iter().collect();
        let mut work = Planning { step: self, edits, pods: None, peer_url: None };
        plan.view.unavailable = Some(tr!(
            "each evicted pod until it runs elsewhere; `kubectl logs` and `exec` on each node, for a few seconds"
        ));
        if let Some(master) = self.master() {
            if turns.iter().flatten().any(|turn| !turn.is_served) {
                work.pods = self.static_pods(cx, master).await?;
            }
            if cx.cluster.has_etcd(master) {
                work.peer_url = Some(cx.peer_url(&cx.membership().await?, master));
            }
        }
        if let Some(pods) = &work.pods {
            HostRestarts::announce(cx, std::slice::from_ref(pods), plan);
            if !pods.of(&[Program::Etcd]).is_empty() {
                plan.restarts_members(vec![pods.node.name.clone()], cx.cluster.members().count());
            }
        }
        plan.warn(tr!(
            "a kubelet whose Node does not become Ready is rolled back. Later, {way}",
            way = self.route.way_back(cx, &self.backup)
        ));
        self.route.show_price_of_return(plan);
        take_turns(cx, &self.route.schedule, &turns, &work, plan).await
    }
}

#[cfg(test)]
mod tests {
    use super::without;

    #[test]
    fn a_flag_is_removed_from_any_place_in_the_line() {
        let text = "ARGS=\"--container-runtime=remote --container-runtime-endpoint=unix:///a --pod-infra-container-image=a/pause:3\"\n";
        assert_eq!(
            without(text, &["container-runtime", "pod-infra-container-image"]),
            "ARGS=\"--container-runtime-endpoint=unix:///a \"\n"
        );
    }
}

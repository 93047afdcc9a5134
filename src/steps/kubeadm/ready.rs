//! Marks the node as a master, and waits until the new master serves the API.

use super::join::{absent, join_dir, kubeadm_join};
use crate::{
    actions::{
        conditions::{ApiserverHealthy, SETTLES},
        kube::{Starting, WaitMasters},
    },
    remote::kube::{ApiAt, KubeLook},
    remote::op::JoinPhase,
    steps::{
        copy::{start::find_missing, units},
        prelude::*,
    },
};

pub const ABOUT: About = About::new("kubeadm.ready", Risk::Reversible, EtcdNeed::CanLoseOne);

const LABEL: &str = "node-role.kubernetes.io/control-plane";

const DEADLINE: Duration = Duration::from_mins(5);

pub struct Ready;

pub struct Readiness {
    at: ApiAt,
    /// Ports of the control plane on the source master, with their programs.
    listeners: Vec<(u16, String)>,
    missing: Option<String>,
    /// Whether an interrupted phase has left the administrator's kubeconfig.
    has_join_files: bool,
}

async fn find_unmarked(cx: &Ctx, node: &Node, api: &KubeLook) -> Result<Option<String>> {
    let name = cx.cluster.node_name(node);
    let is_marked = api.node(&name).await?.is_some_and(|node| node.labels.contains_key(LABEL));
    Ok((!is_marked).then(|| tr!("node {name} is not marked as a master", name)))
}

impl StepOn<Node> for Ready {
    const ABOUT: &'static About = &ABOUT;
    type State = Readiness;

    async fn read(&self, cx: &Ctx, node: &Node) -> Result<Readiness> {
        let ((at, api), runtime, listeners) =
            tokio::try_join!(cx.kube(), units::runtime(cx), units::listeners(cx, &cx.source().name))?;
        let missing = match find_missing(cx, node, &api, &runtime, &listeners).await? {
            None => find_unmarked(cx, node, &api).await?,
            missing => missing,
        };
        let has_join_files = missing.is_none() && absent(cx, &node.name, vec![join_dir(cx)]).await?.is_empty();
        Ok(Readiness { at, listeners, missing, has_join_files })
    }

    /// The labels that a node needs are known when it exists.
    fn ends_question(&self, _: &Ctx, _: &Node) -> bool {
        true
    }

    fn probe(&self, cx: &Ctx, node: &Node, seen: &Readiness) -> Probe {
        match &seen.missing {
            Some(missing) => Probe::Todo(missing.clone()),
            None if seen.has_join_files => Probe::Todo(tr!("{path} is left over", path = join_dir(cx).display())),
            None => Probe::Done(tr!("/readyz is ok, node {name} is Ready", name = cx.cluster.node_name(node))),
        }
    }

    async fn preview(&self, cx: &Ctx, node: &Node, seen: Readiness, plan: &mut Plan) -> Result<()> {
        if seen.has_join_files {
            plan.run(&node.name, Do::RemoveTree { path: join_dir(cx) });
            return Ok(());
        }
        plan.wait(ApiserverHealthy(cx.api_at(node)), SETTLES);
        for phase in [JoinPhase::WaitForKubelet, JoinPhase::MarkNode] {
            plan.restart_without_wait(&cx.kubelet(&node.name));
            kubeadm_join(cx, node, &[phase], plan).await?;
        }
        plan.note(trs!(
            "the restarts save time: without them, the new kubelet pauses before it connects to the API again"
        ));
        let starting = Starting {
            host: node.name.clone(),
            address: node.address,
            node: cx.cluster.node_name(node),
            listeners: seen.listeners,
            kubelet: cx.layout(node).kube.kubelet_unit(),
        };
        plan.add(WaitMasters { at: seen.at, masters: vec![starting], deadline: DEADLINE });
        Ok(())
    }
}

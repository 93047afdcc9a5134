//! Waits until the new master serves the API, and completes what `kubeadm join` does after etcd has joined.

use super::{join::source_kubelet, kubelet_access::KubeletAccess, role, status::NewStatus};
use crate::{
    actions::{
        bootstrap::{Awaited, MarkRole, Registered, WakeKubelet},
        conditions::{ApiserverHealthy, SETTLES},
        kube::{Starting, WaitMasters},
    },
    formats::kubeconfig::Kubeconfig,
    remote::kube::{self, ApiAt},
    steps::{
        copy::{start::find_missing, units},
        prelude::*,
    },
};

pub const ABOUT: About = About::new("kubeadm.ready", Risk::Reversible, EtcdNeed::CanLoseOne);

const BOOTSTRAP: &str = "bootstrap-kubelet.conf";

pub struct Ready;

pub struct Readiness {
    at: ApiAt,
    /// Ports of the control plane on the source master, with their programs.
    listeners: Vec<(u16, String)>,
    role: MarkRole,
    status: Option<NewStatus>,
    /// The first thing that does not work yet.
    missing: Option<String>,
    /// Copies of the administrator's credentials: for kubelet's first start, or from an interrupted phase.
    left_over: Vec<FileState>,
    has_former_key: bool,
    access: Option<KubeletAccess>,
}

/// Whether kubelet's bootstrap kubeconfig has a key that the administrator no longer has, as after `kubeadm certs renew`.
async fn has_former_key(cx: &Ctx, node: &Node) -> Result<bool> {
    let bootstrap = cx.layout(node).kube.dir.join(BOOTSTRAP);
    let source = cx.source();
    let (own, admin) = tokio::try_join!(
        cx.on(&node.name).secret(&bootstrap),
        cx.on(&source.name).secret(&cx.layout(source).kube.admin_conf)
    )?;
    let [own, admin] = [own, admin].map(|file| Kubeconfig::parse(file?.expose()).ok());
    let [own, admin] = [&own, &admin].map(|config| config.as_ref()?.current_user()?.key());
    Ok(own.is_some() && own != admin)
}

/// Unit of the container runtime. If the source master has none with the usual name, kubelet's takes its place.
async fn runtime_unit(cx: &Ctx, node: &Node) -> Result<String> {
    Ok(match source_kubelet(cx).await?.runtime.unit() {
        Some(unit) if cx.on(&cx.source().name).unit(unit).await?.active == "active" => unit.into(),
        _ => cx.layout(node).kube.kubelet_unit(),
    })
}

impl StepOn<Node> for Ready {
    const ABOUT: &'static About = &ABOUT;
    type State = Readiness;

    async fn read(&self, cx: &Ctx, node: &Node) -> Result<Readiness> {
        let credentials = vec![cx.layout(node).kube.dir.join(BOOTSTRAP), cx.join_dir()];
        let ((at, api), runtime, listeners) =
            tokio::try_join!(cx.kube(), runtime_unit(cx, node), units::listeners(cx, &cx.source().name))?;
        let (has_former_key, role, status, mut missing) = tokio::try_join!(
            has_former_key(cx, node),
            role::read(cx, node, &at, &api),
            NewStatus::adding(cx, &api, node),
            find_missing(cx, node, &api, Some(&runtime), &listeners)
        )?;
        let name = cx.cluster.node_name(node);
        if missing.is_none() && !role.is_done(&api.find(&kube::Node::path(&name)).await?.unwrap_or_default()) {
            missing = Some(tr!("node {name} is not marked as a master", name));
        }
        let mut left_over = cx.on(&node.name).stat_all(credentials).await?;
        left_over.retain(|file| file.kind != FileKind::Absent);
        let access = KubeletAccess::read(cx, &[node], &at, &api).await?;
        Ok(Readiness { at, listeners, role, status, missing, left_over, has_former_key, access })
    }

    fn probe(&self, cx: &Ctx, node: &Node, seen: &Readiness) -> Probe {
        match (&seen.missing, seen.left_over.first()) {
            (Some(missing), _) => Probe::Todo(missing.clone()),
            (None, Some(file)) => Probe::Todo(tr!("{path} is left over", path = file.path.display())),
            _ if seen.status.is_some() => Probe::Todo(trs!("kubeadm-config does not list it yet").into()),
            _ if seen.access.is_some() => KubeletAccess::todo(),
            _ => Probe::Done(tr!("/readyz is ok, node {name} is Ready", name = cx.cluster.node_name(node))),
        }
    }

    async fn preview(&self, cx: &Ctx, node: &Node, seen: Readiness, plan: &mut Plan) -> Result<()> {
        let host = &node.name;
        let kube = &cx.layout(node).kube;
        let name = cx.cluster.node_name(node);
        let wake = |awaited| WakeKubelet { kubelet: cx.kubelet(host), awaited };
        let registered = Registered {
            at: seen.at.clone(),
            host: host.clone(),
            node: name.clone(),
            kubeconfig: kube.dir.join("kubelet.conf"),
        };
        plan.add(wake(Awaited::Apiserver));
        plan.wait(ApiserverHealthy(cx.api_at(node)), SETTLES);
        plan.add(wake(Awaited::Node(registered.clone())));
        plan.wait(registered, SETTLES);
        plan.add(seen.role);
        if seen.has_former_key {
            // The last copy of a key is never deleted.
            let to = cx.backup_path(ABOUT.kind, "bootstrap".as_ref());
            let except = cx.cluster.backup_dir.clone();
            plan.run(host, Do::BackupTrees { from: vec![kube.dir.join(BOOTSTRAP)], except, to });
        }
        // Also before kubelet's start has created it: one question can cover both steps.
        plan.run(host, Do::RemoveFiles { paths: vec![kube.dir.join(BOOTSTRAP)] });
        if seen.left_over.iter().any(|file| file.path == cx.join_dir()) {
            plan.run(host, Do::RemoveTree { path: cx.join_dir() });
        }
        if let Some(status) = seen.status {
            status.write(&seen.at, cx.backup_path(ABOUT.kind, format!("kubeadm-config-{host}.json").as_ref()), plan);
        }
        plan.note(trs!(
            "the restarts save time: without them, the new kubelet pauses before it connects to the API again"
        ));
        let starting = Starting {
            host: host.clone(),
            address: node.address,
            node: Some(name),
            listeners: seen.listeners,
            units: vec![kube.kubelet_unit()],
        };
        plan.add(WaitMasters { at: seen.at, masters: vec![starting], deadline: SETTLES });
        if let Some(access) = seen.access {
            access.plan(plan);
        }
        Ok(())
    }
}

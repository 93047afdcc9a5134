//! Removes a master whose host answers. Its member leaves while it still runs. Also cleans a removed master that has returned.

use super::keys;
use crate::{
    actions::{etcd::MoveLeaderAway, restart::Daemon},
    cluster::Layout,
    inspect::{
        leaving::{check_keys, key_paths},
        read_running,
    },
    remote::{etcd::Member, script::processes::Program},
    steps::{
        copy::proxy::ProxyUnit,
        etcd::remove::{Remains, aside, check_still_down, is_ours},
        node::drain::stranded,
        prelude::*,
        safety::unhealthy,
    },
};

pub const ABOUT: About = About::new("master.retire", Risk::Quorum, EtcdNeed::CanLoseOne);

pub struct Retire;

pub struct OldMaster {
    remains: Remains,
    /// Whether the host still has the cluster's files.
    has_files: bool,
}

/// Moves the keys of its components to the rollback copies, except those that are `covered` by another action.
async fn set_keys_aside(cx: &Ctx, node: &Node, covered: &[PathBuf], plan: &mut Plan) -> Result<()> {
    let mut paths = keys::of_cluster(cx, &node.name, keys::component_dirs(cx, node)).await?;
    paths.retain(|path| !covered.iter().any(|other| path.starts_with(other)));
    for path in paths {
        let backup = aside(cx).join("keys").join(path.strip_prefix("/").unwrap_or(&path));
        plan.run(&node.name, Do::MoveToBackup { path, backup });
    }
    Ok(())
}

async fn clean_etcd_host(cx: &Ctx, node: &Node, plan: &mut Plan) -> Result<()> {
    let host = &node.name;
    let Layout { etcd, kube } = cx.layout(node);
    if etcd.is_pod() {
        plan.stop(&cx.kubelet(host));
        plan.run(host, Do::StopPods);
        plan.run(host, Do::SetAside { dir: kube.manifests.clone(), to: aside(cx).join("manifests") });
    } else {
        plan.stop(&Daemon::unit(host, Program::Etcd, &etcd.unit));
    }
    plan.run(host, Do::RemoveFiles { paths: vec![etcd.ca_key()] });
    set_keys_aside(cx, node, &[etcd.ca_key()], plan).await?;
    // Last, because the data shows that work is left.
    plan.run(host, Do::SetAside { dir: etcd.data.clone(), to: aside(cx).join("etcd") });
    Ok(())
}

impl StepOn<Node> for Retire {
    const ABOUT: &'static About = &ABOUT;
    type State = OldMaster;

    async fn read(&self, cx: &Ctx, node: &Node) -> Result<Self::State> {
        let (remains, has_files) = tokio::try_join!(Remains::read(cx, node), is_ours(cx, node))?;
        Ok(OldMaster { remains, has_files })
    }

    async fn blockers_at_start(&self, cx: &Ctx, _: &Node) -> Result<Vec<Finding>> {
        if cx.observed.masters_have_proxy(&cx.cluster) {
            ProxyUnit::read(cx).await?;
        }
        Ok(Vec::new())
    }

    fn probe(&self, _: &Ctx, _: &Node, OldMaster { remains, has_files }: &Self::State) -> Probe {
        match remains.probe() {
            Probe::Done(_) if *has_files => Probe::Todo(tr!("it still has its control plane files")),
            probe => probe,
        }
    }

    async fn safety_check(&self, cx: &Ctx, node: &Node) -> Result<Vec<Finding>> {
        let members = cx.membership().await?;
        let mut findings = Vec::from_iter(check_still_down(cx, node).await?);
        // Without a member that is down, etcd is safer than with it.
        let votes = cx.member(&members, node).is_some_and(Member::healthy);
        for member in members.members.iter().filter(|m| votes && !m.healthy()) {
            let why = trs!("if another voter fails during this step, etcd loses quorum");
            findings.push(Finding::block(None, unhealthy(member), why, trs!("fix the unhealthy member first")));
        }
        findings.extend(check_keys(&cx.cluster, &cx.remote, &cx.observed, node).await?);
        Ok(findings)
    }

    async fn preview(
        &self,
        cx: &Ctx,
        node: &Node,
        OldMaster { remains, has_files }: Self::State,
        plan: &mut Plan,
    ) -> Result<()> {
        let host = &node.name;
        let Layout { etcd, kube } = cx.layout(node);
        let aside = aside(cx);
        if remains.member.as_ref().is_some_and(Member::healthy) {
            plan.call_etcd(&cx.etcdctl_on(node), MoveLeaderAway { host: host.clone() });
        }
        remains.remove_member(cx, plan);
        crate::steps::etcd::assume_earlier_changes(cx, &remains.members, node, plan);
        if has_files && cx.cluster.is_etcd_host(node) {
            clean_etcd_host(cx, node, plan).await?;
        } else if has_files {
            let has_etcd = cx.cluster.has_etcd(node);
            if has_etcd && !etcd.is_pod() {
                plan.stop(&Daemon::unit(host, Program::Etcd, &etcd.unit));
            }
            for unit in kube.units.all().rev() {
                plan.run(host, Do::StopUnit { unit: unit.clone() });
            }
            plan.stop(&cx.kubelet(host));
            plan.run(host, Do::StopPods);
            if cx.observed.masters_have_proxy(&cx.cluster) {
                plan.run(host, Do::StopUnit { unit: ProxyUnit::read(cx).await?.name });
            }
            if has_etcd {
                plan.run(host, Do::SetAside { dir: etcd.data.clone(), to: aside.join("etcd") });
            }
            plan.run(host, Do::SetAside { dir: "/var/lib/kubelet/pki".into(), to: aside.join("kubelet") });
            let mut covered = key_paths(&cx.cluster, &cx.observed, node);
            plan.run(host, Do::RemoveFiles { paths: covered.clone() });
            covered.extend([kube.dir.clone(), kube.pki.clone()]);
            set_keys_aside(cx, node, &covered, plan).await?;
            // Last, because these files show that work is left.
            plan.run(host, Do::SetAside { dir: kube.dir.clone(), to: aside.join("kubernetes") });
            if !kube.pki.starts_with(&kube.dir) {
                plan.run(host, Do::SetAside { dir: kube.pki.clone(), to: aside.join("pki") });
            }
        }
        if let Ok(Some(node)) = &remains.node {
            for loss in stranded(&cx.kube().await?.1, node).await? {
                plan.warn(loss.sentence());
            }
        }
        remains.delete_node(plan);
        if plan.view.quorum.is_some_and(|quorum| quorum.after.total == 2) {
            plan.warn(trs!(
                "two voters are less available than one: if either fails, the API stops. Run with two only \
                 temporarily"
            ));
        }
        Ok(())
    }

    async fn verify(
        &self,
        cx: &Ctx,
        node: &Node,
        OldMaster { remains, .. }: Self::State,
        found: String,
    ) -> Result<Vec<String>> {
        let running = read_running(&cx.remote, &node.name).await?.into_iter().map(|component| component.program);
        let programs =
            join(running.filter(|program| [Program::Etcd, Program::Apiserver].contains(program)).map(Program::name));
        if !programs.is_empty() {
            return fail(tr!("{host} still runs {programs}; stop them by hand", host = node.name, programs));
        }
        remains.verify(cx, found)
    }
}

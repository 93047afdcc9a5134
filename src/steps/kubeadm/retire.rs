//! Removes a master that runs. Its apiserver stops first, because it would fail requests without etcd. Its member leaves
//! while it still runs. Its node goes last: as long as that exists, the next run continues here.

use crate::{
    actions::{etcd::MoveLeaderAway, restart::Condition},
    inspect::{Runs, read_components},
    remote::processes::Program,
    steps::{prelude::*, remove::Seen, safety::unhealthy},
};

pub const ABOUT: About = About::new("master.retire", Phase::Workers, Risk::Quorum);

/// Keys in the certificate directory that cannot be made again.
const KEYS: [&str; 4] = ["ca.key", "front-proxy-ca.key", "etcd/ca.key", "sa.key"];

pub struct Retire;

fn key_paths(cx: &Ctx) -> Vec<PathBuf> {
    KEYS.map(|name| cx.cluster.kube.pki.join(name)).into()
}

#[async_trait]
impl HostStep for Retire {
    const ABOUT: &'static About = &ABOUT;
    type Seen = Seen;

    async fn read(&self, cx: &Ctx, node: &Node) -> Result<Seen> {
        Seen::read(cx, node).await
    }

    fn probe(&self, _: &Ctx, _: &Node, seen: &Seen) -> Probe {
        seen.probe()
    }

    async fn gate(&self, cx: &Ctx, node: &Node) -> Result<Vec<Finding>> {
        let (members, own) = (cx.membership().await?, cx.cluster.peer_url(node));
        let mut findings = Vec::new();
        for member in members.members.iter().filter(|m| !m.healthy() && !m.peer_urls.contains(&own)) {
            let why = trs!("if another voter fails during this step, etcd loses quorum");
            findings.push(Finding::block(None, unhealthy(member), why, trs!("fix the unhealthy member first")));
        }
        let mut only_here = cx.stat(&node.name, key_paths(cx)).await?;
        for master in cx.answering() {
            let there = cx.stat(&master.name, key_paths(cx)).await?;
            only_here.retain(|key| key.kind == FileKind::File && there.iter().all(|other| other.sha256 != key.sha256));
        }
        findings.extend(only_here.iter().map(|key| {
            Finding::block(
                Some(&node.name),
                tr!("no master that stays has the same {path}", path = key.path.display()),
                trs!("this step deletes the key, and it can be the only copy"),
                trs!(
                    "check that this host belongs to the cluster, copy the key to a master that stays, then run again"
                ),
            )
        }));
        Ok(findings)
    }

    async fn preview(&self, cx: &Ctx, node: &Node, seen: Seen, plan: &mut Plan) -> Result<()> {
        let (host, kube, data) = (&node.name, &cx.cluster.kube, &cx.cluster.etcd.data);
        let aside = cx.cluster.backup_dir.join(&cx.stamp).join("removed");
        let (ours, theirs) = (cx.stat_one(&cx.source().name, &kube.ca()).await?, cx.stat_one(host, &kube.ca()).await?);
        // The address can belong to another machine by now.
        let is_ours = theirs.kind == FileKind::File && theirs.sha256 == ours.sha256;
        let mut paths = Vec::new();
        for component in read_components(&cx.remote, host).await? {
            if let (Runs::StaticPod(manifest), true) = (component.runs, component.program != Program::Etcd) {
                paths.push(manifest);
            }
        }
        if is_ours && !paths.is_empty() {
            plan.run(host, Do::BackupTrees { from: paths.clone(), except: data.clone(), to: aside.join("manifests") });
            plan.run(host, Do::RemoveFiles { paths });
        }
        if let Some(member) = seen.member().filter(|member| member.healthy()) {
            plan.act(Condition::ApiserverEnded(host.clone()));
            plan.act(MoveLeaderAway { host: HostName::new(&member.name) });
        }
        seen.remove_member(plan);
        if is_ours {
            plan.run(host, Do::StopUnit { unit: kube.kubelet_unit() });
            plan.run(host, Do::StopPods);
            plan.run(host, Do::SetAside { dir: data.clone(), to: aside.join("etcd") });
            plan.run(host, Do::SetAside { dir: "/var/lib/kubelet/pki".into(), to: aside.join("kubelet") });
            plan.run(host, Do::RemoveFiles { paths: key_paths(cx) });
            plan.run(host, Do::SetAside { dir: kube.dir.clone(), to: aside.join("kubernetes") });
            let dir = cx.cluster.backup_dir.display();
            plan.note(tr!(
                "{dir} on {host} keeps etcd's data and credentials: wipe the host before you give it away",
                dir,
                host
            ));
        }
        seen.delete_node(plan);
        if plan.view.quorum.is_some_and(|quorum| quorum.after.total == 2) {
            plan.note(trs!(
                "two voters are less available than one: if either fails, the API stops. Do not stay at two"
            ));
        }
        plan.view.unavailable = Some(tr!("the API on {host}; its clients connect to the other masters", host));
        Ok(())
    }

    async fn verify(&self, cx: &Ctx, _: &Node, seen: Seen, found: String) -> Result<Vec<String>> {
        seen.verify(cx, found)
    }
}

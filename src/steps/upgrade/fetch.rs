//! Brings the new binaries and packages to all hosts, without installing them.

use std::{collections::BTreeMap, sync::Arc};

use futures::TryStreamExt as _;

use super::{Aim, Route, route::finding};
use crate::{
    actions::{sequence::Sequence, upkeep::Upload},
    cluster::Role,
    inspect::{Code, Severity, side_by_side, upgrade::LocalFile},
    remote::{
        Program,
        op::{Owner, Stage, UpgradeOp},
    },
    steps::prelude::*,
};

pub const ABOUT: About = About::new("upgrade.fetch", Risk::Reversible, EtcdNeed::NotNeeded);

/// The binaries that the packages of a kubeadm cluster have.
const PACKAGED: [&str; 3] = ["kubeadm", "kubelet", "kubectl"];

/// The hosts that download at the same time, so that a mirror and this machine's connection can keep up.
const AT_ONCE: usize = 20;

pub struct Fetch(pub Arc<Route>);

/// The binaries of one version that a host lacks.
pub struct Lacking {
    host: HostName,
    stage: Stage,
    names: Vec<&'static str>,
}

/// The tools that are replaced together with a program.
pub(super) fn tools_of(program: Program) -> &'static [&'static str] {
    match program {
        Program::Kubelet => &["kubeadm", "kubectl"],
        Program::Etcd => &["etcdctl", "etcdutl"],
        _ => &[],
    }
}

/// The binaries that a host needs, by their stages.
fn needs(route: &Route, host: &Node) -> BTreeMap<Stage, Vec<&'static str>> {
    let mut all = BTreeMap::<_, Vec<_>>::new();
    for (program, aim) in route.aims().into_iter().chain([(Program::Kubelet, Aim::Exactly(route.to))]) {
        let (Aim::Exactly(version), Some(part)) = (aim, route.versions.part(&host.name, program)) else { continue };
        let has_node = program != Program::Kubelet || route.schedule.node(host).is_some();
        if part.binary.is_some() && has_node && Route::is_outdated(program, part.version, version) {
            let is_there = |tool: &&str| {
                (route.kubeadm.is_some() && PACKAGED.contains(tool)) || route.files.binary(tool, version).is_some()
            };
            let tools = tools_of(program).iter().copied().filter(is_there);
            all.entry(Stage::of(program, version)).or_default().extend([program.name()].into_iter().chain(tools));
        }
    }
    if route.kubeadm.is_some() && host.role == Role::Existing {
        all.entry(route.stage()).or_insert_with(|| vec!["kubeadm"]);
    }
    all
}

async fn lacking_on(cx: &Ctx, route: &Route, host: &Node) -> Result<Vec<Lacking>> {
    let mut all = Vec::new();
    for (stage, mut names) in needs(route, host) {
        let present = cx.on(&host.name).names(&stage.bin()).await?;
        names.retain(|name| present.iter().all(|own| own != name));
        all.extend((!names.is_empty()).then(|| Lacking { host: host.name.clone(), stage, names }));
    }
    Ok(all)
}

async fn lacking(cx: &Ctx, route: &Route) -> Result<Vec<Lacking>> {
    let reads: Vec<_> = cx.staying_hosts().map(|host| lacking_on(cx, route, host)).collect();
    side_by_side(reads).try_concat().await
}

impl Lacking {
    /// The operator's files for it, and the binaries that they do not provide.
    fn sources<'r>(&self, route: &'r Route) -> (Vec<&'r LocalFile>, Vec<&'static str>) {
        let version = self.stage.version;
        let has_rpms = route.versions.hosts.get(&self.host).is_some_and(|host| host.has_rpms);
        let mut files = route.files.packages(version, has_rpms);
        files.retain(|_| self.names.iter().any(|name| PACKAGED.contains(name)));
        let mut others = Vec::new();
        for name in &self.names {
            if files.iter().all(|file| !file.name().starts_with(name)) {
                match route.files.binary(name, version) {
                    Some(file) => files.push(file),
                    None => others.push(*name),
                }
            }
        }
        (files, others)
    }
}

/// The blockers for binaries that neither the operator's files nor the repository have.
pub(super) async fn obstacles(cx: &Ctx, route: &Route) -> Result<Vec<Finding>> {
    let mut groups = BTreeMap::<_, Vec<_>>::new();
    for one in lacking(cx, route).await? {
        let (_, mut names) = one.sources(route);
        // A host that already runs this kubelet has installed the other two as well.
        let has_them = route.versions.part(&one.host, Program::Kubelet).is_some_and(|part| part.version == route.to);
        names.retain(|name| !(PACKAGED.contains(name) && (has_them || route.offered.contains(&route.to))));
        if !names.is_empty() {
            groups.entry((one.stage.version, names)).or_default().push(one.host);
        }
    }
    let finding = |((version, names), hosts): ((_, Vec<_>), Vec<_>)| {
        let what =
            tr!("no source has {names} {version} for {hosts}", names = listed(names), version, hosts = some_of(&hosts));
        let fix = trs!("Put the packages or the binaries into a directory on this machine, and add --from DIR.");
        finding(
            Code::UpgradeMissing,
            Severity::Block,
            what,
            trs!("All files must be on all hosts before the first restart."),
            fix,
        )
    };
    Ok(groups.into_iter().map(finding).collect())
}

/// Runs the actions that `add` plans for each host, on several hosts at the same time.
pub(super) fn on_all<T>(
    hosts: Vec<(HostName, T)>,
    plan: &mut Plan,
    add: impl Fn(&mut Plan, &HostName, T) -> Result<()>,
) -> Result<()> {
    let mut sequences = Vec::new();
    for (host, work) in hosts {
        let mut own = Plan::of(&ABOUT);
        add(&mut own, &host, work)?;
        sequences.push(Sequence { host, actions: own.actions });
    }
    while !sequences.is_empty() {
        plan.in_parallel(sequences.drain(..AT_ONCE.min(sequences.len())).collect());
    }
    Ok(())
}

impl StepOn<Cluster> for Fetch {
    const ABOUT: &'static About = &ABOUT;
    type State = Vec<Lacking>;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<Self::State> {
        lacking(cx, &self.0).await
    }

    fn ends_question(&self, _: &Ctx, _: &Cluster) -> bool {
        true
    }

    fn probe(&self, _: &Ctx, _: &Cluster, lacking: &Self::State) -> Probe {
        let mut hosts: Vec<_> = lacking.iter().map(|one| &one.host).collect();
        hosts.dedup();
        if hosts.is_empty() {
            Probe::Done(tr!("all hosts have the new binaries in {dir}", dir = Stage::ROOT))
        } else {
            Probe::Todo(tr!("these hosts lack the new binaries: {hosts}", hosts = some_of(&hosts)))
        }
    }

    async fn preview(&self, _: &Ctx, _: &Cluster, lacking: Self::State, plan: &mut Plan) -> Result<()> {
        let hosts = lacking.chunk_by(|a, b| a.host == b.host).map(|own| (own[0].host.clone(), own)).collect();
        on_all(hosts, plan, |plan, host, own| {
            for one in own {
                let (files, _) = one.sources(&self.0);
                if !files.is_empty() {
                    plan.run(host, Do::MakeDir { path: one.stage.incoming(), mode: 0o700, owner: Owner::root() });
                }
                for file in files {
                    plan.add(Upload::new(host, file, &one.stage.incoming())?);
                }
                plan.run(
                    host,
                    UpgradeOp::Fetch {
                        stage: one.stage,
                        programs: one.names.iter().map(ToString::to_string).collect(),
                    },
                );
            }
            Ok(())
        })
    }
}

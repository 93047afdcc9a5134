//! Asks every process for its version, and tests each apiserver.

use std::sync::Arc;

use futures::{TryStreamExt as _, future::try_join_all};

use super::Route;
use crate::{
    change::{ApiTest, Claim, Proof},
    inspect::{
        installer::Installer,
        kubeadm::CONTROL_PLANE,
        side_by_side,
        upgrade::{HostVersions, UPGRADED, Versions},
    },
    remote::Program,
    steps::prelude::*,
};

pub const ABOUT: About = About::new("upgrade.verify", Risk::ReadOnly, EtcdNeed::CanLoseOne);

pub struct Verify {
    pub route: Arc<Route>,
    pub backup: PathBuf,
    /// Whether earlier steps of this run change a version.
    pub follows: bool,
}

pub struct State {
    versions: Versions,
    /// What does not hold.
    wrong: Vec<String>,
}

impl Verify {
    /// The command that lets an installer do the upgrade.
    fn task(&self, cx: &Ctx, installer: Installer) -> String {
        let to = self.route.to;
        let command = match installer {
            Installer::Kubespray => {
                format!("ansible-playbook -b -i INVENTORY upgrade-cluster.yml -e kube_version={to}")
            }
            Installer::Kubeasz => "ezctl upgrade CLUSTER".to_owned(),
            Installer::KubeKey => format!("kk upgrade --with-kubernetes v{to}"),
        };
        tr!(
            "{name} owns the versions of this cluster, so upgrade it with `{command}`. Then run `banister upgrade {target} {to}` to verify the result.",
            name = installer.name(),
            command,
            target = cx.cluster.argument(),
            to
        )
    }

    fn proofs(cx: &Ctx) -> Vec<Proof> {
        let tests = |master: &Node| {
            let proof = |test| Proof { host: master.name.clone(), api: cx.api_at(master), claim: Claim::Api(test) };
            [ApiTest::ReadsSecrets].map(proof)
        };
        cx.answering().flat_map(tests).collect()
    }
}

impl StepOn<Cluster> for Verify {
    const ABOUT: &'static About = &ABOUT;
    type State = State;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<State> {
        let route = &self.route;
        let read = |host: &HostName| {
            let host = host.clone();
            async move { HostVersions::read(&cx.remote, &host, &UPGRADED).await.map(|own| (host.clone(), own)) }
        };
        let reads: Vec<_> = route.versions.hosts.keys().map(read).collect();
        let versions = Versions { hosts: side_by_side(reads).try_collect().await?, addons: Vec::new() };
        let scheduled = route.schedule.hosts().map(|host| (&host.name, Program::Kubelet));
        let of_installer = versions
            .hosts
            .iter()
            .filter(|(_, own)| route.installer.is_some() && own.parts.contains_key(&Program::Kubelet));
        let masters = cx.answering().flat_map(|master| CONTROL_PLANE.map(|program| (&master.name, program)));
        let all = masters.chain(scheduled).chain(of_installer.map(|(host, _)| (host, Program::Kubelet)));
        let outdated =
            all.filter(|(host, program)| versions.part(host, *program).is_none_or(|part| part.version != route.to));
        let mut outdated: Vec<_> = outdated.collect();
        for (program, aim) in route.aims().into_iter().filter(|(program, _)| !CONTROL_PLANE.contains(program)) {
            let Some(wanted) = route.resolve(cx, aim).await? else { continue };
            let is_outdated =
                |own: &HostVersions| own.version(program).is_some_and(|own| Route::is_outdated(program, own, wanted));
            outdated.extend(versions.hosts.iter().filter(|(_, own)| is_outdated(own)).map(|(host, _)| (host, program)));
        }
        let outdated: Vec<_> = outdated.iter().map(|(host, program)| format!("{} ({host})", program.name())).collect();
        let mut wrong = Vec::from_iter(
            (!outdated.is_empty()).then(|| tr!("not upgraded yet: {names}", names = some_of(&outdated))),
        );
        let proofs = Self::proofs(cx);
        wrong.extend(try_join_all(proofs.iter().map(|proof| cx.missing(proof))).await?.concat());
        let members = cx.membership().await?.members;
        wrong.extend(
            members
                .iter()
                .filter(|one| one.learner || !one.healthy())
                .map(|one| tr!("etcd member {name} is not a healthy voter", name = one.name)),
        );
        Ok(State { versions, wrong })
    }

    fn follows(&self, _: &Ctx, _: &State) -> bool {
        self.follows
    }

    fn is_left_to_operator(&self, _: &Ctx, _: &Cluster, state: &State) -> bool {
        self.route.installer.is_some() && !state.wrong.is_empty()
    }

    fn probe(&self, _: &Ctx, _: &Cluster, state: &State) -> Probe {
        match state.wrong.first() {
            Some(wrong) if self.route.installer.is_some() => Probe::Done(wrong.clone()),
            Some(wrong) => Probe::Todo(wrong.clone()),
            None => Probe::Done(tr!(
                "the control plane runs Kubernetes {version}, and each apiserver reads a Secret",
                version = self.route.to
            )),
        }
    }

    async fn preview(&self, cx: &Ctx, _: &Cluster, _: State, plan: &mut Plan) -> Result<()> {
        for proof in Self::proofs(cx) {
            plan.wait(proof, crate::actions::proof::PROVES_WITHIN);
        }
        Ok(())
    }

    fn remarks(&self, cx: &Ctx, state: &State) -> Vec<Remark> {
        if let Some(installer) = self.route.installer.filter(|_| !state.wrong.is_empty()) {
            return vec![Remark::Task(self.task(cx, installer))];
        }
        let groups = state.versions.groups().into_iter().filter(|_| state.wrong.is_empty());
        let running = groups.map(|((program, version), hosts)| {
            Remark::Verified(format!("{} ({})", Claim::HasVersion(program, version).sentence(), some_of(&hosts)))
        });
        let mut all: Vec<_> = running.collect();
        let route = &self.route;
        all.extend(route.request.version.filter(|wanted| wanted.minor > route.to.1).map(|wanted| {
            Remark::Task(tr!(
                "The cluster runs {to}, and not yet {version}. To take the next step, run `banister upgrade {target} {version}` again.",
                to = route.to,
                version = wanted,
                target = cx.cluster.argument()
            ))
        }));
        if self.follows && route.from < route.to {
            all.push(Remark::Task(tr!(
                "If the new version causes trouble, {way}.",
                way = route.way_back(cx, &self.backup)
            )));
            let days = cx
                .answering()
                .filter_map(|master| cx.observed.host(&master.name))
                .filter_map(|seen| seen.days_until_renewal(seen.now()))
                .min();
            all.extend(days.filter(|_| route.kubeadm.is_some()).map(|days| {
                Remark::Task(tr!("Unlike `kubeadm upgrade`, this has renewed no certificates. Run `banister renew {target} --all` within {days} days.", target = cx.cluster.argument(), days))
            }));
        }
        all
    }
}

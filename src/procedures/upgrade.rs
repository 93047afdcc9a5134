//! Upgrades Kubernetes by at most one minor version. A return to an older version takes the same steps in the opposite order.

use std::{path::PathBuf, sync::Arc};

use futures::future::BoxFuture;

use super::{
    BackUp, Examination, Listing, Procedure, Profile, Restore, Reversal, Steps, Workplace,
    configure::{blocked, blocks},
    examination::Decision,
    offer::{Form, Next, Offer, Situation, Verdict, Way},
    reboot::adopt_findings,
    transition::{blockers_of, context, decided},
};
use crate::{
    cluster::{BackupName, Cluster, HostName, Node},
    engine::{About, Phase},
    inspect::{Checked, Code, Runs, Severity, restore},
    remote::{Program, Reader, etcd::Version, op::sha256_hex},
    steps::{
        Ctx,
        upgrade::{
            Aim, Request, Route,
            addons::Addons,
            etcd::members_in_order,
            fetch::Fetch,
            images::Images,
            kubelets::{self, Kubelets},
            replace::{self, Replace},
            settings::StoreVersion,
            trial::Trial,
            verify::{self, Verify},
        },
    },
};

const DOWNLOAD: Phase = Phase {
    number: 1,
    name: "download",
    title: mark!("Download"),
    help: "1: download and test the new version, and restart nothing",
};
const ETCD: Phase = Phase { number: 2, name: "etcd", title: "etcd", help: "2: take a backup, and upgrade etcd" };
const FIRST_MASTER: Phase =
    Phase { number: 3, name: "first-master", title: mark!("First master"), help: "3: the first apiserver" };
const CONTROL_PLANE: Phase = Phase {
    number: 4,
    name: "control-plane",
    title: mark!("Control plane"),
    help: "4: the rest of the control plane, and the add-ons",
};
const FIRST_WORKER: Phase = Phase {
    number: 5,
    name: "first-worker",
    title: mark!("First kubelets"),
    help: "5: the kubelets of the masters and of one worker",
};
const WORKERS: Phase =
    Phase { number: 6, name: "workers", title: mark!("Other workers"), help: "6: all other kubelets" };

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Upgrade(pub Request);

/// Lists the steps of a route.
struct Lister<'a> {
    route: &'a Arc<Route>,
    cx: &'a Ctx,
    backup: PathBuf,
}

impl Lister<'_> {
    fn replace(&self, about: &'static About, programs: &'static [Program], hosts: Vec<Node>, aim: Aim) -> Replace {
        Replace { route: self.route.clone(), about, programs, hosts, aim, pauses: false, backup: self.backup.clone() }
    }

    fn etcd(&self, steps: &mut Steps) {
        const PROGRAM: &[Program] = &[Program::Etcd];
        for (about, aim) in [(&replace::ETCD_PATCH, self.route.etcd_patch), (&replace::ETCD, self.route.etcd)] {
            let Some(aim) = aim else { continue };
            for host in members_in_order(self.cx, self.route, aim) {
                steps.on_host_as(about, &host, self.replace(about, PROGRAM, vec![host.clone()], aim));
            }
        }
    }

    fn apiservers(&self, steps: &mut Steps) {
        const PROGRAM: &[Program] = &[Program::Apiserver];
        for (place, host) in self.route.hosts_of(self.cx, PROGRAM).into_iter().enumerate() {
            let step = self.replace(&replace::APISERVER, PROGRAM, vec![host.clone()], Aim::Exactly(self.route.to));
            steps.phase(if place == 0 { FIRST_MASTER } else { CONTROL_PLANE });
            steps.on_host_as(&replace::APISERVER, &host, Replace { pauses: place == 0, ..step });
        }
    }

    fn on_all(&self, about: &'static About, programs: &'static [Program], steps: &mut Steps) {
        let hosts = self.route.hosts_of(self.cx, programs);
        if !hosts.is_empty() {
            steps
                .phase(CONTROL_PLANE)
                .on_cluster_as(about, self.replace(about, programs, hosts, Aim::Exactly(self.route.to)));
        }
    }

    fn controllers(&self, steps: &mut Steps) {
        self.on_all(&replace::CONTROLLERS, &[Program::ControllerManager, Program::Scheduler], steps);
    }

    fn settings(&self, steps: &mut Steps) {
        // The restore that follows a return to an older minor version brings back kubeadm's old settings.
        if self.route.kubeadm.is_some() && self.route.request.snapshot.is_none() {
            steps.on_cluster(StoreVersion(self.route.clone()));
        }
    }

    fn addons(&self, steps: &mut Steps) {
        if !self.route.versions.addons.is_empty() {
            steps.phase(CONTROL_PLANE).on_cluster(Addons(self.route.clone()));
        }
        self.on_all(&replace::PROXY, &[Program::Proxy], steps);
    }

    fn kubelets(&self, steps: &mut Steps) {
        let schedule = &self.route.schedule;
        let of = |batches, is_first_worker| Kubelets {
            route: self.route.clone(),
            batches,
            is_first_worker,
            backup: self.backup.clone(),
        };
        for (host, is_worker) in schedule
            .masters
            .iter()
            .map(|host| (host, false))
            .chain(schedule.first_worker.iter().map(|host| (host, true)))
        {
            steps.phase(FIRST_WORKER).on_host(host, of(vec![vec![host.clone()]], is_worker));
        }
        if !schedule.batches.is_empty() {
            steps.phase(WORKERS).on_cluster_as(&kubelets::WORKERS, of(schedule.batches.clone(), false));
        }
    }
}

impl Decision for Route {
    fn steps(self: Arc<Self>, cx: &Ctx, steps: &mut Steps) {
        let save = BackUp::default().save(cx);
        let lister = Lister { route: &self, cx, backup: save.new.path.clone() };
        let follows = self.has_work();
        let verify =
            Verify { route: self.clone(), backup: lister.backup.clone(), follows: follows && self.installer.is_none() };
        if self.installer.is_some() {
            if follows {
                steps.phase(ETCD).on_cluster(save);
            }
            steps.phase(WORKERS).on_cluster(verify);
            return;
        }
        steps
            .phase(DOWNLOAD)
            .on_cluster(Fetch(self.clone()))
            .on_cluster(Images(self.clone()))
            .on_cluster(Trial::new(&self));
        if follows {
            steps.phase(ETCD).on_cluster(save);
        }
        // No other component may be newer than an apiserver.
        let order = if self.leads_back() {
            [Lister::kubelets, Lister::addons, Lister::controllers, Lister::apiservers, Lister::settings, Lister::etcd]
        } else {
            [Lister::etcd, Lister::apiservers, Lister::controllers, Lister::settings, Lister::addons, Lister::kubelets]
        };
        for part in order {
            part(&lister, steps);
        }
        steps.phase(WORKERS).on_cluster(verify);
    }
}

/// Tells the operator to wait if a failing host has a manifest from the last three minutes. The last member of etcd has no
/// rollback timer that would reveal an interrupted run.
async fn advise_patience(checked: &mut Checked, remote: &Reader) {
    let mut hosts = Vec::new();
    for host in checked.cluster.hosts().filter(|host| !checked.observed.parity.unconfirmed.contains(&host.name)) {
        let Some(seen) = checked.observed.host(&host.name).filter(|seen| !seen.outages.is_empty()) else { continue };
        for component in seen.components.iter() {
            if let Runs::StaticPod(manifest) = &component.runs
                && remote.on(&host.name).stat(manifest).await.is_ok_and(|file| seen.now() - file.changed < 180)
            {
                hosts.push(Some(host.name.clone()));
            }
        }
    }
    let findings = Arc::make_mut(&mut checked.observed).findings.iter_mut();
    for blocker in findings.filter(|one| one.severity == Severity::Block && hosts.contains(&one.host)) {
        blocker.fix = tr!(
            "A manifest on this host has just changed, and kubelet can still be replacing its pod. Repeat the command in a minute. If the problem remains: {fix}",
            fix = blocker.fix
        );
    }
}

impl Upgrade {
    /// The values of `--stop-after`.
    pub const PHASES: [Phase; 5] = [DOWNLOAD, ETCD, FIRST_MASTER, CONTROL_PLANE, FIRST_WORKER];

    /// Reads a version, and the directory with its files or the backup for a return.
    pub(super) fn typed(text: &str) -> Result<Self, String> {
        let (version, rest) = text.trim().split_once(' ').unwrap_or((text.trim(), ""));
        let path = |text: &str| Some(PathBuf::from(text.trim())).filter(|_| !text.is_empty());
        let (from, snapshot) = match rest.trim().strip_prefix("--snapshot ") {
            Some(file) => (None, path(file)),
            None => (path(rest.trim().trim_start_matches("--from ")), None),
        };
        Ok(Self(Request { version: Some(version.parse()?), from, snapshot, ..Request::default() }))
    }

    /// Its line below the menu entry that it shares with reboots.
    pub(super) fn way(now: &Situation) -> Way {
        let kubelets =
            now.observed.nodes.iter().flat_map(|seen| &seen.nodes).filter_map(|node| Version::parse(&node.version));
        let oldest = kubelets.min();
        let proposal = oldest.map(|own| format!("1.{}", own.1 + 1)).unwrap_or_default();
        let note = oldest.map(|version| tr!("now {version}", version)).unwrap_or_default();
        Way { title: trs!("Upgrade Kubernetes"), note, next: Next::Ask { form: Form::Upgrade, proposal } }
    }

    /// Decides the route, and adds its findings to those of the preflight check. Changes nothing.
    pub async fn route(&self, checked: &mut Checked, workplace: &Workplace) -> Option<Route> {
        let Some(cx) = context(checked, workplace, |one| blocks(one) && one.code != Code::EtcdVersionsDiffer) else {
            advise_patience(checked, &Reader::new(workplace.remote.clone())).await;
            return None;
        };
        // They are about `kubeadm upgrade`, or recommend the command that is running.
        let findings = &mut Arc::make_mut(&mut checked.observed).findings;
        findings.retain(|one| {
            !matches!(one.code, Code::UpgradeUnfinished | Code::EtcdVersionsDiffer | Code::EtcdUpgradePath)
        });
        for edit in findings.iter_mut().filter(|one| one.code == Code::KubeadmPodDiffers) {
            edit.why = trs!("This upgrade keeps these settings, but `kubeadm upgrade` would not.").into();
            edit.fix = trs!("No action needed.").into();
        }
        match Box::pin(Route::plan(&cx, &self.0)).await {
            Ok(mut route) => {
                adopt_findings(checked, std::mem::take(&mut route.findings));
                Some(route)
            }
            Err(error) => {
                checked.block(blockers_of(error));
                None
            }
        }
    }
}

impl Procedure for Upgrade {
    fn profile(&self) -> Profile {
        Profile { listing: Listing::Indirect, ..Profile::new("upgrade", trs!("Upgrade Kubernetes")) }
    }

    fn examine<'a>(&'a self, checked: &'a mut Checked, workplace: &'a Workplace) -> BoxFuture<'a, Examination> {
        Box::pin(async move {
            let route = self.route(checked, workplace).await;
            let Some(route) = route.filter(|_| checked.observed.blocking().is_empty()) else {
                return Examination::default();
            };
            let restore = |snapshot| restore::Request {
                snapshot: Some(snapshot),
                identity: self.0.identity.clone(),
                overwrite: restore::Overwrite::Always,
                ..restore::Request::default()
            };
            let then = self.0.snapshot.clone().map(|snapshot| Restore(restore(snapshot)).into());
            let title = Some(tr!("Upgrade Kubernetes to {version}", version = route.to));
            Examination { title, then, mandate: route.schedule.mandate(), ..decided(checked, Ok(route)) }
        })
    }

    fn confirms_changes(&self) -> bool {
        true
    }

    fn offer(&self, now: &Situation) -> Offer {
        let Way { title, note, next } = Self::way(now);
        Offer { title, verdict: blocked(now).unwrap_or(Verdict::Possible { note, next }) }
    }

    /// Only an upgrade to the same version continues a stopped run, and shares its backup.
    fn backup_name(&self, _: &Cluster, now: jiff::Timestamp) -> BackupName {
        let digest = sha256_hex(self.0.version.map(|version| version.to_string()).unwrap_or_default().as_bytes());
        BackupName { at: now, procedure: self.profile().id.into(), hosts: vec![HostName::new(&digest[..8])] }
    }

    fn headline(&self, _: &Cluster, _: &dyn Fn(&Node) -> bool) -> String {
        self.0
            .version
            .map_or_else(|| self.profile().title.into(), |version| tr!("Upgrade Kubernetes to {version}", version))
    }

    fn result_steps(&self) -> &'static [About] {
        &[verify::ABOUT]
    }

    fn reversal(&self, _: &Cluster) -> Option<Reversal> {
        Some(Reversal::none(trs!("to go back, run `banister upgrade` with the old version")))
    }
}

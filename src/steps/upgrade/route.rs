//! Where an upgrade leads, which hosts it has to change, and where their files come from.

use std::{collections::BTreeSet, net::SocketAddr};

use tokio::sync::OnceCell;

use super::{Request, Wanted, etcd, obstacles};
use crate::{
    cluster::Role,
    inspect::{
        Code, NodeSeen, Ready, Severity,
        drain::Job,
        installer::Installer,
        kubeadm::{CONTROL_PLANE, Settings},
        upgrade::{Addon, LocalFiles, Versions, with_version},
    },
    remote::{
        Program, clean,
        etcd::Version,
        op::{Stage, UpgradeLook},
        script::shell::qp,
    },
    steps::{prelude::*, upkeep::Schedule},
};

/// The version that a step installs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Aim {
    Exactly(Version),
    /// The version of etcd that the new kubeadm names. It is known after the download.
    EtcdOfKubeadm,
}

pub struct Route {
    pub request: Request,
    /// The oldest version in the control plane, or the newest one if the route leads back.
    pub from: Version,
    pub to: Version,
    /// Whether the patch release of `to` is known. If not, only its minor version is right.
    pub has_patch: bool,
    /// The versions in the repository, of the current and of the next minor version.
    pub offered: BTreeSet<Version>,
    /// As they were at the start of the run.
    pub versions: Versions,
    /// The patch release that etcd needs first, and its final version.
    pub etcd_patch: Option<Aim>,
    pub etcd: Option<Aim>,
    pub kubeadm: Option<Settings>,
    /// The installer that owns the versions. Then banister only checks, backs up and verifies.
    pub installer: Option<Installer>,
    pub files: LocalFiles,
    /// The hosts whose kubelet has to change.
    pub schedule: Schedule,
    pub findings: Vec<Finding>,
    /// The images that the new kubeadm names.
    chosen: OnceCell<Vec<String>>,
}

pub(super) fn finding(
    code: Code,
    severity: Severity,
    what: String,
    why: impl Into<String>,
    fix: impl Into<String>,
) -> Finding {
    Finding { code, severity, ..Finding::block(None, what, why, fix) }
}

/// The version for this run, which is at most one minor version after `oldest`. `None` if its patch release is unknown.
fn next_hop(wanted: Wanted, [oldest, newest]: [Version; 2], offered: &BTreeSet<Version>) -> (u16, Option<Version>) {
    let minor = wanted.minor.min(oldest.1 + 1);
    let exact = wanted.patch.filter(|_| minor == wanted.minor).map(|patch| Version(1, minor, patch));
    // An upgrade that has begun keeps its version.
    let begun = Some(newest).filter(|_| newest != oldest && newest.1 == minor);
    let known = offered.iter().copied().chain([newest]).filter(|version| version.1 == minor).max();
    (minor, exact.or(begun).or(known))
}

impl Route {
    pub async fn plan(cx: &Ctx, request: &Request) -> Result<Self> {
        let files = request.from.as_deref().map(LocalFiles::read).transpose().or_else(fail)?.unwrap_or_default();
        let api = cx.kube().await?.1;
        let masters: Vec<_> = cx.answering().map(|node| &node.name).collect();
        let (kubeadm, addons) = tokio::try_join!(Settings::read(&api), Addon::read(&api))?;
        let (versions, installer) = tokio::join!(
            Versions::read(&cx.cluster, &cx.observed, &cx.remote, addons),
            Installer::recognize(&cx.remote, &masters)
        );
        let mut versions = versions?;
        let standalone = leave_out_standalone_kubelets(cx, &mut versions);
        let running = versions.of(&CONTROL_PLANE);
        let Some((&oldest, &newest)) = running.first().zip(running.last()) else {
            return fail(tr!("no master runs a control plane whose version can be read"));
        };
        let lowest = request.version.map_or(oldest.1, |wanted| wanted.minor.clamp(oldest.1 - 1, oldest.1));
        let minors = (lowest..=oldest.1 + 1).collect();
        let offered = cx.on(&cx.source().name).offered_versions(minors).await?.into_iter().collect();
        let is_unfinished = versions.of(&[Program::Kubelet]).iter().any(|own| own.1 < newest.1) || oldest != newest;
        let next = if is_unfinished { newest.into() } else { Wanted { minor: oldest.1 + 1, patch: None } };
        let wanted = request.version.unwrap_or(next);
        let (minor, to) = next_hop(wanted, [oldest, newest], &offered);
        let has_patch = to.is_some();
        let mut findings = Vec::from_iter((!has_patch).then(|| unknown_patch(cx, minor, kubeadm.is_some(), installer)));
        findings.extend(standalone);
        let to = to.unwrap_or(Version(1, minor, 0));
        findings.extend((minor < wanted.minor).then(|| {
            let path: Vec<_> = (oldest.1..=wanted.minor.min(oldest.1 + 30)).map(|minor| format!("1.{minor}")).collect();
            let what =
                tr!("the path to {wanted} is {path}; this run upgrades to {to}", wanted, path = path.join(" → "), to);
            finding(
                Code::UpgradeVersion,
                Severity::Warn,
                what,
                trs!("Kubernetes cannot skip a minor version."),
                trs!("Repeat this command for each further version."),
            )
        }));
        let is_due = |host: &Node, node: Option<&NodeSeen>| {
            let Some(node) = node.filter(|_| installer.is_none()) else { return false };
            let own = versions.part(&host.name, Program::Kubelet).map(|part| part.version);
            own.is_some_and(|own| own != to && node.ready == Ready::Yes)
                || (own.is_some() && node.maintenance.is_some())
        };
        let is_served = |host: &Node, _: &NodeSeen| {
            versions.part(&host.name, Program::Kubelet).is_some_and(|part| part.version == to)
        };
        let mut schedule = Box::pin(Schedule::plan(cx, &api, Job::Upgrade, is_due, is_served)).await?;
        findings.append(&mut schedule.findings);
        let mut route = Self {
            request: request.clone(),
            from: if to < newest { newest } else { oldest },
            to,
            has_patch,
            offered,
            versions,
            etcd_patch: None,
            etcd: None,
            kubeadm,
            installer,
            files,
            schedule,
            findings,
            chosen: OnceCell::new(),
        };
        etcd::choose(&mut route);
        let found = Box::pin(obstacles::find(cx, &route)).await?;
        route.findings.extend(found);
        Ok(route)
    }

    pub fn leads_back(&self) -> bool {
        self.to < self.from
    }

    /// Whether any component is known to need a different version.
    pub fn has_work(&self) -> bool {
        let is_behind = |version: &Version| matches!(self.etcd, Some(Aim::Exactly(wanted)) if *version < wanted);
        let others = self.versions.of(&[Program::Kubelet, Program::Proxy]);
        self.from != self.to
            || self.etcd == Some(Aim::EtcdOfKubeadm)
            || others.iter().any(|own| *own != self.to)
            || self.versions.of(&[Program::Etcd]).iter().any(is_behind)
    }

    pub fn changes_minor(&self) -> bool {
        self.to.minor() != self.from.minor()
    }

    /// The command that leads back to the old version.
    fn return_command(&self, cx: &Ctx, backup: &Path) -> String {
        // A backup that is taken after a new apiserver has started is no way back.
        let has_begun = self.versions.of(&[Program::Apiserver]).contains(&self.to);
        let backup = if has_begun { "FILE".into() } else { qp(backup) };
        let mut command = format!("banister upgrade {} {}", cx.cluster.argument(), self.from);
        if self.changes_minor() {
            command = format!("{command} --snapshot {backup}");
            command.extend((!cx.cluster.encrypt_to.is_empty()).then_some(" --identity KEY"));
        }
        command
    }

    pub(super) fn way_back(&self, cx: &Ctx, backup: &Path) -> String {
        let command = self.return_command(cx, backup);
        if self.leads_back() || self.from == self.to {
            tr!("`banister upgrade` with a different version replaces this one")
        } else if self.changes_minor() {
            tr!(
                "`{command}` returns to the old version with the backup from before the upgrade, and loses all writes since then",
                command
            )
        } else {
            tr!("`{command}` returns to the old version without a loss", command)
        }
    }

    /// Puts the price of a return from a new minor version into the short text about the rollback.
    pub(super) fn show_price_of_return(&self, plan: &mut Plan) {
        if self.changes_minor() && !self.leads_back() {
            plan.view.undo.short = trs!("only with the backup, which loses all later writes").into();
        }
    }

    pub fn stage(&self) -> Stage {
        Stage { is_etcd: false, version: self.to }
    }

    /// The hosts that run one of these programs, with etcd's leader last. A host whose rollback timer is running comes first,
    /// so that the timer cannot fire while another host restarts.
    pub fn hosts_of(&self, cx: &Ctx, programs: &[Program]) -> Vec<Node> {
        let runs = |host: &&Node| programs.iter().any(|program| self.versions.part(&host.name, *program).is_some());
        let mut hosts: Vec<_> = crate::steps::settings::in_order(cx).into_iter().filter(runs).cloned().collect();
        hosts.sort_by_key(|host| !cx.observed.parity.unconfirmed.contains(&host.name));
        hosts
    }

    /// The programs that change, each with a version that it gets.
    pub(super) fn aims(&self) -> Vec<(Program, Aim)> {
        let kubernetes =
            CONTROL_PLANE.into_iter().chain([Program::Proxy]).map(|program| (program, Aim::Exactly(self.to)));
        [self.etcd_patch, self.etcd].into_iter().flatten().map(|aim| (Program::Etcd, aim)).chain(kubernetes).collect()
    }

    /// Whether a program that runs in the version `own` has to change. etcd never goes back.
    pub(super) fn is_outdated(program: Program, own: Version, wanted: Version) -> bool {
        if program == Program::Etcd { own < wanted } else { own != wanted }
    }

    /// `None` until the new kubeadm is on the host.
    pub(super) async fn ask_kubeadm(
        &self,
        cx: &Ctx,
        host: &Node,
        version: Version,
        manifest: Option<Program>,
    ) -> Result<Option<String>> {
        let Some(settings) = &self.kubeadm else { return Ok(None) };
        let config = settings.defaults_for(version, SocketAddr::new(host.address, cx.cluster.api_port(host)));
        let look = UpgradeLook::Kubeadm {
            stage: Stage { is_etcd: false, version },
            is_exact: version == self.to,
            manifest,
            config,
        };
        Ok(cx.on(&host.name).ask_kubeadm(look).await?)
    }

    /// The image with this name that the new kubeadm would use. `None` until the download.
    async fn chosen_image(&self, cx: &Ctx, name: &str) -> Result<Option<String>> {
        if !self.chosen.initialized()
            && let Some(list) = self.ask_kubeadm(cx, cx.source(), self.to, None).await?
        {
            // Another step may have been faster.
            let _ = self.chosen.set(list.lines().map(clean::line).collect());
        }
        Ok(self.chosen.get().into_iter().flatten().find(|image| image.contains(&format!("/{name}:"))).cloned())
    }

    /// `None` until the download.
    pub(super) async fn resolve(&self, cx: &Ctx, aim: Aim) -> Result<Option<Version>> {
        Ok(match aim {
            Aim::Exactly(version) => Some(version),
            Aim::EtcdOfKubeadm => {
                self.chosen_image(cx, "etcd").await?.and_then(|image| Version::parse(image.rsplit_once(':')?.1))
            }
        })
    }

    /// The image that a static pod gets in place of `image`.
    pub(super) async fn pod_image(&self, cx: &Ctx, image: &str, aim: Aim) -> Result<Option<String>> {
        match aim {
            Aim::Exactly(version) => Ok(with_version(image, version)),
            Aim::EtcdOfKubeadm => self.chosen_image(cx, "etcd").await,
        }
    }

    /// The image that an add-on gets. `None` if it stays, or until the download.
    pub(super) async fn addon_image(&self, cx: &Ctx, addon: &Addon) -> Result<Option<String>> {
        if addon.is_proxy() {
            return Ok(with_version(&addon.image, self.to));
        }
        if self.request.keeps_coredns || self.leads_back() {
            return Ok(None);
        }
        let new = self.chosen_image(cx, "coredns").await?.map(|image| Addon { image, ..addon.clone() });
        Ok(new.filter(|new| addon.version().is_some() && new.version() >= addon.version()).map(|new| new.image))
    }
}

/// The kubelets of etcd hosts without a Node never talk to an apiserver, so their version does not matter to the upgrade.
fn leave_out_standalone_kubelets(cx: &Ctx, versions: &mut Versions) -> Option<Finding> {
    let hosts = cx.cluster.hosts().filter(|host| host.role == Role::Etcd && cx.node_of(host).is_none());
    let remove = |host: &Node| {
        let part = versions.hosts.get_mut(&host.name)?.parts.remove(&Program::Kubelet)?;
        Some(format!("{} ({})", host.name, part.version))
    };
    let kept: Vec<_> = hosts.filter_map(remove).collect();
    let what = tr!("the kubelets of these etcd hosts keep their version: {hosts}", hosts = some_of(&kept));
    let why = trs!("They only run etcd, and are not part of the cluster.");
    (!kept.is_empty()).then(|| finding(Code::NodeLeftOut, Severity::Warn, what, why, trs!("No action needed.")))
}

fn unknown_patch(cx: &Ctx, minor: u16, has_packages: bool, installer: Option<Installer>) -> Finding {
    let fix = match installer {
        Some(_) => tr!("Name the full version, as in `1.{minor}.3`.", minor),
        None if has_packages => tr!(
            "Make the repository reachable, or name the full version with its files, as in `1.{minor}.3 --from DIR`.",
            minor
        ),
        None => tr!("Name the full version with its files, as in `1.{minor}.3 --from DIR`.", minor),
    };
    finding(
        Code::UpgradeMissing,
        Severity::Block,
        tr!("no package repository of {host} offers Kubernetes 1.{minor}", host = cx.source().name, minor),
        trs!("banister does not know which patch release to install."),
        fix,
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_run_goes_up_one_minor_version_and_keeps_a_version_that_has_begun() {
        let offered = [Version(1, 33, 9), Version(1, 34, 2), Version(1, 34, 3)].into();
        let old = Version(1, 33, 4);
        let hop = |wanted: &str, newest| {
            next_hop(wanted.parse().unwrap(), [old, newest], &offered).1.map(|to| to.to_string())
        };
        for (wanted, expected) in [("1.34", "1.34.3"), ("v1.34.2", "1.34.2"), ("1.36.1", "1.34.3"), ("1.33", "1.33.9")]
        {
            assert_eq!(hop(wanted, old).unwrap(), expected);
        }
        assert_eq!(hop("1.34", Version(1, 34, 2)).unwrap(), "1.34.2");
        assert_eq!(hop("1.32", old), None);
        assert!(["1", "2.0", "1.34.3-rc", "latest"].iter().all(|text| text.parse::<Wanted>().is_err()));
    }
}

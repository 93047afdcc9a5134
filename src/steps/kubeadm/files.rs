//! Gives a new master the certificates, keys, kubeconfigs and manifests of its control plane.

use std::collections::BTreeSet;

use super::Settings;
use crate::{
    actions::run::CopyFiles,
    cluster::KubeLayout,
    remote::{op::JoinPhase, package::parse_programs, processes::Program},
    steps::prelude::*,
};

pub const ABOUT: About = About::new("kubeadm.files", Phase::Kubernetes, Risk::Reversible);

/// Files in the certificate directory that all masters share. If one of them is missing, kubeadm creates a new CA without
/// a warning.
const SHARED: [&str; 8] =
    ["ca.crt", "ca.key", "sa.key", "sa.pub", "front-proxy-ca.crt", "front-proxy-ca.key", "etcd/ca.crt", "etcd/ca.key"];

/// Certificates that kubeadm creates for each master, without their extensions.
const OWN: [&str; 4] = ["apiserver", "apiserver-kubelet-client", "apiserver-etcd-client", "front-proxy-client"];

const KUBECONFIGS: [&str; 4] = ["admin.conf", "super-admin.conf", "controller-manager.conf", "scheduler.conf"];

const MANIFESTS: [&str; 3] = ["kube-apiserver.yaml", "kube-controller-manager.yaml", "kube-scheduler.yaml"];

/// Minor version of Kubernetes since which `kubeadm join` has the phases that banister runs.
const OLDEST: u32 = 33;

pub struct Files;

/// A file of an existing master, and the same path on the new one.
type Pair = (FileState, FileState);

pub struct Seen {
    findings: Vec<Finding>,
    from: HostName,
    files: Vec<Pair>,
    /// Manifests that are missing.
    missing: Vec<PathBuf>,
}

/// Whether kubeadm writes this file.
fn is_own(kube: &KubeLayout, path: &Path) -> bool {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let stem = path.file_stem().unwrap_or_default().to_string_lossy();
    match path.strip_prefix(&kube.pki) {
        Ok(below) => {
            SHARED.iter().any(|shared| below == Path::new(shared)) || below.starts_with("etcd") || OWN.contains(&&*stem)
        }
        Err(_) => path.parent() == Some(&kube.dir) && KUBECONFIGS.contains(&&*name),
    }
}

/// Other files that the control plane's flags name, such as an audit policy. kubeadm does not copy them.
fn named_by_flags(cx: &Ctx, host: &HostName) -> BTreeSet<PathBuf> {
    let components = cx.observed.host(host).map(|seen| seen.components.as_slice()).unwrap_or_default();
    let control_plane = [Program::Apiserver, Program::ControllerManager, Program::Scheduler];
    let named = components.iter().filter(|c| control_plane.contains(&c.program));
    let paths = named.flat_map(|c| c.flags.keys().filter_map(|flag| c.file(flag)));
    paths.filter(|path| path.is_absolute() && !is_own(&cx.cluster.kube, path)).collect()
}

/// The first master that has all shared files, with their states.
async fn find_source(cx: &Ctx) -> Result<Option<(HostName, Vec<FileState>)>> {
    let paths: Vec<_> = SHARED.iter().map(|name| cx.cluster.kube.pki.join(name)).collect();
    for master in cx.answering() {
        let files = cx.stat(&master.name, paths.clone()).await?;
        if files.iter().all(|file| file.kind == FileKind::File) {
            return Ok(Some((master.name.clone(), files)));
        }
    }
    Ok(None)
}

/// Minor version in the output of `kubelet --version`. An unknown one counts as new.
fn minor(version: &str) -> u32 {
    version.split('.').nth(1).and_then(|minor| minor.parse().ok()).unwrap_or(OLDEST)
}

/// Reasons why kubeadm cannot add this master. They block also the steps before, which change the host.
pub(in crate::steps) async fn blockers(cx: &Ctx, node: &Node) -> Result<Vec<Finding>> {
    let settings = check_settings(cx.kubeadm_settings().await?.as_ref());
    Ok(settings.into_iter().chain(check_programs(cx, node).await?).collect())
}

fn check_settings(settings: Option<&Settings>) -> Option<Finding> {
    let (what, why, fix) = match settings {
        None => (
            trs!("this cluster has no ConfigMap kubeadm-config"),
            trs!("kubeadm needs it to add a master, and banister can't add one to such a cluster without kubeadm"),
            trs!("add the master with the tool that created the cluster"),
        ),
        Some(Settings { endpoint: None, .. }) => (
            trs!("this cluster has no controlPlaneEndpoint"),
            trs!("all nodes use the address of the first master, so kubeadm refuses another one"),
            trs!(
                "add `endpoint: NAME:6443` to the cluster file, with a DNS name or virtual IP that leads to the masters; the next run sets it everywhere"
            ),
        ),
        Some(_) => return None,
    };
    Some(Finding::block(None, what, why, fix))
}

/// Checks that the new master has the programs that kubeadm starts, in the version of the cluster.
async fn check_programs(cx: &Ctx, node: &Node) -> Result<Option<Finding>> {
    let programs = ["kubeadm", "kubelet"].map(str::to_owned).to_vec();
    let look = Look::FindPrograms { programs: programs.clone() };
    let [theirs, mine] = [&cx.source().name, &node.name].map(|host| cx.remote.ok(host, &look));
    let (theirs, mine) = tokio::try_join!(theirs, mine)?;
    let [theirs, mine] = [theirs, mine].map(|out| parse_programs(&out.text()).unwrap_or_default());
    let version = |found: &crate::remote::package::Programs| found.get("kubelet").map(|p| p.version.clone());
    let missing: Vec<_> = programs.iter().filter(|name| mine.get(name).is_none()).collect();
    let what = if !missing.is_empty() {
        tr!("these programs are missing: {missing}", missing = join(missing))
    } else if version(&mine) != version(&theirs) {
        tr!(
            "kubelet is {mine}, but {theirs} on {host}",
            mine = version(&mine).unwrap_or_default(),
            theirs = version(&theirs).unwrap_or_default(),
            host = cx.source().name
        )
    } else if version(&theirs).is_some_and(|text| minor(&text) < OLDEST) {
        return Ok(Some(Finding::block(
            None,
            tr!("{version} is too old", version = version(&theirs).unwrap_or_default()),
            tr!("before 1.{oldest}, `kubeadm join` has other phases, which banister does not know", oldest = OLDEST),
            trs!("run `kubeadm join --control-plane` by hand, or upgrade the cluster first"),
        )));
    } else {
        return Ok(None);
    };
    Ok(Some(Finding::block(
        Some(&node.name),
        what,
        trs!("kubeadm installs no programs, and a new master must run the version of the others"),
        trs!(
            "install the packages kubeadm, kubelet and the container runtime in the versions of the existing masters, then run again"
        ),
    )))
}

impl HostStep for Files {
    const ABOUT: &'static About = &ABOUT;
    type Seen = Seen;

    async fn read(&self, cx: &Ctx, node: &Node) -> Result<Seen> {
        let (host, kube) = (&node.name, &cx.cluster.kube);
        let mut findings = blockers(cx, node).await?;
        let Some((from, mut theirs)) = find_source(cx).await? else {
            findings.push(Finding::block(
                None,
                tr!("no master that answers has all of {files}", files = join(SHARED)),
                tr!(
                    "without them, kubeadm would create another CA, and the new master could not join ({pki})",
                    pki = kube.pki.display()
                ),
                trs!("restore the missing files on one master, then run again"),
            ));
            return Ok(Seen { findings, from: host.clone(), files: Vec::new(), missing: Vec::new() });
        };
        let named = cx.stat(&from, named_by_flags(cx, &from).into_iter().collect()).await?;
        theirs.extend(named.into_iter().filter(|file| file.kind == FileKind::File));
        let mine = cx.stat(host, theirs.iter().map(|file| file.path.clone()).collect()).await?;
        let files: Vec<Pair> = theirs.into_iter().zip(mine).collect();
        let foreign = files
            .iter()
            .take(SHARED.len())
            .find(|(theirs, mine)| mine.kind != FileKind::Absent && mine.sha256 != theirs.sha256);
        if let Some((_, foreign)) = foreign {
            findings.push(Finding::block(
                Some(host),
                tr!("{path} belongs to another cluster", path = foreign.path.display()),
                trs!("kubeadm keeps files that exist, and the new master could not join with them"),
                trs!("if the host is not in use, run `kubeadm reset` there, then run again"),
            ));
        }
        let manifests = cx.stat(host, MANIFESTS.map(|name| kube.manifests.join(name)).into()).await?;
        let missing = manifests.into_iter().filter(|file| file.kind != FileKind::File).map(|file| file.path).collect();
        Ok(Seen { findings, from, files, missing })
    }

    fn probe(&self, _: &Ctx, _: &Node, Seen { findings, from, files, missing }: &Seen) -> Probe {
        if !findings.is_empty() {
            return Probe::Blocked(findings.clone());
        }
        let differ = files.iter().filter(|(theirs, mine)| theirs.sha256 != mine.sha256).count();
        match (differ, missing.as_slice()) {
            (0, []) => {
                Probe::Done(tr!("{n} files match {host}, and the manifests are in place", n = files.len(), host = from))
            }
            (0, [first, ..]) => Probe::Todo(tr!("{path} is missing", path = first.display())),
            _ => Probe::Todo(tr!("{differ} of {all} shared files are missing or differ", differ, all = files.len())),
        }
    }

    async fn preview(&self, cx: &Ctx, node: &Node, seen: Seen, plan: &mut Plan) -> Result<()> {
        let (host, kube) = (&node.name, &cx.cluster.kube);
        let files: Vec<_> = seen.files.into_iter().filter(|(theirs, mine)| theirs.sha256 != mine.sha256).collect();
        let dirs: BTreeSet<_> = files.iter().filter_map(|(theirs, _)| theirs.path.parent()).collect();
        let dirs: Vec<_> = dirs.into_iter().map(Path::to_owned).collect();
        let there = cx.stat(host, dirs.clone()).await?;
        for (dir, there) in cx.stat(&seen.from, dirs).await?.into_iter().zip(there) {
            if there.kind == FileKind::Absent {
                plan.run(host, Do::MakeDir { path: dir.path.clone(), mode: dir.mode, owner: dir.owner() });
            }
        }
        let copies = files.iter().map(|(theirs, _)| crate::actions::run::CopyFile {
            secret: true,
            ..cx.copy(&ABOUT, &seen.from, theirs, host)
        });
        let copies: Vec<_> = copies.collect();
        if !copies.is_empty() {
            plan.add(CopyFiles {
                title: tr!("{n} shared files from {host}", n = copies.len(), host = seen.from),
                files: copies,
            });
        }
        let phases = [JoinPhase::Certificates, JoinPhase::Kubeconfigs, JoinPhase::Manifests];
        cx.kubeadm_join(node, &phases, plan).await?;
        let made = MANIFESTS.iter().map(|name| kube.manifests.join(name));
        let made = made.chain(KUBECONFIGS.iter().map(|name| kube.dir.join(name)));
        plan.undo_run(host, Do::RemoveFiles { paths: made.collect() });
        for (theirs, _) in files.iter().filter(|(theirs, _)| !theirs.path.starts_with(&kube.pki)) {
            plan.undo_run(host, cx.restore(&ABOUT, &theirs.path));
        }
        plan.undo_run(host, Do::RemoveTree { path: kube.pki.clone() });
        plan.note(trs!("this includes the CA keys and the service-account key: every master signs with them"));
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_of_kubeadm_are_told_from_others() {
        let kube = KubeLayout::default();
        for (path, own) in [
            ("/etc/kubernetes/pki/ca.crt", true),
            ("/etc/kubernetes/pki/etcd/server.key", true),
            ("/etc/kubernetes/pki/apiserver-kubelet-client.crt", true),
            ("/etc/kubernetes/scheduler.conf", true),
            ("/etc/kubernetes/pki/oidc-ca.crt", false),
            ("/etc/kubernetes/audit/policy.yaml", false),
            ("/etc/kubernetes/encryption.yaml", false),
        ] {
            assert_eq!(is_own(&kube, Path::new(path)), own, "{path}");
        }
    }

    #[test]
    fn an_old_kubeadm_is_recognized() {
        assert_eq!(
            ["Kubernetes v1.32.4", "Kubernetes v1.36.3", "unknown"].map(|v| minor(v) < OLDEST),
            [true, false, false]
        );
    }
}

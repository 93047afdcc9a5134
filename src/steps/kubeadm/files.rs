//! Gives a new master the certificates, keys, kubeconfigs and manifests of its control plane.

use super::join::{absent, has_joined, kubeadm_join, undo_join};
use std::collections::{BTreeMap, BTreeSet};

use crate::{
    actions::copy::{CopyFile, CopyFiles},
    cluster::KubeLayout,
    inspect::kubeadm::{CONTROL_PLANE, SHARED},
    remote::{op::JoinPhase, script::processes::Program},
    steps::prelude::*,
};

pub const ABOUT: About = About::new("kubeadm.files", Risk::Reversible, EtcdNeed::CanLoseOne);

/// Certificates that kubeadm creates for each master, in the certificate directory and without their extensions.
const OWN: [&str; 7] = [
    "apiserver",
    "apiserver-kubelet-client",
    "apiserver-etcd-client",
    "front-proxy-client",
    "etcd/server",
    "etcd/peer",
    "etcd/healthcheck-client",
];

const KUBECONFIGS: [&str; 4] = ["admin.conf", "super-admin.conf", "controller-manager.conf", "scheduler.conf"];

/// Flags of the control plane that name a file or directory that it writes. Each host has its own.
const OUTPUTS: [&str; 6] =
    ["audit-log-path", "log-file", "log-dir", "write-config-to", "cert-dir", "debug-socket-path"];

pub struct Files;

/// A file of an existing master, and its counterpart on the new one.
type Pair = (FileState, FileState);

pub enum JoinFiles {
    /// The host is a member of etcd, so its files are in use.
    Joined,
    Blocked(Finding),
    Files(Compared),
}

pub struct Compared {
    from: HostName,
    files: Vec<Pair>,
    /// Manifests that are missing.
    missing: Vec<PathBuf>,
}

pub fn manifest(kube: &KubeLayout, program: Program) -> PathBuf {
    kube.manifests.join(format!("{}.yaml", program.name()))
}

/// Files that kubeadm's phases create in this step.
fn created(kube: &KubeLayout) -> Vec<PathBuf> {
    let manifests = CONTROL_PLANE.into_iter().map(|program| manifest(kube, program));
    let pairs = OWN.iter().flat_map(|name| ["crt", "key"].map(|ending| kube.pki.join(format!("{name}.{ending}"))));
    manifests.chain(KUBECONFIGS.iter().map(|name| kube.dir.join(name))).chain(pairs).collect()
}

fn shared(kube: &KubeLayout) -> Vec<PathBuf> {
    SHARED.map(|name| kube.pki.join(name)).into()
}

/// Whether this is one of kubeadm's files.
fn is_own(kube: &KubeLayout, path: &Path) -> bool {
    shared(kube).iter().chain(&created(kube)).any(|own| own == path)
}

/// Other files that the control plane reads, such as an audit policy. kubeadm does not copy them.
fn named_by_flags(cx: &Ctx, host: &HostName) -> BTreeSet<PathBuf> {
    let components = cx.observed.host(host).into_iter().flat_map(|seen| seen.components.running());
    let named = components.filter(|c| CONTROL_PLANE.contains(&c.program));
    let is_input = |flag: &&String| !OUTPUTS.contains(&flag.replace('_', "-").as_str());
    let paths = named.flat_map(|c| c.flags.keys().filter(is_input).filter_map(|flag| c.file(flag)));
    paths.filter(|path| path.is_absolute() && !is_own(&cx.layout(host).kube, path)).collect()
}

/// The first master that has all shared files, with their states.
async fn find_source(cx: &Ctx) -> Result<Option<(HostName, Vec<FileState>)>> {
    for master in cx.answering() {
        let files = cx.on(&master.name).stat_all(shared(&cx.layout(master).kube)).await?;
        if files.iter().all(|file| file.kind == FileKind::File) {
            return Ok(Some((master.name.clone(), files)));
        }
    }
    Ok(None)
}

impl StepOn<Node> for Files {
    const ABOUT: &'static About = &ABOUT;
    type State = JoinFiles;

    async fn read(&self, cx: &Ctx, node: &Node) -> Result<JoinFiles> {
        let host = &node.name;
        let kube = &cx.layout(node).kube;
        if has_joined(cx, node).await? {
            return Ok(JoinFiles::Joined);
        }
        let Some((from, mut theirs)) = find_source(cx).await? else {
            return Ok(JoinFiles::Blocked(Finding::block(
                None,
                tr!("no master that answers has all of {files}", files = join(SHARED)),
                tr!(
                    "without them, kubeadm would create another CA, and the new master could not join ({pki})",
                    pki = kube.pki.display()
                ),
                trs!("restore the missing files on one master, then run again"),
            )));
        };
        let named = cx.on(&from).stat_all(named_by_flags(cx, &from).into_iter().collect()).await?;
        theirs.extend(named.into_iter().filter(|file| file.kind == FileKind::File));
        let mut paths = shared(kube);
        paths.extend(theirs[SHARED.len()..].iter().map(|file| file.path.clone()));
        let mine = cx.on(host).stat_all(paths).await?;
        let files: Vec<Pair> = theirs.into_iter().zip(mine).collect();
        let foreign = files
            .iter()
            .take(SHARED.len())
            .find(|(theirs, mine)| mine.kind != FileKind::Absent && mine.sha256 != theirs.sha256);
        if let Some((_, foreign)) = foreign {
            return Ok(JoinFiles::Blocked(Finding::block(
                Some(host),
                tr!("{path} belongs to another cluster", path = foreign.path.display()),
                trs!("kubeadm keeps files that exist, and the new master could not join with them"),
                trs!("if the host is not in use, run `kubeadm reset` there, then run again"),
            )));
        }
        let missing = absent(cx, host, CONTROL_PLANE.map(|program| manifest(kube, program)).into()).await?;
        Ok(JoinFiles::Files(Compared { from, files, missing }))
    }

    fn probe(&self, _: &Ctx, _: &Node, seen: &JoinFiles) -> Probe {
        let Compared { from, files, missing } = match seen {
            JoinFiles::Joined => return Probe::Done(trs!("a member of etcd, so its files stay").into()),
            JoinFiles::Blocked(finding) => return Probe::Blocked(vec![finding.clone()]),
            JoinFiles::Files(compared) => compared,
        };
        let differ = files.iter().filter(|(theirs, mine)| theirs.sha256 != mine.sha256).count();
        match (differ, missing.as_slice()) {
            (0, []) => {
                Probe::Done(tr!("{n} files match {host}, and the manifests are in place", n = files.len(), host = from))
            }
            (0, [first, ..]) => Probe::Todo(tr!("{path} is missing", path = first.display())),
            _ => Probe::Todo(tr!("{differ} of {all} shared files are missing or differ", differ, all = files.len())),
        }
    }

    async fn preview(&self, cx: &Ctx, node: &Node, seen: JoinFiles, plan: &mut Plan) -> Result<()> {
        let JoinFiles::Files(Compared { from, mut files, .. }) = seen else { return Ok(()) };
        let host = &node.name;
        files.retain(|(theirs, mine)| theirs.sha256 != mine.sha256);
        // Each directory of the new master gets mode and owner of its counterpart.
        let parents: BTreeMap<_, _> =
            files.iter().filter_map(|(theirs, mine)| mine.path.parent().zip(theirs.path.parent())).collect();
        let dirs = absent(cx, host, parents.keys().map(PathBuf::from).collect()).await?;
        let models = cx.on(&from).stat_all(dirs.iter().map(|dir| parents[dir.as_path()].to_owned()).collect()).await?;
        for (path, model) in dirs.iter().zip(models) {
            plan.run(host, Do::MakeDir { path: path.clone(), mode: model.mode, owner: model.owner() });
        }
        let copies = files
            .iter()
            .map(|(theirs, mine)| CopyFile { secret: true, ..cx.copy_as(&ABOUT, &from, theirs, host, &mine.path) });
        let copies: Vec<_> = copies.collect();
        if !copies.is_empty() {
            plan.add(CopyFiles {
                title: tr!("{n} shared files from {host}", n = copies.len(), host = from),
                files: copies,
            });
        }
        let phases = [JoinPhase::Certificates, JoinPhase::Kubeconfigs, JoinPhase::Manifests];
        kubeadm_join(cx, node, &phases, plan).await?;

        let paths = absent(cx, host, created(&cx.layout(node).kube)).await?;
        if !paths.is_empty() {
            plan.undo_run(host, Do::RemoveFiles { paths });
        }
        for (_, mine) in &files {
            plan.undo_run(host, cx.restore(&ABOUT, &mine.path));
        }
        for path in dirs.into_iter().rev() {
            plan.undo_run(host, Do::RemoveEmptyDir { path });
        }
        undo_join(cx, node, plan);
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
            ("/etc/kubernetes/pki/etcd/encryption.yaml", false),
            ("/etc/kubernetes/audit/policy.yaml", false),
            ("/etc/kubernetes/encryption.yaml", false),
        ] {
            assert_eq!(is_own(&kube, Path::new(path)), own, "{path}");
        }
    }
}

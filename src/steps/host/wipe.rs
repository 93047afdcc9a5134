//! Deletes the keys and the etcd data that banister has kept on a removed host. It runs after the remaining cluster is verified.

use super::keys::{self, KeyFile};
use crate::{
    inspect::{
        authorities::Authorities,
        read_running,
        transition::{ClusterCa, Vault, Vaults},
    },
    remote::Program,
    steps::{etcd::remove::is_ours, prelude::*},
};

pub const ABOUT: About = About::new("master.wipe", Risk::Disruptive, EtcdNeed::NotNeeded);

pub struct Wipe;

pub enum Leftovers {
    /// The host serves something else by now, so its rollback copies may be needed.
    Reused,
    Found {
        dirs: Vec<PathBuf>,
        has_vault: bool,
    },
}

/// Whether a host runs a part of any cluster, or could start one.
async fn is_in_use(cx: &Ctx, node: &Node) -> Result<bool> {
    let host = cx.on(&node.name);
    let layout = cx.layout(node);
    let kube = &layout.kube;
    let (running, data, ca) = tokio::try_join!(
        read_running(&cx.remote, &node.name),
        host.etcd_data(&layout.etcd),
        host.stat_any_mode(vec![kube.ca_file.clone()])
    )?;
    let is_node = |program| [Program::Etcd, Program::Apiserver, Program::Kubelet].contains(&program);
    // A removal moves the CA only together with these directories.
    let is_moved =
        !cx.cluster.is_etcd_host(node) && [&kube.dir, &kube.pki].iter().any(|dir| kube.ca_file.starts_with(dir));
    Ok(running.iter().any(|component| is_node(component.program))
        || (data.is_some() && cx.cluster.has_etcd(node))
        || (is_moved && ca.iter().any(|file| file.kind == FileKind::File)))
}

/// Blocks if the rollback copies have the key of a CA that no remaining host has.
async fn check_ca_keys(cx: &Ctx, node: &Node) -> Result<Vec<Finding>> {
    let staying = cx.staying_hosts().filter_map(|node| Some((node, cx.observed.host(&node.name)?)));
    let authorities = Authorities::on_hosts(&cx.cluster, staying);
    let mut cas = ClusterCa::all(&cx.cluster, &cx.observed);
    cas.retain(|ca| authorities.issuers_of(&ca.cert, &cx.source().name).iter().all(|one| one.signer.is_none()));
    if cas.is_empty() {
        return Ok(Vec::new());
    }
    let dirs = cx.rollback_dirs(&node.name).await?.into_iter().map(|dir| dir.path).collect();
    let mut files = KeyFile::find(cx, &node.name, dirs).await?;
    files.retain(|file| cas.iter().any(|ca| file.has_key_of(&ca.cert)));
    let places: Vec<_> = files.iter().map(|file| file.path.display().to_string()).collect();
    let blocker = Finding::block(
        Some(&node.name),
        tr!("its rollback copies contain a CA key that no remaining host has: {names}", names = some_of(&places)),
        trs!("removing this master deletes the key, which may be the only copy"),
        trs!(
            "copy the key next to its CA certificate on a remaining master, or move these files to a safe place; then run again"
        ),
    );
    Ok(Vec::from_iter((!places.is_empty()).then_some(blocker)))
}

/// Blocks if a rotation is in progress that could not continue without the keys on this host.
async fn check_rotation(cx: &Ctx, node: &Node) -> Result<Option<Finding>> {
    let record = cx.observed.transitions();
    let Some(rotation) = record.open_rotation() else { return Ok(None) };
    let own = Vaults::read(&cx.remote, [node]).await?.merged();
    let others = Vaults::read(&cx.remote, cx.vault_hosts()).await?.merged();
    let is_needed = |key: &String| rotation.key_pairs().any(|pair| pair.contains(key));
    let is_only_copy = (&own.signing_fingerprints() - &others.signing_fingerprints()).iter().any(is_needed);
    Ok(is_only_copy.then(|| {
        Finding::block(
            Some(&node.name),
            trs!("only this host has a key of the CA rotation that is in progress"),
            trs!("removing this master deletes the key, which may be the only copy"),
            tr!(
                "finish the rotation with `banister ca rotate {cluster}`, or roll it back; then run again",
                cluster = cx.cluster.argument()
            ),
        )
    }))
}

/// The files with keys of the cluster that are not banister's to delete, such as a kubeconfig in a home directory.
async fn remaining_keys(cx: &Ctx, node: &Node) -> Result<Vec<PathBuf>> {
    let mut roots = keys::component_dirs(cx, node);
    roots.extend(cx.on(&node.name).homes().await?.iter().map(|home| home.join(".kube")));
    keys::of_cluster(cx, &node.name, roots).await
}

impl StepOn<Node> for Wipe {
    const ABOUT: &'static About = &ABOUT;
    type State = Leftovers;

    async fn read(&self, cx: &Ctx, node: &Node) -> Result<Leftovers> {
        let is_in_use = is_in_use(cx, node).await?;
        if is_in_use && !is_ours(cx, node).await? {
            return Ok(Leftovers::Reused);
        }
        let mut dirs: Vec<_> = cx.rollback_dirs(&node.name).await?.into_iter().map(|dir| dir.path).collect();
        // An earlier step is going to move its files there.
        if is_in_use && !dirs.contains(&cx.backup_dir()) {
            dirs.push(cx.backup_dir());
        }
        dirs.sort();
        let has_vault = cx.on(&node.name).stat(Vault::PATH.as_ref()).await?.kind != FileKind::Absent;
        Ok(Leftovers::Found { dirs, has_vault })
    }

    fn probe(&self, _: &Ctx, node: &Node, leftovers: &Leftovers) -> Probe {
        match leftovers {
            Leftovers::Reused => Probe::Done(tr!("the host is in use again, so nothing on it is deleted")),
            Leftovers::Found { dirs, has_vault: false } if dirs.is_empty() => {
                Probe::Done(tr!("no rollback copies are left on {host}", host = node.name))
            }
            Leftovers::Found { .. } => Probe::Todo(tr!("its rollback copies contain keys and etcd data")),
        }
    }

    fn starts_question(&self, _: &Ctx) -> bool {
        true
    }

    async fn blockers_at_start(&self, cx: &Ctx, node: &Node) -> Result<Vec<Finding>> {
        let mut findings = check_ca_keys(cx, node).await?;
        findings.extend(check_rotation(cx, node).await?);
        Ok(findings)
    }

    async fn safety_check(&self, cx: &Ctx, node: &Node) -> Result<Vec<Finding>> {
        self.blockers_at_start(cx, node).await
    }

    async fn preview(&self, _: &Ctx, node: &Node, leftovers: Leftovers, plan: &mut Plan) -> Result<()> {
        let Leftovers::Found { dirs, has_vault } = leftovers else { return Ok(()) };
        plan.view.word = Some(node.name.to_string());
        if has_vault {
            plan.run(&node.name, Do::RemoveFiles { paths: vec![Vault::PATH.into()] });
        }
        for path in dirs {
            plan.run(&node.name, Do::RemoveTree { path });
        }
        Ok(())
    }

    async fn remarks_after_change(&self, cx: &Ctx, node: &Node) -> Result<Vec<Remark>> {
        let places: Vec<_> = remaining_keys(cx, node).await?.iter().map(|path| path.display().to_string()).collect();
        let advice = tr!(
            "delete these files on {host} yourself, because they contain credentials for the cluster: {names}",
            host = node.name,
            names = some_of(&places)
        );
        Ok(Vec::from_iter((!places.is_empty()).then_some(Remark::Task(advice))))
    }
}

//! Checks that the components that a restore starts have their certificates, keys and kubeconfigs.

use std::{collections::BTreeSet, path::PathBuf};

use super::{Recovery, Survivor, texts::finding};
use crate::{
    cluster::HostName,
    inspect::{CONTROL_PLANE, Code, Component, Components, Finding, POD_PROGRAMS, Runs, Severity},
    lang::listed,
    remote::{
        Reader, RemoteError,
        script::{processes::Program, stat::FileKind},
    },
};

/// Flags whose files a component cannot start without.
const FILE_FLAGS: [&str; 19] = [
    "cert-file",
    "key-file",
    "trusted-ca-file",
    "peer-cert-file",
    "peer-key-file",
    "peer-trusted-ca-file",
    "tls-cert-file",
    "tls-private-key-file",
    "client-ca-file",
    "etcd-cafile",
    "etcd-certfile",
    "etcd-keyfile",
    "service-account-key-file",
    "service-account-signing-key-file",
    "kubelet-client-certificate",
    "kubelet-client-key",
    "proxy-client-cert-file",
    "proxy-client-key-file",
    "kubeconfig",
];

async fn missing_files(
    remote: &Reader,
    host: &HostName,
    components: &[&Component],
) -> Result<Vec<PathBuf>, RemoteError> {
    let paths: BTreeSet<_> =
        components.iter().flat_map(|one| FILE_FLAGS.map(|flag| one.file(flag))).flatten().collect();
    absent(remote, host, paths).await
}

/// The files that a stopped kubelet lacks, if the apiserver is one of its static pods.
async fn missing_for_kubelet(
    remote: &Reader,
    host: &HostName,
    components: &Components,
) -> Result<Vec<PathBuf>, RemoteError> {
    let has_pod = components.get(Program::Apiserver).is_some_and(|one| matches!(one.runs, Runs::StaticPod(_)));
    let kubelet = components.get(Program::Kubelet).filter(|kubelet| has_pod && !kubelet.is_running());
    let [config, kubeconfig, bootstrap] =
        ["config", "kubeconfig", "bootstrap-kubeconfig"].map(|flag| kubelet?.file(flag));
    let mut missing =
        absent(remote, host, config.iter().chain(&kubeconfig).chain(&bootstrap).cloned().collect()).await?;
    // kubelet creates its kubeconfig from the bootstrap one, which is usually deleted afterwards.
    let can_bootstrap = bootstrap.is_some_and(|path| !missing.contains(&path));
    missing.retain(|path| config.as_ref() == Some(path) || (kubeconfig.as_ref() == Some(path) && !can_bootstrap));
    Ok(missing)
}

async fn absent(remote: &Reader, host: &HostName, paths: BTreeSet<PathBuf>) -> Result<Vec<PathBuf>, RemoteError> {
    if paths.is_empty() {
        return Ok(Vec::new());
    }
    let files = remote.on(host).stat_any_mode(paths.into_iter().collect()).await?;
    Ok(files.into_iter().filter(|file| file.kind == FileKind::Absent).map(|file| file.path).collect())
}

/// Whether an `apply` has stopped after installing the control plane of a host, but before issuing its certificate or
/// configuring its kubelet.
/// Such a control plane does not run, and starting etcd does not start it, so a restore can leave it alone.
pub(super) async fn is_half_installed(
    remote: &Reader,
    host: &HostName,
    etcd: &Component,
    components: &Components,
) -> Result<bool, RemoteError> {
    let is_active = CONTROL_PLANE.into_iter().chain([Program::Kubelet]).any(|program| components.runs(program));
    if is_active || matches!(etcd.runs, Runs::StaticPod(_)) {
        return Ok(false);
    }
    Ok(!missing_files(remote, host, components.get(Program::Apiserver).as_slice()).await?.is_empty()
        || !missing_for_kubelet(remote, host, components).await?.is_empty())
}

/// Blocks if the restore would start something that cannot start, and warns about a master that only gets etcd back.
pub(super) async fn check(
    remote: &Reader,
    recovery: &Recovery,
    one: &Survivor,
) -> Result<Option<Finding>, RemoteError> {
    let host = one.host();
    let block = |what, fix: &str| Some(Finding::block(Some(host), what, trs!("The restore would stop halfway."), fix));
    if recovery.has_kubernetes() && !one.has_apiserver() {
        let what = tr!("the control plane of {host} is not completely installed", host);
        if one == recovery.first() {
            let fix = if recovery.survivors.iter().any(Survivor::has_apiserver) {
                trs!("Use --snapshot to choose a source on a fully installed master, or a file on this machine.")
            } else {
                trs!(
                    "Start a fully installed master. If none is left, power off this host, list an empty host in \
                     the cluster file, and restore a backup there."
                )
            };
            return Ok(block(what, fix));
        }
        let why = trs!("The restore will not start an apiserver on this master.");
        let fix = trs!("After the restore, run `banister apply` to finish adding or removing it.");
        return Ok(Some(finding(Code::MasterUnfinished, Severity::Warn, what, why, fix)));
    }
    let started: Vec<_> = POD_PROGRAMS.into_iter().filter_map(|program| one.components.get(program)).collect();
    let mut missing = missing_files(remote, host, &started).await?;
    missing.extend(missing_for_kubelet(remote, host, &one.components).await?);
    if missing.is_empty() {
        return Ok(None);
    }
    let files: Vec<_> = missing.iter().map(|path| path.display().to_string()).collect();
    Ok(block(
        tr!("the control plane cannot start without {files}", files = listed(&files)),
        trs!(
            "Run `banister check` to see how to get these files back, or power off this master to restore without it."
        ),
    ))
}

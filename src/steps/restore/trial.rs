//! The trial restore: `banister restore` runs it before anything stops, and `banister backup --verify` runs it alone.

use super::parts::{count_file, private_dir};
use crate::{
    actions::{
        restore::{CheckQuota, Measured, RaiseRevision, SendSnapshot},
        run::RunOp,
    },
    backups::Blob,
    inspect::{FlagSource, Manifests, restore::LocalSnapshot},
    remote::{
        Look, Put,
        op::{FirstMember, Owner, RestoreOp, staged},
        script::{node_setup::is_image, processes::Program},
    },
    steps::prelude::*,
};

/// [`RestoreOp::CopyTools`] needs one of these programs, unless etcd runs.
const TOOL_SOURCES: [&str; 5] = ["crictl", "ctr", "docker", "podman", "/usr/local/bin/etcd"];

/// Restores a snapshot on its host to the [`staged`] directory below `data`, and starts a temporary etcd on the result.
pub struct Trial {
    pub host: HostName,
    pub bin: PathBuf,
    pub snapshot: PathBuf,
    /// Size of the snapshot, in bytes.
    pub size: u64,
    pub data: PathBuf,
    pub member: FirstMember,
    pub quota: Option<u64>,
    pub clears_corrupt: bool,
}

impl Trial {
    pub fn add_to(self, cx: &Ctx, plan: &mut Plan) {
        let Self { host, bin, snapshot, size, data, member, quota, clears_corrupt } = self;
        let file = staged(&data).join("new/member/snap/db");
        let raise = RaiseRevision { host: host.clone(), data: data.clone(), revision: member.revision };
        let test = RestoreOp::TestStaged {
            bin: bin.clone(),
            data: data.clone(),
            member: member.clone(),
            count: count_file(cx),
        };
        let settings = FlagSource::of_etcd(&cx.layout(&host).etcd).path().to_owned();
        let check = quota.map(|quota| CheckQuota { host: host.clone(), data: data.clone(), quota, settings });
        let stage = RestoreOp::Stage { bin, snapshot, data, member, count: count_file(cx), quota, clears_corrupt };
        plan.add(Measured { action: RunOp { host: host.clone(), op: stage.into() }, file, total: size });
        if let Some(check) = check {
            plan.add(check);
        }
        plan.add(raise);
        plan.run(&host, test);
        plan.view.expected += Duration::from_secs(size / (30 << 20));
    }

    /// The number of keys that the temporary etcd has served. `None` until the trial of this run has passed.
    pub async fn counted_keys(cx: &Ctx, host: &HostName) -> Result<Option<u64>> {
        Ok(cx.on(host).lossy_text(&count_file(cx)).await?.and_then(|text| text.trim().parse().ok()))
    }
}

/// Returns the directory with etcd's binaries. Those of a static pod are copied, because they are needed while it is stopped.
pub async fn add_tools(cx: &Ctx, host: &HostName, etcd_pid: Option<u32>, plan: &mut Plan) -> Result<PathBuf> {
    let layout = cx.layout(host);
    if !layout.etcd.is_pod() {
        return Ok(layout.etcd.bin.clone());
    }
    let manifests = Manifests::read_with_parked(&cx.remote, host, &layout.kube.manifests).await?;
    let Some(image) = manifests.pod(Program::Etcd).map(|pod| pod.image.clone()).filter(|image| is_image(image)) else {
        return fail(tr!(
            "{host}: {path} does not specify an image; restore that file",
            host,
            path = layout.etcd.config.display()
        ));
    };
    let bin = cx.backup_dir().join("bin");
    plan.run(host, RestoreOp::CopyTools { image, pid: etcd_pid, bin: bin.clone() });
    Ok(bin)
}

/// Blocks if a host has no way to get the binaries of a static pod that is down.
pub async fn check_tools(cx: &Ctx, host: &HostName) -> Result<Option<Finding>> {
    let is_running = cx.observed.host(host).is_some_and(|seen| seen.components.runs(Program::Etcd));
    if is_running || !cx.layout(host).etcd.is_pod() {
        return Ok(None);
    }
    let programs = TOOL_SOURCES.map(String::from).into();
    let facts =
        cx.on(host).prepared_facts(&Look::Facts { ports: Vec::new(), space: Vec::new(), programs }, None).await?;
    Ok(facts.programs.is_empty().then(|| {
        Finding::block(
            Some(host),
            trs!("it has no client for its container runtime"),
            trs!("etcd is down, so banister has to copy etcd's binaries from its image."),
            trs!("Install crictl (the package cri-tools) on this host, then run again."),
        )
    }))
}

/// Sends a snapshot from this machine to `path` in the run's directory on a host.
pub fn add_upload(cx: &Ctx, file: &LocalSnapshot, blob: Blob, to: &HostName, path: &Path, plan: &mut Plan) {
    let op =
        Put::ReceiveFile { path: path.into(), mode: 0o600, owner: Owner::root(), sha256: blob.sha256, backup: None };
    plan.run(to, private_dir(cx.backup_dir()));
    plan.add(SendSnapshot { file: file.clone(), size: blob.size, to: to.clone(), op: op.into() });
}

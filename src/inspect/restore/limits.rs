//! What would stop a restore halfway. It is found before anything stops.

use futures::future::join_all;

use super::{
    Place, Recovery, Survivor,
    texts::{finding, unread},
};
use crate::{
    cluster::{Cluster, Node, Role},
    formats::flags,
    inspect::{
        Checked, Code, Finding, Manifests, Observed, POD_PROGRAMS, Severity, WrongStorage,
        ports::{PortState, unknown_power},
    },
    lang,
    remote::{Reader, RemoteError, Target, etcd::Version, script::processes::Program},
};

/// Bytes for etcd's write-ahead log, or for its programs.
const RESERVE: u64 = 192 << 20;

/// The findings of the preflight check that matter. Most of the others follow from the outage.
pub fn of_preflight(checked: &Checked) -> Vec<Finding> {
    let of_master =
        |finding: &&Finding| checked.cluster.masters.all().any(|node| Some(&node.name) == finding.host.as_ref());
    let blocks = [Code::HostKey, Code::HostLogin, Code::HostUnreadable, Code::HostNotRoot, Code::EtcdForceNewCluster];
    let all = checked.observed.findings.iter().flat_map(Finding::with_causes);
    // This is only a warning if the member still works.
    let has_moved = |finding: &Finding| finding.code == Code::HostAddressChanged && finding.severity == Severity::Block;
    let kept = all.filter(of_master).filter(|finding| blocks.contains(&finding.code) || has_moved(finding));
    let blockers = kept.map(|finding| Finding { severity: Severity::Block, causes: Vec::new(), ..finding.clone() });
    let clocks = checked.observed.findings.iter().filter(|finding| Code::CLOCKS.contains(&finding.code));
    blockers.chain(clocks.map(|finding| Finding { severity: Severity::Warn, ..finding.clone() })).collect()
}

pub(super) async fn check(
    checked: &Checked,
    remote: &Reader,
    recovery: &Recovery,
) -> Result<Vec<Finding>, RemoteError> {
    let hosts = join_all(recovery.survivors.iter().map(|one| check_host(checked, remote, recovery, one)));
    let (hosts, mut findings, returned) =
        tokio::join!(hosts, check_lost(&checked.cluster, remote, recovery), check_returned(checked, remote, recovery));
    findings.extend(returned);
    findings.extend(checked.cluster.masters.remove.iter().filter_map(|node| check_apiserver(checked, node)));
    for found in hosts {
        findings.extend(found?);
    }
    Ok(findings)
}

/// Blocks if etcd does not use the directories that a restore would replace. This comes before the search for sources,
/// which would mistake a stale directory for the current data.
pub(super) async fn check_storage(cluster: &Cluster, remote: &Reader, survivors: &[Survivor]) -> Result<(), Finding> {
    let checks = survivors.iter().map(|one| async move {
        let layout = &cluster.layout(one.host()).etcd;
        let found = WrongStorage::read(remote, one.host(), layout).await.map_err(|error| unread(&error))?;
        let Some(wrong) = found else { return Ok(()) };
        let why = trs!("The restore would stop the API, and etcd would not start on the restored data.");
        let blocker = Finding::block(Some(one.host()), wrong.what(layout), why, wrong.fix(layout));
        Err(Finding { code: Code::EtcdDataElsewhere, ..blocker })
    });
    join_all(checks).await.into_iter().collect()
}

/// A restore stops only masters that have etcd. An apiserver that uses only its own host cannot reach the restored data.
fn check_apiserver(checked: &Checked, node: &Node) -> Option<Finding> {
    let apiserver =
        checked.observed.host(&node.name)?.components.get(Program::Apiserver).filter(|one| one.is_running())?;
    let is_own =
        |url: &str| flags::urls(url).iter().any(|url| url.address.is_loopback() || url.address == node.address);
    let finding = finding(
        Code::RestoreNotOff,
        Severity::Block,
        tr!("{host}: {name} is still running", host = node.name, name = Program::Apiserver.name()),
        trs!("banister cannot stop it, so it would keep serving its old data alongside the restored cluster."),
        trs!("This master has no etcd. Stop its apiserver, then run again."),
    );
    (!apiserver.flag("etcd-servers")?.split(',').all(is_own)).then_some(finding)
}

/// Blocks for each lost host on which a port of a master is open, or cannot be tested.
pub async fn check_lost(cluster: &Cluster, remote: &Reader, recovery: &Recovery) -> Vec<Finding> {
    check_off(cluster, remote, recovery.first().host(), &recovery.lost).await
}

/// Reports the masters that an earlier restore has left out and the cluster file omits, if they run again. Another cluster
/// may have taken over such an address, so it blocks only if the kubelets still use it.
async fn check_returned(checked: &Checked, remote: &Reader, recovery: &Recovery) -> Vec<Finding> {
    let cluster = &super::masters::with_lost(checked, recovery);
    let omitted = cluster.masters.remove.iter().filter(|node| {
        recovery.chosen.is_some()
            && !checked.cluster.masters.remove.contains(node)
            && recovery.lost.iter().all(|lost| lost.address != Some(node.address))
    });
    let checks = omitted.map(|node| async move {
        let peer = Target { address: node.address, port: cluster.ports.etcd_peer };
        let state = PortState::test(remote, recovery.first().host(), peer).await;
        (state == PortState::Open).then(|| {
            finding(
                Code::RestoreNotOff,
                if recovery.endpoint_on.contains(&node.name) { Severity::Block } else { Severity::Warn },
                tr!(
                    "etcd is running at {address}, the address of a master that was lost earlier",
                    address = node.address
                ),
                trs!("banister cannot stop it, so it would keep serving its old data alongside the restored cluster."),
                trs!("If this is the old master, list it in the cluster file or power it off. Then run again."),
            )
        })
    });
    join_all(checks).await.into_iter().flatten().collect()
}

/// [`check_lost`], as the host `via` sees them.
pub async fn check_off(
    cluster: &Cluster,
    remote: &Reader,
    via: &crate::cluster::HostName,
    lost: &[super::Lost],
) -> Vec<Finding> {
    let checks = lost.iter().map(|lost| async move {
        let address = lost.address?;
        let ports = [cluster.ports.etcd_peer, cluster.ports.api];
        let states = join_all(ports.map(|port| PortState::test(remote, via, Target { address, port }))).await;
        let Some((port, _)) = ports.iter().zip(&states).find(|(_, state)| **state == PortState::Open) else {
            return states.iter().find_map(|state| match state {
                PortState::Unknown(why) => {
                    Some(Finding { code: Code::RestoreNotOff, ..unknown_power(&lost.name, via, why) })
                }
                PortState::Open | PortState::Closed => None,
            });
        };
        Some(finding(
            Code::RestoreNotOff,
            Severity::Block,
            tr!("{host} is not powered off: port {port} of {address} is open", host = lost.name, port, address),
            trs!("banister cannot stop it, so it would keep serving its old data alongside the restored cluster."),
            trs!("List it in the cluster file and fix its SSH access, or power it off. Then run again."),
        ))
    });
    join_all(checks).await.into_iter().flatten().collect()
}

async fn check_host(
    checked: &Checked,
    remote: &Reader,
    recovery: &Recovery,
    one: &Survivor,
) -> Result<Vec<Finding>, RemoteError> {
    let host = one.host();
    let layout = checked.cluster.layout(host);
    let mut findings = check_space(&checked.cluster, remote, recovery, one).await?;
    findings.extend(super::startable::check(remote, recovery, one).await?);
    let mut block = |what: String, fix: &str| {
        findings.push(Finding::block(Some(host), what, trs!("The restore would stop halfway."), fix));
    };
    let manifests = Manifests::read(remote, host, &layout.kube.manifests).await?;
    for program in POD_PROGRAMS {
        let name = program.name();
        if one.components.get(program).is_some_and(|component| !component.is_managed()) {
            block(
                tr!("{name} is neither a unit nor a static pod", name),
                trs!("Restore this cluster with its installer."),
            );
        }
        if manifests.defining(program).count() > 1 {
            block(
                tr!("several manifests define {name}", name),
                trs!("Move the copies to another directory, then run again."),
            );
        }
    }
    if layout
        .etcd
        .wal
        .as_ref()
        .is_some_and(|wal| wal.starts_with(layout.etcd.data.join("member")) || layout.etcd.data.starts_with(wal))
    {
        block(
            tr!("its --wal-dir overlaps with its data directory"),
            trs!("Stop etcd, move that directory to member/wal in its data directory, and remove the flag."),
        );
    }
    let seen = checked.observed.host(host);
    let in_use = seen
        .iter()
        .flat_map(|seen| seen.certificates.iter().chain(seen.etcd.iter().flat_map(|etcd| etcd.certs.values())));
    // The control plane starts without kubelet's serving certificate, and without the leftover credentials of a join.
    let unneeded = ["kubelet.crt", "bootstrap-kubelet.conf"];
    let mut needed = in_use.filter(|file| unneeded.iter().all(|name| !file.path.ends_with(name)));
    if let Some(file) = needed.find(|file| file.cert.as_ref().is_ok_and(|cert| !cert.valid_at(recovery.began))) {
        block(
            tr!("the certificate in {path} has expired or is not valid yet", path = file.path.display()),
            advice_for_expired(&checked.observed, one),
        );
    }
    let written = recovery.chosen.as_ref().and_then(|chosen| chosen.source.contents.as_ref().ok()?.version);
    findings.extend(check_version(&checked.observed, host, written));
    Ok(findings)
}

/// A repair renews only the certificates of existing masters.
fn advice_for_expired(observed: &Observed, one: &Survivor) -> &'static str {
    let has_returned = observed.last_restore.as_ref().is_some_and(|last| last.record.lost.contains(&one.node.address));
    match one.checked_as {
        Role::Removed => trs!(
            "Delete its `remove: true` from the cluster file, because only masters that stay are renewed. Then run `banister repair`."
        ),
        Role::New if has_returned && one.stored.is_some() => trs!(
            "The last restore left this master out, so banister does not renew its certificates. Wipe it (on kubeadm, run `kubeadm reset` there), then add it again with `banister apply`."
        ),
        Role::New => trs!(
            "This master was not completely added, so banister does not renew its certificates. Power it off, and run `banister repair` without it. Afterwards, wipe it and add it again."
        ),
        _ => trs!("Run `banister repair`: it renews the certificates, and then restores etcd."),
    }
}

/// Blocks if the etcd of a host cannot use the data of the version that has `written` it.
pub fn check_version(
    observed: &Observed,
    host: &crate::cluster::HostName,
    written: Option<Version>,
) -> Option<Finding> {
    let Version(major, minor, _) = written?;
    let installed = Version::parse(observed.host(host)?.etcd.as_ref()?.version.as_ref()?)?;
    (!(minor..=minor.saturating_add(1)).contains(&installed.1)).then(|| {
        Finding::block(
            Some(host),
            tr!("the data is from etcd {major}.{minor}, but this host has {installed}", major, minor, installed),
            trs!("The restore would stop halfway."),
            trs!("Install that version of etcd, or choose another source with --snapshot."),
        )
    })
}

/// The old data stays on each master. The first one also needs the snapshot, and a copy of a data directory to make it from.
async fn check_space(
    cluster: &Cluster,
    remote: &Reader,
    recovery: &Recovery,
    one: &Survivor,
) -> Result<Vec<Finding>, RemoteError> {
    let Some(source) = recovery.chosen.as_ref().map(|chosen| &chosen.source) else { return Ok(Vec::new()) };
    let dirs = [&cluster.layout(one.host()).etcd.data, &cluster.backup_dir];
    let facts = remote.on(one.host()).facts(&[], dirs.map(Clone::clone).into()).await?;
    let for_data = source.size.saturating_add(RESERVE);
    let for_backup = match &source.place {
        _ if one != recovery.first() => 1 << 20,
        Place::Snapshot { host, .. } if host == one.host() => RESERVE,
        Place::Data { .. } => for_data.saturating_mul(2),
        _ => for_data,
    };
    let free = dirs.map(|dir| if facts.read_only.contains(dir) { Some(0) } else { facts.free.get(dir).copied() });
    let is_one_disk = free[0].zip(free[1]).is_some_and(|(one, other)| one.abs_diff(other) < 1 << 20);
    let needed =
        if is_one_disk { [for_data.saturating_add(for_backup.min(for_data)), 0] } else { [for_data, for_backup] };
    let check = |at: usize| {
        let free = free[at].filter(|free| *free < needed[at])?;
        let what = tr!(
            "{dir} has {free} free, but the restore needs {needed}",
            dir = dirs[at].display(),
            free = lang::bytes(free),
            needed = lang::bytes(needed[at])
        );
        let why = trs!("The old data is kept alongside the restored data.");
        let fix = trs!(
            "Free up space there, and make it writable. To store the snapshot on another disk, set \
             `layout.backup_dir`."
        );
        Some(Finding { code: Code::HostSpace, ..Finding::block(Some(one.host()), what, why, fix) })
    };
    Ok((0..dirs.len()).filter_map(check).collect())
}

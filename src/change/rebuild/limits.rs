//! What would keep a rebuilt master from serving its cluster. It is found before the first change.

use std::{collections::BTreeSet, net::IpAddr, time::Duration};

use super::model::{NewMaster, blocker};
use crate::{
    backups::{Backup, Kind},
    cluster::{KubeLayout, Node},
    formats::kubeconfig::Kubeconfig,
    inspect::{ApiOfNode, Checked, Code, Finding, Severity, kubelet::host_in, restore::check_off},
    lang::{bytes, listed},
    remote::{FileKind, HostReader, Reader, RemoteError, Target, etcd::Version, op::Runtime, timeout},
};

const KUBELET_PORT: u16 = 10250;
/// Bytes besides the snapshot and the restored database, for etcd's log and programs.
const RESERVE: u64 = 384 << 20;
/// Time for a host in the same network to accept a connection.
const ACCEPTS: Duration = Duration::from_millis(700);

struct Limits<'a> {
    checked: &'a Checked,
    remote: &'a Reader,
    backup: &'a Backup,
    master: &'a NewMaster,
    host: HostReader<'a>,
    found: Vec<Finding>,
}

pub(super) async fn check(
    checked: &Checked,
    remote: &Reader,
    backup: &Backup,
    master: &NewMaster,
) -> Result<Vec<Finding>, RemoteError> {
    let name = &master.node.name;
    let found = check_off(&checked.cluster, remote, name, &master.lost).await;
    let mut limits = Limits { checked, remote, backup, master, host: remote.on(name), found };
    limits.check_cas().await;
    limits.check_programs().await?;
    limits.check_runtime().await?;
    limits.check_host().await?;
    limits.check_endpoints().await?;
    let matters = |finding: &&Finding| {
        matches!(finding.code, Code::HostAddress | Code::HostProgramsMissing) && finding.host.as_ref() == Some(name)
    };
    limits.found.extend(checked.observed.findings.iter().flat_map(Finding::with_causes).filter(matters).cloned());
    Ok(limits.found)
}

impl Limits<'_> {
    fn lacks(&mut self, what: String) {
        let fix = tr!("Set up this host like {host}, then run again.", host = self.master.old.name);
        self.found.push(blocker(Some(&self.master.node.name), what, fix));
    }

    async fn check_cas(&mut self) {
        let Checked { cluster, observed, .. } = self.checked;
        let ca = &self.backup.summary.ca;
        let is_foreign = |worker: &&Node| {
            let files = observed.host(&worker.name).into_iter().flat_map(crate::inspect::HostSeen::all_certificates);
            let own: BTreeSet<_> =
                files.flat_map(crate::inspect::CertOnDisk::cas).map(|ca| ca.key_fingerprint.clone()).collect();
            !own.is_empty() && own.is_disjoint(ca)
        };
        if let Some(worker) = cluster.workers.iter().find(is_foreign) {
            let what = trs!("it trusts a different CA than the one in the backup");
            self.found.push(blocker(
                Some(&worker.name),
                what,
                trs!("Specify a backup of this cluster with --snapshot."),
            ));
        }
        let path = KubeLayout::default().pki.join("ca.crt");
        if self.host.need_cert(&path).await.is_ok_and(|own| !ca.contains(&own.key_fingerprint)) {
            let host = &self.master.node.name;
            let path = path.display();
            let fix = tr!(
                "check the address of {host}; if it is right and the host is not in use, move {path} away",
                host,
                path
            );
            self.found.push(blocker(None, tr!("{path} on {host} is the CA of another cluster", path, host), fix));
        }
    }

    async fn check_programs(&mut self) -> Result<(), RemoteError> {
        let old = &self.master.old;
        let programs = self.host.programs(&["kubelet"]).await?;
        let mine = programs.get("kubelet").map(|found| Version::parse(found.version.trim_start_matches("Kubernetes ")));
        match (mine, old.kubelet_version.as_deref().and_then(Version::parse)) {
            (None, _) => self.lacks(tr!("{program} is not installed", program = "kubelet")),
            (Some(Some(mine)), Some(theirs)) if (mine.0, mine.1) != (theirs.0, theirs.1) => {
                self.lacks(tr!(
                    "{program} is {mine}, but {theirs} on {host}",
                    program = "kubelet",
                    mine,
                    theirs,
                    host = old.name
                ));
            }
            _ => {}
        }
        for unit in old.balancers.iter().filter_map(|balancer| balancer.unit()) {
            if self.host.unit(unit).await?.load != "loaded" {
                self.lacks(tr!("{program} is not installed", program = unit));
            }
        }
        let needed = old.entries.iter().filter(|entry| entry.kind == Kind::Needed).map(|entry| entry.path.clone());
        let states = self.host.stat_small(needed.collect(), Vec::new()).await?;
        for state in states.values().filter(|state| state.kind == FileKind::Absent) {
            self.lacks(tr!(
                "{path} is needed, but neither the host nor the backup has it",
                path = state.path.display()
            ));
        }
        Ok(())
    }

    async fn check_runtime(&mut self) -> Result<(), RemoteError> {
        let kubelet = &self.master.kubelet;
        let runtime = kubelet.runtime.socket();
        let setup = self.host.node_setup(&kubelet.runtime, &[]).await?;
        if let Some(why) = &setup.runtime_error {
            self.lacks(tr!("{runtime} does not respond: {why}", runtime, why));
        }
        if kubelet.runtime != Runtime::Dockershim && !setup.has("crictl") {
            self.lacks(tr!("{program} is not installed", program = "crictl"));
        }
        if !setup.has_unit() {
            self.lacks(tr!("kubelet.service is missing, or lacks 10-kubeadm.conf"));
        }
        if setup.has_swap() && !kubelet.allows_swap {
            self.lacks(tr!("swap is on, which prevents kubelet from starting"));
        }
        if setup.refuses_cgroups() && !kubelet.allows_cgroup_v1 {
            self.lacks(tr!("kubelet refuses cgroup v1: boot with systemd.unified_cgroup_hierarchy=1"));
        }
        if let Some(own) = setup.driver.filter(|own| *own != kubelet.driver) {
            self.lacks(tr!(
                "{runtime} uses the cgroup driver {own}, but kubelet needs {driver}",
                runtime,
                own,
                driver = kubelet.driver
            ));
        }
        Ok(())
    }

    async fn check_host(&mut self) -> Result<(), RemoteError> {
        let cluster = &self.checked.cluster;
        let host = Some(&self.master.node.name);
        let ports = [cluster.ports.etcd_client, cluster.ports.etcd_peer, cluster.ports.api, KUBELET_PORT];
        let facts = self.host.facts(&ports, vec![cluster.layout(&self.master.node).etcd.data.clone()]).await?;
        // haproxy can have the API's port on the virtual IP.
        for (port, who) in facts.listeners.iter().filter(|(_, who)| who != "haproxy") {
            let fix = trs!("Find the process with `ss -ltnp`. Stop it, or move it to another port.");
            self.found.push(blocker(host, tr!("port {port} is in use by {who}", port, who), fix));
        }
        let needed = self.backup.database.size.saturating_mul(2).saturating_add(RESERVE);
        for (dir, free) in facts.free.iter().filter(|(_, free)| **free < needed) {
            let what = tr!(
                "{dir} has {free} free, but the restore needs {needed}",
                dir = dir.display(),
                free = bytes(*free),
                needed = bytes(needed)
            );
            self.found.push(blocker(host, what, trs!("Fix this, then run again.")));
        }
        Ok(())
    }

    /// The endpoint as each worker resolves it, and as the new master will.
    async fn check_endpoints(&mut self) -> Result<(), RemoteError> {
        let Checked { cluster, observed, .. } = self.checked;
        let of_worker = |node: &Node| observed.host(&node.name)?.api.clone().filter(|api| !api.is_on(node.address));
        let mut all: BTreeSet<_> = cluster.workers.iter().filter_map(of_worker).collect();
        for file in self
            .master
            .files
            .iter()
            .filter(|file| file.path.ends_with("admin.conf") || file.path.ends_with("kubelet.conf"))
        {
            let Some(url) = Kubeconfig::parse(file.content.expose()).unwrap_or_default().server().map(str::to_owned)
            else {
                continue;
            };
            let addresses = match host_in(&url).parse() {
                Ok(address) => vec![address],
                Err(_) => self.host.resolve(&host_in(&url)).await?,
            };
            all.insert(ApiOfNode { url, addresses });
        }
        for api in all.iter().filter(|api| !api.is_on(self.master.node.address)) {
            let finding = self.check_endpoint(api).await?;
            self.found.extend(finding);
        }
        Ok(())
    }

    async fn check_endpoint(&self, api: &ApiOfNode) -> Result<Option<Finding>, RemoteError> {
        let NewMaster { node, old, lost, .. } = self.master;
        let url = &api.url;
        if self.host.addresses().await?.iter().any(|own| api.addresses.contains(&own.address)) {
            return Ok(None);
        }
        if let Some(&address) = api.addresses.iter().find(|address| old.virtual_ips.contains(address)) {
            let dial = timeout(ACCEPTS, self.remote.dial(&node.name, Target { address, port: api.port() })).await;
            let what = tr!("another host still serves the virtual IP {address}", address);
            let fix = trs!("List it in the cluster file and fix its SSH access, or power it off. Then run again.");
            return Ok(matches!(dial, Ok(Ok(_))).then(|| blocker(None, what, fix)));
        }
        let what = if api.addresses.is_empty() {
            tr!("the name in {target} does not resolve", target = url)
        } else {
            tr!(
                "the endpoint {url} points to {addresses}, not to {host}",
                url,
                addresses = listed(&api.addresses),
                host = node.name
            )
        };
        let fix = tr!(
            "Point its DNS name or load balancer to {address}, or assign the old address to {host}.",
            address = node.address,
            host = node.name
        );
        // Any other address can be that of a load balancer, whose list banister cannot read.
        let is_lost = |address: &IpAddr| lost.iter().any(|lost| lost.address == Some(*address));
        let severity = if api.addresses.iter().all(is_lost) { Severity::Block } else { Severity::Warn };
        Ok(Some(Finding { code: Code::RestoreEndpoint, severity, ..blocker(None, what, fix) }))
    }
}

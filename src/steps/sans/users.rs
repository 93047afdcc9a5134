//! Finds the names by which the cluster itself reaches its apiservers. Clients outside of it cannot be seen.

use super::plan::{CERTS, apiserver};
use crate::{
    formats::kubeadm_config::value_of,
    inspect::{kubeadm::service_address, kubelet::host_in, transition::Survey},
    pki::{CertInfo, San},
    remote::{Program, clean},
    steps::prelude::*,
};

struct User {
    name: San,
    who: String,
}

pub(super) struct Users<'c> {
    cx: &'c Ctx,
    all: Vec<User>,
}

impl<'c> Users<'c> {
    pub fn find(cx: &'c Ctx, survey: &Survey) -> Self {
        let mut all = Vec::new();
        let mut add = |host: &str, who: String| all.push(User { name: San::of_host(host), who });
        for map in cx.observed.endpoints.all_maps() {
            if let Some(endpoint) = &map.endpoint {
                add(&endpoint.host, format!("ConfigMap {}", map.map.name));
            }
        }
        if let Some(endpoint) = &cx.cluster.endpoint {
            add(&endpoint.host, tr!("`endpoint` in the cluster file"));
        }
        for host in &survey.0 {
            let name = &host.node.name;
            let Some(seen) = cx.observed.host(name) else { continue };
            for document in &host.documents {
                let server = value_of(document.text(), "server").map(host_in);
                for used in server.as_deref().into_iter().chain(value_of(document.text(), "tls-server-name")) {
                    add(used, format!("{name}:{}", document.file.path.display()));
                }
            }
            for api in seen.api.iter().chain(seen.kubeconfigs.values()) {
                add(&host_in(&api.url), tr!("a kubeconfig on {host}", host = name));
            }
            for component in seen.components.running() {
                let flags = ["master", "etcd-servers", "advertise-client-urls", "initial-advertise-peer-urls"];
                for url in flags.into_iter().filter_map(|flag| component.flag(flag)).flat_map(|list| list.split(',')) {
                    add(&host_in(url), format!("{} ({name})", component.program.name()));
                }
            }
            let networks = seen.components.get(Program::Apiserver).and_then(|one| one.flag("service-cluster-ip-range"));
            if let Some(address) = networks.and_then(service_address) {
                add(&address.to_string(), tr!("the Service kubernetes"));
            }
        }
        Self { cx, all }
    }

    /// Adds a blocker for each name in use that a master's certificate would lose.
    pub fn check(&self, master: &Node, old: &[San], new: &[San], blockers: &mut Vec<Finding>) {
        let is_of_service = |name: &&San| matches!(name, San::Dns(name) if name == "kubernetes" || format!("{name}.").starts_with("kubernetes.default."));
        let of_service = old
            .iter()
            .filter(is_of_service)
            .map(|name| User { name: name.clone(), who: tr!("the Service kubernetes") });
        let node_name =
            self.cx.node_of(master).map_or_else(|| self.cx.cluster.node_name(master), |node| node.name.clone());
        let of_master =
            [San::Ip(master.address), San::of_host(&node_name)].map(|name| User { name, who: master.name.to_string() });
        let own: Vec<_> = of_service.chain(of_master).collect();
        for User { name, who } in
            own.iter().chain(&self.all).filter(|user| user.name.is_covered_by(old) && !user.name.is_covered_by(new))
        {
            let what = clean::line(&tr!("the cluster uses the name {name}", name));
            if blockers.iter().all(|known| known.what != what) {
                blockers.push(Finding::block(
                    None,
                    what,
                    tr!("It is needed by {who}. Open connections would hide the damage until the next restart.", who),
                    trs!("Keep this name, or first point its users to a different one."),
                ));
            }
        }
    }
}

/// An undo must not take away a name that the cluster has begun to use.
pub async fn undo_blockers(cx: &Ctx) -> Result<Vec<Finding>> {
    let users = Users::find(cx, &Survey::read(&cx.cluster, &cx.observed, &cx.remote, &[]).await?);
    let mut blockers = Vec::new();
    for master in cx.answering() {
        let (_, path) = apiserver(cx, master)?;
        let host = cx.on(&master.name);
        let backup = cx.backup_path(CERTS.kind, &path);
        let files = <[_; 2]>::from(tokio::try_join!(host.secret(&path), host.secret(&backup))?);
        if let [Some(now), Some(restored)] = files.map(|file| CertInfo::from_pem(file?.expose()).ok()) {
            users.check(master, &now.sans, &restored.sans, &mut blockers);
        }
    }
    Ok(blockers)
}
